/* Carries out the decisions of core/first_leader.h. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/core/first_leader.h"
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

/* Adds null for each data member of the original that has not registered. */
static void add_unregistered(json_t *members)
{
    auto_json json_t *former = json_object();
    const char *name;
    json_t *facts, *other;
    size_t i;
    json_object_foreach (members, name, facts)
        json_array_foreach (json_object_get(facts, "members"), i, other)
            json_object_set_new(former, json_string_value(other), json_null());
    json_object_update_missing(members, former);
}

static struct first_leader decide_on_replies(const struct relocate *relocate, json_t *members)
{
    add_unregistered(members);
    auto_free struct copied_member *list = mem_array(json_object_size(members) + 1, sizeof(*list));
    size_t n = 0;
    const char *name;
    json_t *facts;
    json_object_foreach (members, name, facts)
        list[n++] = (struct copied_member){
            .name = name,
            .dead = is_declared_dead(&relocate->ctl->args, name),
            .former_primary = strcmp(name, relocate->former_primary) == 0,
            .registered = !json_is_null(facts),
            .empty = json_true_at(facts, "empty"),
            .nofailover = json_true_at(facts, "nofailover"),
            .detached = json_true_at(facts, "detached"),
            .accepted = json_true_at(facts, "accepted"),
            .leads = json_true_at(facts, "leads"),
            .replayed = json_object_get(facts, "wal_end") != NULL,
            .timeline = (uint32_t)json_int_at(facts, "timeline"),
            .wal_end = (lsn_t)json_int_at(facts, "wal_end"),
        };
    return first_leader_decide(list, n);
}

static bool post_accept_request(struct ctl *ctl, const json_t *facts, struct text *why)
{
    auto_json json_t *body = ctl_accept_request_body(&ctl->args);
    return relocate_post(ctl, ctl_member_url(facts), REST_ACCEPT, body, why);
}

static enum relocate_step choose_leader_step(struct relocate *relocate, void *arg, struct text *why)
{
    const struct mono *registered_by = arg;
    auto_json json_t *members = fetch_relocation_states(relocate, why);
    if (members == NULL)
        return RELOCATE_WAITS;
    const struct first_leader next = decide_on_replies(relocate, members);
    const char *name = next.member;
    switch (next.step) {
    case FIRST_LEADER_UNREGISTERED:
        if (mono_before(clock_mono(), *registered_by)) {
            text_addf(why, "waiting for %s to register", name);
            break;
        }
        text_addf(why,
                  "%s may have the newest data, and has not registered. Run \"pgvigilctl relocate "
                  "%s\" on it too or, if it is not part of this cluster, repeat the command with "
                  "--dead %s",
                  name, relocate->as, name);
        return RELOCATE_FAILED;
    case FIRST_LEADER_REPLAYING:
        text_addf(why, "waiting for %s to replay its WAL (--dead %s goes on without it)", name,
                  name);
        break;
    case FIRST_LEADER_NO_DATA:
        text_add(why, "waiting for a member with data to register");
        break;
    case FIRST_LEADER_NOFAILOVER:
        text_addf(why,
                  "%s has the newest data but is tagged nofailover. Remove the tag and repeat the "
                  "command, or accept the loss with --dead %s",
                  name, name);
        return RELOCATE_FAILED;
    case FIRST_LEADER_ACCEPT:
        if (post_accept_request(relocate->ctl, json_object_get(members, name), why))
            text_addf(why, "%s has the newest data", name);
        break;
    case FIRST_LEADER_PROMOTING:
        text_addf(why, "waiting for %s to become the leader", name);
        break;
    case FIRST_LEADER_JOIN:
        if (post_accept_request(relocate->ctl, json_object_get(members, name), why))
            text_addf(why, "waiting for %s to join", name);
        break;
    case FIRST_LEADER_DONE:
        printf("Success: %s is the leader.\n", name);
        return RELOCATE_DONE;
    }
    return RELOCATE_WAITS;
}

bool relocate_choose_leader(struct relocate *relocate)
{
    struct mono registered_by = mono_add(clock_mono(), REGISTER_MS);
    return relocate_repeat_until_done(relocate, choose_leader_step, &registered_by);
}
