#include "ctl/removal.h"

#include <string.h>

#include "cluster/claims_json.h"
#include "cluster/keys.h"
#include "settings/option.h"
#include "settings/repair.h"

enum { DEFAULT_TTL_S = 30, MAX_TTL_S = 3600 };

static int64_t ttl_ms_of(const json_t *value)
{
    const json_t *ttl = json_object_get(value, "ttl");
    int64_t seconds = json_integer_value(ttl);
    if (json_is_string(ttl))
        (void)option_parse_unit(json_string_value(ttl), "s", &seconds);
    return 1000 * (seconds <= 0 ? DEFAULT_TTL_S : seconds > MAX_TTL_S ? MAX_TTL_S : seconds);
}

static void read_json_key(struct removal *removal, const char *name, json_t *value)
{
    if (strcmp(name, KEY_CONFIG) == 0 || strcmp(name, KEY_RENEWED) == 0)
        removal->ttl_ms = ttl_ms_of(value) > removal->ttl_ms ? ttl_ms_of(value) : removal->ttl_ms;
    if (strcmp(name, KEY_SYNC) == 0)
        text_copy(removal->last_leader, sizeof(removal->last_leader),
                  json_string_or_empty(value, "leader"));
    if (strcmp(name, KEY_FAILSAFE) == 0) {
        removal->failsafe = json_object_size(value) > 0;
        json_object_update_missing(removal->api_urls, value);
    }
    if (text_starts_with(name, KEY_MEMBERS))
        json_object_set(removal->api_urls, name + strlen(KEY_MEMBERS),
                        json_object_get(value, "api_url"));
}

struct removal removal_summarize_keys(const struct etcd_kv *kvs, size_t n, size_t skip)
{
    struct removal removal = { .n_keys = n, .api_urls = json_object() };
    for (const struct etcd_kv *kv = kvs; n-- > 0; kv++) {
        const char *name = kv->key + skip;
        auto_json json_t *value = NULL;
        if (kv->lease != 0 && removal.leased[0] == '\0')
            text_copy(removal.leased, sizeof(removal.leased), kv->key);
        if (strcmp(name, KEY_RENEWED) == 0)
            removal.renewed_at = kv->mod_revision;
        if (strcmp(name, KEY_RELEASE) == 0 &&
            lease_holder_from_json(kv->value, kv->value_len, kv->mod_revision, &removal.holder,
                                   NULL) != ERR_OK)
            removal.holder = (struct lease_holder){ .exists = true };
        if (json_parse(kv->value, kv->value_len, name, &value, NULL) == ERR_OK)
            read_json_key(&removal, name, value);
        if (strcmp(name, KEY_CONFIG) == 0)
            removal.pause = settings_read_pause(value) != SETTINGS_PAUSE_OFF;
    }
    if (removal.holder.name[0] != '\0')
        text_copy(removal.last_leader, sizeof(removal.last_leader), removal.holder.name);
    if (removal.ttl_ms == 0)
        removal.ttl_ms = ttl_ms_of(NULL);
    return removal;
}

void removal_done(struct removal *removal)
{
    json_decref(removal->api_urls);
    removal->api_urls = NULL;
}

static bool is_declared_dead(const struct removal *removal, const struct ctl_args *args)
{
    for (size_t i = 0; i < args->n_dead; i++)
        if (removal->last_leader[0] == '\0' || strcmp(args->dead[i], removal->last_leader) == 0)
            return true;
    return false;
}

enum removal_verdict removal_decide(const struct removal *removal, int64_t quiet_ms,
                                    const struct ctl_args *args)
{
    const struct lease_holder *holder = &removal->holder;
    if (removal->leased[0] != '\0')
        return REMOVAL_WAIT_KEYS;
    /* A leader that released its key has stopped. But in a pause, a primary may have been started
     * since, by hand or by Patroni. */
    if (holder->released && !removal->pause)
        return REMOVAL_SAFE;
    bool unfenced = removal->pause || removal->failsafe || holder->fencing_suspended;
    if (unfenced && !is_declared_dead(removal, args))
        return REMOVAL_UNFENCED;
    /* Wait a full ttl: etcd can expire a lease while the leader still considers it valid (L7). */
    return holder->exists && quiet_ms < removal->ttl_ms ? REMOVAL_WAIT_LEASE : REMOVAL_SAFE;
}
