#pragma once
/* Chooses the parameters to revert after a failed start. Pure. Parameter sets are JSON objects of
 * name to text. As little as possible is reverted: the last start may be months old, and most changes
 * since then have been reloaded and are in use. */
#include "json/json.h"

/* In the order in which they are tried. */
enum revert_scope {
    REVERT_NONE,
    REVERT_RESTART, /* parameters that need a restart */
    REVERT_STARTUP, /* and those where a bad value survives a reload but not a start */
    REVERT_ALL,     /* only to values that this member has started with */
    REVERT_BLAMED,  /* only without such values: omit what the error message points to */
    REVERT_MAX,
};

struct revert_input {
    json_t *wanted;
    json_t *good;       /* NULL: none */
    bool started;       /* this member has started with `good` */
    bool keep_socket;   /* we connect through unix_socket_directories */
    const char *reason; /* the server's error message */
};

/* New object: the parameters to use instead of `wanted`. */
json_t *revert_apply(const struct revert_input *input, enum revert_scope scope);
/* New object: the wanted values that the scope replaces; null for one that was not set. */
json_t *revert_rejected(const struct revert_input *input, enum revert_scope scope);
/* The next scope that gives different parameters, or REVERT_NONE. */
enum revert_scope revert_next(const struct revert_input *input, enum revert_scope failed);
