/* Chooses the first leader of a copied cluster. Volumes are copied at different moments, so neither
 * the former roles nor /sync show which has the most WAL. Each member replays its WAL to the end,
 * and cannot become leader until "pgvigilctl accept" has been run for it (S6). */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/relocate.h"

/* Time for members to register. One that takes longer is probably blocked by its new address. */
enum { REGISTER_MS = 20000 };

static bool is_declared_dead(const struct ctl_args *args, const char *name)
{
    for (size_t i = 0; i < args->n_dead; i++)
        if (strcmp(args->dead[i], name) == 0)
            return true;
    return false;
}

/* Returns each registered member's relocation status and api_url, keyed by name (new reference), or
 * NULL with the cause in `why`. */
static json_t *fetch_relocation_states(const struct relocate *relocate, struct text *why)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    struct err err;
    if (ctl_cluster_load(relocate->ctl, &cluster, &err) != ERR_OK) {
        text_add(why, err.text);
        return NULL;
    }
    const json_t *entries = json_object_get(cluster.cluster, "members");
    auto_json json_t *members = json_object();
    size_t i;
    json_t *entry;
    json_array_foreach (entries, i, entry) {
        json_t *facts = relocate_request_dry_run(relocate, ctl_member_url(entry), why);
        if (facts == NULL)
            return NULL;
        json_object_set(facts, "api_url", json_object_get(entry, "api_url"));
        json_object_set_new(members, json_string_or_empty(entry, "name"), facts);
    }
    return take(members);
}

static const json_t *find_member_with_flag(json_t *members, const char *flag)
{
    const char *name;
    json_t *facts;
    json_object_foreach (members, name, facts)
        if (json_true_at(facts, flag) && !json_true_at(facts, "empty"))
            return facts;
    return NULL;
}

/* A data member of the original that has not registered; NULL: none. */
static const char *missing_member(const struct ctl_args *args, json_t *members)
{
    const char *name;
    json_t *facts, *former;
    size_t i;
    json_object_foreach (members, name, facts) {
        json_array_foreach (json_object_get(facts, "members"), i, former) {
            const char *other = json_string_value(former);
            if (other != NULL && json_object_get(members, other) == NULL &&
                !is_declared_dead(args, other))
                return other;
        }
    }
    return NULL;
}

static int compare_by(const json_t *a, const json_t *b, const char *key)
{
    json_int_t x = json_int_at(a, key);
    json_int_t y = json_int_at(b, key);
    return x < y ? -1 : x > y;
}

/* Returns true if `a` has more WAL than `b`. A tie goes to the member without nofailover, then to
 * the former primary, which has the logical slots, then to `b`, whose name sorts first. */
static bool is_better_leader(const struct relocate *relocate, const json_t *a, const json_t *b)
{
    int order = compare_by(a, b, "timeline");
    if (order == 0)
        order = compare_by(a, b, "wal_end");
    if (order == 0)
        order = json_true_at(b, "nofailover") - json_true_at(a, "nofailover");
    return order != 0 ? order > 0
                      : strcmp(json_string_or_empty(a, "name"), relocate->former_primary) == 0;
}

/* Returns the member with the most WAL, or NULL with the reason in `why` if that is not known
 * yet. */
static const json_t *find_member_with_most_wal(const struct relocate *relocate, json_t *members,
                                               struct text *why)
{
    const json_t *best = NULL;
    const char *name;
    json_t *facts;
    json_object_foreach (members, name, facts) {
        if (json_true_at(facts, "empty") || is_declared_dead(&relocate->ctl->args, name))
            continue;
        if (json_object_get(facts, "wal_end") == NULL) {
            text_addf(why, "waiting for %s to replay its WAL (--dead %s goes on without it)", name,
                      name);
            return NULL;
        }
        if (best == NULL || is_better_leader(relocate, facts, best))
            best = facts;
    }
    if (best == NULL)
        text_add(why, "waiting for a member with data to register");
    return best;
}

static bool post_accept_request(struct ctl *ctl, const json_t *facts, struct text *why)
{
    auto_json json_t *body = ctl_accept_request_body(&ctl->args);
    return relocate_post(ctl, ctl_member_url(facts), REST_ACCEPT, body, why);
}

static enum relocate_step authorize_newest_member(struct relocate *relocate, json_t *members,
                                                  struct mono registered_by, struct text *why)
{
    const char *missing = missing_member(&relocate->ctl->args, members);
    if (missing != NULL && mono_before(clock_mono(), registered_by)) {
        text_addf(why, "waiting for %s to register", missing);
        return RELOCATE_WAITS;
    }
    if (missing != NULL) {
        text_addf(why,
                  "%s may have the newest data, and has not registered. Run \"pgvigilctl relocate "
                  "%s\" on it too or, if it is not part of this cluster, repeat the command with "
                  "--dead %s",
                  missing, relocate->as, missing);
        return RELOCATE_FAILED;
    }
    const json_t *best = find_member_with_most_wal(relocate, members, why);
    const char *name = json_string_or_empty(best, "name");
    if (json_true_at(best, "nofailover")) {
        text_addf(why,
                  "%s has the newest data but is tagged nofailover. Remove the tag and repeat the "
                  "command, or accept the loss with --dead %s",
                  name, name);
        return RELOCATE_FAILED;
    }
    if (best != NULL && post_accept_request(relocate->ctl, best, why))
        text_addf(why, "%s has the newest data", name);
    return RELOCATE_WAITS;
}

static enum relocate_step authorize_other_members(struct relocate *relocate, json_t *members,
                                                  struct text *why)
{
    const char *name;
    json_t *facts;
    json_object_foreach (members, name, facts) {
        if (!json_true_at(facts, "detached"))
            continue;
        if (post_accept_request(relocate->ctl, facts, why))
            text_addf(why, "waiting for %s to join", name);
        return RELOCATE_WAITS;
    }
    return RELOCATE_DONE;
}

static enum relocate_step choose_leader_step(struct relocate *relocate, void *arg, struct text *why)
{
    const struct mono *registered_by = arg;
    auto_json json_t *members = fetch_relocation_states(relocate, why);
    if (members == NULL)
        return RELOCATE_WAITS;
    const json_t *leader = find_member_with_flag(members, "leads"),
                 *chosen = find_member_with_flag(members, "accepted");
    if (leader == NULL && chosen == NULL)
        return authorize_newest_member(relocate, members, *registered_by, why);
    if (leader == NULL) {
        text_addf(why, "waiting for %s to become the leader", json_string_or_empty(chosen, "name"));
        return RELOCATE_WAITS;
    }
    enum relocate_step result = authorize_other_members(relocate, members, why);
    if (result == RELOCATE_DONE)
        printf("Success: %s is the leader.\n", json_string_or_empty(leader, "name"));
    return result;
}

bool relocate_choose_leader(struct relocate *relocate)
{
    struct mono registered_by = mono_add(clock_mono(), REGISTER_MS);
    return relocate_repeat_until_done(relocate, choose_leader_step, &registered_by);
}
