/* The lease itself: asked for until there is one. */
#include "base/log.h"
#include "base/text.h"
#include "etcd/lease.h"
#include "sidecar/act/keeper_internal.h"

enum { GRANT_RETRY_MS = 250 };

int64_t keeper_wanted_ms(const struct lease_keeper *keeper)
{
    return keeper->spec.ttl_ms / 1000 * 1000;
}

int64_t keeper_length_ms(const struct lease_keeper *keeper)
{
    int64_t wanted_ms = keeper_wanted_ms(keeper);
    return keeper->floor_ms > wanted_ms ? keeper->floor_ms : wanted_ms;
}

/* What is counted is never more than the settings say. */
void keeper_note_length(struct lease_keeper *keeper, int64_t granted_s)
{
    int64_t wanted_ms = keeper_wanted_ms(keeper);
    keeper->granted_ms = granted_s * 1000;
    keeper->lease.ttl_ms = keeper->granted_ms < wanted_ms ? keeper->granted_ms : wanted_ms;
}

/* Part 3: "Where etcd grants more than was asked (its floor is 1.5 election timeouts) the lease is
 * used, and counts for the ttl only". */
void keeper_note_grant(struct lease_keeper *keeper, int64_t granted_s)
{
    int64_t granted_ms = granted_s * 1000;
    int64_t floor_ms = granted_ms > keeper_wanted_ms(keeper) ? granted_ms : 0;
    if (floor_ms != 0 && floor_ms != keeper->floor_ms)
        log_error("lease: etcd's minimum lease is %d s (1.5 election timeouts) but ttl is %d s, "
                  "so failover takes longer; raise ttl or lower etcd's --election-timeout",
                  (int)granted_s, (int)(keeper->spec.ttl_ms / 1000));
    keeper->floor_ms = floor_ms;
}

static void problem(struct lease_keeper *keeper, const char *text)
{
    if (keeper->stats.problem[0] == '\0') /* the endpoints take turns: one of them is news enough */
        log_warn("lease: could not obtain a lease: %s; retrying", text);
    text_copy(keeper->stats.problem, sizeof(keeper->stats.problem), text);
    source_arm_in(keeper->timer, GRANT_RETRY_MS);
    source_trigger(keeper->changed);
}

static void on_grant(void *arg, const struct etcd_lease_result *result)
{
    struct lease_keeper *keeper = arg;
    keeper->grant = etcd_call_free(keeper->grant);
    if (result->outcome.code != ERR_OK) {
        problem(keeper, result->outcome.error);
        return;
    }
    keeper_note_grant(keeper, result->ttl_s);
    keeper->lease.id = result->id;
    keeper_note_length(keeper, result->ttl_s);
    keeper->stats.problem[0] = '\0';
    keeper->round_over = true;
    source_arm_in(keeper->timer, keeper_round_ms(keeper));
    cluster_heard(keeper->spec.cluster, result->sent, result->outcome.header.revision,
                  result->outcome.header.raft_term);
    source_trigger(keeper->changed);
}

void keeper_grant(struct lease_keeper *keeper)
{
    if (keeper->grant != NULL)
        return;
    if (etcd_endpoint_current(keeper->spec.etcd) == ETCD_ANY) {
        source_arm_in(keeper->timer, GRANT_RETRY_MS);
        return;
    }
    struct etcd_how how = { .timeout_ms = keeper->spec.ttl_ms / 4, .endpoint = ETCD_ANY };
    keeper->grant =
        etcd_lease_grant(keeper->spec.etcd, keeper->spec.ttl_ms / 1000, how, on_grant, keeper);
}
