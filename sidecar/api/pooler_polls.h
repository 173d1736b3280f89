#pragma once
/* GET /pgvigil/pooler: keeps the poolers' long polls open, and answers them when this member's
 * report changes. A poll with the poolers' credential also registers its sender and can acknowledge
 * a pause, or a POST /pgvigil/pooler/reconnect. */
#include "cluster/pooler_json.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/control.h"
#include "sidecar/api/server.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/plan/poolers.h"

struct pooler_polls;

struct pooler_polls_spec {
    struct loop *loop;
    const struct machine *machine;
    struct config *const *config; /* read at each use: a reload replaces it */
    api_state_fn *state;
    /* `ret_connections`: how many ordinary roles can open; 0 until POOLER_ROLE is set up. Of
     * `answer`, it sets the fields that follow the settings. */
    void (*describe)(void *arg, struct member *ret_self, int64_t *ret_connections,
                     struct pooler_answer *answer);
    loop_fn *changed; /* requests a cycle, because the running plan may be able to continue */
    void *arg;
};

struct pooler_polls *pooler_polls_new(const struct pooler_polls_spec *spec,
                                      struct api_control *control);
/* Call it before freeing the server. Accepts NULL. */
void pooler_polls_free(struct pooler_polls *polls);

struct poolers_view pooler_polls_observe(struct pooler_polls *polls, struct mono now);
const struct pooler_roster *pooler_polls_roster(const struct pooler_polls *polls);
/* The name of a pooler that was recently refused because the roster is full, or NULL. */
const char *pooler_polls_last_refused_name(const struct pooler_polls *polls);
/* On the primary, raises pooler-failing while a pooler reports that its test login fails. */
void pooler_polls_add_alarm(const struct pooler_polls *polls, struct alarms *alarms);
/* Answers the polls whose report has changed or that have timed out. Called after each cycle. */
void pooler_polls_update(struct pooler_polls *polls);
/* Logs the poolers that have not acknowledged the running plan's pause. */
void pooler_polls_log_unpaused(const struct pooler_polls *polls);
