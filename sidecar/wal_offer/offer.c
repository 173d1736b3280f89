#include "sidecar/wal_offer/offer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/unsent_wal/seal.h"
#include "sidecar/postgres/unsent_wal/tail.h"
#include "json/json.h"

enum { OFFER_MS = 10000 };

struct wal_offer {
    const struct postgres *postgres;
    const struct pg_server *server;
    struct api_op *op;
    char token[WAL_TOKEN_MAX];
    struct seal_secret secret;
    struct source *prepare;
    struct mono until; /* 0: the token has not been offered */
    struct mono guard_since;
    uint64_t child; /* that guard's count of started servers */
    struct source *work;
    struct api_pending *pending; /* the request that `work` reads for */
};

struct read_job {
    struct wal_offer *offer;
    struct wal_tail tail;
    struct err err;
};

static void ensure_secret(struct wal_offer *offer)
{
    seal_derive_secret(offer->token, offer->server->config->postgresql.replication.password,
                       &offer->secret);
}

/* Chooses the token for the next offer. Its secret is derived in advance, because after a crash
 * this process competes for CPU time with all exiting backends. */
static void prepare_token(void *arg)
{
    struct wal_offer *offer = arg;
    uint64_t random[2];
    offer->token[0] = '\0';
    offer->until = (struct mono){ 0 };
    if (getrandom(random, sizeof(random), GRND_NONBLOCK) == (ssize_t)sizeof(random))
        (void)snprintf(offer->token, sizeof(offer->token), "%016" PRIx64 "%016" PRIx64, random[0],
                       random[1]);
    ensure_secret(offer);
}

const char *wal_offer_open(struct wal_offer *offer)
{
    if (!seal_is_sufficient(offer->server->config)) {
        log_info("WAL: unsent WAL is not offered to the successor, because the REST API cannot "
                 "authenticate members as strongly as replication does");
        return NULL;
    }
    if (offer->until.ms != 0 || offer->token[0] == '\0') /* a token serves one offer */
        prepare_token(offer);
    if (offer->token[0] == '\0')
        return NULL;
    offer->until = mono_add(loop_now(offer->server->loop), OFFER_MS);
    offer->guard_since = guard_client_status(offer->server->guard)->guard_since;
    offer->child = guard_client_status(offer->server->guard)->children;
    source_arm_at(offer->prepare, offer->until);
    return offer->token;
}

/* A guard that has restarted counts from zero. */
static bool is_open(const struct wal_offer *offer)
{
    const struct guard_status *guard = guard_client_status(offer->server->guard);
    bool same_guard = guard->guard_since.ms == offer->guard_since.ms;
    return mono_before(loop_now(offer->server->loop), offer->until) &&
           guard->children == (same_guard ? offer->child : 0);
}

static struct seal_context context_of(const struct wal_offer *offer, const struct wal_tail *tail,
                                      bool reply)
{
    return (struct seal_context){ &offer->secret, reply, tail->timeline, tail->from };
}

static void read_tail(void *arg)
{
    struct read_job *job = arg;
    (void)wal_tail_read(&job->tail, &job->err);
}

static void free_job(void *arg)
{
    struct read_job *job = arg;
    text_done(&job->tail.piece);
    free(job);
}

static void on_tail_read(void *arg)
{
    struct read_job *job = arg;
    struct wal_offer *offer = job->offer;
    auto_text struct text sealed = text_new(LIMIT_HTTP_BODY);
    const struct seal_context context = context_of(offer, &job->tail, true);
    offer->work = source_free(offer->work);
    if (job->err.code != ERR_OK)
        api_pending_reply(take(offer->pending), 500, job->err.text);
    else if (!is_open(offer) || !seal_message(&context, &job->tail.piece, &sealed))
        api_pending_reply(take(offer->pending), 409, "this member no longer offers WAL");
    else
        api_pending_reply(take(offer->pending), 200, text_str(&sealed));
    free_job(job);
}

static void serve(void *arg, const struct api_control_request *request, struct api_pending *pending)
{
    struct wal_offer *offer = arg;
    struct wal_tail tail = { .segment_size = postgres_segment_size(offer->postgres),
                             .timeline = (uint32_t)json_int_at(request->body, "timeline"),
                             .from = (lsn_t)json_int_at(request->body, "lsn"),
                             .piece = text_new(TAIL_PIECE_MAX) };
    const struct seal_context context = context_of(offer, &tail, false);
    auto_text struct text nothing = text_new(1);
    if (!is_open(offer) || offer->work != NULL || tail.segment_size == 0) {
        api_pending_reply(pending, 409, "this member offers no WAL now");
        return;
    }
    ensure_secret(offer); /* the password may have been rotated */
    if (!seal_open(&context, json_string_or_empty(request->body, "proof"), &nothing)) {
        api_pending_reply(pending, 403, "wrong token or replication password");
        return;
    }
    struct read_job *job = mem_struct(struct read_job);
    path_join(tail.directory, offer->server->paths.data, "pg_wal");
    *job = (struct read_job){ .offer = offer, .tail = tail };
    offer->pending = pending;
    offer->work = loop_work(offer->server->loop, read_tail, on_tail_read, free_job, job);
}

struct wal_offer *wal_offer_new(const struct postgres *postgres, struct api_control *control)
{
    struct wal_offer *offer = mem_struct(struct wal_offer);
    offer->postgres = postgres;
    offer->server = postgres_server(postgres);
    offer->prepare = loop_timer(offer->server->loop, prepare_token, offer);
    source_arm_in(offer->prepare, 0);
    offer->op = &control->ops[API_UNSENT_WAL];
    *offer->op = (struct api_op){ serve, offer };
    return offer;
}

void wal_offer_free(struct wal_offer *offer)
{
    if (offer == NULL)
        return;
    offer->op->run = NULL;
    source_free(offer->prepare);
    source_free(offer->work);
    if (offer->pending != NULL)
        api_pending_reply(offer->pending, 503, "the sidecar is stopping");
    free(offer);
}
