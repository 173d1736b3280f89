#pragma once
/* Standby clusters (design part 6): the leader stays in recovery and follows a server or an archive
 * outside the cluster, the remote. */
#include <stdbool.h>

#include "sidecar/core/view.h"

/* Takes the place of a member's name in decisions, steps and pg_view.upstream. No member can have it. */
#define REMOTE_NAME "remote:primary"

/* R1: the shutdown of a demoted primary waits this long for its WAL senders and its archiver. */
enum { REMOTE_DEMOTION_MS = 300000 };

bool remote_is_named(const char *name);
/* This member gets its WAL and its data from the remote: no other member leads the standby cluster. */
bool remote_is_source(const struct view *view);
/* This member is the standby leader, and its server answers. */
bool remote_self_leads(const struct view *view);
/* R2: the guard needs no deadline, because the server cannot be promoted without one. */
bool remote_needs_no_deadline(const struct view *view);
/* R2: the server may keep running when the key is given up. */
bool remote_is_unfenced(const struct view *view);
/* A primary is shutting down because the cluster was demoted. */
bool remote_demotes(const struct view *view);
/* The server cannot go on as it is, so the remote has to be asked for its timeline history. */
bool remote_is_wanted(const struct view *view);
/* The local WAL has records that the remote primary lacks. False while that is not known. */
bool remote_has_diverged(const struct view *view);
/* /history does not end as the standby leader's timeline history does. */
bool remote_history_is_due(const struct view *view);
/* Existing data found a new standby cluster. Nothing is promoted, so S6 has nothing to protect. */
bool remote_founds_cluster(const struct view *view);
