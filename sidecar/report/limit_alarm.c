#include "sidecar/report/limit_alarm.h"

#include <string.h>

#include "cluster/keys.h"

/* At LIMIT_KEYS no member can read the cluster's state, so the alarm comes earlier. */
enum { MANY_KEYS = LIMIT_KEYS / 4 * 3 };

static void check_member_limits(const struct cluster *cluster, struct alarms *alarms)
{
    struct cluster_key key = { .name = "" };
    size_t n = 0;
    for (; cluster_next(cluster, KEY_MEMBERS, key.name, &key); n++)
        if (strlen(key.name) - strlen(KEY_MEMBERS) >= LIMIT_NAME)
            alarm_raise(
                alarms, ALARM_LIMIT_EXCEEDED,
                "the name in the etcd key %.200s is longer than %d bytes, so that member is "
                "ignored. Give it a shorter name",
                key.name, LIMIT_NAME - 1);
    if (n > LIMIT_MEMBERS)
        alarm_raise(
            alarms, ALARM_LIMIT_EXCEEDED,
            "the cluster has %zu members, and at most %d are supported. Some are not listed, "
            "get no slot and are not compared in a failover. Stop %zu of them",
            n, LIMIT_MEMBERS, n - LIMIT_MEMBERS);
}

void limit_alarm_add(const struct cluster *cluster, const struct pooler_polls *polls,
                     struct alarms *alarms)
{
    const char *refused = pooler_polls_last_refused_name(polls);
    if (refused != NULL)
        alarm_raise(
            alarms, ALARM_LIMIT_EXCEEDED,
            "pooler %s cannot register, because at most %d are supported. A switchover does "
            "not pause it, so its transactions can fail. Run fewer poolers",
            refused, LIMIT_POOLERS);
    check_member_limits(cluster, alarms);
    if (cluster_count_keys(cluster) >= MANY_KEYS)
        alarm_raise(alarms, ALARM_LIMIT_EXCEEDED,
                    "etcd has at least %zu keys under %s. At %d no member can read the cluster's "
                    "state, and there is no failover. List them with \"etcdctl get --keys-only "
                    "--prefix %s\", and delete those that do not belong to this cluster",
                    cluster_count_keys(cluster), cluster_prefix(cluster), LIMIT_KEYS,
                    cluster_prefix(cluster));
}
