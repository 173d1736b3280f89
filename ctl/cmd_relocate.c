/* relocate (E7): the administrator declares whether members that start at new addresses have moved
 * or are a copy. Only this member and the configured etcd members are contacted, never the
 * addresses recorded in the copied data. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/relocate.h"
#include "settings/config.h"

enum { DEFAULT_TIMEOUT_S = 600 };

/* Appends the member's relocation status and api_url. Returns false after printing an error. */
static bool add_relocation_state(struct relocate *relocate, json_t *members, const char *api_url)
{
    auto_text struct text why = text_new(LIMIT_LOG_LINE);
    json_t *facts = relocate_request_dry_run(relocate, api_url, &why);
    if (facts == NULL) {
        ctl_fail("%s. The sidecar must run on every etcd member", text_str(&why));
        return false;
    }
    json_object_set_new(facts, "api_url", json_string(api_url));
    json_array_append_new(members, facts);
    if (json_true_at(facts, "was_primary"))
        (void)text_copy(relocate->former_primary, LIMIT_NAME, json_string_or_empty(facts, "name"));
    if (json_string_or_empty(facts, "refused")[0] == '\0')
        return true;
    ctl_fail("%s: %s", json_string_or_empty(facts, "name"), json_string_or_empty(facts, "refused"));
    return false;
}

/* Appends the members' relocation status, or returns false. The local member is asked first,
 * because it refuses if the configuration still names members of the original cluster. */
static bool fetch_relocation_states(struct relocate *relocate, json_t *members)
{
    const struct config *config = relocate->ctl->config;
    const struct config_managed_etcd *managed = &config->managed;
    auto_text struct text own = text_new(2 * LIMIT_URL);
    for (size_t i = 0; i < managed->n; i++)
        if (text_equal(managed->members[i].name, managed->name))
            text_add(&own, managed->members[i].api_url);
    if (own.len == 0)
        text_addf(&own, "%s://%s", config_rest_scheme(config), config->restapi.connect_address);
    if (!add_relocation_state(relocate, members, text_str(&own)))
        return false;
    const json_t *self = json_array_get(members, 0);
    if (json_true_at(self, "held") && !json_true_at(self, "rebuilds"))
        return true;
    for (size_t i = 0; i < managed->n; i++)
        if (!text_equal(managed->members[i].name, managed->name) &&
            !add_relocation_state(relocate, members, managed->members[i].api_url))
            return false;
    return true;
}

static bool any_member_has_flag(const json_t *members, const char *flag)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        if (json_true_at(json_array_get(members, i), flag))
            return true;
    return false;
}

static bool is_held_in_etcd_cluster(const json_t *members, const json_t *cluster_id)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        if (json_equal(json_object_get(json_array_get(members, i), "etcd_cluster"), cluster_id))
            return true;
    return false;
}

/* Looks for a member that runs in the etcd cluster of the held volumes. The addresses cannot rule
 * that out, because a machine can have several. */
static enum relocate_step find_running_etcd(struct relocate *relocate, void *members,
                                            struct text *why)
{
    const struct config_managed_etcd *managed = &relocate->ctl->config->managed;
    size_t i;
    json_t *facts;
    json_array_foreach ((json_t *)members, i, facts) {
        const char *name = json_string_or_empty(facts, "name");
        if (json_true_at(facts, "held") || (i == 0 && managed->name == NULL))
            continue;
        auto_json json_t *status = relocate_get(relocate->ctl, ctl_member_url(facts), REST_ETCD);
        if (json_object_get(status, "data") == NULL) {
            text_addf(why, "waiting for %s to report on its etcd member", name);
            return RELOCATE_WAITS;
        }
        if (!json_true_at(status, "data") ||
            !is_held_in_etcd_cluster(members, json_object_get(status, "cluster")))
            continue;
        if (strcmp(relocate->as, "copy") == 0) {
            text_addf(why,
                      "pgvigil.etcd.members still lists %s, a member of the original; list only "
                      "the copy's own members, and restart the sidecar",
                      name);
            return RELOCATE_FAILED;
        }
        relocate->keep_etcd = true;
    }
    return RELOCATE_DONE;
}

/* Prints an error and returns true if the volumes' member runs at the former address. A reply with
 * the rule "address-changed" is ignored, because it may come from the relocated member itself. */
static bool original_is_running(struct ctl *ctl, const json_t *facts)
{
    const char *api_url = ctl_member_url(facts), *former = json_string_or_empty(facts, "former");
    auto_text struct text url =
        text_newf(2 * LIMIT_URL, "%.*s://%s", (int)strcspn(api_url, ":"), api_url, former);
    auto_json json_t *status =
        former[0] != '\0' ? relocate_get(ctl, text_str(&url), REST_PATRONI) : NULL;
    const json_t *identity = json_object_get(status, "patroni");
    const char *owner = json_string_or_empty(facts, "former_name");
    const char *responder = json_string_or_empty(identity, "name");
    /* A volume without "former_name" names only the other members. */
    if (owner[0] == '\0' &&
        json_object_get(json_object_get(facts, "former_peers"), responder) == NULL)
        owner = responder;
    if (!text_equal(json_string_or_empty(identity, "scope"), ctl->scope) ||
        !text_equal(responder, owner) ||
        text_equal(json_text_at_path(status, "pgvigil.rule"), "address-changed"))
        return false;
    ctl_fail(
        "%s still runs at %s, so it has not moved. Stop it there permanently, or run \"pgvigilctl "
        "relocate copy\"",
        owner, former);
    return true;
}

static bool confirm_relocation(const struct relocate *relocate, const json_t *members)
{
    bool copy = strcmp(relocate->as, "copy") == 0;
    size_t i;
    json_t *facts;
    json_array_foreach (members, i, facts) {
        if (!json_true_at(facts, "held"))
            continue;
        if (!copy && original_is_running(relocate->ctl, facts))
            return false;
        printf("%s is now at %s.\n", json_string_or_empty(facts, "name"), ctl_member_url(facts));
    }
    puts(
        copy
            ? "The copy becomes a cluster of its own. Its etcd data is moved aside; PostgreSQL's\n"
              "data and the settings are kept."
            : "The member must never run at its former address again. If it did, two members would\n"
              "have one identity and write to one archive.");
    if (ctl_confirm(relocate->ctl, "Are you sure you want to continue?"))
        return true;
    ctl_fail("Aborted");
    return false;
}

static bool request_relocation(struct relocate *relocate, const json_t *members)
{
    auto_json json_t *body = json_pack("{s:s,s:o*}", "as", relocate->as, "keep_etcd",
                                       relocate->keep_etcd ? json_true() : NULL);
    size_t i;
    json_t *facts;
    json_array_foreach (members, i, facts) {
        auto_text struct text why = text_new(LIMIT_LOG_LINE);
        if (json_true_at(facts, "held") &&
            !relocate_post(relocate->ctl, ctl_member_url(facts), REST_RELOCATE, body, &why)) {
            ctl_fail("%s", text_str(&why));
            return false;
        }
    }
    return true;
}

static enum relocate_step check_members_started(struct relocate *relocate, void *arg,
                                                struct text *why)
{
    size_t i;
    json_t *before;
    json_array_foreach ((json_t *)arg, i, before) {
        auto_text struct text ignored = text_new(LIMIT_LOG_LINE);
        auto_json json_t *facts =
            relocate_request_dry_run(relocate, ctl_member_url(before), &ignored);
        if (!json_is_false(json_object_get(facts, "held"))) {
            text_addf(why, "waiting for %s to start", json_string_or_empty(before, "name"));
            return RELOCATE_WAITS;
        }
    }
    return RELOCATE_DONE;
}

/* Requests a new etcd cluster once no member has etcd data (E4). Done when all members vote. */
static enum relocate_step try_bootstrap_etcd(struct relocate *relocate, void *, struct text *why)
{
    const struct config_managed_etcd *managed = &relocate->ctl->config->managed;
    const struct config_member *bootstrap_member = NULL;
    size_t voters = 0, blank = 0;
    for (size_t i = 0; i < managed->n; i++) {
        auto_json json_t *peer_status =
            relocate_get(relocate->ctl, managed->members[i].api_url, REST_ETCD);
        voters += json_true_at(peer_status, "voter");
        blank += json_is_false(json_object_get(peer_status, "data")) &&
                 !json_true_at(peer_status, "founds") && !json_true_at(peer_status, "running");
        if (bootstrap_member == NULL && json_true_at(peer_status, "pgdata"))
            bootstrap_member = &managed->members[i];
    }
    if (voters == managed->n)
        return RELOCATE_DONE;
    auto_json json_t *body = json_object();
    if (blank < managed->n || bootstrap_member == NULL ||
        relocate_post(relocate->ctl, bootstrap_member->api_url, REST_ETCD_RECOVER, body, why))
        text_addf(why, "waiting for the new etcd cluster: %zu of %zu members vote", voters,
                  managed->n);
    return RELOCATE_WAITS;
}

static int run_relocation(struct relocate *relocate)
{
    auto_json json_t *members = json_array();
    if (!fetch_relocation_states(relocate, members))
        return CTL_FAILED;
    bool held = any_member_has_flag(members, "held"),
         rebuilds =
             any_member_has_flag(members, "rebuilds") || any_member_has_flag(members, "detached");
    if (!held && !rebuilds) {
        puts("No member is waiting at a new address: nothing to do.");
        return CTL_OK;
    }
    if (held && !relocate_repeat_until_done(relocate, find_running_etcd, members))
        return CTL_FAILED;
    if (held && !(confirm_relocation(relocate, members) && request_relocation(relocate, members) &&
                  relocate_repeat_until_done(relocate, check_members_started, members)))
        return CTL_FAILED;
    if (!rebuilds || relocate->keep_etcd) {
        puts("Success: the member has started at its new address.");
        return CTL_OK;
    }
    if (!relocate_repeat_until_done(relocate, try_bootstrap_etcd, NULL) ||
        !relocate_choose_leader(relocate))
        return CTL_FAILED;
    if (strcmp(relocate->as, "copy") == 0)
        puts(
            "WAL archiving, backups and subscriptions are off in the copy. Once they no longer point\n"
            "at the original's, run \"pgvigilctl edit-config -s isolated=null\" and\n"
            "\"pgvigilctl restart --pending\".");
    return CTL_OK;
}

int ctl_cmd_relocate(struct ctl *ctl)
{
    const struct ctl_args *args = &ctl->args;
    /* If the cluster is named "copy", that argument was already consumed as the cluster name. */
    const char *as = args->n_names == 1 ? args->names[0] : args->n_names == 0 ? ctl->scope : NULL;
    if (!text_equal(as, "copy") && !text_equal(as, "moved")) {
        ctl_fail("relocate requires either \"copy\" or \"moved\"");
        return CTL_USAGE;
    }
    if (ctl->config == NULL || ctl->etcd == NULL ||
        (ctl->config->managed.name == NULL && ctl->config->restapi.connect_address == NULL))
        return ctl_fail("relocate needs -c with the configuration of a member at its new address");
    int64_t timeout_s = args->timeout != NULL ? strtol(args->timeout, NULL, 10) : DEFAULT_TIMEOUT_S;
    struct relocate relocate = { .ctl = ctl,
                                 .as = as,
                                 .deadline = mono_add(clock_mono(), timeout_s * 1000),
                                 .waiting_for = text_new(LIMIT_LOG_LINE) };
    int status = run_relocation(&relocate);
    text_done(&relocate.waiting_for);
    return status;
}
