#pragma once
/* This member's way to the leader key, and on to a primary. The phase and the mandate are derived from
 * the view in every cycle and never stored, so a restarted sidecar finds the same ones. A rule that
 * works towards leading asks for the mandate, and does not read policy.pause. */

#include "sidecar/core/view/view.h"

enum takeover_phase {
    TAKEOVER_FOLLOWING, /* the leader key exists, and this process does not own it */
    TAKEOVER_BLOCKED,   /* there is no key, but the last leader may still serve unfenced (L8) */
    TAKEOVER_VACANT,
    TAKEOVER_DRAINING,  /* this standby leader waits for WAL before its promotion */
    TAKEOVER_PROMOTING, /* this member has the key, and its server is still a standby */
    TAKEOVER_LEADING,
};

/* How far this member may go, in ascending order. The first three occur in a pause. */
enum mandate {
    MANDATE_NONE,
    MANDATE_VOTE, /* a failover that does not name this member is due */
    MANDATE_LEAD, /* a failover names it, it is the last leader and was restarted, or it has the key */
    MANDATE_AUTOMATIC,
};

enum takeover_phase takeover_phase(const struct view *view);
enum mandate takeover_mandate(const struct view *view);
/* The last leader has suspended fencing (L8), whether or not its key still exists. Only a failover that
 * was requested after its loss overrules that. */
bool takeover_is_blocked(const struct view *view);

/* The cluster has a running primary. */
bool takeover_is_done(const struct view *view);
/* This member is about to be promoted, so an --accept-loss request applies to it. */
bool takeover_is_pending(const struct view *view);

/* /failover names this member. It comes from an administrator or from a leader that hands over. */
bool takeover_is_named(const struct view *view);
/* That request is also due. */
bool takeover_is_requested(const struct view *view);
/* It asks for a failover, not for a switchover, and is younger than ttl. As in Patroni, that overrides
 * maximum_lag_on_failover. */
bool takeover_is_forced(const struct view *view);
/* The holder record was written for this member's present leader key. */
bool takeover_race_is_stored(const struct view *view);
/* This member has the key, and the request with which it raced is still in /failover. */
bool takeover_request_stands(const struct view *view);
/* An administrator has accepted a loss of commits, the one exception to S1. That takes a forced
 * takeover that was requested after the leader's loss; an earlier request only chose a successor.
 * Once this member has the key, the consent at its leader race counts while that request stands. */
bool takeover_accepts_loss(const struct view *view);
/* Synchronous mode is in force, and /sync does not name this member. */
bool takeover_is_outside_sync(const struct view *view);
/* That, or it lacks the confirmed position (S7), so it leads only if a loss is accepted. */
bool takeover_needs_consent(const struct view *view);
