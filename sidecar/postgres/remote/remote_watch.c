#include "sidecar/postgres/remote/remote_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/rejoin/remote.h"
#include "sidecar/core/view/cluster_kind.h"
#include "sidecar/postgres/remote/archive_watch.h"
#include "sidecar/postgres/remote/drain.h"

enum {
    QUERY_INTERVAL_MS = 5000,
    QUERY_TIMEOUT_MS = 30000
}; /* libpq may try several hosts, 5 s each */

struct remote_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct upstream *upstream;
    struct archive_watch *archive;
    struct drain *drain;
    bool leads;
    struct tool_call *tool;
    struct mono queried_at;
    struct remote_view partial, result;
};

/* Runs a replication command on the remote's primary. A standby's history may still change. */
static void query_remote(struct remote_watch *watch, const char *command, tool_done_fn *done)
{
    const struct standby_cluster *standby = &watch->server->settings->standby;
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct conf_target target = {
        .login = &watch->server->config->postgresql.replication,
        .host = standby->host,
        .port = (int)standby->port,
        .application_name = "pgvigil_reach",
        .version = pg_server_version(watch->server),
        .walsender = true,
        .primary = true,
    };
    pg_server_conninfo(watch->server, REMOTE_NAME, &target, &conninfo);
    watch->tool =
        pg_server_psql(watch->server, text_str(&conninfo), command, QUERY_TIMEOUT_MS, done, watch);
}

static void finish_query(struct remote_watch *watch, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        log_debug("could not read the remote primary's timeline history: %s", err->text);
    watch->result = code == ERR_OK ? watch->partial : (struct remote_view){ 0 };
    watch->tool = tool_call_free(watch->tool);
    watch->queried_at = loop_now(watch->server->loop);
    pg_server_changed(watch->server);
}

/* Parses the reply to TIMELINE_HISTORY, "<file name>|<content>". Of a long reply only the end is
 * kept, which starts inside a line. */
static void on_history(void *arg, const struct tool_result *result)
{
    struct remote_watch *watch = arg;
    struct timeline *timeline = &watch->partial.timeline;
    struct err err = { .code = ERR_OK };
    bool cut = strlen(result->output) > LIMIT_PROCESS_OUTPUT / 2;
    const char *bar = strchr(result->output, cut ? '\n' : '|');
    enum err_code code = tool_check_result(result, "psql", &err);
    if (code == ERR_OK)
        code = bar != NULL ? timeline_parse(timeline->tli, bar + 1, timeline, &err)
                           : err_set(&err, ERR_PROTOCOL, "unexpected reply to TIMELINE_HISTORY");
    finish_query(watch, code, &err);
}

/* Parses the reply to IDENTIFY_SYSTEM, "<system identifier>|<timeline>|<position>|". */
static void on_identified(void *arg, const struct tool_result *result)
{
    struct remote_watch *watch = arg;
    struct remote_view *partial = &watch->partial;
    struct err err = { .code = ERR_OK };
    char command[LIMIT_NAME], *rest;
    *partial = (struct remote_view){ .system_id = strtoull(result->output, &rest, 10) };
    if (*rest == '|')
        partial->timeline.tli = (uint32_t)strtoul(rest + 1, NULL, 10);
    enum err_code code = tool_check_result(result, "psql", &err);
    if (code != ERR_OK || partial->timeline.tli <= 1) {
        finish_query(watch, code, &err);
        return;
    }
    tool_call_free(watch->tool);
    (void)snprintf(command, sizeof(command), "TIMELINE_HISTORY %u", partial->timeline.tli);
    query_remote(watch, command, on_history);
}

static void reset_watch(struct remote_watch *watch)
{
    watch->tool = tool_call_free(watch->tool);
    watch->result.system_id = 0;
    watch->result.timeline.tli = watch->result.timeline.n = 0;
    watch->queried_at = (struct mono){ 0 };
}

void remote_watch_update(struct remote_watch *watch, struct view *view)
{
    watch->leads = view_self_leads(view) && view->pg.in_recovery &&
                   (!cluster_kind(view)->leader_is_primary || watch->leads);
    if (conf_update_remote_address(watch->conf)) {
        probe_reset_streaming(watch->server->probe);
        upstream_reset(watch->upstream);
        reset_watch(watch);
        conf_compare_with_disk(watch->conf);
    }
    if (!remote_history_is_needed(view) && !remote_must_confirm_leader(view))
        reset_watch(watch);
    else if (watch->tool == NULL && !tools_busy(watch->server->tools) &&
             (watch->queried_at.ms == 0 ||
              mono_diff(view->now, watch->queried_at) >= QUERY_INTERVAL_MS))
        query_remote(watch, "IDENTIFY_SYSTEM", on_identified);
    view->remote = watch->result;
    archive_watch_update(watch->archive, view);
    drain_update(watch->drain, view);
}

bool remote_watch_is_standby_leader(const struct remote_watch *watch)
{
    return watch->leads;
}

struct archive_survey *remote_watch_survey(const struct remote_watch *watch)
{
    return archive_watch_survey(watch->archive);
}

struct remote_watch *remote_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                      struct upstream *upstream, const struct scan_result *found)
{
    struct remote_watch *watch = mem_struct(struct remote_watch);
    struct archive_watch *archive = archive_watch_new(server, conf, found);
    *watch = (struct remote_watch){ server, conf, upstream, archive,
                                    drain_new(server, found, archive_watch_survey(archive)) };
    return watch;
}

void remote_watch_free(struct remote_watch *watch)
{
    tool_call_free(watch->tool);
    drain_free(watch->drain);
    archive_watch_free(watch->archive);
    free(watch);
}
