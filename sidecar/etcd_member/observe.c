/* Observes etcd, the other sidecars and the disk, and fills in the view. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/rest.h"
#include "sidecar/etcd_member/membership_internal.h"

enum {
    REQUEST_MS = 1000,       /* timeout of one request */
    SOON_MS = 30,            /* poll interval after a known change */
    FAILING_MS = 2500,       /* etcd counts as unresponsive after this long */
    SUSPECT_MS = 500,        /* poll interval while there are signs of a problem */
    STATUS_IDLE_MS = 60000,  /* can be long, because etcd_on_health_hint reports problems */
    STATUS_FILLED_MS = 5000, /* etcd_on_health_hint does not report a database that fills up */
    LIST_IDLE_MS = 60000,
    PEER_IDLE_MS = 2000,
    TRAFFIC_POLL_MS = 1000,
    SIZES_MS = 60000, /* poll interval for the other members' database sizes */
    SIZES_QUICK_MS = 2000,
    SCAN_MS = 2000,
    SCAN_PGDATA_MS = 5000,
    LIST_VALID_MS = 3000, /* the list stays current this long after the next read is due */
    REBUILD_MS = 60000,   /* a requested rebuild is advertised for up to this long */
    SAMPLES_MAX = 1024,   /* etcd keeps the counters of removed members until it restarts */
    POLL_ATTEMPTS = 5,    /* a starting sidecar has scanned its disk after this many responses */
};

/* Returns the interval between requests. `interval_ms` is short during a change. */
static int64_t poll_interval_ms(int64_t idle_ms, int64_t interval_ms)
{
    return interval_ms < MEMBERSHIP_IDLE_MS ? interval_ms : idle_ms;
}

static bool is_due(struct mono last, struct mono now, int64_t every_ms)
{
    return last.ms == INT64_MAX || mono_diff(now, last) >= every_ms;
}

static struct mono now_of(const struct membership *membership)
{
    return loop_now(membership->spec.loop);
}

/* --- our own etcd --- */

/*
 * Sends requests to the local member when it begins to serve, and returns to it when there is no
 * sign of a problem. Its failures are then noticed at once (etcd_on_health_hint).
 */
static void prefer_local_endpoint(struct membership *membership,
                                  const struct etcd_status_result *result)
{
    const struct etcd_status_result *before = &membership->status.result;
    bool served =
        membership->status.answered.ms != INT64_MAX && before->leader != 0 && !before->learner;
    bool serves = result->leader != 0 && !result->learner;
    if (serves && (!served || membership->status.idle))
        etcd_endpoint_prefer(membership->spec.etcd, membership->endpoint);
}

static void note_status(struct membership *membership, const struct etcd_status_result *result)
{
    struct mono now = now_of(membership);
    const struct etcd_status_result *before = &membership->status.result;
    bool first = membership->status.answered.ms == INT64_MAX;
    if (before->leader != result->leader || before->learner != result->learner)
        membership->list.wanted = true;
    if (first) /* the cached list may come from another quorum than ours */
        membership->list.is_quorum = false;
    if (result->leader == 0 && (before->leader != 0 || first))
        membership->status.leaderless_since = now;
    prefer_local_endpoint(membership, result);
    membership->status.result = *result;
    membership->status.answered = now;
    membership->status.failing_since = MONO_NEVER;
    etcd_child_note_response(membership->child);
}

static void forget_status(struct membership *membership)
{
    membership->status.answered = MONO_NEVER;
    membership->status.failing_since = MONO_NEVER;
    membership->status.silent_since = now_of(membership);
}

/* A single late response is normal on a loaded machine, so failures must persist. */
static void note_status_failure(struct membership *membership, const char *why)
{
    if (membership->status.answered.ms == INT64_MAX)
        return;
    if (membership->status.failing_since.ms == INT64_MAX) {
        log_debug("etcd-member: could not read the status: %s", why);
        membership->status.failing_since = membership->status.asked;
    }
    if (is_due(membership->status.failing_since, now_of(membership), FAILING_MS))
        forget_status(membership);
}

static void on_status(void *arg, const struct etcd_status_result *result)
{
    struct membership *membership = arg;
    if (result->outcome.code == ERR_OK)
        note_status(membership, result);
    else
        note_status_failure(membership, result->outcome.error);
    membership->status.call = etcd_call_free(membership->status.call);
    membership_request_cycle(membership);
}

static int64_t status_every_ms(const struct membership *membership, int64_t interval_ms)
{
    bool filled = membership->status.result.db_bytes > ETCD_QUOTA_BYTES / 2;
    int64_t every_ms = poll_interval_ms(filled ? STATUS_FILLED_MS : STATUS_IDLE_MS, interval_ms);
    if (membership->status.failing_since.ms != INT64_MAX)
        return SOON_MS;
    return membership->status.wanted && every_ms > SUSPECT_MS ? SUSPECT_MS : every_ms;
}

void observe_on_health_hint(void *arg)
{
    struct membership *membership = arg;
    membership->status.wanted = true;
    membership_request_cycle(membership);
}

static void poll_status(struct membership *membership, int64_t interval_ms)
{
    struct mono now = now_of(membership);
    uint64_t changes = etcd_child_changes(membership->child);
    if (!membership->view.guard.running || changes != membership->status.changes) {
        membership->status.changes = changes;
        membership->status.call = etcd_call_free(membership->status.call);
        forget_status(membership);
    }
    int64_t every_ms = status_every_ms(membership, interval_ms);
    if (!membership->view.guard.running || membership->status.call != NULL ||
        !is_due(membership->status.asked, now, every_ms))
        return;
    membership->status.asked = now;
    membership->status.idle = !membership->status.wanted;
    membership->status.wanted = false;
    membership->status.call = etcd_status(membership->spec.etcd,
                                          (struct etcd_options){ REQUEST_MS, membership->endpoint },
                                          on_status, membership);
}

static void on_list(void *arg, const struct etcd_members_result *result)
{
    struct membership *membership = arg;
    if (result->outcome.code == ERR_OK) {
        membership->list.known = true;
        membership->list.is_quorum = membership->list.linearizable;
        membership->list.sent = membership->list.asked;
        membership->list.cluster_id = result->outcome.header.cluster_id;
        membership->list.n = result->n_members;
        memcpy(membership->list.members, result->members, sizeof(result->members));
    } else {
        membership->list.is_quorum = false;
        membership->list.attempts_left -= membership->list.attempts_left > 0;
        log_debug("etcd-member: could not read the member list: %s", result->outcome.error);
    }
    membership->list.call = etcd_call_free(membership->list.call);
    membership_request_cycle(membership);
}

/*
 * The read is linearizable, so a quorum confirms it. It goes to the local member if that is a
 * responding voter, and otherwise to any member.
 */
static void poll_member_list(struct membership *membership, int64_t interval_ms)
{
    struct mono now = now_of(membership);
    bool ours = membership->status.answered.ms != INT64_MAX && !membership->status.result.learner;
    int64_t every_ms =
        membership->list.wanted ? SOON_MS : poll_interval_ms(LIST_IDLE_MS, interval_ms);
    if (membership->list.call != NULL || !is_due(membership->list.asked, now, every_ms))
        return;
    membership->list.asked = now;
    membership->list.wanted = false;
    membership->list.linearizable = true;
    membership->list.call = etcd_member_list(
        membership->spec.etcd, true,
        (struct etcd_options){ REQUEST_MS, ours ? membership->endpoint : ETCD_ANY }, on_list,
        membership);
}

/* --- the other sidecars --- */

static void on_peer_status(void *arg, const struct http_result *result)
{
    struct peer_watch *peer = arg;
    struct membership *membership = peer->owner;
    const char *name = membership->view.peers[peer->index].name;
    struct err err;
    struct member_peer_status status;
    if (result->code != ERR_OK) {
        membership->status.wanted = true; /* Its node may be gone, and the quorum with it. */
        peer->attempts_left = 0;
        log_debug("etcd-member: %s's sidecar: %s", name, result->error);
    } else if (peer_status_parse(result->body, result->body_len, name, &status, &err) != ERR_OK) {
        peer->attempts_left -= peer->attempts_left > 0;
        log_debug("etcd-member: %s's sidecar: %s", name, err.text);
    } else {
        peer->reported_at = peer->asked;
        peer->attempts_left = 0;
        peer->reported = status;
    }
    peer->call = http_call_free(peer->call); /* this also frees the body */
    membership_request_cycle(membership);
}

static void poll_peer_status(struct membership *membership, struct peer_watch *peer,
                             int64_t interval_ms)
{
    struct mono now = now_of(membership);
    if (peer->call != NULL ||
        !is_due(peer->asked, now, poll_interval_ms(PEER_IDLE_MS, interval_ms)))
        return;
    peer->asked = now;
    peer->call = http_start(membership->spec.http,
                            &(struct http_request){ .url = peer->url,
                                                    .timeout_ms = REQUEST_MS,
                                                    .tls = membership->spec.peer_tls },
                            on_peer_status, peer);
}

static void on_size(void *arg, const struct etcd_status_result *result)
{
    struct peer_watch *peer = arg;
    if (result->outcome.code == ERR_OK) {
        peer->status_at = now_of(peer->owner);
        peer->id = result->outcome.header.member_id;
        peer->db_bytes = result->db_bytes;
        peer->db_used_bytes = result->db_used_bytes;
    } else {
        peer->status_at = MONO_NEVER;
    }
    peer->status = etcd_call_free(peer->status);
    membership_request_cycle(peer->owner);
}

static bool is_raft_leader(const struct membership *membership)
{
    return membership->status.answered.ms != INT64_MAX && membership->status.result.leader != 0 &&
           membership->status.result.leader == membership->status.result.outcome.header.member_id;
}

/* E5: only the raft leader's sidecar polls the sizes, and rarely unless space is short. */
static void poll_db_size(struct membership *membership, struct peer_watch *peer)
{
    struct mono now = now_of(membership);
    int64_t every_ms = membership->published.no_space ? SIZES_QUICK_MS : SIZES_MS;
    if (!is_raft_leader(membership) || peer->status != NULL ||
        !is_due(peer->status_asked, now, every_ms))
        return;
    peer->status_asked = now;
    peer->status = etcd_status(membership->spec.etcd,
                               (struct etcd_options){ REQUEST_MS, peer->endpoint }, on_size, peer);
}

bool observe_peer_wants_to_join(const struct membership *membership)
{
    const struct member_view *view = &membership->view;
    for (size_t at = 0; at < view->n; at++) {
        if (at != view->self && view->peers[at].answered && view->peers[at].status.wants_to_join)
            return true;
    }
    return false;
}

/* --- traffic from peers (E3) --- */

static void note_sample(struct traffic_watch *traffic, const struct traffic_sample *sample,
                        struct mono now)
{
    for (size_t at = 0; at < traffic->n; at++) {
        if (traffic->seen[at].sample.id != sample->id)
            continue;
        if (sample->bytes != traffic->seen[at].sample.bytes)
            traffic->seen[at].at = now;
        traffic->seen[at].sample = *sample;
        return;
    }
    if (traffic->n == LIMIT_MEMBERS)
        return;
    traffic->seen[traffic->n].sample = *sample;
    traffic->seen[traffic->n++].at = now;
}

/* For a listed member that is absent from the metrics, the silence is counted from now. */
static void note_silent_peers(struct membership *membership, struct mono now)
{
    for (size_t at = 0; at < membership->list.n; at++) {
        uint64_t id = membership->list.members[at].id;
        bool known = false;
        for (size_t seen = 0; seen < membership->traffic.n; seen++)
            known = known || membership->traffic.seen[seen].sample.id == id;
        if (!known)
            note_sample(&membership->traffic, &(struct traffic_sample){ .id = id }, now);
    }
}

static bool is_listed(const struct membership *membership, uint64_t id)
{
    for (size_t at = 0; at < membership->list.n; at++)
        if (membership->list.members[at].id == id)
            return true;
    return false;
}

/*
 * The byte counters are cumulative, so a missed sample hides no traffic. Nothing is known about the
 * time since the last sample.
 */
static void on_metrics(void *arg, const struct http_result *result)
{
    struct membership *membership = arg;
    struct traffic_watch *traffic = &membership->traffic;
    struct traffic_sample samples[SAMPLES_MAX];
    bool answered = result->code == ERR_OK && result->status == 200;
    size_t n = answered ? peer_traffic_parse(result->body, samples, SAMPLES_MAX) : 0;
    if (answered && n < SAMPLES_MAX) { /* a truncated list would make a member seem silent */
        traffic->sampled = traffic->asked;
        for (size_t at = 0; at < n; at++)
            if (is_listed(membership, samples[at].id))
                note_sample(traffic, &samples[at], traffic->asked);
        note_silent_peers(membership, traffic->asked);
    }
    traffic->call = http_call_free(traffic->call);
    membership_request_cycle(membership);
}

static void poll_peer_traffic(struct membership *membership)
{
    struct mono now = now_of(membership);
    struct traffic_watch *traffic = &membership->traffic;
    if (!observe_peer_wants_to_join(membership)) {
        traffic->n = 0;
        return;
    }
    if (membership->status.answered.ms == INT64_MAX || traffic->call != NULL ||
        !is_due(traffic->asked, now, TRAFFIC_POLL_MS))
        return;
    char url[LIMIT_URL + 16];
    const struct config_member *self = etcd_argv_self(&membership->spec.config->managed);
    (void)snprintf(url, sizeof(url), "%s/metrics", self->client_url);
    traffic->asked = now;
    traffic->call =
        http_start(membership->spec.http,
                   &(struct http_request){
                       .url = url, .timeout_ms = REQUEST_MS, .tls = membership->spec.etcd_tls },
                   on_metrics, membership);
}

/* --- the disk --- */

/*
 * PGDATA appears after etcd's data, because initdb and clones run while etcd does. Scanning
 * continues until then, so that later status reports include it (E4).
 */
static bool pgdata_awaited(const struct membership *membership)
{
    const struct member_disk_facts *facts = member_disk_facts(membership->disk);
    return membership->spec.config->postgresql.data_dir != NULL && facts != NULL && !facts->pgdata;
}

static void poll_disk(struct membership *membership)
{
    struct mono now = now_of(membership);
    uint64_t changes = etcd_child_changes(membership->child);
    if (changes != membership->child_changes) {
        membership->child_changes = changes;
        membership->scan_wanted = true;
    }
    bool down = !membership->view.guard.alive;
    bool markers_due =
        !down && membership->status.answered.ms != INT64_MAX && !membership->view.markers_complete;
    bool has_error =
        membership->view.disk_error[0] != '\0'; /* A new scan lets a failed job be retried. */
    bool due = membership->scan_wanted ||
               ((down || markers_due || has_error) && is_due(membership->scanned, now, SCAN_MS)) ||
               (pgdata_awaited(membership) && is_due(membership->scanned, now, SCAN_PGDATA_MS));
    if (!due || member_disk_busy(membership->disk))
        return;
    membership->scan_wanted = false;
    membership->scanned = now;
    member_disk_run(membership->disk, MEMBER_DISK_SCAN, NULL);
}

void observe_send_requests(struct membership *membership, int64_t interval_ms)
{
    poll_disk(membership);
    poll_status(membership, interval_ms);
    poll_member_list(membership, interval_ms);
    for (size_t at = 0; at < membership->view.n; at++) {
        if (at == membership->view.self)
            continue;
        poll_peer_status(membership, &membership->peers[at], interval_ms);
        poll_db_size(membership, &membership->peers[at]);
    }
    poll_peer_traffic(membership);
    listens_probe(membership);
}

/* --- the view --- */

/*
 * If other members have a quorum, also wait for its member list, which shows whether we are in it.
 */
static bool awaits_peer_reports(const struct membership *membership, const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++)
        if (at != view->self && membership->peers[at].attempts_left > 0)
            return true;
    return !membership->list.known && membership->list.attempts_left > 0 &&
           member_others_vote(view);
}

static void fill_list(const struct membership *membership, struct member_view *view)
{
    struct member_list *list = &view->list;
    int64_t age_ms = mono_diff(view->now, membership->list.sent);
    *list = (struct member_list){ .cluster_id = membership->list.cluster_id };
    list->current =
        membership->list.known && membership->list.is_quorum &&
        age_ms < poll_interval_ms(LIST_IDLE_MS, membership->interval_ms) + LIST_VALID_MS;
    list->n = membership->list.known ? membership->list.n : 0;
    for (size_t at = 0; at < list->n; at++) {
        const struct etcd_member *from = &membership->list.members[at];
        struct member_listed *to = &list->members[at];
        to->id = from->id;
        to->learner = from->learner;
        (void)text_copy(to->name, sizeof(to->name), from->name);
        (void)text_copy(to->peer_url, sizeof(to->peer_url), from->peer_url);
    }
}

static bool may_defrag(const struct peer_watch *watch, struct mono now)
{
    return is_due(watch->defragged_at, now, MEMBER_NOSPACE_DEFRAG_MS);
}

static void fill_sizes(const struct membership *membership, struct member_view *view)
{
    for (size_t at = 0; at < view->list.n; at++) {
        struct member_listed *listed = &view->list.members[at];
        if (listed->id == view->me.id && view->me.answers) {
            listed->may_defrag = may_defrag(&membership->peers[view->self], view->now);
            listed->healthy = true;
            listed->db_bytes = membership->status.result.db_bytes;
            listed->db_used_bytes = membership->status.result.db_used_bytes;
        }
        for (size_t peer = 0; peer < view->n; peer++) {
            const struct peer_watch *watch = &membership->peers[peer];
            if (peer == view->self || watch->id != listed->id || watch->status_at.ms == INT64_MAX)
                continue;
            listed->may_defrag = may_defrag(watch, view->now);
            listed->healthy = view->peers[peer].answered && view->peers[peer].status.voter;
            listed->db_bytes = watch->db_bytes;
            listed->db_used_bytes = watch->db_used_bytes;
        }
    }
}

static void fill_local_member(const struct membership *membership, struct member_view *view)
{
    const struct etcd_status_result *is = &membership->status.result;
    bool answers = view->guard.running && membership->status.answered.ms != INT64_MAX;
    view->me =
        (struct member_self){ .answers = answers, .silent_since = membership->status.silent_since };
    if (!answers)
        return;
    view->me.id = is->outcome.header.member_id;
    view->me.cluster_id = is->outcome.header.cluster_id;
    view->me.leader = is->leader;
    view->me.leaderless_since = membership->status.leaderless_since;
    view->me.learner = is->learner;
    view->me.no_space = strstr(is->errors, "NOSPACE") != NULL;
    view->me.revision = is->outcome.header.revision;
}

static void fill_own_status(const struct membership *membership, struct member_view *view)
{
    struct member_peer_status *status = &view->peers[view->self].status;
    const struct member_disk_facts *facts = member_disk_facts(membership->disk);
    *status = (struct member_peer_status){ .witness =
                                               membership->spec.config->postgresql.data_dir == NULL,
                                           .tries = membership->tries };
    view->peers[view->self].answered = true;
    view->disk_known = facts != NULL && !membership->scan_wanted &&
                       membership->child_changes == etcd_child_changes(membership->child);
    if (facts == NULL)
        return;
    (void)text_copy(view->disk_error, sizeof(view->disk_error), facts->last_error);
    view->markers_complete = facts->complete;
    status->data = facts->data;
    status->pgdata = facts->pgdata;
    status->marker = facts->marker;
    status->cluster_id = facts->contents.cluster_id;
    status->member_id = facts->contents.member_id;
    status->generation = facts->contents.generation;
    status->requested = facts->contents.requested;
    status->running = view->me.answers;
    status->voter = view->me.answers && !view->me.learner && view->me.leader != 0;
    status->leader = view->me.leader;
    status->n_contacts = membership->traffic.n;
    for (size_t at = 0; at < membership->traffic.n; at++)
        status->contacts[at] =
            (struct member_contact){ membership->traffic.seen[at].sample.id,
                                     mono_diff(membership->traffic.sampled,
                                               membership->traffic.seen[at].at) };
    status->rebuilding =
        membership->recovery.request == MEMBER_REQUEST_REBUILD ||
        (!status->voter && !is_due(membership->recovery.rebuild_since, view->now, REBUILD_MS));
    status->wants_to_join = member_wants_to_join(view);
}

void observe_fill(struct membership *membership, struct member_view *view)
{
    view->now = now_of(membership);
    /* G2: etcd's container is stopping, and may be restarted later. */
    view->stopping = membership->stopping || etcd_child_stop_requested(membership->child);
    etcd_child_fill(membership->child, &view->guard);
    for (size_t at = 0; at < view->n; at++) {
        const struct peer_watch *watch = &membership->peers[at];
        view->peers[at].answered = watch->reported_at.ms != INT64_MAX &&
                                   mono_diff(view->now, watch->reported_at) < MEMBER_ANSWER_MS;
        if (at != view->self)
            view->peers[at].status = watch->reported;
    }
    view->awaits_peers = awaits_peer_reports(membership, view);
    view->just_started = mono_diff(view->now, membership->began) < MEMBER_STARTUP_MS;
    fill_local_member(membership, view);
    fill_list(membership, view);
    fill_own_status(membership, view);
    listens_fill(membership, view);
    fill_sizes(membership, view);
    view->max_learners = etcd_child_max_learners(membership->child);
    view->tried_id = membership->tried_id;
    view->request = membership->recovery.request;
    view->new_generation = membership->recovery.generation;
    view->we_lead_postgres = membership->postgres_leader_here;
    view->quota_bytes = ETCD_QUOTA_BYTES;
    view->may_move = is_due(membership->moved_at, view->now, MEMBER_MOVE_MS);
    view->unhealthy_refusals = membership->operation.unhealthy_refusals;
    view->may_compact = is_due(membership->compacted_at, view->now, 30000);
    view->may_defrag = is_due(membership->defragged_at, view->now, 600000);
}

void observe_repoll_peers(struct membership *membership)
{
    for (size_t at = 0; at < membership->view.n; at++) {
        struct peer_watch *peer = &membership->peers[at];
        peer->call = http_call_free(peer->call);
        peer->asked = MONO_NEVER;
        peer->attempts_left = POLL_ATTEMPTS;
    }
}

/* --- creation and destruction --- */

static void init_peer(struct membership *membership, size_t at)
{
    const struct config_member *member = &membership->spec.config->managed.members[at];
    struct peer_watch *watch = &membership->peers[at];
    struct member_peer *peer = &membership->view.peers[at];
    *watch = (struct peer_watch){ .owner = membership,
                                  .index = at,
                                  .asked = MONO_NEVER,
                                  .reported_at = MONO_NEVER,
                                  .attempts_left = POLL_ATTEMPTS,
                                  .status_asked = MONO_NEVER,
                                  .status_at = MONO_NEVER,
                                  .defragged_at = MONO_NEVER };
    watch->endpoint = etcd_endpoint_find(membership->spec.etcd, member->client_url);
    (void)snprintf(watch->url, sizeof(watch->url), "%s" REST_ETCD, member->api_url);
    (void)text_copy(peer->name, sizeof(peer->name), member->name);
    (void)text_copy(peer->peer_url, sizeof(peer->peer_url), member->peer_url);
    (void)text_copy(peer->api_url, sizeof(peer->api_url), member->api_url);
}

void observe_init(struct membership *membership)
{
    const struct config_managed_etcd *managed = &membership->spec.config->managed;
    const struct config_member *self = etcd_argv_self(managed);
    membership->view.n = managed->n;
    for (size_t at = 0; at < managed->n; at++) {
        init_peer(membership, at);
        if (&managed->members[at] == self)
            membership->view.self = at;
    }
    membership->endpoint = membership->peers[membership->view.self].endpoint;
    membership->status.asked = MONO_NEVER;
    forget_status(membership);
    membership->list.asked = MONO_NEVER;
    membership->list.attempts_left = POLL_ATTEMPTS;
    membership->scanned = now_of(membership);
    membership->traffic.asked = MONO_NEVER;
}

void observe_done(struct membership *membership)
{
    etcd_call_free(membership->status.call);
    etcd_call_free(membership->list.call);
    http_call_free(membership->traffic.call);
    http_call_free(membership->listens.call);
    for (size_t at = 0; at < LIMIT_MEMBERS; at++) {
        http_call_free(membership->peers[at].call);
        etcd_call_free(membership->peers[at].status);
    }
}
