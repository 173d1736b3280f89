#pragma once
/* When a member searches its databases for damage, and how it reports some (H2). The consequences
 * are in core/plan/gate.h. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

enum { DAMAGE_STUCK_MS = 60000 }; /* a search that covers no database for this long is reported */

/* Returns a set of reasons for a search, which is never empty. Only a new one calls for it. */
uint32_t damage_occasions(const struct view *view);
/* So does a new value of this on the leader: a member writes a data ID before it gives up its data (S2). */
int64_t damage_last_copy_revision(const struct view *view);
/* Does this member search for those who write one? A new sidecar does so before it has the key. */
bool damage_answers_copies(const struct view *view);

/* In member.lost, marks a digest that does not cover all lost files. It equals no other. */
#define DAMAGE_UNTRACKED " and more"

/* Does `part` list findings, and `whole` each of them? Both are in the format of member.lost. */
bool damage_is_within(const char *part, const char *whole);
/* Keeps the findings of the leader, whose key ends with it. Returns whether they have changed. */
bool damage_remember_leader(const struct view *view, char lost[LIMIT_REASON]);
/* Would a copy of member `source` destroy something here that it has lost? */
bool damage_forbids_copy(const struct view *view, const char *source);

void damage_fill_member(const struct view *view, struct member *member);
void damage_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision);
