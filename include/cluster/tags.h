#pragma once
/* A member's tags, as in Patroni. Built-in tags are parsed into fields. All tags are also kept as
 * ordered pairs, for publication and for the tag_* filters of the health checks. */
#include <stddef.h>

#include "base/limits.h"

struct tag {
    char name[LIMIT_NAME];
    char value[LIMIT_NAME]; /* JSON text of the value: true, 3, "x" */
};

struct tags {
    bool nofailover; /* also when failover_priority <= 0 */
    bool nosync;     /* also when sync_priority <= 0 */
    bool clonefrom;
    bool noloadbalance;
    bool nostream;
    char replicatefrom[LIMIT_NAME]; /* a member's name; "": none */
    int failover_priority;          /* default 1 */
    int sync_priority;              /* default 1 */
    size_t n;
    struct tag all[LIMIT_TAGS + 2]; /* as published: in order, without false built-in tags */
};

struct tags tags_default(void);
/* Sets the tags as if the configuration had `nofailover: true`. `all` has a spare entry for it. */
void tags_forbid_failover(struct tags *tags);
/* The same for `nosync: true`. */
void tags_forbid_sync(struct tags *tags);
