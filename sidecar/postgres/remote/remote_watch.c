#include "sidecar/postgres/remote/remote_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/steps/options.h"

enum {
    QUERY_INTERVAL_MS = 5000,
    QUERY_TIMEOUT_MS = 30000
}; /* libpq may try several hosts, 5 s each */

/* Only a primary is queried, because the history of a standby may still change. */
static void query_remote(struct postgres *postgres, const char *command, tool_done_fn *done)
{
    const struct standby_cluster *standby = &postgres->parts.settings->standby;
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct conf_target target = {
        .login = &postgres->parts.config->postgresql.replication,
        .host = standby->host,
        .port = (int)standby->port,
        .application_name = "pgvigil_reach",
        .version = postgres_version(postgres),
        .walsender = true,
        .primary = true,
    };
    postgres_conninfo(postgres, REMOTE_NAME, &target, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), command);
    const struct tool_spec spec = {
        .program = "psql",
        .args = (const char *const *)arguments.item,
        .deadline = mono_add(loop_now(postgres->parts.loop), QUERY_TIMEOUT_MS),
        .done = done,
        .arg = postgres,
    };
    postgres->remote.tool = tools_run(postgres->tools, &spec);
    arguments_done(&arguments);
}

static void finish_query(struct postgres *postgres, enum err_code code, const struct err *err)
{
    struct remote_watch *watch = &postgres->remote;
    if (code != ERR_OK)
        log_debug("could not read the remote primary's timeline history: %s", err->text);
    watch->result = code == ERR_OK ? watch->partial : (struct remote_view){ 0 };
    watch->tool = tool_call_free(watch->tool);
    watch->queried_at = loop_now(postgres->parts.loop);
    postgres_notify_changed(postgres);
}

/* The reply is "<file name>|<content>". Of a long reply only the end is kept, which starts inside a
 * line. */
static void on_history(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct timeline *timeline = &postgres->remote.partial.timeline;
    struct err err = { .code = ERR_OK };
    bool cut = strlen(result->output) > LIMIT_PROCESS_OUTPUT / 2;
    const char *bar = strchr(result->output, cut ? '\n' : '|');
    enum err_code code = tool_check_result(result, "psql", &err);
    if (code == ERR_OK)
        code = bar != NULL ? timeline_parse(timeline->tli, bar + 1, timeline, &err)
                           : err_set(&err, ERR_PROTOCOL, "unexpected reply to TIMELINE_HISTORY");
    finish_query(postgres, code, &err);
}

/* "<system identifier>|<timeline>|<position>|" */
static void on_identified(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct remote_view *partial = &postgres->remote.partial;
    struct err err = { .code = ERR_OK };
    char command[LIMIT_NAME], *rest;
    *partial = (struct remote_view){ .system_id = strtoull(result->output, &rest, 10) };
    if (*rest == '|')
        partial->timeline.tli = (uint32_t)strtoul(rest + 1, NULL, 10);
    enum err_code code = tool_check_result(result, "psql", &err);
    if (code != ERR_OK || partial->timeline.tli <= 1) {
        finish_query(postgres, code, &err);
        return;
    }
    tool_call_free(postgres->remote.tool);
    (void)snprintf(command, sizeof(command), "TIMELINE_HISTORY %u", partial->timeline.tli);
    query_remote(postgres, command, on_history);
}

static void reset_watch(struct remote_watch *watch)
{
    watch->tool = tool_call_free(watch->tool);
    watch->result.system_id = 0;
    watch->result.timeline.tli = watch->result.timeline.n = 0;
    watch->queried_at = (struct mono){ 0 };
}

static json_t *recovery_parameters(const struct standby_cluster *standby)
{
    return json_pack("{s:s*,s:s*,s:s*,s:s*}", "restore_command", standby->restore_command,
                     "archive_cleanup_command", standby->archive_cleanup_command,
                     "recovery_min_apply_delay", standby->recovery_min_apply_delay,
                     "primary_slot_name", standby->primary_slot_name);
}

/* Follows a change of the remote's address. Nothing changes once standby_cluster is removed: the
 * files that a promotion writes must still have restore_command, or the rest of the archive is
 * lost. */
static void update_remote_address(struct postgres *postgres)
{
    const struct standby_cluster *standby = &postgres->parts.settings->standby;
    struct remote_watch *watch = &postgres->remote;
    struct conf_role *role = &postgres->role;
    if (!standby->active || postgres->writing)
        return;
    bool moved =
        remote_is_remote_name(role->upstream) &&
        (strcmp(role->upstream_host, standby->host) != 0 || role->upstream_port != standby->port);
    if (moved) {
        memcpy(role->upstream_host, standby->host, sizeof(role->upstream_host));
        role->upstream_port = (int)standby->port;
        probe_reset_streaming(postgres->probe);
        upstream_reset(postgres);
        reset_watch(watch);
        conf_compare(postgres);
    }
}

void remote_watch_settings(struct postgres *postgres)
{
    const struct standby_cluster *standby = &postgres->parts.settings->standby;
    if (!standby->active)
        return;
    json_decref(postgres->remote.recovery);
    postgres->remote.recovery = recovery_parameters(standby);
}

void remote_watch_update(struct postgres *postgres, struct view *view)
{
    struct remote_watch *watch = &postgres->remote;
    watch->leads = view_self_leads(view) && view->pg.in_recovery &&
                   (view->policy.standby_cluster || watch->leads);
    update_remote_address(postgres);
    if (!remote_history_is_needed(view))
        reset_watch(watch);
    else if (watch->tool == NULL && !tools_busy(postgres->tools) &&
             (watch->queried_at.ms == 0 ||
              mono_diff(view->now, watch->queried_at) >= QUERY_INTERVAL_MS))
        query_remote(postgres, "IDENTIFY_SYSTEM", on_identified);
    view->remote = watch->result;
    drain_update(postgres, view);
}

void remote_watch_end(struct postgres *postgres)
{
    reset_watch(&postgres->remote);
    tool_call_free(postgres->drain.tool);
    json_decref(postgres->remote.recovery);
}
