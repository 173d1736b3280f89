#pragma once
/* Handles invalid entries in /config. A request that adds one is rejected. If etcd contains one
 * anyway, only that entry is affected: it keeps its last valid value, or gets a conservative value
 * if none is known. Does no I/O. */
#include <jansson.h>

#include "base/err.h"
#include "settings/config.h"

struct settings_repair {
    json_t *usable; /* a repaired /config that settings_new() accepts */
    json_t
        /* Like `usable`, but entries without a last valid value stay invalid. NULL if no settings
         * are known. */
        *known;
    json_t *problems;  /* Maps each path to {error, outcome, value}. `error` may quote the value. */
    bool guessed;      /* an invalid entry had no last valid value */
    bool forced_pause; /* `usable` sets pause only because the real settings are unknown */
    bool may_be_standby; /* standby_cluster is invalid and has no last valid value */
};

/* Parses the text of /config into a new reference. Unlike json_parse(), it accepts \u0000 in a
 * string, so that only that entry becomes invalid. Errors: ERR_PROTOCOL. */
enum err_code settings_parse(const char *text, size_t len, json_t **ret_config, struct err *err);

/* Replaces the invalid entries of `stored`, which is /config, or NULL if that is not JSON. `last`
 * is the `known` field of an earlier result, or NULL. Both are borrowed. */
void settings_repair(const json_t *stored, const json_t *last, struct settings_repair *ret_repair);
void settings_repair_done(struct settings_repair *repair);
/* Returns false if standby_cluster is invalid, which must not be mistaken for its removal. */
bool settings_standby_is_valid(const json_t *config);
struct settings;
/* Sets one number, boolean or choice in `settings` as a member that has just started reads it. An
 * invalid entry gives the conservative value or the default, and false. */
bool settings_read_entry(const json_t *stored, const char *path, struct settings *settings);
enum settings_pause { SETTINGS_PAUSE_UNKNOWN, SETTINGS_PAUSE_OFF, SETTINGS_PAUSE_ON };
/* Reads `pause` for programs other than the sidecar. `stored` is NULL if /config is not JSON. If
 * the result is unknown, each member keeps its previous value, so the cluster may be paused. */
enum settings_pause settings_read_pause(const json_t *stored);
/* Lists the problems without their values, which may be secret. */
void settings_repair_describe(const struct settings_repair *repair, struct text *to);

/* Checks that `before` (NULL if absent) may be replaced with `after`. Invalid entries that are
 * unchanged are tolerated, so that they can be repaired one at a time. Errors: ERR_INVALID. */
enum err_code settings_check_change(const json_t *before, const json_t *after,
                                    const struct config *local, struct text *warnings,
                                    struct err *err);
/* Checks the entries of the local file that override `config`, which must be valid itself. Errors:
 * ERR_INVALID. */
enum err_code settings_check_local(const json_t *config, const struct config *local,
                                   struct err *err);
