#pragma once
/* The reply to GET /patroni?details=1, which pgvigilctl doctor and the status page read. Pure. It
 * is served without authentication, so it must not contain secrets. */
#include "settings/config.h"
#include "sidecar/api/state.h"

struct details_input {
    const struct api_state *state;
    const struct config *config;
    bool archiving;  /* the leader's archive_mode is on */
    bool mode_unset; /* /config lacks synchronous_mode */
    struct mono now;
};

/* The body of /patroni with the additional key "details". New reference. */
json_t *details_status(const struct details_input *input);
/* Every member that this one knows of, itself included (cluster/roster_json.h). New reference. */
json_t *details_roster(const struct api_state *state, const struct config *config);

/* Which sections a data member's file has (new reference), or NULL if it publishes none. */
json_t *details_sections(const struct config *config, const struct view *view);
