#include "sidecar/act/failsafe_round.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "cluster/member.h"
#include "cluster/rest.h"
#include "http/http.h"
#include "sidecar/core/lease/failsafe_rounds.h"
#include "json/json.h"

struct ack_request {
    struct failsafe_round *round;
    struct http_call *call; /* NULL: no request in progress */
    lsn_t position;         /* from the last response */
};

struct failsafe_round {
    struct failsafe_round_spec spec;
    const char *previous_password;
    struct source *timer;
    struct failsafe_list list;
    const struct status *slots; /* NULL: none */
    struct status positions;

    struct failsafe_rounds state;
    struct ack_request requests[LIMIT_MEMBERS];
    bool active; /* failsafe mode is active, and that has been logged */
    char last_failure[LIMIT_REASON];
};

static void on_timer(void *arg);

struct failsafe_round *failsafe_round_new(const struct failsafe_round_spec *spec)
{
    struct failsafe_round *round = mem_struct(struct failsafe_round);
    round->spec = *spec;
    round->timer = loop_timer(spec->loop, on_timer, round);
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        round->requests[at].round = round;
    return round;
}

void failsafe_round_set_login(struct failsafe_round *round, const char *username,
                              const char *password, const char *previous)
{
    round->spec.username = username;
    round->spec.password = password;
    round->previous_password = previous;
}

void failsafe_round_set_slots(struct failsafe_round *round, const struct status *slots)
{
    round->slots = slots;
}

const struct status *failsafe_round_positions(const struct failsafe_round *round)
{
    return &round->positions;
}

static void store_member_positions(struct failsafe_round *round)
{
    char slot[LIMIT_NAME];
    round->positions.n_slots = 0;
    for (size_t at = 0; at < round->list.n; at++) {
        member_slot_name(round->list.members[at].name, slot);
        status_add_slot(&round->positions, slot, round->requests[at].position);
    }
}

/* Cancels the requests in progress, so that a late response is not counted. */
static void end_round(struct failsafe_round *round)
{
    failsafe_rounds_cancel(&round->state);
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        round->requests[at].call = http_call_free(round->requests[at].call);
}

struct failsafe_round *failsafe_round_free(struct failsafe_round *round)
{
    if (round == NULL)
        return NULL;
    end_round(round);
    source_free(round->timer);
    status_done(&round->positions);
    free(round);
    return NULL;
}

static const struct lease *lease_of(const struct failsafe_round *round)
{
    return lease_keeper_lease(round->spec.keeper);
}

static void deactivate_if_failsafe_ended(struct failsafe_round *round)
{
    const struct lease *lease = lease_of(round);
    if (!round->active || (lease_held_by_failsafe(lease) && lease_is_held(lease, clock_mono())))
        return;
    round->active = false;
    round->positions.n_slots = 0;
    round->last_failure[0] = '\0';
    log_warn("failsafe: no longer active: %s", lease_is_held(lease, clock_mono())
                                                   ? "the lease was renewed in etcd"
                                                   : "the leader lease is no longer valid");
}

static void schedule_next_round(struct failsafe_round *round)
{
    deactivate_if_failsafe_ended(round);
    struct mono due =
        round->list.usable ? failsafe_rounds_due(&round->state, lease_of(round)) : MONO_NEVER;
    if (round->state.in_progress)
        return;
    if (mono_is_never(due))
        source_disarm(round->timer);
    else
        source_arm_at(round->timer, due);
}

static void fail_round(struct failsafe_round *round, const struct ack_request *ack_request,
                       const char *why)
{
    const char *name = round->list.members[ack_request - round->requests].name;
    char text[LIMIT_REASON];
    (void)snprintf(text, sizeof(text), "%s did not acknowledge this primary: %.*s", name,
                   (int)(sizeof(text) / 2), why);
    if (strcmp(text, round->last_failure) != 0)
        log_warn("failsafe: %s; retrying until the lease expires", text);
    (void)text_copy(round->last_failure, sizeof(round->last_failure), text);
    end_round(round);
    schedule_next_round(round);
}

static void complete_round(struct failsafe_round *round)
{
    end_round(round);
    round->last_failure[0] = '\0';
    lease_keeper_failsafe_acked(round->spec.keeper, round->state.accepted, round->state.ttl_ms);
    if (!round->active && lease_held_by_failsafe(lease_of(round))) {
        round->active = true;
        log_warn("failsafe: etcd is unreachable; remaining primary because every member in "
                 "/failsafe (%d) has acknowledged it",
                 (int)round->list.n);
    }
    if (round->active)
        store_member_positions(round);
    schedule_next_round(round);
}

static void on_response(void *arg, const struct http_result *result)
{
    struct ack_request *ack_request = arg;
    struct failsafe_round *round = ack_request->round;
    char why[LIMIT_REASON] = "";
    static const char accepted[] = "Accepted";
    if (result->code != ERR_OK)
        (void)snprintf(why, sizeof(why), "%s", result->error);
    else if (result->status != 200 || result->body_len < sizeof(accepted) - 1 ||
             memcmp(result->body, accepted, sizeof(accepted) - 1) != 0)
        (void)snprintf(why, sizeof(why), "status %d: %.*s", (int)result->status,
                       result->body_len < 80 ? (int)result->body_len : 80, result->body);
    ack_request->position = strtoull(http_call_header(ack_request->call, "lsn"), NULL, 10);
    ack_request->call = http_call_free(ack_request->call); /* also frees the response body */
    enum failsafe_progress progress =
        failsafe_rounds_reply(&round->state, why[0] == '\0', clock_mono());
    if (progress == FAILSAFE_FAILED)
        fail_round(round, ack_request, why);
    else if (progress == FAILSAFE_CONFIRMED)
        complete_round(round);
}

/* Writes Patroni's request body plus pgvigil's fields: the leader key's create_revision, the ttl,
 * and the intended recipient (its address may have been reassigned). */
static void format_request_body(const struct failsafe_round *round, const char *member,
                                struct text *to)
{
    const struct failsafe_list *list = &round->list;
    json_t *slots = round->slots != NULL ? status_slots_to_json(round->slots) : json_object();
    auto_json json_t *body =
        json_pack("{s:s,s:s,s:s,s:o,s:{s:I,s:I,s:s}}", "name", list->name, "conn_url",
                  list->conn_url, "api_url", list->api_url, "slots", slots, "pgvigil",
                  "create_revision", (json_int_t)lease_of(round)->create_revision, "ttl_ms",
                  (json_int_t)round->state.ttl_ms, "member", member);
    json_write(to, body);
}

static void send_failsafe_request(struct failsafe_round *round, size_t at)
{
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    const char *api_url = round->list.members[at].api_url;
    auto_text struct text url = text_new(LIMIT_URL - 1);
    auto_text struct text body = text_new(LIMIT_FILE);
    format_request_body(round, round->list.members[at].name, &body);
    bool has_url = url_has_scheme(api_url) && url_with_path(&url, api_url, REST_FAILSAFE);
    struct http_request request = {
        .method = "POST",
        .url = has_url ? text_str(&url) : "", /* an empty URL fails the request */
        .member = round->list.members[at].name,
        .headers = headers,
        .body = text_str(&body),
        .body_len = body.len,
        .timeout_ms = failsafe_rounds_timeout_ms(&round->state),
        .tls = round->spec.tls,
        .upgrade = round->list.members[at].takes_https,
        .user = round->spec.username,
        .password = round->spec.password,
        .previous_password = round->previous_password,
    };
    struct ack_request *ack_request = &round->requests[at];
    ack_request->call = http_start(round->spec.http, &request, on_response, ack_request);
}

static void on_timer(void *arg)
{
    struct failsafe_round *round = arg;
    int64_t ttl_ms = lease_keeper_failsafe_ttl_ms(round->spec.keeper);
    if (!round->list.usable || ttl_ms <= 0)
        return; /* the next cycle arms the timer again */
    enum failsafe_progress progress =
        failsafe_rounds_begin(&round->state, lease_of(round), ttl_ms, round->list.n, clock_mono());
    if (progress == FAILSAFE_IDLE)
        schedule_next_round(round);
    else if (progress == FAILSAFE_CONFIRMED)
        complete_round(round);
    for (size_t at = 0; progress == FAILSAFE_WAITING && at < round->list.n; at++)
        send_failsafe_request(round, at);
}

static bool same_list(const struct failsafe_list *a, const struct failsafe_list *b)
{
    if (a->usable != b->usable || a->n != b->n || strcmp(a->name, b->name) != 0 ||
        strcmp(a->conn_url, b->conn_url) != 0 || strcmp(a->api_url, b->api_url) != 0)
        return false;
    for (size_t at = 0; at < a->n; at++)
        if (strcmp(a->members[at].name, b->members[at].name) != 0 ||
            strcmp(a->members[at].api_url, b->members[at].api_url) != 0 ||
            a->members[at].takes_https != b->members[at].takes_https)
            return false;
    return true;
}

void failsafe_round_set_members(struct failsafe_round *round, const struct failsafe_list *list)
{
    if (!same_list(list, &round->list)) {
        end_round(round);
        round->list = *list;
    }
    schedule_next_round(round);
}
