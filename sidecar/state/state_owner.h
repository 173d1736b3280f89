#pragma once
/* Which instance a state directory belongs to. Blocks: for use before the loop runs. */
#include "settings/config.h"

enum state_owner {
    STATE_OWNER_NONE, /* no readable owner.json: new, or from a version that wrote none */
    STATE_OWNER_THIS,
    STATE_OWNER_MOVED,  /* this member, with a data directory that no longer exists */
    STATE_OWNER_COPIED, /* this member, with another data directory that still exists */
    STATE_OWNER_OTHER,
};

/* The directory that identifies an instance: PostgreSQL's, or etcd's on a witness. */
const char *state_owner_data_dir(const struct config *config);
enum state_owner state_owner_read(const char *dir, const struct config *config);
enum err_code state_owner_write(const char *dir, const struct config *config, struct err *err);
/* True if `dir`, a shared state directory without owner.json, seems to belong to another instance,
 * judging by its guard sockets, its state.json and the data directories beside it. */
bool state_owner_is_other_instance(const char *dir, const struct config *config);
