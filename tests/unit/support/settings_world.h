/* A controller that manages the settings, and whose watch of etcd delivers no event. */
#pragma once

#include <stdint.h>

#include "tests/unit/support/controller_world.h"

/* Time for the controller to receive a reply, but not to notice that its watch is behind. */
enum { REPLY_MS = 100 };

/* The controller's first PATCH /config, with the revisions that it expects. */
struct held_patch {
    bool arrived;
    int fd;
    int64_t values_revision, config_revision;
};

extern struct controller_world world;
extern struct held_patch held_patch;

void settings_world_setup(void);
void settings_world_teardown(void);

void put_settings(const char *yaml);
/* As the chart renders standbyCluster.enabled=false. */
void put_promoted_settings(const char *yaml);
/* For kube_api_intercept: fills held_patch, and leaves that request unanswered. */
bool hold_first_patch(const char *head, int fd);
