/* STEP_FETCH_WAL. Appends a crashed primary's unsent WAL to this standby's pg_wal, all of which the
 * promotion replays. The former primary then has nothing to rewind (W1). */
#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/rest.h"
#include "http/http.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/unsent_wal/seal.h"
#include "sidecar/postgres/unsent_wal/tail.h"
#include "json/json.h"

struct fetch {
    struct http *http;
    const struct http_tls *tls;
    struct http_call *call;
    struct seal_secret secret;
    lsn_t first, from;
};

/* A job in the thread pool can outlast its operation, and even the steps. Loop thread only. */
static unsigned appending;

bool pg_is_appending_wal(void)
{
    return appending > 0;
}

static struct seal_context context_of(struct pg_op *op, bool reply)
{
    const struct fetch *fetch = op_state(op, struct fetch);
    return (struct seal_context){ &fetch->secret, reply, op->timeline, fetch->from };
}

static void cancel_request(struct pg_op *op)
{
    struct fetch *fetch = op_state(op, struct fetch);
    fetch->call = http_call_free(fetch->call);
}

static enum err_code append_piece(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct wal_tail *tail = arg;
    path_join(tail->directory, paths->data, "pg_wal");
    return wal_tail_append(tail, err);
}

static void drop_piece(void *arg)
{
    struct wal_tail *tail = arg;
    text_done(&tail->piece);
    free(tail);
    appending--;
}

static void request_piece(struct pg_op *op);

static void after_piece_appended(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct fetch *fetch = op_state(op, struct fetch);
    char position[LSN_TEXT_MAX];
    if (op_fail_if_error(op, code, err))
        return;
    fetch->from = wal_tail_end(op->job);
    if (wal_tail_may_continue(op->job)) {
        request_piece(op);
        return;
    }
    log_info("WAL: fetched %llu unsent bytes after %s from %s in %d ms",
             (unsigned long long)(fetch->from - fetch->first), lsn_format(fetch->first, position),
             op->step.name, (int)op_elapsed_ms(op));
    op_done(op);
}

static void start_append(struct pg_op *op, struct text *piece)
{
    struct wal_tail *tail = mem_struct(struct wal_tail);
    *tail = (struct wal_tail){ .segment_size = op->found->control.segment_size,
                               .timeline = op->timeline,
                               .from = op_state(op, struct fetch)->from,
                               .piece = *piece,
                               .archives = probe_state(op->server->probe)->facts.archive_mode ==
                                           ARCHIVE_ALWAYS };
    *piece = text_new(piece->max);
    op->memory->wal_appended |= wal_tail_end(tail) > tail->from;
    appending++;
    op_work_with_job(op, tail, drop_piece, append_piece, after_piece_appended);
}

static void on_response(void *arg, const struct http_result *result)
{
    struct pg_op *op = arg;
    const struct seal_context context = context_of(op, true);
    auto_text struct text piece = text_new(TAIL_PIECE_MAX);
    if (result->code != ERR_OK)
        op_fail(op, result->code, "%s: %s", op->step.name, result->error);
    else if (result->status != 200)
        op_fail(op, ERR_REFUSED, "%s: status %d: %.120s", op->step.name, result->status,
                result->body);
    else if (!seal_open(&context, result->body, &piece))
        op_fail(op, ERR_PROTOCOL, "the response of %s is not authentic", op->step.name);
    else if (op_deadline_passed(op) || op->found->control.segment_size == 0)
        op_fail(op, ERR_TIMEOUT, "%s responded too late", op->step.name);
    else
        start_append(op, &piece);
    cancel_request(op);
}

static bool format_request(struct pg_op *op, struct text *to)
{
    const struct seal_context context = context_of(op, false);
    const struct text nothing = text_new(1);
    auto_text struct text proof = text_new(LIMIT_URL);
    if (!seal_message(&context, &nothing, &proof))
        return false;
    auto_json json_t *body = json_pack("{s:I,s:I,s:s}", "timeline", (json_int_t)context.timeline,
                                       "lsn", (json_int_t)context.lsn, "proof", text_str(&proof));
    json_write(to, body);
    return true;
}

static void request_piece(struct pg_op *op)
{
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    struct fetch *fetch = op_state(op, struct fetch);
    const struct config *config = op->server->config;
    auto_text struct text url = text_new(LIMIT_URL - 1);
    auto_text struct text body = text_new(LIMIT_URL);
    int64_t left_ms = mono_diff(op->deadline, loop_now(op->server->loop));
    if (!url_has_scheme(op->api_url) || !url_with_path(&url, op->api_url, REST_WAL) ||
        !format_request(op, &body)) {
        op_fail(op, ERR_NOT_FOUND, "could not address a request to member %s", op->step.name);
        return;
    }
    const struct http_request request = {
        .method = "POST",
        .url = text_str(&url),
        .member = op->step.name,
        .headers = headers,
        .body = text_str(&body),
        .body_len = body.len,
        .timeout_ms = left_ms > 1 ? left_ms : 1,
        .tls = fetch->tls,
        .tls_only = seal_needs_https(config),
        .upgrade = op->takes_https,
        .user = config->ctl.username,
        .password = config->ctl.password,
        .previous_password = config->ctl.previous_password,
    };
    fetch->call = http_start(fetch->http, &request, on_response, op);
}

static void ensure_secret(struct pg_op *op)
{
    struct seal_secret *secret = &op_state(op, struct fetch)->secret;
    seal_derive_secret(op->step.wal_token, op->server->config->postgresql.replication.password,
                       secret);
}

static void after_position_read(struct pg_op *op, const struct session_answer *answer)
{
    struct fetch *fetch = op_state(op, struct fetch);
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    if (!lsn_parse(PQgetvalue(answer->result, 0, 0), &fetch->first)) {
        op_fail(op, ERR_REFUSED, "this standby has not streamed since it started");
        return;
    }
    fetch->from = fetch->first;
    ensure_secret(op);
    request_piece(op);
}

/* A standby starts to stream only after it has replayed its own files. From then on, everything
 * that it has ever acknowledged lies before the queried position, and is not written to. */
void pg_fetch_wal(struct pg_op *op, struct http *http, const struct http_tls *tls)
{
    const struct config *config = op->server->config;
    if (!seal_is_sufficient(config) ||
        (seal_needs_https(config) && !text_starts_with(op->api_url, "https:"))) {
        op_fail(op, ERR_REFUSED,
                "the REST API cannot authenticate %s as strongly as replication does",
                op->step.name);
        return;
    }
    *op_state(op, struct fetch) = (struct fetch){ .http = http, .tls = tls };
    op->cleanup = cancel_request;
    op_query(op,
             "SELECT CASE WHEN pg_is_in_recovery() AND pg_last_wal_receive_lsn() IS NOT NULL"
             " THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) END",
             1, after_position_read);
    op_run_after(op, 1, ensure_secret); /* once the query has been sent */
}
