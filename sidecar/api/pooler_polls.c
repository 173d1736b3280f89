#include "sidecar/api/pooler_polls.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"

/* A pooler can have two polls open, because it acknowledges a pause with a second one. */
enum { OPEN_MAX = 2 * LIMIT_POOLERS, REFUSED_MS = 15000, RECONNECT_MS = 2 * POOLER_VALID_MS };

struct open_poll {
    struct api_pending *pending;
    struct mono until;
};

struct pooler_polls {
    struct pooler_polls_spec spec;
    struct pooler_roster roster;
    char tag[LIMIT_NAME]; /* digest of the report that all open polls have seen */
    size_t n_open;
    struct open_poll open[OPEN_MAX]; /* the oldest first */
    struct source *timer;
    char refused[LIMIT_URL];
    struct mono refused_until;
    struct {
        char name[LIMIT_URL], cause[LIMIT_REASON];
        struct mono until;
    } failing; /* one of the poolers that cannot log clients in */
    struct {
        struct api_pending *pending; /* NULL: no request is under way */
        int64_t id;
        struct source *timeout;
    } reconnect;
};

/* --- the answer --- */

/* Returns a standby's address from pg_stat_replication, or "". DNS may lag for a recreated pod. */
static const char *streaming_address(const struct api_state *state, const char *member)
{
    const struct walsender *known = view_walsender(state->view, member);
    for (size_t i = 0; known != NULL && known->only_one && i < state->postgres.n_walsenders; i++) {
        const struct pg_walsender_fact *sender = &state->postgres.walsenders[i];
        if (text_equal(sender->application_name, member) && sender->client_addr[0] != '\0')
            return sender->client_addr;
    }
    return "";
}

static void add_members_to_answer(const struct api_state *state, struct pooler_answer *answer)
{
    for (size_t i = 0; state->view != NULL && i < state->view->dcs.n_peers; i++) {
        const struct peer *peer = &state->view->dcs.peers[i];
        if (!peer->has_key)
            continue;
        struct pooler_member *member = &answer->members[answer->n_members++];
        (void)text_copy(member->name, sizeof(member->name), peer->member.name);
        (void)text_copy(member->api_url, sizeof(member->api_url), peer->member.api_url);
        (void)text_copy(member->address, sizeof(member->address),
                        streaming_address(state, peer->member.name));
    }
}

static void hash_answer(const json_t *json, char ret_tag[LIMIT_NAME])
{
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    unsigned char digest[SHA256_DIGEST_LENGTH];
    uint64_t prefix;
    json_write(&text, json);
    SHA256((const unsigned char *)text_str(&text), text.len, digest);
    memcpy(&prefix, digest, sizeof(prefix));
    (void)snprintf(ret_tag, LIMIT_NAME, "%016" PRIx64, prefix);
}

static void format_poll_answer(const struct pooler_polls *polls, struct text *body,
                               char ret_tag[LIMIT_NAME])
{
    const struct pooler_polls_spec *spec = &polls->spec;
    const struct config *config = *spec->config;
    const struct api_state *state = spec->state(spec->arg);
    struct pooler_answer answer = { .report.server = POOLER_SERVER_UNKNOWN,
                                    .verified_tls = config->tls.use.verify };
    struct member self;
    int64_t connections;
    spec->describe(spec->arg, &self, &connections, &answer);
    answer.takes_https = self.takes_https;
    answer.login_ready = connections > 0;
    answer.major = state->postgres.server_version / 10000;
    if (state->view != NULL)
        answer.report = poolers_build_report(state->view, &spec->machine->run);
    answer.report.share = poolers_share(&polls->roster, connections);
    if (polls->reconnect.pending != NULL)
        answer.report.reconnect = polls->reconnect.id;
    (void)text_copy(answer.scope, sizeof(answer.scope), config->scope);
    (void)text_copy(answer.name, sizeof(answer.name), self.name);
    (void)text_copy(answer.api_url, sizeof(answer.api_url), self.api_url);
    (void)text_copy(answer.conn_url, sizeof(answer.conn_url), self.conn_url);
    (void)text_copy(answer.database, sizeof(answer.database), config->postgresql.database);
    add_members_to_answer(state, &answer);
    auto_json json_t *json = pooler_answer_to_json(&answer);
    hash_answer(json, ret_tag);
    json_object_set_new(json, "tag", json_string(ret_tag));
    json_write_python(body, json);
}

/* --- open polls --- */

/* Answers the polls that are outdated or timed out. Dequeues them first: a reply can re-enter
 * here. */
static void answer_due_polls(struct pooler_polls *polls, const char *body, const char *tag)
{
    struct mono now = loop_now(polls->spec.loop);
    struct open_poll due[OPEN_MAX];
    bool changed = strcmp(tag, polls->tag) != 0;
    size_t n = 0;
    while (n < polls->n_open && (changed || !mono_before(now, polls->open[n].until)))
        n++;
    memcpy(due, polls->open, n * sizeof(due[0]));
    polls->n_open -= n;
    memmove(polls->open, polls->open + n, polls->n_open * sizeof(due[0]));
    (void)text_copy(polls->tag, sizeof(polls->tag), tag);
    if (polls->n_open > 0)
        source_arm_at(polls->timer, polls->open[0].until);
    for (size_t i = 0; i < n; i++)
        api_pending_reply(due[i].pending, 200, body);
}

void pooler_polls_update(struct pooler_polls *polls)
{
    if (polls->n_open == 0)
        return;
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    char tag[LIMIT_NAME];
    format_poll_answer(polls, &body, tag);
    answer_due_polls(polls, text_str(&body), tag);
}

static void on_timer(void *arg)
{
    pooler_polls_update(arg);
}

/* --- renewing the server connections --- */

static void answer_reconnect(struct pooler_polls *polls, bool timed_out)
{
    if (polls->reconnect.pending == NULL)
        return;
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    for (size_t i = 0; i < polls->roster.n; i++)
        if (polls->roster.entries[i].reconnected != polls->reconnect.id)
            text_addf(&body, "%s%s", body.len > 0 ? ", " : "", polls->roster.entries[i].name);
    if (body.len > 0 && !timed_out)
        return;
    int status = body.len == 0 && polls->roster.n > 0 ? 200 : 503;
    if (status == 200)
        text_addf(&body, "poolers that renew their server connections: %zu", polls->roster.n);
    else if (body.len > 0)
        text_add(&body, " did not confirm; check that the pooler runs this version, and try again");
    else
        text_add(&body, "no pooler is registered with the primary; check the poolers' logs");
    source_disarm(polls->reconnect.timeout);
    api_pending_reply(take(polls->reconnect.pending), status, text_str(&body));
}

static void on_reconnect_timeout(void *arg)
{
    answer_reconnect(arg, true);
}

static void on_reconnect(void *arg, const struct api_control_request *request,
                         struct api_pending *pending)
{
    struct pooler_polls *polls = arg;
    (void)request;
    if (polls->reconnect.pending != NULL) {
        api_pending_reply(pending, 409, "another such request is under way; try again");
        return;
    }
    /* The clock keeps the IDs apart from those of an earlier sidecar or another member. */
    int64_t now_ms = clock_wall().ms;
    polls->reconnect.id = now_ms > polls->reconnect.id ? now_ms : polls->reconnect.id + 1;
    polls->reconnect.pending = pending;
    source_arm_in(polls->reconnect.timeout, RECONNECT_MS);
    answer_reconnect(polls, false);
    pooler_polls_update(polls);
}

/* --- requests --- */

static bool is_authorized(const struct config *config, const char *authorization)
{
    char expected[POOLER_AUTHORIZATION_MAX];
    if (config->pooler_password == NULL || authorization == NULL)
        return false;
    pooler_authorization_header(config->pooler_password, expected);
    return strlen(authorization) == strlen(expected) &&
           CRYPTO_memcmp(authorization, expected, strlen(expected)) == 0;
}

static int refuse_pooler(struct pooler_polls *polls, const char *name)
{
    (void)text_copy(polls->refused, sizeof(polls->refused), name);
    polls->refused_until = mono_add(loop_now(polls->spec.loop), REFUSED_MS);
    return 503;
}

const char *pooler_polls_last_refused_name(const struct pooler_polls *polls)
{
    return mono_before(loop_now(polls->spec.loop), polls->refused_until) ? polls->refused : NULL;
}

static bool register_pooler(struct pooler_polls *polls, const struct api_pooler_poll *poll)
{
    static const char mapped[] = "::ffff:";
    struct pooler_entry *entry =
        poolers_register(&polls->roster, poll->name, poll->paused, loop_now(polls->spec.loop));
    if (entry == NULL)
        return false;
    (void)text_copy(entry->address, sizeof(entry->address),
                    poll->address + (text_starts_with(poll->address, mapped) ? strlen(mapped) : 0));
    entry->port = poll->port;
    entry->risks = poll->risks;
    if (poll->reconnected == polls->reconnect.id)
        entry->reconnected = poll->reconnected;
    return true;
}

static void note_failure(struct pooler_polls *polls, const struct api_pooler_poll *poll)
{
    struct mono now = loop_now(polls->spec.loop);
    if (poll->failure == NULL ||
        (mono_before(now, polls->failing.until) && !text_equal(poll->name, polls->failing.name)))
        return;
    (void)text_copy(polls->failing.name, sizeof(polls->failing.name), poll->name);
    (void)text_copy(polls->failing.cause, sizeof(polls->failing.cause), poll->failure);
    polls->failing.until = mono_add(now, POOLER_VALID_MS);
}

/* Authenticates the pooler and registers or removes it. Returns the HTTP status. */
static int admit_pooler(struct pooler_polls *polls, const struct api_pooler_poll *poll)
{
    const struct run *run = &polls->spec.machine->run;
    size_t before = polls->roster.n;
    if (poll->name == NULL)
        return 200;
    if (!is_authorized(*polls->spec.config, poll->authorization))
        return 401;
    note_failure(polls, poll);
    if (poll->leaving)
        poolers_remove(&polls->roster, poll->name);
    else if (!register_pooler(polls, poll))
        return refuse_pooler(polls, poll->name);
    if (polls->roster.n != before)
        log_info("pooler: %s %s", poll->name, poll->leaving ? "left" : "registered");
    if (run->running && run_current_step(run)->kind == STEP_PAUSE_POOLERS)
        polls->spec.changed(polls->spec.arg);
    return 200;
}

void pooler_polls_add_alarm(const struct pooler_polls *polls, struct alarms *alarms)
{
    const struct view *view = polls->spec.machine->view;
    if (view_is_primary(view) && mono_before(view->now, polls->failing.until))
        alarm_raise(
            alarms, ALARM_POOLER_FAILING,
            "a test login through pooler %s fails, so its clients probably cannot log in either: %s. Its log has the details",
            polls->failing.name, polls->failing.cause);
}

/* Handles a pooler's long poll. Even a refusal carries the member's state, which is as public as
 * /cluster, so that a pooler can follow the primary until a new password has reached every pod. */
static void on_poll(void *arg, const struct api_control_request *request,
                    struct api_pending *pending)
{
    struct pooler_polls *polls = arg;
    const struct api_pooler_poll *poll = &request->pooler;
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    char tag[LIMIT_NAME];
    int status = admit_pooler(polls, poll);
    answer_reconnect(polls, false);
    format_poll_answer(polls, &body, tag);
    bool waits =
        status == 200 && poll->name != NULL && !poll->leaving && text_equal(poll->tag, tag);
    if (waits && polls->n_open == 0)
        (void)text_copy(polls->tag, sizeof(polls->tag), tag);
    if (!waits || polls->n_open == OPEN_MAX) {
        api_pending_reply(pending, waits ? 503 : status, text_str(&body));
        return;
    }
    struct mono until = mono_add(loop_now(polls->spec.loop), POOLER_POLL_MS);
    polls->open[polls->n_open++] = (struct open_poll){ pending, until };
    source_arm_at(polls->timer, polls->open[0].until);
}

struct poolers_view pooler_polls_observe(struct pooler_polls *polls, struct mono now)
{
    return poolers_expire_and_summarize(&polls->roster, now);
}

const struct pooler_roster *pooler_polls_roster(const struct pooler_polls *polls)
{
    return &polls->roster;
}

void pooler_polls_log_unpaused(const struct pooler_polls *polls)
{
    for (size_t i = 0; i < polls->roster.n; i++)
        if (polls->roster.entries[i].paused != polls->spec.machine->run.memory.pause)
            log_warn(
                "pooler: %s did not pause within pooler_pause_timeout, because it is down or a "
                "transaction is still running; the shutdown will abort such transactions",
                polls->roster.entries[i].name);
}

struct pooler_polls *pooler_polls_new(const struct pooler_polls_spec *spec,
                                      struct api_control *control)
{
    struct pooler_polls *polls = mem_struct(struct pooler_polls);
    polls->spec = *spec;
    polls->timer = loop_timer(spec->loop, on_timer, polls);
    polls->reconnect.timeout = loop_timer(spec->loop, on_reconnect_timeout, polls);
    control->ops[API_POOLER_RECONNECT] = (struct api_op){ on_reconnect, polls };
    control->ops[API_POOLER] = (struct api_op){ on_poll, polls };
    return polls;
}

void pooler_polls_free(struct pooler_polls *polls)
{
    if (polls == NULL)
        return;
    source_free(polls->timer);
    source_free(polls->reconnect.timeout);
    free(polls);
}
