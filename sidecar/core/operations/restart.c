#include "sidecar/core/operations/restart.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/failover.h"

enum {
    CHECK_MS = 5000,
    DEFAULT_TIMEOUT_MS = 300000, /* if primary_start_timeout is not positive */
    LATE_MS = 15000,             /* 1.5 times Patroni's loop_wait */
    ALARM_MS = 1000,             /* alarms follow the server's state by up to this much */
};

int restart_parse_version(const char *text)
{
    long parts[3];
    for (size_t n = 0; n < 3 && isdigit((unsigned char)*text); n++) {
        char *end;
        parts[n] = strtol(text, &end, 10);
        if (parts[n] > 99 || parts[0] < 9)
            return 0;
        if (*end == '\0' && n > 0)
            return (int)(parts[0] * 10000 + (n == 2 ? parts[1] * 100 : 0) + parts[n]);
        if (*end != '.')
            return 0;
        text = end + 1;
    }
    return 0;
}

const char *restart_mismatch(const struct restart_options *options,
                             const struct server_report *server)
{
    if (options->role[0] != '\0' && strcmp(options->role, member_role_name(server->role)) != 0)
        return "the role does not match";
    if (options->below_version[0] != '\0' &&
        restart_parse_version(options->below_version) <= server->version)
        return "PostgreSQL is already at the requested version";
    return options->if_pending && !server->pending_restart ? "no restart is pending" : NULL;
}

static void renew_timeout(struct journal *journal, const struct view *view,
                          struct journal_entry *entry)
{
    int64_t ms = entry->restart.timeout_ms > 0 ? entry->restart.timeout_ms
                                               : view->policy.primary_start_timeout_ms;
    journal_expire_in(journal, entry, ms > 0 ? ms : DEFAULT_TIMEOUT_MS);
}

static void pass_to_rules(struct journal *journal, struct view *view, struct journal_entry *entry)
{
    entry->stage = ENTRY_REQUESTED;
    entry->since.ms = 0;
    view->requests.restart = true;
    view->requests.start_timeout_ms = entry->restart.timeout_ms;
    renew_timeout(journal, view, entry);
}

static void begin_check(struct journal *journal, const struct view *view,
                        struct journal_entry *entry)
{
    entry->stage = ENTRY_CHECKING;
    entry->since = journal->now;
    renew_timeout(journal, view, entry);
    journal_set_phase(journal, entry, "checking the configuration", "");
}

struct journal_entry *restart_request(struct journal *journal, struct view *view,
                                      const struct restart_options *options)
{
    struct journal_entry *entry = journal_begin(journal, OPERATION_RESTART, view->self, 0);
    struct operation *record = &entry->record;
    entry->restart = *options;
    if (options->schedule[0] != '\0') {
        (void)iso_parse(options->schedule, &record->scheduled_at);
        record->expires_at.ms = record->scheduled_at.ms + LATE_MS;
        entry->stage = ENTRY_SCHEDULED;
        journal_set_phase(journal, entry, "scheduled", "");
    } else if (options->checked) {
        begin_check(journal, view, entry);
    } else {
        pass_to_rules(journal, view, entry);
    }
    return entry;
}

const struct journal_entry *restart_cancel_schedule(struct journal *journal)
{
    const struct journal_entry *entry = journal_pending(journal, OPERATION_RESTART, true);
    if (entry != NULL)
        journal_end(journal, journal_edit(journal, entry), OPERATION_CANCELED,
                    "an administrator deleted the schedule");
    return entry;
}

struct mono restart_check_since(const struct journal *journal)
{
    const struct journal_entry *entry = journal_pending(journal, OPERATION_RESTART, false);
    return entry != NULL && entry->stage == ENTRY_CHECKING ? entry->since : (struct mono){ 0 };
}

static bool is_other_postmaster(const struct operation_cycle *cycle,
                                const struct journal_entry *entry)
{
    int64_t before = entry->restart.postmaster_start_us, now = cycle->server->postmaster_start_us;
    return before != 0 && now != 0 && now != before;
}

static const char *reason_to_skip(const struct operation_cycle *cycle,
                                  const struct journal_entry *entry)
{
    if (cycle->view->policy.pause)
        return "the cluster is paused";
    if (journal_pending(cycle->journal, OPERATION_RESTART, false) != NULL)
        return "another restart is in progress";
    return restart_mismatch(&entry->restart, cycle->server);
}

static void await_schedule(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    /* A new process must first learn of a pause, and which server is running. */
    if (cycle->view->dcs.loaded && cycle->server->postmaster_start_us != 0)
        entry->inherited = false;
    const char *skip = reason_to_skip(cycle, entry);
    if (is_other_postmaster(cycle, entry))
        journal_end(journal, entry, OPERATION_CANCELED,
                    "PostgreSQL was restarted after it was scheduled");
    else if (journal->wall.ms > entry->record.scheduled_at.ms + LATE_MS)
        journal_end(journal, entry, OPERATION_EXPIRED, "the scheduled time was missed");
    else if (journal->wall.ms < entry->record.scheduled_at.ms || entry->inherited)
        return;
    else if (skip != NULL)
        journal_end(journal, entry, OPERATION_CANCELED, "%s", skip);
    else
        begin_check(journal, cycle->view, entry);
    cycle->effects->cycle_now = true; /* the member key shows the schedule */
}

static void await_check(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const char *error = cycle->server->ssl_error;
    if (cycle->server->ssl_checking && mono_diff(cycle->journal->now, entry->since) < CHECK_MS)
        return;
    if (error != NULL && error[0] != '\0')
        journal_end(cycle->journal, entry, OPERATION_FAILED,
                    "restart refused, because PostgreSQL could not start again: %s. Correct the "
                    "ssl parameters or the file",
                    error);
    else
        pass_to_rules(cycle->journal, cycle->view, entry);
    cycle->effects->cycle_now = true;
}

static bool has_failed(enum member_state state)
{
    return state == MEMBER_START_FAILED || state == MEMBER_RESTART_FAILED ||
           state == MEMBER_STOP_FAILED;
}

/* Called once the rules have nothing more to do for the request. */
static void judge_server(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    const struct server_report *server = cycle->server;
    bool up = cycle->view->pg.state == PG_UP && server->postmaster_start_us != 0;
    bool restarted =
        up && (entry->restart.postmaster_start_us != 0 ? is_other_postmaster(cycle, entry)
                                                       : entry->stage == ENTRY_BEGUN);
    const char *rejected = server_alarm_or(server, ALARM_CONFIG_REJECTED, NULL);
    bool abandoned = entry->inherited && cycle->view->policy.pause &&
                     cycle->view->pg.state == PG_DOWN && cycle->view->guard.connected;
    mono_track_since(&entry->since,
                     entry->since.ms != 0 || up || abandoned || has_failed(server->state),
                     journal->now);
    if (restarted && rejected == NULL)
        journal_end(journal, entry, OPERATION_SUCCEEDED, "restarted successfully");
    else if (!mono_true_for(entry->since, journal->now, ALARM_MS))
        return;
    else if (abandoned || (up && !restarted && entry->inherited))
        journal_end(journal, entry, OPERATION_LOST,
                    "the sidecar restarted before PostgreSQL did; repeat the request");
    else if (rejected != NULL && !has_failed(server->state))
        journal_end(journal, entry, OPERATION_FAILED, "%s", rejected);
    else
        journal_end(journal, entry, OPERATION_FAILED, "%s",
                    server_alarm_or(server, ALARM_START_FAILED,
                                    server_alarm_or(server, ALARM_OPERATION_FAILED,
                                                    "PostgreSQL was not restarted; see the log")));
}

/* In a pause, the last leader starts as a standby and then acquires the leader key. A refusal can
 * end while it still fetches WAL from the archive. */
static void await_leader_key(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    lsn_t position = cycle->view->pg.position;
    mono_track_since(&entry->since, cycle->decision->race_blocked && position == entry->position,
                     journal->now);
    entry->position = position;
    journal_set_phase(journal, entry, "waiting", cycle->decision->reason);
    if (mono_true_for(entry->since, journal->now, CHECK_MS))
        journal_end(journal, entry, OPERATION_FAILED, "PostgreSQL runs as a standby; %s",
                    cycle->decision->reason);
}

/* The rules restart no server that needs something else first or is to stay stopped, so the request would wait
 * until it expires. */
static void refuse_if_rules_ignore(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    struct view *view = cycle->view;
    bool ignored =
        cycle->decision->needs_reinit || cycle->decision->refuses_restart || view->policy.stopped;
    /* No wait before a start takes two ttl, unless it is for something that a pause does not bring. */
    bool waits_in_pause = view->policy.pause && entry->restart.postmaster_start_us == 0 &&
                          view->pg.state == PG_DOWN && view->dcs.reachable &&
                          cycle->decision->action == ACT_WAIT;
    mono_track_since(&entry->since, (ignored || waits_in_pause) && !cycle->run->running,
                     journal->now);
    if (!mono_true_for(entry->since, journal->now,
                       CHECK_MS + (ignored ? 0 : 2 * view->policy.ttl_ms)))
        return;
    view->requests.restart = false;
    journal_end(journal, entry, OPERATION_FAILED, "%s", cycle->decision->reason);
}

static void await_restart(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    struct view *view = cycle->view;
    if (view->pg.state == PG_DOWN && !entry->inherited)
        entry->stage = ENTRY_BEGUN;
    /* As in Patroni, the timeout excludes the checkpoint and the shutdown. */
    if (view->requests.restart && (cycle->run->running || cycle->decision->action == ACT_RESTART ||
                                   view->pg.state == PG_STOPPING))
        renew_timeout(journal, view, entry);
    if (run_current_action(cycle->run) == ACT_RESTART)
        journal_set_phase(journal, entry, step_name(run_current_step(cycle->run)->kind), "");
    else if (view->pg.state == PG_STARTING)
        journal_set_phase(journal, entry, "starting", "");
    else if (view->requests.restart || view->pg.state != PG_UP)
        journal_set_phase(journal, entry, "waiting", cycle->decision->reason);
    if (view->requests.restart)
        refuse_if_rules_ignore(cycle, entry);
    else if (view->memory.pause.reclaims && view->pg.state == PG_UP)
        await_leader_key(cycle, entry);
    else
        judge_server(cycle, entry);
    if (entry->record.outcome != OPERATION_PENDING || !journal_has_expired(journal, entry))
        return;
    /* In a pause, only the request starts a server that it has stopped. */
    if (entry->stage != ENTRY_BEGUN || entry->restart.postmaster_start_us == 0)
        view->requests.restart = false;
    journal_end(journal, entry, OPERATION_EXPIRED, "%s",
                view->pg.state == PG_STARTING ? "postgres is still starting"
                                              : cycle->decision->reason);
}

void restart_advance(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    if (entry->stage == ENTRY_SCHEDULED)
        await_schedule(cycle, entry);
    else if (entry->stage == ENTRY_CHECKING)
        await_check(cycle, entry);
    else
        await_restart(cycle, entry);
}
