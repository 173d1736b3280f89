/* remove: deletes the keys of a stopped cluster, after patronictl's confirmations. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/removal.h"
#include "settings/config.h"

enum { ETCD_MS = 10000, ASK_MS = 2000, POLL_MS = 250, EXPIRY_SLACK_MS = 5000 };

struct removing {
    struct ctl *ctl;
    struct removal found;
    int64_t revision;        /* etcd revision at which `found` was read */
    struct mono quiet_since; /* when the leader's latest lease renewal was first seen */
};

static bool prompt_and_match(const char *question, const char *expected, const char *mismatch_error)
{
    auto_free char *answer = ctl_ask_required(question);
    if (!text_equal(answer, expected))
        ctl_fail("%s", answer != NULL ? mismatch_error : "Aborted; nothing was removed");
    return text_equal(answer, expected);
}

static bool confirm_removal(const struct ctl *ctl, const struct ctl_cluster *cluster)
{
    auto_text struct text warning =
        text_newf(LIMIT_LOG_LINE,
                  "You are about to remove all information in DCS for %s, please type: "
                  "\"Yes I am aware\"",
                  ctl->scope);
    return prompt_and_match("Please confirm the cluster name to remove", ctl->scope,
                            "Cluster names specified do not match") &&
           prompt_and_match(text_str(&warning), "Yes I am aware",
                            "You did not exactly type \"Yes I am aware\"") &&
           (cluster->leader == NULL ||
            prompt_and_match("This cluster currently is healthy. Please specify the leader name to "
                             "continue",
                             cluster->leader,
                             "You did not specify the current leader of the cluster"));
}

/* ---- etcd ------------------------------------------------------------------------------------ */

static void on_keys(void *arg, const struct etcd_range_result *result)
{
    struct removing *removing = arg;
    struct removal found =
        removal_summarize_keys(result->kvs, result->n_kvs, strlen(removing->ctl->prefix));
    if (removing->revision == 0 || found.renewed_at != removing->found.renewed_at)
        removing->quiet_since = clock_mono();
    removal_done(&removing->found);
    removing->found = found;
    removing->revision = result->outcome.header.revision;
}

static bool read_keys(struct removing *removing)
{
    struct ctl *ctl = removing->ctl;
    const struct etcd_range range = { .key = ctl->prefix, .prefix = true };
    const struct etcd_options options = { ETCD_MS, ETCD_ANY };
    struct err err;
    if (ctl_etcd_range(ctl, range, options, on_keys, removing, &err) == ERR_OK)
        return true;
    ctl_fail("cannot read the cluster from etcd: %s", err.text);
    return false;
}

/* Deletes the cluster's keys, unless one has changed since they were read, as when a member
 * starts. */
static int delete_keys(struct removing *removing)
{
    struct ctl *ctl = removing->ctl;
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare_unchanged(txn, ctl->prefix, removing->revision);
    etcd_txn_delete(txn, ETCD_THEN, &(struct etcd_delete){ .key = ctl->prefix, .prefix = true });
    bool deleted;
    struct err err;
    if (ctl_etcd_txn(ctl, txn, ETCD_MS, &deleted, &err) != ERR_OK)
        return ctl_fail("the removal was not confirmed: %s; run the command again", err.text);
    if (!deleted)
        return ctl_fail("a key of cluster %s has just changed, so nothing was removed; stop every "
                        "member and run the command again",
                        ctl->scope);
    return CTL_OK;
}

/* ---- checking that the cluster is stopped ---------------------------------------------------- */

/* Returns a member whose REST API responds, or NULL. This mostly avoids waiting for the leases to
 * expire, but also detects a primary that runs without etcd. */
static const char *find_running_member(struct ctl *ctl, json_t *api_urls)
{
    const char *name;
    json_t *api_url;
    json_object_foreach (api_urls, name, api_url) {
        auto_answer struct ctl_answer answer = ctl_rest_request(
            ctl, "GET", json_string_or_empty(api_urls, name), REST_PATRONI, NULL, ASK_MS);
        auto_json json_t *status = json_parse_or_null(answer.body, strlen(answer.body));
        /* The address may belong to another cluster by now. */
        if (text_equal(json_text_at_path(status, "patroni.scope"), ctl->scope))
            return name;
    }
    return NULL;
}

static int fail_cluster_running(const struct ctl *ctl, const char *evidence, const char *name)
{
    const struct config *config = ctl->config;
    bool managed =
        config != NULL && !config->etcd.external && text_equal(config->scope, ctl->scope);
    return ctl_fail(
        "cluster %s is still running (%s %s), so nothing was removed: without its keys, "
        "a second primary could start. %s",
        ctl->scope, evidence, name,
        managed ? "Its members run etcd themselves: stop them all and delete "
                  "pgvigil.etcd.data_dir and the state directory on each."
                : "Stop every member and run the command again.");
}

static int fail_leader_may_be_running(const struct removal *found)
{
    const char *name = found->last_leader[0] != '\0' ? found->last_leader : "MEMBER";
    return ctl_fail("the last leader may still be running as primary without a lease (pause or "
                    "failsafe_mode), so nothing was removed. Make sure that its PostgreSQL is "
                    "stopped, then add --dead %s",
                    name);
}

static int wait_until_cluster_stopped(struct removing *removing)
{
    struct ctl *ctl = removing->ctl;
    const struct removal *found = &removing->found;
    const char *running = find_running_member(ctl, found->api_urls);
    if (running != NULL)
        return fail_cluster_running(ctl, "got a response from", running);
    struct mono end = mono_add(clock_mono(), found->ttl_ms + EXPIRY_SLACK_MS);
    for (bool first = true;; first = false) {
        struct mono asked = clock_mono();
        if (!read_keys(removing))
            return CTL_FAILED;
        enum removal_verdict verdict =
            removal_decide(found, mono_diff(asked, removing->quiet_since), &ctl->args);
        if (verdict == REMOVAL_SAFE)
            return CTL_OK;
        if (verdict == REMOVAL_UNFENCED)
            return fail_leader_may_be_running(found);
        if (mono_before(end, clock_mono()))
            return fail_cluster_running(ctl, "a process keeps renewing",
                                        verdict == REMOVAL_WAIT_KEYS ? found->leased : "its lease");
        if (first)
            fprintf(stderr, "Waiting up to %lld s for the members' leases to expire\n",
                    (long long)((found->ttl_ms + EXPIRY_SLACK_MS) / 1000));
        loop_run_for(ctl->loop, POLL_MS);
    }
}

static void print_outcome(const struct ctl *ctl, const struct removal *found)
{
    const char *leader = found->last_leader;
    if (found->n_keys == 0) {
        fprintf(stderr, "There are no keys under %s\n", ctl->prefix);
        return;
    }
    fprintf(stderr,
            "Removed %zu keys under %s. The data directories are unchanged.\n"
            "To use the data again, start the last leader%s%s first; other members may lack "
            "commits. If it waits, run \"pgvigilctl accept\" for it.\n"
            "To create a new cluster instead, delete the data directory and the state directory "
            "of every member.\n",
            found->n_keys, ctl->prefix, leader[0] != '\0' ? " " : "", leader);
}

int ctl_cmd_remove(struct ctl *ctl)
{
    struct removing removing = { .ctl = ctl };
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (ctl->etcd == NULL)
        return ctl_fail("remove needs etcd; use -c or -e instead of -d");
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    ctl_cluster_print(ctl, &cluster);
    fflush(stdout);
    bool confirmed = read_keys(&removing) && (ctl->args.force || confirm_removal(ctl, &cluster));
    int status = confirmed ? wait_until_cluster_stopped(&removing) : CTL_FAILED;
    if (status == CTL_OK)
        status = delete_keys(&removing);
    if (status == CTL_OK)
        print_outcome(ctl, &removing.found);
    removal_done(&removing.found);
    return status;
}
