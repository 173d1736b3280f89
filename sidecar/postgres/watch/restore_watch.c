#include "sidecar/postgres/watch/restore_watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/rejoin/archive_use.h"

enum { PROMOTING_MS = 200, IDLE_MS = 2000, CHECK_TIMEOUT_MS = 2000 };

struct restore_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct upstream *upstream;
    const struct archiver *archiver;
    const struct scan_result *found;

    struct tool_call *tool;
    struct mono check_at;
    long pid;          /* PID of the running restore_command; 0: none */
    struct mono since; /* when that restore_command was first seen running */
    int64_t stalled_ms;
    struct archive_use use;
};

/* Updates how long restore_command has been running. A promotion runs it several times, so during
 * one the time accumulates across those runs until replay advances. */
static void on_restore_command_checked(void *arg, const struct tool_result *result)
{
    struct restore_watch *watch = arg;
    struct mono now = loop_now(watch->server->loop);
    long pid = strtol(result->output + strcspn(result->output, "0123456789"), NULL, 10);
    watch->tool = tool_call_free(watch->tool);
    if (pid == 0 || watch->pid == 0 ||
        (pid != watch->pid && watch->use.phase != TAKEOVER_PROMOTING))
        watch->since = now;
    watch->pid = pid;
    watch->stalled_ms = mono_diff(now, watch->since);
}

static struct archive_effects decide_and_apply(struct restore_watch *watch, unsigned exits,
                                               struct view *view)
{
    const struct probe_state *probe = probe_state(watch->server->probe);
    const struct archive_facts facts = {
        .exits = exits,
        .replayed = probe->facts.replayed,
        .stalled_ms = watch->stalled_ms,
        .streams = view->pg.standby.streaming && mono_is_never(probe->not_streaming_since),
        .reads_archive = conf_role(watch->conf)->standby && conf_reads_archive(watch->conf),
        .lacks_command = conf_server_lacks_restore_command(watch->conf),
        .writing_conf = conf_busy(watch->conf),
        .has_repository = watch->server->config->backup.enabled,
        .backup_label = watch->found->dir.backup_label,
        .ledger = archiver_known_ledger(watch->archiver),
    };
    const struct archive_effects effects = archive_use_update(&watch->use, &facts, view);
    conf_set_archive(watch->conf, watch->use.access);
    if (effects.fatal)
        log_warn("the standby keeps exiting; starting it without restore_command, whose exit "
                 "status above 125 is fatal. Check the server log and the archive");
    if (effects.fetching)
        log_info("fetching the missing WAL from the backup repository");
    if (effects.enabled)
        log_info("restore_command is enabled again");
    if (effects.fetching || effects.enabled)
        upstream_reset(watch->upstream);
    if (effects.reload)
        conf_compare_with_disk(watch->conf);
    return effects;
}

void restore_watch_update(struct restore_watch *watch, unsigned exits, struct view *view)
{
    const struct archive_effects effects = decide_and_apply(watch, exits, view);
    int64_t interval_ms = watch->use.phase == TAKEOVER_PROMOTING ? PROMOTING_MS : IDLE_MS;
    if (effects.restart_timing) {
        watch->tool = tool_call_free(watch->tool);
        watch->pid = watch->stalled_ms = 0;
        watch->check_at = MONO_NEVER;
    }
    watch->check_at = mono_min(watch->check_at, mono_add(view->now, interval_ms));
    if (!effects.keep_timing || mono_before(view->now, watch->check_at) ||
        tools_busy(watch->server->tools))
        return;
    watch->check_at = mono_add(view->now, interval_ms);
    if (!conf_reads_archive(watch->conf))
        return;
    const char *const args[] = { GUARD_FIND_RESTORE_COMMAND, watch->server->paths.data, NULL };
    watch->tool = pg_server_run_program(watch->server, GUARD_PROGRAM, args, CHECK_TIMEOUT_MS,
                                        on_restore_command_checked, watch);
}

void restore_watch_bypass(struct restore_watch *watch)
{
    archive_use_bypass(&watch->use, loop_now(watch->server->loop));
    conf_set_archive(watch->conf, watch->use.access);
}

struct restore_watch *restore_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                        struct upstream *upstream, const struct archiver *archiver,
                                        const struct scan_result *found)
{
    struct restore_watch *watch = mem_struct(struct restore_watch);
    *watch = (struct restore_watch){ server, conf, upstream, archiver, found };
    watch->use = archive_use_new();
    conf_set_archive(conf, watch->use.access);
    return watch;
}

void restore_watch_free(struct restore_watch *watch)
{
    tool_call_free(watch->tool);
    free(watch);
}
