#pragma once
/* A member's tags, as in Patroni. Built-in tags are parsed into fields. All tags are also kept as
 * ordered pairs, for publication and for the tag_* filters of the health checks. */
#include <stddef.h>

#include "base/fields.h"
#include "base/limits.h"

#define TAG_FIELDS(FIELD, TEXT, LIST)                                                              \
    TEXT(name, LIMIT_NAME)                                                                         \
    TEXT(value, LIMIT_NAME) /* JSON text of the value: true, 3, "x" */
struct tag {
    STRUCT_MEMBERS(TAG_FIELDS)
};

#define TAGS_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(bool, nofailover) /* also when failover_priority <= 0 */                                 \
    FIELD(bool, nosync)     /* also when sync_priority <= 0 */                                     \
    FIELD(bool, clonefrom)                                                                         \
    FIELD(bool, noloadbalance)                                                                     \
    FIELD(bool, nostream)                                                                          \
    TEXT(replicatefrom, LIMIT_NAME) /* a member's name; "": none */                                \
    FIELD(int, failover_priority)   /* default 1 */                                                \
    FIELD(int, sync_priority)       /* default 1 */                                                \
    /* as published: in order, without false built-in tags */                                      \
    LIST(struct tag, all, LIMIT_TAGS + 2, n)
struct tags {
    STRUCT_MEMBERS(TAGS_FIELDS)
};

struct tags tags_default(void);
/* Sets the tags as if the configuration had `nofailover: true`. `all` has a spare entry for it. */
void tags_forbid_failover(struct tags *tags);
/* The same for `nosync: true`. */
void tags_forbid_sync(struct tags *tags);
