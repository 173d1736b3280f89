#pragma once
/* The content of /sync: who has every acknowledged commit (S1). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

/* A set of member names, sorted, without duplicates; compared without regard to case (Patroni). */
struct names {
    size_t n;
    char name[LIMIT_MEMBERS][LIMIT_NAME];
};

void names_add(struct names *names, const char *name); /* ignores one too many: see names_full */
void names_remove(struct names *names, const char *name);
bool names_has(const struct names *names, const char *name);
bool names_equal(const struct names *a, const struct names *b);
bool names_covers(const struct names *set, const struct names *subset);
bool names_full(const struct names *names);
/* "a,b", at most `size` bytes; returns the buffer. */
const char *names_join(const struct names *names, char *buffer, size_t size);

struct sync_state {
    bool exists;
    char leader[LIMIT_NAME]; /* "" when null */
    struct names standbys;
    int quorum; /* how many of the standbys may lack an acknowledged commit; 0 in mode on */
    int64_t mod_revision; /* 0 when the key does not exist */
};

/* Synchronous mode is in force when /sync names a leader, whatever `config` says (design part 4). */
bool sync_in_force(const struct sync_state *sync);
/* Named as leader or standby. */
bool sync_names(const struct sync_state *sync, const char *member);

/* An acknowledged commit is on at least `needed` of these standbys. */
struct commit_rule {
    struct names names;
    int needed;
};

/* What /sync promises. */
struct commit_rule sync_rule(const struct sync_state *sync);
/* What synchronous_standby_names enforces. Here and below, `any` is the k of "ANY k (names)", or 0 for the
 * plain list, which waits for all names. */
struct commit_rule ssn_rule(const struct names *names, int any);
bool commit_rule_equal(const struct commit_rule *a, const struct commit_rule *b);
/* Does every commit that meets `rule` also meet `other`? */
bool commit_rule_implies(const struct commit_rule *rule, const struct commit_rule *other);

/* synchronous_standby_names as PostgreSQL text (patroni-compat 1.6), and back. */
void ssn_format(const struct names *names, int any, char ret_ssn[LIMIT_SSN]);

enum ssn_kind {
    SSN_EMPTY,   /* commits wait for nobody */
    SSN_NOBODY,  /* the name that nobody has: commits wait for ever (S2) */
    SSN_NAMES,   /* ours: the names are in ret_names */
    SSN_FOREIGN, /* anything that we do not write */
};
#define SSN_NOBODY_NAME "pgvigil_nobody"
/* The same in quorum mode, in the spelling that tools for Patroni know. */
#define SSN_QUORUM_NOBODY_NAME "__patroni_strict_sync_replica_placeholder__"
#define SSN_QUORUM_NOBODY "ANY 1 (" SSN_QUORUM_NOBODY_NAME ")"
/* The name has a meaning of its own in synchronous_standby_names. */
bool ssn_is_reserved(const char *name);
/* `ret_any` is always set, to 0 unless the kind is SSN_NAMES. */
enum ssn_kind ssn_parse(const char *ssn, struct names *ret_names, int *ret_any);
