#include "sidecar/etcd_member/observe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "sidecar/etcd_member/flush_watch.h"
#include "sidecar/etcd_member/peer_status.h"

enum {
    REQUEST_MS = 1000,       /* timeout of one request */
    SOON_MS = 30,            /* poll interval after a known change */
    FAILING_MS = 2500,       /* etcd counts as unresponsive after this long */
    SUSPECT_MS = 500,        /* poll interval while there are signs of a problem */
    STATUS_IDLE_MS = 60000,  /* can be long, because etcd_set_health_listener reports problems */
    STATUS_FILLED_MS = 5000, /* etcd_set_health_listener does not report a database that fills up */
    LIST_IDLE_MS = 60000,
    PEER_IDLE_MS = 2000,
    TRAFFIC_POLL_MS = 1000,
    SIZES_MS = 60000, /* poll interval for the other members' database sizes */
    SIZES_QUICK_MS = 2000,
    SCAN_MS = 2000,
    SCAN_PGDATA_MS = 5000,
    LIST_VALID_MS = 3000, /* the list stays current this long after the next read is due */
    SAMPLES_MAX = 1024,   /* etcd keeps the counters of removed members until it restarts */
    POLL_ATTEMPTS = 5,    /* polls of a starting peer before proceeding without its status */
};

/* The polling state for another member's sidecar and its etcd endpoint. */
struct peer_watch {
    struct observer *owner;
    size_t index; /* index among the configured members */
    char url[LIMIT_URL + 16];
    int endpoint; /* of its etcd */
    struct http_call *call;
    struct mono asked;
    struct mono reported_at; /* when the last valid status was requested; MONO_NEVER: never */
    int attempts_left; /* responses left to report a valid status before we proceed without one */
    bool doubtful;     /* another member may have answered, so the connection is not kept */
    struct member_peer_status reported;
    struct etcd_call *status;
    struct mono status_asked;
    struct mono status_at; /* last successful status response; MONO_NEVER: none */
    uint64_t id;           /* member ID in that response */
    int series;
    int64_t db_bytes;
    int64_t db_used_bytes;
    /* When it was last defragmented under NOSPACE. For the local member: when it gave up Raft
     * leadership in order to be defragmented. */
    struct mono defragged_at;
};

/* When our etcd last heard from each peer (E3). Tracked only while a member asks to join. */
struct traffic_watch {
    struct http_call *call;
    struct mono asked;
    struct mono sampled; /* when the last successful sample was requested */
    size_t n;
    struct {
        struct traffic_sample sample;
        struct mono at;
    } seen[LIMIT_MEMBERS];
};

struct observer {
    const struct member_io *io;
    struct mono began;
    int64_t interval_ms; /* of the cycle, at the last poll */
    uint64_t child_changes;
    struct mono scanned;
    bool scan_wanted;

    struct peer_watch peers[LIMIT_MEMBERS];
    struct traffic_watch traffic;
    struct flush_watch *flushes;
    int endpoint; /* of our own etcd */
    struct {
        struct etcd_call *call;
        struct mono asked;
        bool wanted;               /* there are signs of a problem, so poll soon */
        bool idle;                 /* there were no such signs at the last poll */
        struct mono answered;      /* MONO_NEVER: never */
        struct mono failing_since; /* MONO_NEVER: not failing */
        struct mono silent_since;
        uint64_t changes; /* etcd_child_changes() at the last poll */
        struct mono leaderless_since;
        struct etcd_status_result result;
    } status;
    struct {
        struct etcd_call *call;
        struct mono asked;
        struct mono sent; /* when the cached list was requested */
        bool wanted;      /* something changed, so read the list again */
        bool known;
        int attempts_left; /* failed reads left before we proceed without the list */
        bool is_quorum;
        uint64_t cluster_id;
        size_t n;
        struct etcd_listed_member members[LIMIT_MEMBERS];
    } list;
};

/* Returns `idle_ms`, or the cycle's `interval_ms` while that is shortened during a change. */
static int64_t poll_interval_ms(int64_t idle_ms, int64_t interval_ms)
{
    return interval_ms < MEMBER_IDLE_MS ? interval_ms : idle_ms;
}

bool member_interval_elapsed(struct mono last, struct mono now, int64_t every_ms)
{
    return mono_is_never(last) || mono_diff(now, last) >= every_ms;
}

static struct mono now_of(const struct observer *observer)
{
    return loop_now(observer->io->loop);
}

/* --- our own etcd --- */

/* Directs etcd requests to the local member when it begins to serve, and again whenever it shows no
 * problem. Its failures are then noticed at once (etcd_set_health_listener). */
static void prefer_local_endpoint(struct observer *observer,
                                  const struct etcd_status_result *result)
{
    const struct etcd_status_result *before = &observer->status.result;
    bool served =
        !mono_is_never(observer->status.answered) && before->leader != 0 && !before->learner;
    bool serves = result->leader != 0 && !result->learner;
    if (serves && (!served || observer->status.idle))
        etcd_endpoint_prefer(observer->io->etcd, observer->endpoint);
}

static void store_local_status(struct observer *observer, const struct etcd_status_result *result)
{
    struct mono now = now_of(observer);
    const struct etcd_status_result *before = &observer->status.result;
    bool first = mono_is_never(observer->status.answered);
    if (before->leader != result->leader || before->learner != result->learner)
        observer->list.wanted = true;
    if (first) /* the cached list may come from another quorum than ours */
        observer->list.is_quorum = false;
    if (result->leader == 0 && (before->leader != 0 || first))
        observer->status.leaderless_since = now;
    prefer_local_endpoint(observer, result);
    observer->status.result = *result;
    observer->status.answered = now;
    observer->status.failing_since = MONO_NEVER;
    etcd_child_note_response(observer->io->child);
}

static void mark_local_etcd_unresponsive(struct observer *observer)
{
    observer->status.answered = MONO_NEVER;
    observer->status.failing_since = MONO_NEVER;
    observer->status.silent_since = now_of(observer);
}

/* Counts etcd as unresponsive only after FAILING_MS, because one late response is normal. */
static void note_status_failure(struct observer *observer, const char *why)
{
    if (mono_is_never(observer->status.answered))
        return;
    if (mono_is_never(observer->status.failing_since)) {
        log_debug("etcd-member: could not read the status: %s", why);
        observer->status.failing_since = observer->status.asked;
    }
    if (member_interval_elapsed(observer->status.failing_since, now_of(observer), FAILING_MS))
        mark_local_etcd_unresponsive(observer);
}

static void on_status(void *arg, const struct etcd_status_result *result)
{
    struct observer *observer = arg;
    if (result->outcome.code == ERR_OK)
        store_local_status(observer, result);
    else
        note_status_failure(observer, result->outcome.error);
    observer->status.call = etcd_call_free(observer->status.call);
    source_trigger(observer->io->cycle);
}

static int64_t status_poll_interval_ms(const struct observer *observer, int64_t interval_ms)
{
    bool filled = observer->status.result.db_bytes > ETCD_QUOTA_BYTES / 2;
    int64_t every_ms = poll_interval_ms(filled ? STATUS_FILLED_MS : STATUS_IDLE_MS, interval_ms);
    if (!mono_is_never(observer->status.failing_since))
        return SOON_MS;
    return observer->status.wanted && every_ms > SUSPECT_MS ? SUSPECT_MS : every_ms;
}

/* Polls etcd's status early, because the etcd client has seen a sign of a problem. */
static void on_health_hint(void *arg)
{
    struct observer *observer = arg;
    observer->status.wanted = true;
    if (observer->io->view->holds_leader_key)
        flush_watch_hurry(observer->flushes);
    source_trigger(observer->io->cycle);
}

static void poll_status(struct observer *observer, int64_t interval_ms)
{
    struct mono now = now_of(observer);
    uint64_t changes = etcd_child_changes(observer->io->child);
    if (!observer->io->view->guard.running || changes != observer->status.changes) {
        observer->status.changes = changes;
        observer->status.call = etcd_call_free(observer->status.call);
        mark_local_etcd_unresponsive(observer);
    }
    int64_t every_ms = status_poll_interval_ms(observer, interval_ms);
    if (!observer->io->view->guard.running || observer->status.call != NULL ||
        !member_interval_elapsed(observer->status.asked, now, every_ms))
        return;
    observer->status.asked = now;
    observer->status.idle = !observer->status.wanted;
    observer->status.wanted = false;
    observer->status.call =
        etcd_status(observer->io->etcd, (struct etcd_options){ REQUEST_MS, observer->endpoint },
                    on_status, observer);
}

static void on_member_list(void *arg, const struct etcd_members_result *result)
{
    struct observer *observer = arg;
    if (result->outcome.code == ERR_OK) {
        observer->list.known = true;
        observer->list.is_quorum = true; /* the read was linearizable */
        observer->list.sent = observer->list.asked;
        observer->list.cluster_id = result->outcome.header.cluster_id;
        observer->list.n = result->n_members;
        memcpy(observer->list.members, result->members, sizeof(result->members));
    } else {
        observer->list.is_quorum = false;
        observer->list.attempts_left -= observer->list.attempts_left > 0;
        log_debug("etcd-member: could not read the member list: %s", result->outcome.error);
    }
    observer->list.call = etcd_call_free(observer->list.call);
    source_trigger(observer->io->cycle);
}

/* Requests the member list if that is due. The read is linearizable, so a quorum confirms it. It
 * goes to the local member if that is a responding voter, and otherwise to any member. */
static void poll_member_list(struct observer *observer, int64_t interval_ms)
{
    struct mono now = now_of(observer);
    bool ours = !mono_is_never(observer->status.answered) && !observer->status.result.learner;
    int64_t every_ms =
        observer->list.wanted ? SOON_MS : poll_interval_ms(LIST_IDLE_MS, interval_ms);
    if (observer->list.call != NULL ||
        !member_interval_elapsed(observer->list.asked, now, every_ms))
        return;
    observer->list.asked = now;
    observer->list.wanted = false;
    observer->list.call =
        etcd_member_list(observer->io->etcd, true,
                         (struct etcd_options){ REQUEST_MS, ours ? observer->endpoint : ETCD_ANY },
                         on_member_list, observer);
}

/* --- the other sidecars --- */

static void on_peer_status(void *arg, const struct http_result *result)
{
    struct peer_watch *peer = arg;
    struct observer *observer = peer->owner;
    const char *name = observer->io->view->peers[peer->index].name;
    struct err err;
    struct member_peer_status status;
    if (result->code != ERR_OK) {
        observer->status.wanted = true; /* Its node may be gone, and the quorum with it. */
        peer->attempts_left = 0;
        log_debug("etcd-member: %s's sidecar: %s", name, result->error);
    } else if (peer_status_parse(result->body, result->body_len, name, &status, &err) != ERR_OK) {
        peer->doubtful = true;
        peer->attempts_left -= peer->attempts_left > 0;
        log_debug("etcd-member: %s's sidecar: %s", name, err.text);
    } else {
        peer->reported_at = peer->asked;
        peer->attempts_left = 0;
        peer->reported = status;
        peer->doubtful = false;
    }
    peer->call = http_call_free(peer->call); /* this also frees the body */
    source_trigger(observer->io->cycle);
}

static void poll_peer_status(struct observer *observer, struct peer_watch *peer,
                             int64_t interval_ms)
{
    struct mono now = now_of(observer);
    if (peer->call != NULL ||
        !member_interval_elapsed(peer->asked, now, poll_interval_ms(PEER_IDLE_MS, interval_ms)))
        return;
    const char *const headers[] = { peer->doubtful ? "Connection: close" : NULL, NULL };
    peer->asked = now;
    peer->call = http_start(observer->io->http,
                            &(struct http_request){ .url = peer->url,
                                                    .headers = headers,
                                                    .timeout_ms = REQUEST_MS,
                                                    .tls = observer->io->peer_tls },
                            on_peer_status, peer);
}

static void on_peer_etcd(void *arg, const struct etcd_status_result *result)
{
    struct peer_watch *peer = arg;
    if (result->outcome.code == ERR_OK) {
        peer->status_at = now_of(peer->owner);
        peer->id = result->outcome.header.member_id;
        peer->series = member_series_parse(result->version);
        peer->db_bytes = result->db_bytes;
        peer->db_used_bytes = result->db_used_bytes;
    } else {
        peer->status_at = MONO_NEVER;
    }
    peer->status = etcd_call_free(peer->status);
    source_trigger(peer->owner->io->cycle);
}

static bool is_raft_leader(const struct observer *observer)
{
    return !mono_is_never(observer->status.answered) && observer->status.result.leader != 0 &&
           observer->status.result.leader == observer->status.result.outcome.header.member_id;
}

/* Polls a peer's database size, only on the Raft leader and rarely unless space is short (E5).
 * A member whose etcd exits needs the version in the same response. */
static void poll_peer_etcd(struct observer *observer, struct peer_watch *peer, bool no_space)
{
    struct mono now = now_of(observer);
    bool exits = observer->io->view->guard.failures > 0 && !observer->io->view->me.answers;
    int64_t every_ms = no_space || exits ? SIZES_QUICK_MS : SIZES_MS;
    if (!(is_raft_leader(observer) || exits) || peer->status != NULL ||
        !member_interval_elapsed(peer->status_asked, now, every_ms))
        return;
    peer->status_asked = now;
    peer->status =
        etcd_status(observer->io->etcd, (struct etcd_options){ REQUEST_MS, peer->endpoint },
                    on_peer_etcd, peer);
}

bool observer_peer_wants_to_join(const struct observer *observer)
{
    const struct member_view *view = observer->io->view;
    for (size_t at = 0; at < view->n; at++) {
        if (at != view->self && view->peers[at].answered && view->peers[at].status.wants_to_join)
            return true;
    }
    return false;
}

/* --- traffic from peers (E3) --- */

static void update_peer_traffic(struct traffic_watch *traffic, const struct traffic_sample *sample,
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
static void track_peers_without_traffic(struct observer *observer, struct mono now)
{
    for (size_t at = 0; at < observer->list.n; at++) {
        uint64_t id = observer->list.members[at].id;
        bool known = false;
        for (size_t seen = 0; seen < observer->traffic.n; seen++)
            known = known || observer->traffic.seen[seen].sample.id == id;
        if (!known)
            update_peer_traffic(&observer->traffic, &(struct traffic_sample){ .id = id }, now);
    }
}

static bool is_listed(const struct observer *observer, uint64_t id)
{
    for (size_t at = 0; at < observer->list.n; at++)
        if (observer->list.members[at].id == id)
            return true;
    return false;
}

/* Notes from etcd's /metrics when each peer last sent data. The byte counters are cumulative, so a
 * missed sample hides no traffic. Nothing is known about the time since the last sample. */
static void on_metrics(void *arg, const struct http_result *result)
{
    struct observer *observer = arg;
    struct traffic_watch *traffic = &observer->traffic;
    struct traffic_sample samples[SAMPLES_MAX];
    bool answered = result->code == ERR_OK && result->status == 200;
    size_t n = answered ? peer_traffic_parse(result->body, samples, SAMPLES_MAX) : 0;
    if (answered && n < SAMPLES_MAX) { /* a truncated list would make a member seem silent */
        traffic->sampled = traffic->asked;
        for (size_t at = 0; at < n; at++)
            if (is_listed(observer, samples[at].id))
                update_peer_traffic(traffic, &samples[at], traffic->asked);
        track_peers_without_traffic(observer, traffic->asked);
    }
    traffic->call = http_call_free(traffic->call);
    source_trigger(observer->io->cycle);
}

static void poll_peer_traffic(struct observer *observer)
{
    struct mono now = now_of(observer);
    struct traffic_watch *traffic = &observer->traffic;
    if (!observer_peer_wants_to_join(observer)) {
        traffic->n = 0;
        return;
    }
    if (mono_is_never(observer->status.answered) || traffic->call != NULL ||
        !member_interval_elapsed(traffic->asked, now, TRAFFIC_POLL_MS))
        return;
    char url[LIMIT_URL + 16];
    const struct config_member *self = config_own_member(&observer->io->config->managed);
    (void)snprintf(url, sizeof(url), "%s/metrics", self->client_url);
    traffic->asked = now;
    traffic->call =
        http_start(observer->io->http,
                   &(struct http_request){
                       .url = url, .timeout_ms = REQUEST_MS, .tls = observer->io->etcd_tls },
                   on_metrics, observer);
}

/* --- the disk --- */

/* True while a data member has no PGDATA yet. initdb and clones run after etcd has started, so the
 * disk is rescanned until then, for the status that peers read (E4). */
static bool pgdata_is_missing(const struct observer *observer)
{
    const struct member_disk_facts *facts = member_disk_facts(observer->io->disk);
    return observer->io->config->postgresql.data_dir != NULL && facts != NULL && !facts->pgdata;
}

static void poll_disk(struct observer *observer)
{
    struct mono now = now_of(observer);
    uint64_t changes = etcd_child_changes(observer->io->child);
    if (changes != observer->child_changes) {
        observer->child_changes = changes;
        observer->scan_wanted = true;
    }
    bool down = !observer->io->view->guard.alive;
    bool markers_due =
        !down && !mono_is_never(observer->status.answered) && !observer->io->view->markers_complete;
    bool has_error =
        observer->io->view->disk_error[0] != '\0'; /* A new scan lets a failed job be retried. */
    bool due = observer->scan_wanted ||
               ((down || markers_due || has_error) &&
                member_interval_elapsed(observer->scanned, now, SCAN_MS)) ||
               (pgdata_is_missing(observer) &&
                member_interval_elapsed(observer->scanned, now, SCAN_PGDATA_MS));
    if (!due || member_disk_busy(observer->io->disk))
        return;
    observer->scan_wanted = false;
    observer->scanned = now;
    member_disk_run(observer->io->disk, MEMBER_DISK_SCAN, NULL);
}

void observer_poll(struct observer *observer, int64_t interval_ms, bool no_space)
{
    observer->interval_ms = interval_ms;
    poll_disk(observer);
    poll_status(observer, interval_ms);
    poll_member_list(observer, interval_ms);
    for (size_t at = 0; at < observer->io->view->n; at++) {
        if (at == observer->io->view->self)
            continue;
        poll_peer_status(observer, &observer->peers[at], interval_ms);
        poll_peer_etcd(observer, &observer->peers[at], no_space);
    }
    poll_peer_traffic(observer);
}

/* --- the view --- */

/* True until every peer has reported or failed. If other members have a quorum, also waits for its
 * member list, which shows whether this member is in it. */
static bool awaits_peer_reports(const struct observer *observer, const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++)
        if (at != view->self && observer->peers[at].attempts_left > 0)
            return true;
    return !observer->list.known && observer->list.attempts_left > 0 &&
           member_others_have_quorum(view);
}

static void fill_member_list(const struct observer *observer, struct member_view *view)
{
    struct member_list *list = &view->list;
    int64_t age_ms = mono_diff(view->now, observer->list.sent);
    *list = (struct member_list){ .cluster_id = observer->list.cluster_id };
    list->current = observer->list.known && observer->list.is_quorum &&
                    age_ms < poll_interval_ms(LIST_IDLE_MS, observer->interval_ms) + LIST_VALID_MS;
    list->n = observer->list.known ? observer->list.n : 0;
    for (size_t at = 0; at < list->n; at++) {
        const struct etcd_listed_member *from = &observer->list.members[at];
        struct member_listed *to = &list->members[at];
        to->id = from->id;
        to->learner = from->learner;
        (void)text_copy(to->name, sizeof(to->name), from->name);
        (void)text_copy(to->peer_url, sizeof(to->peer_url), from->peer_url);
    }
}

static bool may_defrag(const struct peer_watch *watch, struct mono now)
{
    return member_interval_elapsed(watch->defragged_at, now, MEMBER_NOSPACE_DEFRAG_MS);
}

static void fill_db_sizes(const struct observer *observer, struct member_view *view)
{
    for (size_t at = 0; at < view->list.n; at++) {
        struct member_listed *listed = &view->list.members[at];
        if (listed->id == view->me.id && view->me.answers) {
            listed->may_defrag = may_defrag(&observer->peers[view->self], view->now);
            listed->healthy = true;
            listed->db_bytes = observer->status.result.db_bytes;
            listed->db_used_bytes = observer->status.result.db_used_bytes;
        }
        for (size_t peer = 0; peer < view->n; peer++) {
            const struct peer_watch *watch = &observer->peers[peer];
            if (peer == view->self || watch->id != listed->id || mono_is_never(watch->status_at))
                continue;
            listed->may_defrag = may_defrag(watch, view->now);
            listed->healthy = view->peers[peer].answered && view->peers[peer].status.voter;
            listed->db_bytes = watch->db_bytes;
            listed->db_used_bytes = watch->db_used_bytes;
        }
    }
}

static void fill_local_member(const struct observer *observer, struct member_view *view)
{
    const struct etcd_status_result *is = &observer->status.result;
    bool answers = view->guard.running && !mono_is_never(observer->status.answered);
    view->me =
        (struct member_self){ .answers = answers, .silent_since = observer->status.silent_since };
    if (!answers)
        return;
    view->me.id = is->outcome.header.member_id;
    view->me.cluster_id = is->outcome.header.cluster_id;
    view->me.leader = is->leader;
    view->me.leaderless_since = observer->status.leaderless_since;
    view->me.learner = is->learner;
    view->me.no_space = strstr(is->errors, "NOSPACE") != NULL;
    view->me.revision = is->outcome.header.revision;
}

static void fill_own_status(const struct observer *observer, struct member_view *view)
{
    struct member_peer_status *status = &view->peers[view->self].status;
    const struct member_disk_facts *facts = member_disk_facts(observer->io->disk);
    *status =
        (struct member_peer_status){ .witness = observer->io->config->postgresql.data_dir == NULL };
    view->peers[view->self].answered = true;
    view->disk_known = facts != NULL && !observer->scan_wanted &&
                       observer->child_changes == etcd_child_changes(observer->io->child);
    if (facts == NULL)
        return;
    (void)text_copy(view->disk_error, sizeof(view->disk_error), facts->last_error);
    view->markers_complete = facts->complete;
    status->data = facts->data;
    status->pgdata = facts->pgdata;
    status->origin = facts->origin;
    status->marker = facts->marker;
    status->cluster_id = facts->contents.cluster_id;
    status->member_id = facts->contents.member_id;
    status->generation = facts->contents.generation;
    status->requested = facts->contents.requested;
    status->running = view->me.answers;
    status->voter = view->me.answers && !view->me.learner && view->me.leader != 0;
    status->leader = view->me.leader;
    status->n_contacts = observer->traffic.n;
    for (size_t at = 0; at < observer->traffic.n; at++)
        status->contacts[at] = (struct member_contact){ observer->traffic.seen[at].sample.id,
                                                        mono_diff(observer->traffic.sampled,
                                                                  observer->traffic.seen[at].at) };
    status->too_old = member_with_later_series(view) != NULL;
    status->wants_to_join = member_wants_to_join(view);
}

void observer_fill_view(const struct observer *observer, struct member_view *view)
{
    etcd_child_fill(observer->io->child, &view->guard);
    for (size_t at = 0; at < view->n; at++) {
        const struct peer_watch *watch = &observer->peers[at];
        view->peers[at].answered = !mono_is_never(watch->reported_at) &&
                                   mono_diff(view->now, watch->reported_at) < MEMBER_ANSWER_MS;
        view->peers[at].series = watch->series;
        if (at != view->self)
            view->peers[at].status = watch->reported;
    }
    view->awaits_peers = awaits_peer_reports(observer, view);
    view->just_started = mono_diff(view->now, observer->began) < MEMBER_STARTUP_MS;
    fill_local_member(observer, view);
    fill_member_list(observer, view);
    fill_own_status(observer, view);
    fill_db_sizes(observer, view);
    flush_watch_fill_view(observer->flushes, view);
    view->max_learners = etcd_child_max_learners(observer->io->child);
    view->quota_bytes = ETCD_QUOTA_BYTES;
}

void observer_repoll_peers(struct observer *observer)
{
    for (size_t at = 0; at < observer->io->view->n; at++) {
        struct peer_watch *peer = &observer->peers[at];
        peer->call = http_call_free(peer->call);
        peer->asked = MONO_NEVER;
        peer->attempts_left = POLL_ATTEMPTS;
    }
}

const struct etcd_status_result *observer_status(const struct observer *observer)
{
    return &observer->status.result;
}

int observer_endpoint(const struct observer *observer, size_t at)
{
    return observer->peers[at].endpoint;
}

void observer_refresh_member_list(struct observer *observer)
{
    observer->list.wanted = true;
}

void observer_invalidate_member_list(struct observer *observer)
{
    observer->list.call = etcd_call_free(observer->list.call);
    observer->list.wanted = true;
    observer->list.is_quorum = false;
}

void observer_invalidate_db_sizes(struct observer *observer)
{
    for (size_t at = 0; at < observer->io->view->n; at++)
        observer->peers[at].status_at = observer->peers[at].status_asked = MONO_NEVER;
}

void observer_record_defrag_attempt(struct observer *observer, uint64_t id)
{
    const struct member_view *view = observer->io->view;
    for (size_t at = 0; at < view->n && view->me.no_space; at++) {
        struct peer_watch *watch = &observer->peers[at];
        if ((at == view->self ? view->me.id : watch->id) == id)
            watch->defragged_at = view->now;
    }
}

/* --- creation and destruction --- */

static void init_peer(struct observer *observer, size_t at, struct member_peer *peer)
{
    const struct config_member *member = &observer->io->config->managed.members[at];
    struct peer_watch *watch = &observer->peers[at];
    *watch = (struct peer_watch){ .owner = observer,
                                  .index = at,
                                  .asked = MONO_NEVER,
                                  .reported_at = MONO_NEVER,
                                  .attempts_left = POLL_ATTEMPTS,
                                  .status_asked = MONO_NEVER,
                                  .status_at = MONO_NEVER,
                                  .defragged_at = MONO_NEVER };
    watch->endpoint = etcd_endpoint_find(observer->io->etcd, member->client_url);
    (void)snprintf(watch->url, sizeof(watch->url), "%s" REST_ETCD, member->api_url);
    (void)text_copy(peer->name, sizeof(peer->name), member->name);
    (void)text_copy(peer->peer_url, sizeof(peer->peer_url), member->peer_url);
    (void)text_copy(peer->api_url, sizeof(peer->api_url), member->api_url);
}

struct observer *observer_new(const struct member_io *io, struct member_view *view)
{
    struct observer *observer = mem_struct(struct observer);
    observer->io = io;
    observer->began = now_of(observer);
    const struct config_managed_etcd *managed = &io->config->managed;
    const struct config_member *self = config_own_member(managed);
    view->n = managed->n;
    for (size_t at = 0; at < managed->n; at++) {
        init_peer(observer, at, &view->peers[at]);
        if (&managed->members[at] == self)
            view->self = at;
    }
    observer->endpoint = observer->peers[view->self].endpoint;
    observer->status.asked = MONO_NEVER;
    mark_local_etcd_unresponsive(observer);
    observer->list.asked = MONO_NEVER;
    observer->list.attempts_left = POLL_ATTEMPTS;
    observer->scanned = now_of(observer);
    observer->traffic.asked = MONO_NEVER;
    observer->flushes = flush_watch_new(io);
    etcd_set_health_listener(io->etcd, on_health_hint, observer);
    return observer;
}

void observer_free(struct observer *observer)
{
    etcd_set_health_listener(observer->io->etcd, NULL, NULL);
    etcd_call_free(observer->status.call);
    etcd_call_free(observer->list.call);
    http_call_free(observer->traffic.call);
    flush_watch_free(observer->flushes);
    for (size_t at = 0; at < LIMIT_MEMBERS; at++) {
        http_call_free(observer->peers[at].call);
        etcd_call_free(observer->peers[at].status);
    }
    free(observer);
}
