#include "sidecar/postgres/remote/remote_watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"
#include "sidecar/postgres/remote/archive_watch.h"
#include "sidecar/postgres/remote/drain.h"
#include "sidecar/postgres/remote/remote_query.h"

enum { QUERY_INTERVAL_MS = 5000 };

/* What a comparison is for, if not for the stream of the WAL receiver with that PID. */
enum { NO_STREAM = 0, DEMOTION = -1 };

/* One comparison with the remote, and the local state when it began. */
struct query {
    int stream;
    bool follows;    /* this member gets its WAL from the remote */
    bool of_primary; /* a standby's history may still change, so only a primary's allows a repair */
    uint64_t system_id;
    struct timeline own;
    lsn_t own_end;
    struct remote_identity identity;
    struct timeline history;
};

struct remote_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct upstream *upstream;
    struct archive_watch *archive;
    struct drain *drain;
    bool leads;
    char host[LIMIT_URL]; /* with `port`, the remote that the rest is about */
    int64_t port;
    struct tool_call *tool;
    struct mono queried_at;
    struct query query;
    int compared; /* the last stream that needs no further query */
    bool was_behind;
    struct remote_view result;
};

/* A primary that was behind stays foreign when its own WAL has grown past this member's, because
 * nothing in its history shows the difference. */
static bool judge_answer(struct remote_watch *watch)
{
    const struct query *query = &watch->query;
    if (!query->follows || query->identity.system_id != query->system_id)
        return false;
    bool foreign = remote_is_foreign(&query->history, query->identity.position, query->of_primary,
                                     &query->own, query->own_end);
    watch->was_behind |= foreign && timeline_equal(&query->history, &query->own);
    return foreign || watch->was_behind;
}

static void finish_query(struct remote_watch *watch, enum err_code code, const struct err *err)
{
    const struct query *query = &watch->query;
    struct remote_view result = { .foreign = code == ERR_OK ? judge_answer(watch)
                                                            : watch->result.foreign };
    if (code != ERR_OK)
        log_debug("could not read the remote's timeline history: %s", err->text);
    if (code == ERR_OK && query->of_primary) {
        result.system_id = query->identity.system_id;
        result.timeline = query->history;
    }
    if (code == ERR_OK || query->stream == DEMOTION)
        watch->compared = query->stream;
    if (result.foreign && !watch->result.foreign)
        log_warn("the remote has other WAL on timeline %u than this member; not streaming from it",
                 query->own.tli);
    watch->result = result;
    watch->tool = tool_call_free(watch->tool);
    watch->queried_at = loop_now(watch->server->loop);
    pg_server_changed(watch->server);
}

static void on_history(void *arg, const struct tool_result *result)
{
    struct remote_watch *watch = arg;
    struct err err = { .code = ERR_OK };
    finish_query(watch, remote_parse_history(result, &watch->query.history, &err), &err);
}

static void ask_identity(struct remote_watch *watch);

static void on_identified(void *arg, const struct tool_result *result)
{
    struct remote_watch *watch = arg;
    struct query *query = &watch->query;
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "psql", &err);
    if (code == ERR_OK && !remote_parse_identity(result->output, &query->identity))
        code = err_set(&err, ERR_PROTOCOL, "unexpected reply to IDENTIFY_SYSTEM");
    /* A single host can be a standby. */
    bool has_served = query->stream > 0 || watch->result.foreign;
    if (code != ERR_OK && query->of_primary && has_served && strchr(watch->host, ',') == NULL) {
        query->of_primary = false;
        ask_identity(watch);
        return;
    }
    query->history = (struct timeline){ .tli = query->identity.tli };
    if (code != ERR_OK || query->history.tli <= 1) {
        finish_query(watch, code, &err);
        return;
    }
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    remote_conninfo(watch->server, watch->host, query->of_primary, &conninfo);
    tool_call_free(watch->tool);
    watch->tool = remote_ask_history(watch->server, text_str(&conninfo), query->history.tli,
                                     on_history, watch);
}

static void ask_identity(struct remote_watch *watch)
{
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    remote_conninfo(watch->server, watch->host, watch->query.of_primary, &conninfo);
    tool_call_free(watch->tool);
    watch->tool = remote_ask_identity(watch->server, text_str(&conninfo), on_identified, watch);
}

static void begin_query(struct remote_watch *watch, const struct view *view, int stream)
{
    watch->query = (struct query){ .stream = stream,
                                   .follows = remote_is_wal_source(view),
                                   .of_primary = true,
                                   .system_id = view->pg.system_id,
                                   .own = view->pg.timeline,
                                   .own_end = remote_own_end(view) };
    ask_identity(watch);
}

static void reset_watch(struct remote_watch *watch)
{
    watch->tool = tool_call_free(watch->tool);
    watch->result.system_id = 0;
    watch->result.timeline.tli = 0;
    watch->result.timeline.n = 0;
    watch->result.foreign = watch->was_behind = false;
    watch->queried_at = (struct mono){ 0 };
}

/* An answer is about one remote and one copy of the data. */
static void forget_outdated_answer(struct remote_watch *watch, const struct view *view)
{
    const struct standby_cluster *standby = &watch->server->settings->standby;
    const struct pg_view *pg = &view->pg;
    bool obsolete = pg->in_backup || pg->dir == DATA_DIR_EMPTY || !remote_is_wal_source(view);
    if (text_equal(watch->host, standby->host) && watch->port == standby->port &&
        !(obsolete && watch->result.foreign))
        return;
    memcpy(watch->host, standby->host, sizeof(watch->host));
    watch->port = standby->port;
    watch->compared = NO_STREAM;
    reset_watch(watch);
}

/* PostgreSQL streams any timeline with the local one's number, so each new stream is compared. */
static int stream_to_compare(struct remote_watch *watch, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    int stream = NO_STREAM;
    if (!remote_is_wal_source(view) || !view->policy.remote_streams)
        watch->compared = NO_STREAM;
    else if (pg->state == PG_UP && pg->in_recovery && is_remote_primary_name(pg->standby.upstream))
        stream = probe_state(watch->server->probe)->facts.receiver_pid;
    else if (remote_is_awaited_after_demotion(view))
        stream = DEMOTION;
    return stream != watch->compared ? stream : NO_STREAM;
}

/* A comparison that nothing has failed for gives way to the programs of a plan, and to a start. */
static bool query_goes_on(const struct remote_watch *watch, const struct view *view)
{
    if (watch->tool == NULL || !remote_is_wal_source(view))
        return false;
    if (watch->query.stream == DEMOTION)
        return remote_is_awaited_after_demotion(view);
    return view->pg.state == PG_UP && !tool_call_delays_others(watch->tool);
}

static void update_comparison(struct remote_watch *watch, struct view *view)
{
    forget_outdated_answer(watch, view);
    view->remote = watch->result;
    int stream = stream_to_compare(watch, view);
    bool needed = remote_history_is_needed(view) || remote_must_confirm_leader(view);
    if (!needed && !query_goes_on(watch, view)) {
        struct mono failed_at = watch->queried_at;
        reset_watch(watch);
        if (stream != NO_STREAM && stream == watch->query.stream) /* it has failed */
            watch->queried_at = failed_at;
    }
    bool due =
        watch->queried_at.ms == 0 || mono_diff(view->now, watch->queried_at) >= QUERY_INTERVAL_MS;
    bool wanted = needed || stream != NO_STREAM;
    if (wanted && due && watch->tool == NULL && !tools_busy(watch->server->tools))
        begin_query(watch, view, stream);
    view->remote = watch->result;
    view->remote.awaited = stream == DEMOTION;
}

void remote_watch_update(struct remote_watch *watch, struct view *view)
{
    watch->leads = view_self_leads(view) && view->pg.in_recovery &&
                   (!cluster_kind(view)->leader_is_primary || watch->leads);
    update_comparison(watch, view);
    if (conf_update_remote_address(watch->conf, view->remote.foreign ? "" : watch->host)) {
        probe_reset_streaming(watch->server->probe);
        upstream_reset(watch->upstream);
        conf_compare_with_disk(watch->conf);
    }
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
