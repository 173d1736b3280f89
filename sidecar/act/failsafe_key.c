#include "sidecar/act/failsafe_key.h"

#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "sidecar/core/lease/failsafe.h"
#include "json/json.h"

/* Returns a new reference to the stored /failsafe object (name to URL), or NULL if the key is
 * missing or invalid. */
static json_t *parse_failsafe_key(const struct cluster *cluster)
{
    return json_loads(cluster_value(cluster, KEY_FAILSAFE), JSON_DECODE_ANY, NULL);
}

static const char *member_api_url(const struct view *view, const json_t *present, const char *name,
                                  const struct member *self)
{
    if (strcmp(name, self->name) == 0)
        return self->api_url;
    const struct peer *peer = view_peer(view, name);
    if (peer != NULL && peer->has_key && peer->member.api_url[0] != '\0')
        return peer->member.api_url;
    return json_string_or_empty(present, name);
}

/* Builds the value of /failsafe in Patroni's format, a map from name to api_url. Returns false if
 * there is nothing to write. */
static bool build_failsafe_value(const struct cluster *cluster, const struct member *self,
                                 const struct view *view, bool only_voter, struct text *ret_json)
{
    struct names names = failsafe_members_to_list(view, only_voter);
    auto_json json_t *present = parse_failsafe_key(cluster);
    if (names.n == 0 && json_object_size(present) == 0)
        return false;
    auto_json json_t *wanted = json_object();
    for (size_t i = 0; i < names.n; i++)
        json_object_set_new(wanted, names.name[i],
                            json_string(member_api_url(view, present, names.name[i], self)));
    json_write(ret_json, wanted);
    return true;
}

void failsafe_key_publish(struct publish *publish, const struct cluster *cluster,
                          const struct member *self, bool only_voter, struct view *view)
{
    auto_text struct text wanted = text_new(LIMIT_FILE);
    bool has_value = build_failsafe_value(cluster, self, view, only_voter, &wanted);
    publish_failsafe(publish, has_value ? text_str(&wanted) : NULL);
    view->dcs.failsafe_committed = publish_failsafe_committed(publish);
}

/* --- failsafe rounds --- */

static void fill_failsafe_list(const struct cluster *cluster, const struct member *self,
                               const struct view *view, const struct names *others,
                               struct failsafe_list *list)
{
    auto_json json_t *present = parse_failsafe_key(cluster);
    list->usable = true;
    (void)text_copy(list->name, sizeof(list->name), self->name);
    (void)text_copy(list->conn_url, sizeof(list->conn_url), self->conn_url);
    (void)text_copy(list->api_url, sizeof(list->api_url), self->api_url);
    for (size_t i = 0; i < others->n; i++) {
        struct failsafe_member *member = &list->members[list->n++];
        const char *url = json_string_or_empty(present, others->name[i]);
        (void)text_copy(member->name, sizeof(member->name), others->name[i]);
        (void)text_copy(member->api_url, sizeof(member->api_url), url);
        /* A member without a key has stated nothing, and is taken to be like this one. */
        const struct peer *peer = view_peer(view, others->name[i]);
        member->takes_https = (peer != NULL && peer->has_key ? &peer->member : self)->takes_https;
    }
}

void failsafe_key_set_round_members(struct failsafe_round *round, const struct cluster *cluster,
                                    const struct member *self, bool only_voter,
                                    const struct view *view)
{
    struct failsafe_list list = { .usable = false };
    struct names others;
    /* Contact no member once a stalled server was killed: acknowledgements would delay failover
     * (G1). */
    if (view_is_primary(view) && view->pg.stall.killed_since.ms == 0 &&
        failsafe_members_to_ask(view, only_voter, &others))
        fill_failsafe_list(cluster, self, view, &others, &list);
    failsafe_round_set_members(round, &list);
}
