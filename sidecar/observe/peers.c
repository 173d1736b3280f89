#include "sidecar/observe/peers.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "http/http.h"
#include "sidecar/observe/peer_answer.h"

enum {
    PEER_TIMEOUT_MS = 1000, /* a failover waits at most this long for a peer */
    PEER_ANSWER_MS = 2000,  /* validity of a response, counted from sending the request */
};

struct query {
    struct peers *peers;
    char name[LIMIT_NAME];
    struct http_call *call; /* NULL: no request in progress */
    struct mono sent;       /* when the last request was sent; MONO_NEVER: never */
    struct mono failed_at;  /* when a request last failed */
    bool answered;
    struct mono answer_sent;
    struct peer_answer answer;
};

struct peers {
    struct peers_spec spec;
    struct source *changed;
    size_t n;
    struct query queries[LIMIT_MEMBERS];
};

struct peers *peers_new(const struct peers_spec *spec)
{
    struct peers *peers = mem_struct(struct peers);
    peers->spec = *spec;
    peers->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    return peers;
}

struct peers *peers_free(struct peers *peers)
{
    if (peers == NULL)
        return NULL;
    for (size_t query = 0; query < peers->n; query++)
        http_call_free(peers->queries[query].call);
    source_free(peers->changed);
    free(peers);
    return NULL;
}

/* Returns the index of the member's entry, or peers->n. */
static size_t find_query(const struct peers *peers, const char *name)
{
    size_t at = 0;
    while (at < peers->n && strcmp(peers->queries[at].name, name) != 0)
        at++;
    return at;
}

/* Returns the entry for this member, creating it if necessary. If the table is full, an entry
 * without a request in progress is reused. */
static struct query *find_or_add_query(struct peers *peers, const char *name)
{
    struct query *unused = NULL;
    size_t known = find_query(peers, name);
    if (known < peers->n)
        return &peers->queries[known];
    if (peers->n < LIMIT_MEMBERS)
        unused = &peers->queries[peers->n++];
    for (size_t query = 0; unused == NULL && query < peers->n; query++) {
        if (peers->queries[query].call == NULL)
            unused = &peers->queries[query];
    }
    if (unused == NULL)
        return NULL;
    *unused = (struct query){ .peers = peers, .sent = MONO_NEVER };
    text_copy(unused->name, sizeof(unused->name), name);
    return unused;
}

static void on_answer(void *arg, const struct http_result *result)
{
    struct query *query = arg;
    struct err err = { .code = result->code };
    struct peer_answer answer = { 0 };
    if (result->code != ERR_OK)
        err_set(&err, result->code, "%s", result->error);
    else
        peer_answer_parse(result->body, result->body_len, &answer, &err);
    if (err.code == ERR_OK && answer.name[0] != '\0' && strcmp(answer.name, query->name) != 0)
        err_set(&err, ERR_CONFLICT, "its address now belongs to %s", answer.name);
    if (err.code == ERR_OK) {
        query->answered = true;
        query->answer_sent = query->sent;
        query->answer = answer;
    } else {
        query->failed_at = clock_mono();
        log_debug("peer %s: status request failed: %s", query->name, err.text);
    }
    query->call = http_call_free(query->call); /* also frees the response body */
    source_trigger(query->peers->changed);
}

static void query_member(struct peers *peers, const struct member *member, int64_t min_interval_ms)
{
    struct mono now = clock_mono();
    struct query *query = find_or_add_query(peers, member->name);
    if (query == NULL || query->call != NULL)
        return;
    if (!mono_is_never(query->sent) && mono_diff(now, query->sent) < min_interval_ms)
        return;
    struct http_request request = {
        .url = member->api_url,
        .member = member->name,
        .timeout_ms = PEER_TIMEOUT_MS,
        .tls = peers->spec.tls,
    };
    query->sent = now;
    query->call = http_start(peers->spec.http, &request, on_answer, query);
}

void peers_request_status(struct peers *peers, const struct dcs_view *view, int64_t min_interval_ms)
{
    for (size_t peer = 0; peer < view->n_peers; peer++) {
        const struct member *member = &view->peers[peer].member;
        if (member->api_url[0] != '\0')
            query_member(peers, member, min_interval_ms);
    }
}

static void fill_peer(const struct query *query, struct mono now, struct peer *peer)
{
    bool asked_lately = !mono_is_never(query->sent) && mono_diff(now, query->sent) < PEER_ANSWER_MS;
    /* A peer that was asked and has not answered counts as unreachable, so a request in progress
     * counts only beside a recent result. That includes a failure, or two silent peers whose
     * requests overlap would block a failover forever. */
    bool failed_lately =
        query->failed_at.ms != 0 && mono_diff(now, query->failed_at) < PEER_ANSWER_MS;
    peer->answered = query->answered && mono_diff(now, query->answer_sent) < PEER_ANSWER_MS;
    peer->asked = asked_lately && (query->call == NULL || peer->answered || failed_lately);
    if (!peer->answered)
        return;
    peer->in_recovery = query->answer.in_recovery;
    peer->streaming = query->answer.streaming;
    peer->position = query->answer.position;
    peer->replayed = query->answer.replayed;
    peer->awaits_wal = query->answer.awaits_wal;
    peer->vote = query->answer.vote;
    if (peer->timeline.tli != query->answer.timeline) /* else keep the history read from etcd */
        peer->timeline = (struct timeline){ .tli = query->answer.timeline };
}

void peers_fill_view(const struct peers *peers, struct mono now, struct dcs_view *view)
{
    for (size_t at = 0; at < view->n_peers; at++) {
        struct peer *peer = &view->peers[at];
        size_t query = find_query(peers, peer->member.name);
        /* The leader's answer is from before its promotion, and would hide its timeline history. */
        bool leads = view->leader_exists && strcmp(view->leader, peer->member.name) == 0;
        if (query < peers->n && !leads)
            fill_peer(&peers->queries[query], now, peer);
        if (peer->member.api_url[0] == '\0')
            peer->asked = true; /* it cannot be queried, so a failover must not wait for it */
    }
}

bool peers_idle(const struct peers *peers)
{
    for (size_t query = 0; query < peers->n; query++) {
        if (peers->queries[query].call != NULL)
            return false;
    }
    return true;
}
