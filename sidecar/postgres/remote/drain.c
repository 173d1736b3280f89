#include "sidecar/postgres/remote/drain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote/archive_end.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/remote/remote_query.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/storage/archive_fetch.h"

enum { RETRY_MS = 2000, QUERY_TIMEOUT_MS = 70000, FETCH_MS = 60000, DOUBLINGS_MAX = 4 };
enum { VERDICT_LASTS_MS = 500 }; /* for the cycle that it triggers */

/* The reply of one server. */
struct reply {
    enum remote_answer answer;
    unsigned host;            /* its index in the list */
    char address[LIMIT_NAME]; /* the keyword that selects one of that host's addresses */
    struct remote_identity identity;
};

struct drain {
    const struct pg_server *server;
    const struct scan_result *found;
    struct archive_survey *survey;
    struct tool_call *tool;
    struct archive_fetch *fetch;
    struct mono fetch_deadline;
    struct drain_view seen;
    struct mono not_before;
    uint64_t system_id;
    struct timeline timeline;
    lsn_t position;
    lsn_t own_end; /* as for remote_is_foreign() */
    struct reply furthest;
    enum remote_answer best; /* of the same query */
    struct mono moved_at, advanced_at, verdict_at;
    bool searching;
    struct archive_end search;
    unsigned timeouts; /* fetches that took too long; each doubles the limit */
};

static void finish_check(struct drain *drain, bool advanced, int64_t pause_ms)
{
    struct mono now = loop_now(drain->server->loop);
    drain->tool = tool_call_free(drain->tool);
    drain->fetch = archive_fetch_free(drain->fetch);
    drain->not_before = mono_add(now, pause_ms);
    if (advanced)
        drain->advanced_at = now;
    pg_server_changed(drain->server);
}

/* $1 is the port, followed by pairs of host and connection string. Asks every address of every host
 * at once, because libpq stops at the first one that accepts a connection. Prints a line for each:
 * the host's index, the address as a keyword, "<system identifier>|<timeline>|<position>| <on or off>"
 * or psql's error, and then the exit status of pg_isready. That verifies no certificate, since an untrusted server still runs. */
static const char identify_script[] =
    "set -f; port=$1; shift; n=0;"
    " ask() { psql -XwtA -d \"$2 $3\" -c IDENTIFY_SYSTEM -c 'SHOW in_hot_standby' 2>&1 &"
    "  pg_isready -q -t 5 -h \"$1\" -p $port -U pgvigil"
    "   -d \"sslrootcert=/nonexistent sslcert=/nonexistent gssencmode=disable $3\";"
    "  status=$?; wait; echo status=$status; };"
    " ask_all() { addresses=$(getent ahosts \"$1\" | while read -r address kind rest; do"
    "   [ \"$kind\" != STREAM ] || echo hostaddr=$address; done);"
    "  for at in ${addresses:-port=$port}; do echo $n $at $(ask \"$1\" \"$2\" $at) & done; wait; };"
    " while [ $# -gt 0 ]; do ask_all \"$1\" \"$2\" 2>/dev/null & shift 2; n=$((n + 1)); done; wait";

/* pg_isready also reports "no response" after a TLS alert, and for a server that cannot fork. So
 * libpq's own message, which is not translated here, must agree. */
static bool is_unreachable(const char *line)
{
    static const char *const messages[] = {
        "Is the server running", "timeout expired",     "timed out",
        "Connection reset",      "could not translate", "closed the connection",
        "SSL SYSCALL",           "unexpected eof",      "could not create socket"
    };
    for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++)
        if (strstr(line, messages[i]) != NULL)
            return text_equal(strrchr(line, ' '), " status=2");
    return false;
}

static struct reply parse_reply(const struct drain *drain, const char *line)
{
    struct reply reply = { .answer = REMOTE_REFUSES };
    char *rest;
    int len = 0;
    reply.host = (unsigned)strtoul(line, &rest, 10);
    static_assert(LIMIT_NAME == 64, "the width below");
    (void)sscanf(rest, " %63s %n", reply.address, &len);
    if (is_unreachable(line))
        reply.answer = REMOTE_UNREACHABLE;
    else if (!remote_parse_identity(rest + len, &reply.identity))
        return reply;
    else if (reply.identity.system_id != drain->system_id)
        reply.answer = REMOTE_UNREACHABLE;
    else
        reply.answer =
            text_starts_with(reply.identity.rest, " off") ? REMOTE_IS_PRIMARY : REMOTE_IS_STANDBY;
    return reply;
}

static bool is_further(const struct reply *a, const struct reply *b)
{
    if (a->answer != REMOTE_IS_PRIMARY && a->answer != REMOTE_IS_STANDBY)
        return false;
    if (a->identity.tli != b->identity.tli)
        return a->identity.tli > b->identity.tli;
    return a->identity.position > b->identity.position ||
           (a->identity.position == b->identity.position && a->answer == REMOTE_IS_PRIMARY);
}

/* A host on an earlier timeline has nothing to send. It counts only if its history is foreign. */
static bool is_outdated(const struct drain *drain, const struct reply *reply)
{
    return reply->identity.tli != 0 && reply->identity.tli < drain->timeline.tli;
}

static const char *host_at(const struct drain *drain, size_t i)
{
    const struct standby_cluster *standby = &drain->server->settings->standby;
    return i < standby->hosts.n ? standby->hosts.item[i] : standby->host;
}

/* `history` is NULL if it is not known, which holds up nothing. */
static void conclude_query(struct drain *drain, const struct timeline *history)
{
    const struct reply *furthest = &drain->furthest;
    enum remote_answer before = drain->seen.remote;
    if (furthest->identity.tli != 0 && !is_outdated(drain, furthest)) {
        drain->seen.remote_timeline = furthest->identity.tli;
        drain->seen.remote_end = furthest->identity.position;
    }
    drain->seen.foreign =
        history != NULL &&
        remote_is_foreign(history, furthest->identity.position,
                          furthest->answer == REMOTE_IS_PRIMARY, &drain->timeline, drain->own_end);
    drain->seen.remote =
        drain->seen.foreign && furthest->answer > drain->best ? furthest->answer : drain->best;
    bool changed = drain->seen.remote != before;
    finish_check(drain, changed, changed ? 0 : RETRY_MS);
}

static void on_history(void *arg, const struct tool_result *result)
{
    struct drain *drain = arg;
    struct timeline history = { .tli = drain->furthest.identity.tli };
    struct err err = { .code = ERR_OK };
    enum err_code code = remote_parse_history(result, &history, &err);
    if (code != ERR_OK)
        log_warn("promotion: could not compare the remote's timeline history: %s", err.text);
    conclude_query(drain, code == ERR_OK ? &history : NULL);
}

/* A position means nothing on another timeline with the same number. */
static void ask_history(struct drain *drain)
{
    const struct reply *furthest = &drain->furthest;
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    remote_conninfo(drain->server, host_at(drain, furthest->host), false, &conninfo);
    text_addf(&conninfo, " %s", furthest->address);
    tool_call_free(drain->tool);
    drain->tool = remote_ask_history(drain->server, text_str(&conninfo), furthest->identity.tli,
                                     on_history, drain);
}

static void on_remote_answers(void *arg, const struct tool_result *result)
{
    struct drain *drain = arg;
    const char *at = result->code == ERR_OK && result->exit_code == 0 ? result->output : "";
    log_debug("promotion: the remote replied: %s", result->output);
    drain->best = REMOTE_UNASKED;
    drain->furthest = (struct reply){ .answer = REMOTE_UNASKED };
    while (*at != '\0') {
        char line[LIMIT_LOG_LINE];
        size_t len = strcspn(at, "\n");
        (void)text_copy(line, len < sizeof(line) ? len + 1 : sizeof(line), at);
        const struct reply reply = parse_reply(drain, line);
        if (is_further(&reply, &drain->furthest))
            drain->furthest = reply;
        enum remote_answer answer = is_outdated(drain, &reply) ? REMOTE_UNREACHABLE : reply.answer;
        drain->best = answer > drain->best ? answer : drain->best;
        at += len + (at[len] == '\n');
    }
    uint32_t tli = drain->furthest.identity.tli;
    if (tli > 1)
        ask_history(drain);
    else
        conclude_query(drain, tli == 1 ? &(struct timeline){ .tli = 1 } : NULL);
}

/* Asks each remote host for its WAL position: after a demotion, any of them may be furthest
 * ahead. */
static void query_remote_hosts(struct drain *drain)
{
    const struct standby_cluster *standby = &drain->server->settings->standby;
    auto_arguments struct arguments arguments = { .n = 0 };
    arguments_add(&arguments, "-c");
    arguments_add(&arguments, "%s", identify_script);
    arguments_add(&arguments, "remote");
    arguments_add(&arguments, "%d", (int)standby->port);
    for (size_t i = 0; i == 0 || i < standby->hosts.n; i++) {
        auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
        remote_conninfo(drain->server, host_at(drain, i), false, &conninfo);
        arguments_add(&arguments, "%s", host_at(drain, i));
        arguments_add(&arguments, "%s", text_str(&conninfo));
    }
    drain->tool =
        pg_server_run_program(drain->server, "/bin/sh", (const char *const *)arguments.item,
                              QUERY_TIMEOUT_MS, on_remote_answers, drain);
}

/* Advances the search for the archive's end. A repeated search keeps the last result until it
 * ends. */
static void on_fetched(void *arg, const struct fetch *fetch)
{
    struct drain *drain = arg;
    if (!mono_before(loop_now(drain->server->loop), drain->fetch_deadline) &&
        drain->timeouts < DOUBLINGS_MAX)
        drain->timeouts++;
    archive_survey_note(drain->survey, fetch);
    enum archive_verdict verdict = archive_end_handle_fetch(&drain->search, fetch);
    if (verdict == ARCHIVE_HAS_MORE && drain->search.stage == STAGE_BRANCHES)
        archive_survey_note_branch(drain->survey, branches_unexplained(&drain->search.branches));
    bool first = drain->seen.archive == ARCHIVE_UNCHECKED;
    drain->searching = verdict == ARCHIVE_UNCHECKED;
    if (!drain->searching) {
        drain->seen.archive = verdict;
        drain->verdict_at = loop_now(drain->server->loop);
    }
    finish_check(drain, first && fetch->outcome != FETCH_BROKEN, drain->searching ? 0 : RETRY_MS);
}

static void fetch_next_archive_file(struct drain *drain, const struct view *view)
{
    char name[WAL_NAME_MAX];
    if (!drain->searching)
        drain->search = (struct archive_end){
            .timeline = view->pg.timeline,
            .position = view->pg.position,
            .segment_size = drain->found->control.segment_size,
            .remote_confirmed =
                drain->seen.remote == REMOTE_IS_STANDBY || drain->seen.remote == REMOTE_IS_PRIMARY,
            .streams = view->pg.standby.streaming,
            .marks = view->dcs.branches,
            .surveyed = drain->survey->has_branches ? &drain->survey->branches : NULL,
        };
    drain->searching = true;
    drain->fetch_deadline = mono_add(view->now, (int64_t)FETCH_MS << drain->timeouts);
    const struct fetch_request request = archive_end_next_file(&drain->search);
    drain->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = drain->server,
        .purpose = "drain",
        .command = drain->server->settings->standby.restore_command,
        .name = wal_file_name(request.file, drain->search.segment_size, name),
        .reads_times = request.reads_times,
        .times_from = request.times_from,
        .deadline = drain->fetch_deadline,
        .done = on_fetched,
        .arg = drain,
    });
}

static void cancel_check(struct drain *drain)
{
    drain->tool = tool_call_free(drain->tool);
    drain->fetch = archive_fetch_free(drain->fetch);
    drain->searching = false;
}

/* Tracks the standby's position, and discards the archive search if it moves to another segment. */
static void track_position(struct drain *drain, const struct view *view)
{
    uint64_t size = drain->search.segment_size;
    const struct pg_view *pg = &view->pg;
    if (pg->position == drain->position && pg->timeline.tli == drain->timeline.tli)
        return;
    if (size != 0 && (pg->position / size != drain->position / size ||
                      pg->timeline.tli != drain->timeline.tli)) {
        if (drain->searching)
            cancel_check(drain);
        if (drain->seen.archive != ARCHIVE_HAS_MORE)
            drain->seen.archive = ARCHIVE_UNCHECKED;
    }
    drain->position = pg->position;
    drain->timeline = pg->timeline;
    drain->system_id = pg->system_id;
    drain->moved_at = drain->advanced_at = view->now;
}

static void continue_checks(struct drain *drain, const struct view *view)
{
    const struct drain_view *seen = &drain->seen;
    bool answered = seen->remote == REMOTE_IS_PRIMARY || seen->remote == REMOTE_IS_STANDBY;
    if (!promotion_has_remote_wal(view)) {
        drain->searching = false;
        drain->own_end = remote_own_end(view);
        if (!answered)
            query_remote_hosts(drain);
    } else if (view->policy.remote_archive && drain->found->control_known) {
        fetch_next_archive_file(drain, view);
    }
}

void drain_update(struct drain *drain, struct view *view)
{
    track_position(drain, view);
    bool waits = view->policy.promoting && is_running_standby_leader(view);
    /* The guard runs one command at a time and a reload needs it. The reload may also change
     * restore_command. */
    if (!waits || (view->pg.pending_reload && drain->searching))
        cancel_check(drain);
    if (!waits) {
        drain->seen = (struct drain_view){ .remote = REMOTE_UNASKED };
        drain->advanced_at = view->now;
        view->drain = drain->seen;
        return;
    }
    view->drain = drain->seen;
    view->drain.outdated = mono_diff(view->now, drain->verdict_at) > VERDICT_LASTS_MS;
    view->drain.idle_ms = mono_diff(view->now, drain->moved_at);
    view->drain.stalled_ms = mono_diff(view->now, drain->advanced_at);
    if (drain->tool == NULL && drain->fetch == NULL && !view->pg.pending_reload &&
        !tools_busy(drain->server->tools) && !mono_before(view->now, drain->not_before))
        continue_checks(drain, view);
}

struct drain *drain_new(const struct pg_server *server, const struct scan_result *found,
                        struct archive_survey *survey)
{
    struct drain *drain = mem_struct(struct drain);
    *drain = (struct drain){ .server = server, .found = found, .survey = survey };
    return drain;
}

void drain_free(struct drain *drain)
{
    cancel_check(drain);
    free(drain);
}
