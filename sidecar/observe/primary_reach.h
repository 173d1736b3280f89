#pragma once
/* Carries out the tests of core/health/reach.h, and exchanges their findings through the members' keys. */
#include <jansson.h>

#include "sidecar/core/health/reach.h"
#include "sidecar/observe/cluster.h"

struct primary_reach;

struct primary_reach *primary_reach_new(struct loop *loop, bool witness);
struct primary_reach *primary_reach_free(struct primary_reach *reach);

/* Call in every cycle, once the view is complete. It never blocks. */
void primary_reach_update(struct primary_reach *reach, const struct view *view);
/* Adds this member's finding, if it has one, to the value of its key. */
void primary_reach_add_finding(const struct primary_reach *reach, json_t *key);
/* Raises primary-unreachable from the others' findings. */
void primary_reach_add_alarm(const struct cluster *cluster, const struct view *view,
                             struct alarms *alarms);
