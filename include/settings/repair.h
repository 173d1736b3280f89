#pragma once
/* Invalid entries of /config. A request must not add one. One that is in etcd all the same costs only itself:
 * it keeps its last valid value, or takes the safe side if none is known. Pure. */
#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"
#include "settings/config.h"

struct settings_repair {
    json_t *usable; /* settings_new() accepts it */
    json_t
        *known; /* the same, but without guesses: such entries are still invalid. NULL: nothing */
    json_t *problems;    /* path to {error, outcome, value}; `error` may quote the value */
    bool guessed;        /* an invalid entry had no last valid value */
    bool held;           /* `usable` has a pause only because the cluster's state is unknown */
    bool may_be_standby; /* standby_cluster is among the unknown */
};

/* The text of /config. Unlike json_parse() it accepts \u0000 in a string, which spoils only that entry. New
 * reference. Errors: ERR_PROTOCOL. */
enum err_code settings_parse(const char *text, size_t len, json_t **ret_config, struct err *err);

/* `stored` is NULL if /config is not JSON. `last` is an earlier `known`, or NULL. Both are borrowed. */
void settings_repair(const json_t *stored, const json_t *last, struct settings_repair *ret_repair);
void settings_repair_done(struct settings_repair *repair);
/* An invalid standby_cluster must not be taken for one that was removed. */
bool settings_standby_is_valid(const json_t *config);
enum settings_pause { SETTINGS_PAUSE_UNKNOWN, SETTINGS_PAUSE_OFF, SETTINGS_PAUSE_ON };
/* For programs that read /config beside the members. `stored` is NULL if it is not JSON. With an unknown pause,
 * each member keeps the value that it had, so the cluster may be paused. */
enum settings_pause settings_read_pause(const json_t *stored);
/* Lists the problems without their values, which may be secret. */
void settings_repair_describe(const struct settings_repair *repair, struct text *to);

/* May `before` (NULL: nothing) be replaced with `after`? Invalid entries that it leaves as they are do not
 * count, so that they can be repaired one at a time. Errors: ERR_INVALID. */
enum err_code settings_check_change(const json_t *before, const json_t *after,
                                    const struct config *local, struct text *warnings,
                                    struct err *err);
/* The entries of the local file that go over `config`, a usable tree. Errors: ERR_INVALID. */
enum err_code settings_check_local(const json_t *config, const struct config *local,
                                   struct err *err);
