#include "sidecar/act/publish.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/archive_json.h"
#include "cluster/keys.h"
#include "cluster/status.h"
#include "sidecar/act/dcs_txn.h"
#include "sidecar/act/events.h"
#include "sidecar/core/plan/txn_result.h"
#include "json/json.h"

enum {
    WRITE_MS = 2000,          /* timeout of one write, including retries */
    RETRY_MS = 500,           /* delay after a failed write */
    POSITION_MS = 900,        /* minimum interval between paced positions; below an idle cycle */
    REST_FACTOR = 8,          /* see rest_after_write */
    STATUS_MS = 1000,         /* minimum interval between writes of /status */
    STATUS_BYTES_PER_MS = 32, /* a long /status is written less often: etcd keeps every revision */
};
static_assert(LIMIT_PERMANENT_SLOTS * (LIMIT_NAME + 24) < LIMIT_FILE / 2, "/status is never cut");

enum topic {
    TOPIC_MEMBER,
    TOPIC_WITNESS,
    TOPIC_FAILSAFE,
    TOPIC_STATUS,
    TOPIC_LEDGER,
    TOPIC_REPORT,
    TOPIC_RECEIVER,
    TOPIC_MAX
};

/* A key that this member publishes, and its desired value. */
struct pub_key {
    struct publish *publish;
    enum topic topic;
    char *name;
    char *value; /* NULL: leave the stored value alone */
    bool under_lease;
    struct mono not_before;
    struct mono sent_at, rests_until; /* see rest_after_write */
    int64_t took_ms;
    struct dcs_txn *txn;      /* NULL: no write in progress */
    int64_t lease;            /* the lease used by the write in progress */
    struct write_doubt doubt; /* only for TOPIC_FAILSAFE */
};

struct publish {
    struct publish_spec spec;
    struct pub_key keys[TOPIC_MAX];
    char *member; /* as passed to publish_member, without the added nosync tag */
    struct mono member_changed_at;
    bool nosync_requested;
    const struct status *slots; /* NULL: none */
    struct events *events;
    struct source *retry_timer;
    struct mono retry_at; /* when the timer fires, if it is armed */
    struct source *written;
    loop_fn *written_fn;
    void *written_arg;
};

static void write_key_if_needed(struct pub_key *pub_key);

static void write_keys_if_needed(void *arg)
{
    struct publish *publish = arg;
    for (enum topic topic = 0; topic < TOPIC_MAX; topic++)
        write_key_if_needed(&publish->keys[topic]);
}

static int64_t wanted_lease(const struct pub_key *pub_key)
{
    return pub_key->under_lease ? lease_keeper_lease(pub_key->publish->spec.keeper)->id : 0;
}

static int64_t revision_of(const struct pub_key *pub_key)
{
    struct cluster_key key;
    bool exists = cluster_get(pub_key->publish->spec.cluster, pub_key->name, &key);
    return exists ? key.mod_revision : 0;
}

static bool write_outcome_unknown(const struct pub_key *pub_key)
{
    return write_outcome_is_unknown(&pub_key->doubt, revision_of(pub_key));
}

/* True if the key needs no write. False after a write with an unknown outcome even if the value
 * matches, because a new revision makes that earlier write fail if it arrives late. */
static bool etcd_has_desired_value(const struct pub_key *pub_key)
{
    struct cluster_key key;
    return pub_key->value != NULL && !write_outcome_unknown(pub_key) &&
           cluster_get(pub_key->publish->spec.cluster, pub_key->name, &key) &&
           key.lease == wanted_lease(pub_key) && strcmp(key.value, pub_key->value) == 0;
}

static void postpone_write(struct pub_key *pub_key, struct mono at)
{
    pub_key->not_before = at;
    struct source *retry_timer = pub_key->publish->retry_timer;
    if (!source_armed(retry_timer) || mono_before(at, pub_key->publish->retry_at)) {
        pub_key->publish->retry_at = at;
        source_arm_at(retry_timer, at);
    }
}

/* Each write costs etcd three flushes, during two of which it applies nothing. With slow disks, the
 * positions alone would keep it so busy that no renewal finishes. So after a write, a new position
 * waits for a multiple of the time that the quicker of the last two took. One slow write is no reason,
 * because an asynchronous failover measures the lag against /status. */
static void rest_after_write(struct pub_key *pub_key)
{
    struct mono now = clock_mono();
    int64_t took_ms = mono_diff(now, pub_key->sent_at);
    int64_t rest_ms = REST_FACTOR * (took_ms < pub_key->took_ms ? took_ms : pub_key->took_ms);
    pub_key->took_ms = took_ms;
    int64_t most_ms = lease_keeper_lease(pub_key->publish->spec.keeper)->ttl_ms / 2;
    pub_key->rests_until = mono_add(now, rest_ms < most_ms ? rest_ms : most_ms);
}

static void on_key_written(void *arg, enum err_code code, const struct err *err, int64_t)
{
    struct pub_key *pub_key = arg;
    rest_after_write(pub_key);
    if (code == ERR_OK)
        write_doubt_note_applied(&pub_key->doubt);
    if (code != ERR_OK) {
        log_debug("publish: could not write %s: %s", pub_key->name, err->text);
        if (code == ERR_NOT_FOUND)
            lease_keeper_lease_not_found(pub_key->publish->spec.keeper, pub_key->lease);
        postpone_write(pub_key, mono_add(clock_mono(), RETRY_MS));
    }
    pub_key->txn = dcs_txn_free(pub_key->txn);
    if (pub_key->topic == TOPIC_FAILSAFE)
        free(take(pub_key->value));
    write_key_if_needed(pub_key); /* the desired value may have changed meanwhile */
}

static bool is_resting(const struct pub_key *pub_key)
{
    return pub_key->txn != NULL || mono_before(clock_mono(), pub_key->rests_until);
}

static bool is_leaders_key(const struct pub_key *pub_key)
{
    return !pub_key->under_lease && pub_key->topic != TOPIC_RECEIVER;
}

static bool may_write_key(const struct pub_key *pub_key)
{
    const struct lease *lease = lease_keeper_lease(pub_key->publish->spec.keeper);
    if (pub_key->value == NULL || pub_key->txn != NULL)
        return false;
    return is_leaders_key(pub_key) ? lease->owns_key : lease->id != 0;
}

static int64_t status_interval_ms(const char *value)
{
    int64_t ms = (int64_t)(strlen(value) / STATUS_BYTES_PER_MS);
    return ms > STATUS_MS ? ms : STATUS_MS;
}

static void write_key(struct pub_key *pub_key)
{
    const struct publish_spec *spec = &pub_key->publish->spec;
    const struct lease *lease = lease_keeper_lease(spec->keeper);
    struct mono now = clock_mono();
    if (pub_key->topic == TOPIC_STATUS)
        pub_key->not_before = mono_add(now, status_interval_ms(pub_key->value));
    pub_key->sent_at = now;
    pub_key->lease = wanted_lease(pub_key);
    pub_key->txn = dcs_txn_new(spec->loop, spec->etcd, spec->cluster);
    if (pub_key->topic == TOPIC_FAILSAFE) {
        struct txn txn;
        write_doubt_note_sent(&pub_key->doubt, revision_of(pub_key));
        txn_init(&txn, cluster_self(spec->cluster));
        txn_put_failsafe(&txn, lease, pub_key->doubt.compared);
        dcs_txn_add(pub_key->txn, &txn, pub_key->value);
    } else {
        if (is_leaders_key(pub_key))
            dcs_txn_expect(pub_key->txn, KEY_LEADER, ETCD_CREATE_REVISION, lease->create_revision);
        dcs_txn_put(pub_key->txn, pub_key->name, pub_key->value, pub_key->lease);
    }
    dcs_txn_send(pub_key->txn, mono_add(now, WRITE_MS), on_key_written, pub_key);
}

static void write_key_if_needed(struct pub_key *pub_key)
{
    if (!may_write_key(pub_key))
        return;
    if (etcd_has_desired_value(pub_key)) {
        if (pub_key->topic == TOPIC_MEMBER && pub_key->publish->written_fn != NULL)
            source_trigger(pub_key->publish->written);
        return;
    }
    if (pub_key->topic == TOPIC_STATUS)
        pub_key->not_before = mono_max(pub_key->not_before, pub_key->rests_until);
    if (mono_before(clock_mono(), pub_key->not_before))
        postpone_write(pub_key, pub_key->not_before);
    else
        write_key(pub_key);
}

static void set_desired_value(struct pub_key *pub_key, const char *value)
{
    if (!text_equal(pub_key->value, value)) {
        free(pub_key->value);
        pub_key->value = mem_strdup(value);
    }
    write_key_if_needed(pub_key);
}

/* --- the member key --- */

/* Writes the member's value with the `nosync` tag set, as a Patroni standby does when it stops. */
static void add_nosync(struct text *to, const char *json)
{
    auto_json json_t *member = NULL;
    if (json_parse(json, strlen(json), "member", &member, NULL) != ERR_OK ||
        !json_is_object(member)) {
        text_add(to, json);
        return;
    }
    json_t *tags = json_object_get(member, "tags");
    if (!json_is_object(tags)) {
        tags = json_object();
        json_object_set_new(member, "tags", tags);
    }
    json_object_set_new(tags, "nosync", json_true());
    json_object_set_new(tags, "sync_priority", json_integer(0));
    json_write(to, member);
}

static void update_member_value(struct publish *publish)
{
    struct pub_key *pub_key = &publish->keys[TOPIC_MEMBER];
    if (publish->member == NULL || !publish->nosync_requested) {
        set_desired_value(pub_key, publish->member);
        return;
    }
    auto_text struct text value = text_new(LIMIT_FILE);
    add_nosync(&value, publish->member);
    set_desired_value(pub_key, text_str(&value));
}

void publish_member(struct publish *publish, const char *json)
{
    if (!text_equal(json, publish->member)) {
        publish->member_changed_at = clock_mono();
        free(publish->member);
        publish->member = mem_strdup(json);
    }
    update_member_value(publish);
}

static bool differs_only_in_positions(const char *one, const char *other)
{
    static const char *const keys[] = { "xlog_location", "receive_lsn", "replay_lsn" };
    auto_json json_t *a = json_loads(one, 0, NULL), *b = json_loads(other, 0, NULL);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (json_object_del(a, keys[i]) != json_object_del(b, keys[i]))
            return false;
    return json_equal(a, b);
}

void publish_member_paced(struct publish *publish, const char *json)
{
    bool recent = mono_diff(clock_mono(), publish->member_changed_at) < POSITION_MS ||
                  is_resting(&publish->keys[TOPIC_MEMBER]);
    publish_member(publish, recent && differs_only_in_positions(publish->member, json)
                                ? publish->member
                                : json);
}

void publish_set_nosync(struct publish *publish, bool nosync)
{
    publish->nosync_requested = nosync;
    update_member_value(publish);
}

static void notify_if_member_key_written(void *arg)
{
    struct publish *publish = arg;
    if (publish->written_fn == NULL || !etcd_has_desired_value(&publish->keys[TOPIC_MEMBER]))
        return;
    loop_fn *fn = publish->written_fn;
    publish->written_fn = NULL;
    fn(publish->written_arg);
}

void publish_on_member_key_written(struct publish *publish, loop_fn *done, void *arg)
{
    publish->written_fn = done;
    publish->written_arg = arg;
    if (done != NULL)
        source_trigger(publish->written);
}

/* --- other keys --- */

void publish_witness(struct publish *publish, const char *json)
{
    set_desired_value(&publish->keys[TOPIC_WITNESS], json);
}

void publish_failsafe(struct publish *publish, const char *json)
{
    struct pub_key *pub_key = &publish->keys[TOPIC_FAILSAFE];
    set_desired_value(pub_key, json);
    if (pub_key->txn == NULL)
        free(take(pub_key->value));
}

bool publish_failsafe_committed(const struct publish *publish)
{
    return !write_outcome_unknown(&publish->keys[TOPIC_FAILSAFE]);
}

void publish_set_slots(struct publish *publish, const struct status *slots)
{
    publish->slots = slots;
}

void publish_status(struct publish *publish, lsn_t optime, const char *primary, const char *site)
{
    struct pub_key *pub_key = &publish->keys[TOPIC_STATUS];
    if (optime == LSN_NONE) {
        /* The first write of the next term does not wait. */
        pub_key->not_before = pub_key->rests_until = (struct mono){ 0 };
        set_desired_value(pub_key, NULL);
        return;
    }
    struct status status = publish->slots != NULL ? *publish->slots : (struct status){ 0 };
    status.optime = optime;
    (void)text_copy(status.primary, sizeof(status.primary), primary);
    (void)text_copy(status.site, sizeof(status.site), site);
    auto_text struct text value = text_new(LIMIT_FILE);
    status_write(&value, &status);
    set_desired_value(pub_key, text_str(&value));
}

void publish_archive(struct publish *publish, const struct archive_ledger *ledger,
                     const struct archive_report *report)
{
    auto_text struct text ledger_json = text_new(LIMIT_FILE), report_json = text_new(LIMIT_FILE);
    if (ledger != NULL)
        ledger_write(&ledger_json, ledger);
    if (report != NULL)
        archive_report_write(&report_json, report);
    set_desired_value(&publish->keys[TOPIC_LEDGER], ledger_json.data);
    set_desired_value(&publish->keys[TOPIC_REPORT], report_json.data);
}

void publish_receiver(struct publish *publish, const char *json)
{
    set_desired_value(&publish->keys[TOPIC_RECEIVER], json);
}

void publish_event(struct publish *publish, const char *kind, const char *text)
{
    events_add(publish->events, kind, text);
}

/* Sets up a published key. With `under_lease`, the key is `name` plus this member's name and is
 * attached to its lease. For the others, see is_leaders_key(). */
static void pub_key_init(struct publish *publish, enum topic topic, const char *name,
                         bool under_lease)
{
    struct text text = text_new(LIMIT_PATH);
    text_addf(&text, "%s%s", name, under_lease ? cluster_self(publish->spec.cluster) : "");
    publish->keys[topic] = (struct pub_key){
        .publish = publish, .topic = topic, .name = text_take(&text), .under_lease = under_lease
    };
}

struct publish *publish_new(const struct publish_spec *spec)
{
    struct publish *publish = mem_struct(struct publish);
    publish->spec = *spec;
    pub_key_init(publish, TOPIC_MEMBER, KEY_MEMBERS, true);
    pub_key_init(publish, TOPIC_WITNESS, KEY_WITNESS, true);
    pub_key_init(publish, TOPIC_FAILSAFE, KEY_FAILSAFE, false);
    pub_key_init(publish, TOPIC_STATUS, KEY_STATUS, false);
    pub_key_init(publish, TOPIC_LEDGER, ARCHIVE_LEDGER_KEY, false);
    pub_key_init(publish, TOPIC_REPORT, ARCHIVE_REPORT_PREFIX, true);
    pub_key_init(publish, TOPIC_RECEIVER, KEY_RECEIVER, false);
    publish->events = events_new(spec->loop, spec->etcd, spec->cluster);
    publish->retry_timer = loop_timer(spec->loop, write_keys_if_needed, publish);
    publish->written = loop_defer(spec->loop, notify_if_member_key_written, publish);
    return publish;
}

struct publish *publish_free(struct publish *publish)
{
    if (publish == NULL)
        return NULL;
    for (enum topic topic = 0; topic < TOPIC_MAX; topic++) {
        dcs_txn_free(publish->keys[topic].txn);
        free(publish->keys[topic].name);
        free(publish->keys[topic].value);
    }
    events_free(publish->events);
    source_free(publish->retry_timer);
    source_free(publish->written);
    free(publish->member);
    free(publish);
    return NULL;
}
