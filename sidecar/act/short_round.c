#include "sidecar/act/short_round.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "cluster/rest.h"
#include "cluster/short_request_json.h"
#include "etcd/etcd.h"
#include "http/http.h"
#include "sidecar/act/dcs_txn.h"
#include "json/json.h"

struct short_round {
    struct short_round_spec spec;
    struct short_lease *lease; /* the keeper's */
    struct source *timer;
    char api_url[LIMIT_URL]; /* the grantor's, kept after its member key is gone */
    bool takes_https;
    struct http_call *call;
    struct dcs_txn *rewrites[LIMIT_ENDPOINTS]; /* by etcd endpoint; NULL: none is under way */

    int64_t logged_ms;          /* the length in force that was last logged */
    bool logged_late;           /* its abandonment was logged */
    char failure[LIMIT_REASON]; /* of the last request; "": it succeeded */
};

static void run_effects(struct short_round *round);

/* --- logs --- */

static void log_change(struct short_round *round)
{
    const struct short_lease *lease = round->lease;
    int64_t length_ms = short_lease_in_force_ms(lease);
    bool late = length_ms != 0 && lease->abandoned;
    if (late && !round->logged_late)
        log_warn(
            "short lease: %s has not renewed it in time (%s); until it has responded for %d s, a "
            "failover takes ttl",
            lease->terms.grantor, round->failure[0] != '\0' ? round->failure : "no response",
            (int)(lease->quiet_ms / 1000));
    else if (length_ms != round->logged_ms && length_ms != 0)
        log_info("short lease: granted by %s, which takes over %d ms after a loss of this node",
                 lease->terms.grantor, (int)length_ms);
    else if (length_ms != round->logged_ms)
        log_info("short lease: ended");
    round->logged_ms = length_ms;
    round->logged_late = late;
}

/* Any status but 200 shows that the request was not agreed to. */
static enum short_answer read_answer(struct short_round *round, const struct http_result *result,
                                     int64_t *ret_process)
{
    auto_json json_t *body = result->code == ERR_OK && result->status == 200
                                 ? json_parse_or_null(result->body, result->body_len)
                                 : NULL;
    *ret_process = json_int_at(body, "process");
    if (*ret_process != 0) {
        round->failure[0] = '\0';
        return SHORT_AGREED;
    }
    if (result->code != ERR_OK) {
        (void)text_copy(round->failure, sizeof(round->failure), result->error);
        return SHORT_SILENT;
    }
    char failure[LIMIT_REASON];
    (void)snprintf(failure, sizeof(failure), "status %d: %.80s", result->status,
                   result->status == 501 ? "its release has no short lease" : result->body);
    if (!round->lease->granted && !text_equal(failure, round->failure))
        log_warn(
            "short lease: %s grants none (%s), so a failover after a loss of this node takes ttl",
            round->lease->terms.grantor, failure);
    (void)text_copy(round->failure, sizeof(round->failure), failure);
    return SHORT_REFUSED;
}

/* --- requests --- */

static void on_reply(void *arg, const struct http_result *result)
{
    struct short_round *round = arg;
    int64_t process;
    enum short_answer answer = read_answer(round, result, &process);
    round->call = http_call_free(round->call);
    short_lease_on_reply(round->lease, answer, process, clock_mono());
    run_effects(round);
}

static void send_request(struct short_round *round)
{
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    const struct config_ctl *login = &(*round->spec.config)->ctl;
    auto_text struct text url = text_new(LIMIT_URL - 1);
    auto_text struct text body = text_new(LIMIT_FILE);
    short_request_write(&body, &round->lease->request);
    bool has_url =
        url_has_scheme(round->api_url) && url_with_path(&url, round->api_url, REST_SHORT_LEASE);
    const struct http_request request = {
        .method = "POST",
        .url = has_url ? text_str(&url) : "", /* an empty URL fails the request */
        .member = round->lease->terms.grantor,
        .headers = headers,
        .body = text_str(&body),
        .body_len = body.len,
        .timeout_ms = short_lease_timeout_ms(round->lease),
        .tls = round->spec.tls,
        .upgrade = round->takes_https,
        .user = login->username,
        .password = login->password,
        .previous_password = login->previous_password,
    };
    http_call_free(round->call);
    round->call = http_start(round->spec.http, &request, on_reply, round);
}

/* The result reaches the next cycle through the cached keys, as does one that only the watch shows. */
static void on_rewritten(void *arg, enum err_code, const struct err *, int64_t)
{
    struct dcs_txn **rewrite = arg;
    *rewrite = dcs_txn_free(*rewrite);
}

static void send_rewrites(struct short_round *round)
{
    const struct short_round_spec *spec = &round->spec;
    struct mono deadline = mono_add(clock_mono(), short_lease_timeout_ms(round->lease));
    struct txn txn;
    txn_init(&txn, cluster_self(spec->cluster));
    short_lease_rewrite_txn(round->lease, lease_keeper_lease(spec->keeper), &txn);
    for (int endpoint = 0; endpoint < LIMIT_ENDPOINTS; endpoint++) {
        struct dcs_txn **rewrite = &round->rewrites[endpoint];
        if (*rewrite != NULL || etcd_endpoint_url(spec->etcd, endpoint) == NULL)
            continue;
        *rewrite = dcs_txn_new(spec->loop, spec->etcd, spec->cluster);
        dcs_txn_add(*rewrite, &txn, NULL);
        dcs_txn_use_endpoint(*rewrite, endpoint);
        dcs_txn_send(*rewrite, deadline, on_rewritten, rewrite);
    }
}

static void run_effects(struct short_round *round)
{
    const struct short_effects effects = short_lease_take_effects(round->lease);
    if (effects.send_deadline) {
        keeper_send_short_deadline(lease_keeper_state(round->spec.keeper), clock_mono());
        lease_keeper_run_effects(round->spec.keeper);
    }
    if (effects.rewrite)
        send_rewrites(round);
    if (effects.ask)
        send_request(round);
    if (effects.arm)
        source_arm_at(round->timer, effects.timer);
    log_change(round);
}

static void on_timer(void *arg)
{
    struct short_round *round = arg;
    short_lease_on_timer(round->lease, clock_mono());
    run_effects(round);
}

/* --- from the cycle --- */

void short_round_update(struct short_round *round, const struct view *view, bool exits)
{
    short_lease_observe(round->lease, view,
                        !exits && !lease_keeper_state(round->spec.keeper)->no_space);
    const struct peer *grantor = view_peer(view, round->lease->terms.grantor);
    if (grantor != NULL && grantor->has_key) {
        (void)text_copy(round->api_url, sizeof(round->api_url), grantor->member.api_url);
        round->takes_https = grantor->member.takes_https;
    }
    run_effects(round);
}

struct short_round *short_round_new(const struct short_round_spec *spec)
{
    struct short_round *round = mem_struct(struct short_round);
    round->spec = *spec;
    round->lease = &lease_keeper_state(spec->keeper)->short_lease;
    round->timer = loop_timer(spec->loop, on_timer, round);
    return round;
}

struct short_round *short_round_free(struct short_round *round)
{
    if (round == NULL)
        return NULL;
    for (size_t endpoint = 0; endpoint < LIMIT_ENDPOINTS; endpoint++)
        dcs_txn_free(round->rewrites[endpoint]);
    http_call_free(round->call);
    source_free(round->timer);
    free(round);
    return NULL;
}
