#pragma once
/* The /sync key, which lists the members that have every acknowledged commit (S1), and the matching
 * value of synchronous_standby_names. */
#include <stddef.h>
#include <stdint.h>

#include "base/fields.h"
#include "base/limits.h"

/* A sorted set of member names. Names are compared case-insensitively, as in Patroni. */
struct names {
    size_t n;
    char name[LIMIT_MEMBERS][LIMIT_NAME];
};

void names_add(struct names *names, const char *name); /* does nothing if names_full() */
void names_remove(struct names *names, const char *name);
bool names_has(const struct names *names, const char *name);
bool names_equal(const struct names *a, const struct names *b);
bool names_contains_all(const struct names *set, const struct names *subset);
bool names_full(const struct names *names);
/* Writes "a,b" into `buffer`, omitting names that do not fit, and returns `buffer`. */
const char *names_join(const struct names *names, char *buffer, size_t size);

#define SYNC_STATE_FIELDS(FIELD, TEXT, LIST)                                                       \
    FIELD(bool, exists)                                                                            \
    TEXT(leader, LIMIT_NAME) /* "" when null */                                                    \
    FIELD(struct names, standbys)                                                                  \
    /* how many standbys may lack an acknowledged commit; 0 outside quorum mode */                 \
    FIELD(int, quorum)                                                                             \
    FIELD(int64_t, mod_revision) /* 0 when the key does not exist */
struct sync_state {
    STRUCT_MEMBERS(SYNC_STATE_FIELDS)
};

/* Synchronous mode is in force whenever /sync names a leader, regardless of /config. */
bool sync_mode_is_active(const struct sync_state *sync);
/* Returns true if /sync lists the member as leader or standby. */
bool sync_lists_member(const struct sync_state *sync, const char *member);

/* An acknowledged commit is on at least `needed` of these standbys. */
struct commit_rule {
    struct names names;
    int needed;
};

/* Returns which standbys, and how many of them, have every commit according to /sync. */
struct commit_rule sync_state_commit_rule(const struct sync_state *sync);
/* Returns which standbys, and how many, a commit waits for under synchronous_standby_names. Here
 * and below, `any` is the k of "ANY k (names)", or 0 for a plain list, which waits for all
 * names. */
struct commit_rule sync_names_commit_rule(const struct names *names, int any);
bool commit_rule_equal(const struct commit_rule *a, const struct commit_rule *b);
/* Returns true if every commit that satisfies `rule` also satisfies `other`. */
bool commit_rule_implies(const struct commit_rule *rule, const struct commit_rule *other);

/* Formats the value of synchronous_standby_names as Patroni does. */
void sync_names_format(const struct names *names, int any, char ret_value[LIMIT_SYNC_NAMES]);

enum sync_names_kind {
    SYNC_NAMES_EMPTY,       /* commits do not wait */
    SYNC_NAMES_PLACEHOLDER, /* a name that no standby matches, so commits block (S2) */
    SYNC_NAMES_LIST,        /* a list in pgvigil's format; the names are in ret_names */
    SYNC_NAMES_FOREIGN,     /* any value that pgvigil would not write */
};
#define SYNC_PLACEHOLDER_NAME "pgvigil_nobody"
/* The standby name that blocks commits in quorum mode, spelled as tools for Patroni expect. */
#define SYNC_QUORUM_PLACEHOLDER_NAME "__patroni_strict_sync_replica_placeholder__"
#define SYNC_QUORUM_PLACEHOLDER "ANY 1 (" SYNC_QUORUM_PLACEHOLDER_NAME ")"
/* Returns true if the name has a special meaning in synchronous_standby_names. */
bool sync_names_is_reserved(const char *name);
/* Parses synchronous_standby_names. `ret_any` is 0 unless the result is SYNC_NAMES_LIST. */
enum sync_names_kind sync_names_parse(const char *value, struct names *ret_names, int *ret_any);
