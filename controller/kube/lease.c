#include "controller/kube/lease.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    NODE_IS_LOST_MS = 60000, /* Kubernetes takes 50 s to notice a lost node */
    RELEASE_WAIT_MS = 2000,  /* how long a terminating holder may take to release the Lease */
    RELEASE_POLL_MS = 50,
    RENEW_AGAIN_MS = 250, /* after a failed renewal, so that the next one meets the deadline */
};

struct kube_lease {
    struct kube_lease_spec spec;
    char *path; /* API path of the Lease collection */
    char *name;
    char *self;
    struct election_times times;
    bool on_primary_node;
    char successor[LIMIT_KUBE_NAME];

    struct source *timer;        /* the next read or renewal */
    struct source *expiry_timer; /* fires at `held_until` */
    struct source *changed;
    struct http_call *call;
    json_t *record; /* the Lease as last read; NULL if it is absent or unknown */
    bool known;     /* the last read or write told whether the Lease exists, and its content */
    struct mono seen;
    struct mono sent;       /* when the write in flight was sent */
    struct mono held_until; /* 0: not held */
    bool writing_self;      /* the write in flight names this controller as holder */
    int64_t sent_for_ms;    /* the Lease is held this long after `sent` if the write succeeds */
    struct mono renew_at;   /* if that write succeeds */
    bool resigned;
    struct mono no_handover_until; /* no handover to another controller before this time */
    bool holder_terminating;
    struct mono fast_poll_until; /* poll rapidly until then, for a terminating holder's release */
    struct mono not_before;      /* earliest next request, from Retry-After */
    char holder[LIMIT_KUBE_NAME];
};

static void run_election(struct kube_lease *lease);
static void fetch_lease(struct kube_lease *lease);

/* ---- the Lease object ------------------------------------------------------------------------ */

static const json_t *spec_of(const json_t *record)
{
    return json_object_get(record, "spec");
}

static const char *holder_identity_of(const json_t *record)
{
    return json_string_or_empty(spec_of(record), "holderIdentity");
}

static bool same_version(const json_t *a, const json_t *b)
{
    const char *in_a = json_string_at(json_object_get(a, "metadata"), "resourceVersion");
    const char *in_b = json_string_at(json_object_get(b, "metadata"), "resourceVersion");
    return in_a != NULL && text_equal(in_a, in_b);
}

/* Stores the Lease object, stealing the reference. NULL means that it does not exist. */
static void cache_lease(struct kube_lease *lease, json_t *record)
{
    if (!lease->known || record == NULL || !same_version(record, lease->record))
        lease->seen = clock_mono();
    lease->known = true;
    json_decref(lease->record);
    lease->record = record;
    (void)text_copy(lease->holder, sizeof(lease->holder), holder_identity_of(record));
}

/* Returns the current time as a Kubernetes MicroTime, such as "2026-11-23T07:00:00.000000Z". */
static json_t *micro_time(void)
{
    char iso[CLOCK_ISO_MAX];
    (void)clock_iso(clock_wall(), iso);
    char *zone = strchr(iso, '+');
    if (zone != NULL)
        memcpy(zone, "Z", 2);
    return json_string(iso);
}

/* Builds the Lease object to write, with the given holder. Returns a new reference. */
static json_t *build_lease_object(const struct kube_lease *lease, const char *holder)
{
    json_t *record = lease->record != NULL
                         ? json_deep_copy(lease->record)
                         : json_pack("{s:s,s:s,s:{s:s}}", "apiVersion", "coordination.k8s.io/v1",
                                     "kind", "Lease", "metadata", "name", lease->name);
    json_t *spec = json_object_get(record, "spec");
    if (!json_is_object(spec)) {
        spec = json_object();
        json_object_set_new(record, "spec", spec);
    }
    bool holder_changes = strcmp(lease->holder, holder) != 0;
    json_int_t transitions = json_int_at(spec, "leaseTransitions");
    json_object_set_new(spec, "holderIdentity", json_string(holder));
    json_object_set_new(spec, "leaseDurationSeconds",
                        json_integer((json_int_t)lease->times.duration_ms / 1000));
    json_object_set_new(spec, "renewTime", micro_time());
    if (!holder_changes)
        return record;
    json_object_set_new(spec, "acquireTime", micro_time());
    json_object_set_new(spec, "leaseTransitions", json_integer(transitions + 1));
    return record;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void become_standby(struct kube_lease *lease, const char *why)
{
    if (lease->held_until.ms == 0)
        return;
    log_info("lease: %s; this controller is now on standby", why);
    lease->held_until = (struct mono){ 0 };
    source_disarm(lease->expiry_timer);
    source_trigger(lease->changed);
}

static void on_expiry(void *arg)
{
    become_standby(arg, "not renewed in time");
}

static void extend_lease_ownership(struct kube_lease *lease)
{
    bool first = lease->held_until.ms == 0;
    lease->held_until = mono_add(lease->sent, lease->sent_for_ms);
    source_arm_at(lease->expiry_timer, lease->held_until);
    if (!first)
        return;
    log_info("lease: acquired; this controller is now active");
    source_trigger(lease->changed);
}

static void schedule_next_request(struct kube_lease *lease, const struct http_result *result,
                                  int64_t usual_ms)
{
    lease->not_before = mono_add(clock_mono(), kube_retry_ms(result, 0));
    source_arm_in(lease->timer, kube_retry_ms(result, usual_ms));
}

static void on_lease_written(void *arg, const struct http_result *result)
{
    struct kube_lease *lease = arg;
    struct err err;
    json_t *record = NULL;
    lease->call = http_call_free(lease->call);
    enum err_code code = kube_parse_response(lease->spec.kube, result, "lease", &record, &err);
    bool held = code != ERR_OK && kube_lease_held(lease, clock_mono());
    schedule_next_request(lease, result, held ? RENEW_AGAIN_MS : lease->times.retry_ms);
    if (lease->resigned)
        source_trigger(lease->changed);
    if (code != ERR_OK) {
        log_debug("lease: %s", err.text);
        lease->known = false;
        if (code == ERR_CONFLICT && lease->resigned) /* raced with a renewal in flight */
            fetch_lease(lease);
        else if (code == ERR_CONFLICT || code == ERR_NOT_FOUND)
            source_arm_in(lease->timer, 0); /* another controller wrote it; read it again */
        return;
    }
    cache_lease(lease, record);
    if (!lease->writing_self || lease->resigned)
        return;
    source_arm_at(lease->timer, lease->renew_at);
    extend_lease_ownership(lease);
}

static void write_lease(struct kube_lease *lease, const char *holder)
{
    auto_json json_t *record = build_lease_object(lease, holder);
    auto_text struct text path = text_new(LIMIT_PATH);
    text_add(&path, lease->path);
    if (lease->record != NULL)
        text_addf(&path, "/%s", lease->name);
    const struct kube_request request = {
        .method = lease->record != NULL ? "PUT" : "POST",
        .path = text_str(&path),
        .body = record,
        .timeout_ms = lease->times.deadline_ms,
    };
    lease->writing_self = strcmp(holder, lease->self) == 0;
    lease->sent_for_ms = lease->times.deadline_ms;
    lease->sent = clock_mono();
    lease->renew_at = mono_add(lease->sent, lease->times.renew_ms);
    lease->call = kube_send(lease->spec.kube, &request, on_lease_written, lease);
}

/* ---- reading --------------------------------------------------------------------------------- */

static void on_lease_read(void *arg, const struct http_result *result)
{
    struct kube_lease *lease = arg;
    struct err err;
    json_t *record = NULL;
    lease->call = http_call_free(lease->call);
    enum err_code code = kube_parse_response(lease->spec.kube, result, "lease", &record, &err);
    bool holder_leaving = mono_before(clock_mono(), lease->fast_poll_until);
    schedule_next_request(lease, result, holder_leaving ? RELEASE_POLL_MS : lease->times.retry_ms);
    if (lease->resigned)
        source_trigger(lease->changed);
    if (code != ERR_OK && code != ERR_NOT_FOUND) {
        log_debug("lease: %s", err.text);
        return;
    }
    cache_lease(lease, record);
    if (strcmp(lease->holder, lease->self) != 0)
        become_standby(lease, "held by another controller");
    else if (lease->resigned)
        write_lease(lease, "");
    if (!lease->resigned)
        run_election(lease);
}

static void fetch_lease(struct kube_lease *lease)
{
    lease->call = kube_get(lease->spec.kube, lease->times.deadline_ms, on_lease_read, lease,
                           "%s/%s", lease->path, lease->name);
}

static void run_election(struct kube_lease *lease)
{
    const json_t *seconds = json_object_get(spec_of(lease->record), "leaseDurationSeconds");
    struct mono now = clock_mono();
    const struct election_view view = {
        .now = now,
        .self = lease->self,
        .holder = lease->record != NULL ? lease->holder : NULL,
        .duration_ms = json_integer_value(seconds) * 1000,
        .changed = lease->seen,
        .on_primary_node = lease->on_primary_node && !mono_before(now, lease->no_handover_until),
        .successor = lease->successor[0] != '\0' ? lease->successor : NULL,
    };
    switch (election_action(&view)) {
    case ELECTION_WAIT:
        break;
    case ELECTION_ACQUIRE:
        if (lease->holder[0] != '\0') /* the holder let the Lease expire */
            kube_lease_suspend_handover(lease);
        write_lease(lease, lease->self);
        break;
    case ELECTION_RENEW:
        write_lease(lease, lease->self);
        break;
    case ELECTION_HAND_OVER:
        become_standby(lease, "released because the primary runs on this node");
        write_lease(lease, lease->successor);
        break;
    }
}

static void on_election_timer(void *arg)
{
    struct kube_lease *lease = arg;
    if (lease->call != NULL || lease->resigned)
        return;
    /* The holder renews without reading first; a conflict shows that the Lease has changed. */
    if (lease->known && strcmp(lease->holder, lease->self) == 0)
        run_election(lease);
    else
        fetch_lease(lease);
}

/* ---- setup and teardown ---------------------------------------------------------------------- */

struct kube_lease *kube_lease_new(const struct kube_lease_spec *spec)
{
    struct kube_lease *lease = mem_struct(struct kube_lease);
    struct text path =
        text_newf(LIMIT_PATH, "/apis/coordination.k8s.io/v1/namespaces/%s/leases", spec->ns);
    lease->spec = *spec;
    lease->path = text_take(&path);
    lease->name = mem_strdup(spec->name);
    lease->self = mem_strdup(spec->self);
    lease->times = election_times(10000);
    lease->timer = loop_timer(spec->loop, on_election_timer, lease);
    lease->expiry_timer = loop_timer(spec->loop, on_expiry, lease);
    lease->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    source_arm_in(lease->timer, 0);
    return lease;
}

struct kube_lease *kube_lease_free(struct kube_lease *lease)
{
    if (lease == NULL)
        return NULL;
    http_call_free(lease->call);
    source_free(lease->timer);
    source_free(lease->expiry_timer);
    source_free(lease->changed);
    json_decref(lease->record);
    free(lease->path);
    free(lease->name);
    free(lease->self);
    free(lease);
    return NULL;
}

bool kube_lease_resign(struct kube_lease *lease)
{
    bool held = lease->held_until.ms != 0;
    become_standby(lease, "released for shutdown");
    lease->resigned = true;
    if (!held || lease->record == NULL)
        return false;
    lease->call = http_call_free(lease->call);
    write_lease(lease, "");
    return true;
}

bool kube_lease_resigned(const struct kube_lease *lease)
{
    return lease->resigned && lease->call == NULL;
}

bool kube_lease_held(const struct kube_lease *lease, struct mono now)
{
    return lease->held_until.ms != 0 && mono_before(now, lease->held_until);
}

int64_t kube_lease_write_timeout_ms(const struct kube_lease *lease, int64_t ms)
{
    int64_t left_ms = mono_diff(lease->held_until, clock_mono());
    if (left_ms < 1)
        return 1; /* 0 would mean no timeout */
    return left_ms < ms ? left_ms : ms;
}

const char *kube_lease_holder(const struct kube_lease *lease)
{
    return lease->holder;
}

void kube_lease_set_ttl(struct kube_lease *lease, int64_t ttl_ms)
{
    lease->times = election_times(ttl_ms);
}

void kube_lease_suspend_handover(struct kube_lease *lease)
{
    lease->no_handover_until = mono_add(clock_mono(), NODE_IS_LOST_MS);
}

void kube_lease_set_holder_terminating(struct kube_lease *lease, bool terminating)
{
    bool began = terminating && !lease->holder_terminating;
    lease->holder_terminating = terminating;
    if (!began || strcmp(lease->holder, lease->self) == 0)
        return;
    lease->fast_poll_until = mono_add(clock_mono(), RELEASE_WAIT_MS);
    if (lease->call == NULL && !mono_before(clock_mono(), lease->not_before))
        source_arm_in(lease->timer, 0);
}

void kube_lease_set_placement(struct kube_lease *lease, bool on_primary_node, const char *successor)
{
    lease->on_primary_node = on_primary_node;
    (void)text_copy(lease->successor, sizeof(lease->successor), successor ? successor : "");
}
