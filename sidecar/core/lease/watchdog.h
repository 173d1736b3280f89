#pragma once
/* The timeouts of the watchdog device (G4). */
#include <stdint.h>

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

/* Returns ttl minus the safety margin, or half of ttl if the margin is -1 or leaves under 2 s. */
int watchdog_timeout_s(const struct policy *policy, int64_t safety_margin_s);
/* How long after the guard's deadline the machine must be down: just before the lease ends. */
int watchdog_slack_ms(const struct policy *policy);

/* Applies while a required watchdog does not work. */
bool rule_watchdog_failed(const struct view *view, struct decision *decision);
