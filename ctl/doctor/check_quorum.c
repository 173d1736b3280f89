/* Checks etcd directly if its endpoints are known, and through the members' reports. */
#include <string.h>

#include "ctl/doctor/check.h"

static const struct finding no_quorum = {
    LEVEL_CRITICAL, "no-quorum", NULL,
    "Start the stopped members or repair the network. Only if a majority is permanently lost, run "
    "\"pgvigilctl recover-quorum\" (external etcd: follow its disaster recovery procedure)."
};

struct tally {
    size_t n_reachable, n_unreachable; /* numbers of members that can and cannot reach etcd */
    size_t voters;
    bool external;
};

static struct tally count_etcd_reachability(const json_t *members)
{
    struct tally tally = { 0 };
    size_t i;
    json_t *member;
    json_array_foreach (members, i, member) {
        const json_t *reachable = json_at_path(member, "status.details.etcd.reachable");
        tally.n_reachable += json_is_true(reachable);
        tally.n_unreachable += json_is_false(reachable);
        tally.voters += json_at_path(member, "etcd_url") != NULL;
        tally.external |= json_true_at_path(member, "status.details.etcd.external");
    }
    return tally;
}

/* The name of the member that runs the endpoint, or NULL. */
static const char *endpoint_owner(const struct check *check, const json_t *endpoint)
{
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (strcmp(json_string_or_empty(member, "etcd_url"),
                   json_string_or_empty(endpoint, "url")) == 0)
            return name_of(member);
    return NULL;
}

static void check_endpoint(struct check *check, const json_t *endpoint, bool quorum)
{
    const char *url = json_string_or_empty(endpoint, "url"),
               *owner = endpoint_owner(check, endpoint);
    const char *alarms = json_string_or_empty(endpoint, "alarms");
    const struct finding down = { LEVEL_WARNING, "etcd-member-down", owner,
                                  "Start it or repair its network. Do not stop another etcd member "
                                  "until it is back." };
    if (json_at_path(endpoint, "error") != NULL)
        check_add_finding(check, down, "etcd%s%s does not answer: %s", owner != NULL ? " on " : "",
                          owner != NULL ? owner : "", json_string_or_empty(endpoint, "error"));
    else if (quorum && !json_true_at(endpoint, "has_leader"))
        check_add_finding(check, down, "etcd at %s is cut off from the quorum", url);
    else if (json_true_at(endpoint, "learner") && owner == NULL)
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "etcd-not-voting", NULL,
                                            "Promote it with \"etcdctl member promote\"." },
                          "etcd at %s is a learner and does not vote", url);
    if (strstr(alarms, "alarm:") != NULL)
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "etcd-alarm", owner,
                              "For NOSPACE, run \"etcdctl compact REVISION\", \"etcdctl "
                              "defrag\" and \"etcdctl alarm disarm\". For CORRUPT, replace "
                              "that etcd member." },
            "etcd at %s reports %s", url, alarms);
}

static void check_same_etcd_cluster(struct check *check, const json_t *endpoints)
{
    const json_t *first = NULL;
    size_t i;
    json_t *endpoint;
    json_array_foreach (endpoints, i, endpoint) {
        if (json_at_path(endpoint, "cluster") == NULL)
            continue;
        first = first != NULL ? first : endpoint;
        if (strcmp(json_string_or_empty(first, "cluster"),
                   json_string_or_empty(endpoint, "cluster")) != 0)
            check_add_finding(
                check,
                (struct finding){ LEVEL_CRITICAL, "etcd-split", endpoint_owner(check, endpoint),
                                  "Check the endpoint list. If it is right, stop the members "
                                  "that use the outdated etcd cluster." },
                "%s and %s belong to different etcd clusters", json_string_or_empty(first, "url"),
                json_string_or_empty(endpoint, "url"));
    }
}

/* Adds findings from etcd's own responses. Returns true if there is a quorum. */
static bool check_quorum_via_etcd(struct check *check, const json_t *etcd, struct tally tally)
{
    const json_t *endpoints = json_at_path(etcd, "endpoints");
    bool read = json_at_path(etcd, "error") == NULL;
    size_t i, answered = 0;
    json_t *endpoint;
    json_array_foreach (endpoints, i, endpoint)
        answered += json_at_path(endpoint, "error") == NULL;
    if (!read && (json_true_at(etcd, "denied") || (answered == 0 && tally.n_reachable > 0))) {
        check_add_finding(
            check,
            (struct finding){ LEVEL_UNKNOWN, "not-checked", NULL,
                              "Check the endpoints, credentials and certificates that "
                              "pgvigilctl uses for etcd." },
            "pgvigilctl cannot read from etcd: %s", json_string_or_empty(etcd, "error"));
        return tally.n_reachable > 0;
    }
    if (!read)
        check_add_finding(
            check, no_quorum,
            "etcd has no quorum (%zu of %zu endpoints answer), so failover is not possible",
            answered, json_array_size(endpoints));
    json_array_foreach (endpoints, i, endpoint)
        check_endpoint(check, endpoint, read);
    check_same_etcd_cluster(check, endpoints);
    text_addf(&check->summary, "etcd has a quorum; %zu of %zu endpoints answer", answered,
              json_array_size(endpoints));
    return read;
}

static bool check_quorum_via_members(struct check *check, struct tally tally)
{
    const struct finding unknown = { LEVEL_UNKNOWN, "not-checked", NULL,
                                     "Run doctor with -c or -e so that it can ask etcd." };
    if (tally.n_reachable == 0 && tally.n_unreachable > 0)
        check_add_finding(check, no_quorum,
                          "no member that answers can reach etcd, so failover is not possible");
    else if (tally.n_reachable == 0)
        check_add_finding(check, unknown, "no member reports the state of etcd");
    else if (tally.external)
        check_add_finding(check, unknown, "-d does not reach the members of an external etcd");
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (json_at_path(member, "etcd_url") != NULL)
            (void)check_require_response(check, member);
    text_addf(&check->summary, "etcd has a quorum with %zu voters", tally.voters);
    return tally.n_reachable > 0;
}

static void check_member_etcd(struct check *check, const json_t *member, bool quorum)
{
    const char *name = name_of(member),
               *etcd_error = json_text_at_path(member, "status.pgvigil.etcd");
    if (etcd_error[0] != '\0')
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "etcd-trouble", name,
                              "Follow the message, and see the member's sidecar log." },
            "%s reports: %s", name, etcd_error);
    else if (quorum && json_is_false(json_at_path(member, "status.pgvigil.etcd_voter")))
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "etcd-not-voting", name,
                              "It joins by itself within a minute; otherwise see its sidecar "
                              "log. Do not stop another member until then, except that a single "
                              "instance that is growing needs a restart of its first pod." },
            "the etcd member of %s is not voting", name);
    else if (quorum && json_is_false(json_at_path(member, "status.details.etcd.reachable")))
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "etcd-unreachable", name,
                                            "Check the member's network and its etcd settings." },
                          "%s cannot reach etcd", name);
}

/* Earlier releases, whose failsafe mode has faults, do not report the setting. */
static void advise_failsafe_mode(struct check *check)
{
    size_t i, off = 0;
    json_t *member;
    json_array_foreach (check->members, i, member)
        off += json_is_false(json_at_path(member, "status.details.settings.failsafe_mode"));
    if (off > 0 && off == json_array_size(check->members))
        check->advice = json_sprintf(
            "failsafe_mode is off, so the primary stops when etcd is slow or down. %s.",
            json_true_at(check->survey, "kubernetes")
                ? "Set the Helm value settings.failsafe_mode to true"
                : "Run \"pgvigilctl edit-config -s failsafe_mode=true\"");
}

void check_quorum(struct check *check)
{
    const json_t *etcd = json_at_path(check->survey, "etcd");
    struct tally tally = count_etcd_reachability(check->members);
    bool quorum = etcd != NULL ? check_quorum_via_etcd(check, etcd, tally)
                               : check_quorum_via_members(check, tally);
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        check_member_etcd(check, member, quorum);
    advise_failsafe_mode(check);
}
