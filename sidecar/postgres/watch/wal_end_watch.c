#include "sidecar/postgres/watch/wal_end_watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/election/wal_end.h"
#include "sidecar/postgres/conf/conf_watch.h"
#include "sidecar/postgres/wal_reader.h"

enum { INTERVAL_MS = 1000, SAMPLE_MS = 10000, ASLEEP_SAMPLES = 8 };

struct wal_end_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct tool_call *tool;
    struct wal_reader *reader;
    struct mono wanted_since, not_before;
    bool other_leads;
    bool detached; /* no WAL could arrive by streaming since the current round began */
    struct wal_end_facts facts;
};

static void end_round(struct wal_end_watch *watch)
{
    watch->not_before = mono_add(loop_now(watch->server->loop), INTERVAL_MS);
    pg_server_changed(watch->server);
}

static void on_wal_read(void *arg, const struct wal_reading *reading)
{
    struct wal_end_watch *watch = arg;
    char end[LSN_TEXT_MAX];
    if (reading->end != LSN_NONE) {
        if (watch->facts.position == LSN_NONE)
            log_info(
                "WAL: the standby cannot report its position; its files reach %s on timeline %u",
                lsn_format(reading->end, end), reading->timeline.tli);
        watch->facts.timeline = reading->timeline;
        watch->facts.position = reading->end;
        watch->facts.final = watch->detached;
    }
    watch->reader = wal_reader_free(watch->reader);
    end_round(watch);
}

static void on_sampled(void *arg, const struct tool_result *result)
{
    struct wal_end_watch *watch = arg;
    const char *output = result->code == ERR_OK ? result->output : "";
    int asleep = 0;
    for (const char *at = output; *at != '\0'; at++)
        asleep += *at == 'S';
    if (result->code == ERR_OK)
        watch->facts.streaming = strstr(output, "streaming") != NULL;
    watch->detached &= strstr(output, "receiver") == NULL;
    /* There is no startup process any more, and no session will show the new role. */
    if (strcmp(output, "promoted\n") == 0 && probe_state(watch->server->probe)->stale)
        conf_set_in_recovery(watch->conf, false);
    watch->tool = tool_call_free(watch->tool);
    if (asleep >= ASLEEP_SAMPLES)
        watch->reader = wal_reader_start(watch->server, watch->facts.position, on_wal_read, watch);
    else
        end_round(watch);
}

static bool round_is_due(const struct wal_end_watch *watch, const struct view *view)
{
    return watch->tool == NULL && watch->reader == NULL && !tools_busy(watch->server->tools) &&
           !mono_is_never(probe_state(watch->server->probe)->answered_at) &&
           !mono_before(view->now, watch->not_before) &&
           mono_true_for(watch->wanted_since, view->now, wal_end_delay_ms(view));
}

void wal_end_watch_update(struct wal_end_watch *watch, struct view *view)
{
    struct pg_view *pg = &view->pg;
    if (pg->no_session == NO_SESSION_FAILING && conf_role_known(watch->conf))
        pg->in_recovery = conf_role(watch->conf)->standby;
    if (!wal_end_is_wanted(view) || watch->other_leads != view_other_leads(view)) {
        wal_end_watch_reset(watch);
        watch->other_leads = view_other_leads(view);
        return;
    }
    if (watch->wanted_since.ms == 0)
        watch->wanted_since = view->now;
    if (round_is_due(watch, view)) {
        const char *const args[] = { GUARD_SAMPLE_RECOVERY, watch->server->paths.data, NULL };
        watch->detached = !pg->pending_reload && !conf_busy(watch->conf);
        watch->tool =
            pg_server_run_program(watch->server, GUARD_PROGRAM, args, SAMPLE_MS, on_sampled, watch);
    }
    if (pg->standby.upstream[0] != '\0')
        watch->detached = watch->facts.final = false;
    pg->standby.commits_wait = watch_commits_wait(watch->conf);
    wal_end_fill_view(&watch->facts, view);
}

bool wal_end_watch_is_urgent(const struct wal_end_watch *watch)
{
    return watch->wanted_since.ms != 0 && !watch->other_leads;
}

void wal_end_watch_reset(struct wal_end_watch *watch)
{
    tool_call_free(watch->tool);
    wal_reader_free(watch->reader);
    *watch = (struct wal_end_watch){ watch->server, watch->conf };
}

struct wal_end_watch *wal_end_watch_new(const struct pg_server *server, struct pg_conf *conf)
{
    struct wal_end_watch *watch = mem_struct(struct wal_end_watch);
    *watch = (struct wal_end_watch){ server, conf };
    return watch;
}

void wal_end_watch_free(struct wal_end_watch *watch)
{
    wal_end_watch_reset(watch);
    free(watch);
}
