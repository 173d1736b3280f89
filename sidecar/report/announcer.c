#include "sidecar/report/announcer.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/remote/remote.h"

enum { REFUSED_MS = 2000 };

struct announcer {
    const struct machine *machine;
    struct postgres *postgres;
    struct publish *publish;
    struct mono refuses_since; /* since when this member has refused promotion; 0: it does not */
    bool standby_leader_logged;
    bool primary_logged, no_sync_standby_logged, refusal_logged; /* the states last logged */
    /* the last other member seen as leader; "": none since this member led */
    char former_leader[LIMIT_NAME];
    bool handed_over;      /* it released the leader key after a clean shutdown */
    bool lost_key;         /* the key disappeared before it was released */
    bool timeline_checked; /* since the server's last recovery, and by this process */
    unsigned crashes_logged;
    struct alarm_history alarm_history;
};

struct announcer *announcer_new(const struct machine *machine, struct postgres *postgres,
                                struct publish *publish)
{
    struct announcer *announcer = mem_struct(struct announcer);
    announcer->machine = machine;
    announcer->postgres = postgres;
    announcer->publish = publish;
    return announcer;
}

struct announcer *announcer_free(struct announcer *announcer)
{
    free(announcer);
    return NULL;
}

/* Publishes a "switchover" or "failover" event. The switchover request is cleared only after the
 * promotion, so it is still there. A member that is told to stop hands over without one. */
static void announce_takeover(struct announcer *announcer)
{
    if (announcer->former_leader[0] == '\0')
        return;
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    text_addf(&text, "%s is now the primary, replacing %s", announcer->machine->view->self,
              announcer->former_leader);
    publish_event(announcer->publish,
                  view_failover_due(announcer->machine->view) || announcer->handed_over
                      ? "switchover"
                      : "failover",
                  text_str(&text));
    announcer->former_leader[0] = '\0';
}

static void note_former_leader(struct announcer *announcer, const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    if (view_other_leads(view)) {
        (void)text_copy(announcer->former_leader, LIMIT_NAME, view->dcs.leader);
        announcer->handed_over = announcer->lost_key = false;
    } else if (!view->dcs.leader_exists && text_equal(holder->name, announcer->former_leader)) {
        announcer->lost_key |= !holder->released;
        announcer->handed_over = !announcer->lost_key && !holder->crashed;
    }
}

/* Recovery stops at the first number without a history file. Those files reach only the archive
 * that archive_command writes (V3). A new sidecar repeats the warning, because its predecessor may
 * have ended during the promotion. */
static void announce_skipped_timelines(struct announcer *announcer, const struct timeline *timeline)
{
    if (!timeline_was_skipped(timeline, timeline->tli - 1))
        return;
    auto_text struct text text = text_newf(
        LIMIT_LOG_LINE,
        "the timeline went from %u to %u, because the numbers between were taken. Take a new base "
        "backup in every archive that archive_command does not write, such as one fed by "
        "pg_receivewal, unless it has one of timeline %u; its restores end at that promotion until "
        "then",
        timeline->entries[timeline->n - 1].tli, timeline->tli, timeline->tli);
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "timeline-skipped" }, "%s",
             text_str(&text));
    publish_event(announcer->publish, "timeline-skipped", text_str(&text));
}

/* Logs when this member becomes, or ceases to be, the primary. */
static void announce_role(struct announcer *announcer, bool leads)
{
    const struct view *view = announcer->machine->view;
    note_former_leader(announcer, view);
    if (view->pg.in_recovery)
        announcer->timeline_checked = false;
    if (leads && !announcer->timeline_checked && view->pg.timeline.tli != 0) {
        announcer->timeline_checked = true;
        announce_skipped_timelines(announcer, &view->pg.timeline);
    }
    if (leads == announcer->primary_logged)
        return;
    announcer->primary_logged = leads;
    if (!leads) {
        log_info("role: no longer primary");
        return;
    }
    log_info("role: primary on timeline %u, accepting writes", (unsigned)view->pg.timeline.tli);
    announce_takeover(announcer);
}

static void announce_standby_leader(struct announcer *announcer)
{
    bool leads = is_running_standby_leader(announcer->machine->view);
    if (leads == announcer->standby_leader_logged)
        return;
    announcer->standby_leader_logged = leads;
    announcer->former_leader[0] = '\0'; /* a promotion of the cluster is no failover */
    log_info("role: %s", leads ? "standby leader" : "no longer standby leader");
}

/* Reports at once when the primary loses its last synchronous standby, or regains one (S5). */
static void announce_no_sync_standby(struct announcer *announcer, bool leads)
{
    const struct view *view = announcer->machine->view;
    if (!leads) {
        announcer->no_sync_standby_logged = false;
        return;
    }
    if (!view->policy.sync_on || view->pg.primary.sync_names == SYNC_NAMES_PLACEHOLDER)
        return;
    bool no_sync_standby = view->pg.primary.sync_names == SYNC_NAMES_EMPTY;
    if (no_sync_standby == announcer->no_sync_standby_logged)
        return;
    announcer->no_sync_standby_logged = no_sync_standby;
    if (no_sync_standby) {
        log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "one-copy" },
                 "sync: no synchronous standby; new commits can be lost if this primary is lost");
        publish_event(announcer->publish, "one-copy",
                      "no synchronous standby; new commits can be lost if this primary is lost");
    } else {
        log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = "two-copies" },
                 "sync: synchronous replication is active again");
        publish_event(announcer->publish, "two-copies", "synchronous replication is active again");
    }
}

/* Reports that this member refuses promotion, after a delay in which another may take over. */
static void announce_refused_promotion(struct announcer *announcer)
{
    const struct decision *decision = &announcer->machine->decision;
    const struct mono now = announcer->machine->view->now;
    if (!decision->race_blocked) {
        announcer->refuses_since = (struct mono){ 0 };
        announcer->refusal_logged = false;
        return;
    }
    if (announcer->refuses_since.ms == 0)
        announcer->refuses_since = now;
    if (announcer->refusal_logged || mono_diff(now, announcer->refuses_since) < REFUSED_MS)
        return;
    announcer->refusal_logged = true;
    log_with(LOG_LEVEL_WARN,
             (struct log_fields){ .rule = decision->rule, .event = "promotion-refused" },
             "promotion refused, manual intervention may be required: %s", decision->reason);
    publish_event(announcer->publish, "promotion-refused", decision->reason);
}

static void announce_crash(struct announcer *announcer)
{
    static const char text[] =
        "a PostgreSQL process crashed or was killed, which ended all sessions. See the server log; "
        "signal 9, or no message, usually means a lack of memory";
    unsigned crashes = postgres_facts(announcer->postgres)->crashes;
    if (crashes == announcer->crashes_logged)
        return;
    announcer->crashes_logged = crashes;
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "postgres-crashed" }, "%s", text);
    publish_event(announcer->publish, "postgres-crashed", text);
}

static void announce_alarms(struct announcer *announcer, const struct alarms *alarms)
{
    for (enum alarm_code code = 0; code < ALARM_MAX; code++) {
        enum alarm_change change =
            alarm_change(&announcer->alarm_history, alarms, code, announcer->machine->view->now);
        if (change == ALARM_CHANGE_CLEARED)
            log_with(LOG_LEVEL_INFO,
                     (struct log_fields){ .alarm = alarm_name(code), .outcome = "cleared" },
                     "alarm %s: cleared", alarm_name(code));
        if (change != ALARM_CHANGE_RAISED)
            continue;
        auto_text struct text text = text_new(LIMIT_LOG_LINE);
        text_addf(&text, "%s: %s", alarm_name(code), alarms->message[code]);
        /* The log format documents this alarm as an event too. */
        const char *event = code == ALARM_COLLATION_VERSION ? alarm_name(code) : NULL;
        log_with(
            LOG_LEVEL_WARN,
            (struct log_fields){ .alarm = alarm_name(code), .outcome = "raised", .event = event },
            "alarm %s", text_str(&text));
        publish_event(announcer->publish, "alarm", text_str(&text));
    }
}

void announcer_update(struct announcer *announcer, const struct alarms *alarms)
{
    const struct view *view = announcer->machine->view;
    /* Reacquiring the leader key (L6, L8) is not a role change. */
    bool leads = view_is_primary(view) && view->pg.state == PG_UP &&
                 (view_self_leads(view) || view_may_reacquire_key(view));
    announce_crash(announcer);
    announce_role(announcer, leads);
    announce_standby_leader(announcer);
    announce_no_sync_standby(announcer, leads);
    announce_refused_promotion(announcer);
    announce_alarms(announcer, alarms);
}

void announcer_plan_began(struct announcer *announcer)
{
    const struct decision *decision = &announcer->machine->decision;
    if (decision->accepts_loss)
        publish_event(announcer->publish, "accepted-loss", decision->reason);
    if (decision->action == ACT_BYPASS_ARCHIVE)
        log_warn("%s; restarting PostgreSQL without it. Check the archive", decision->reason);
}
