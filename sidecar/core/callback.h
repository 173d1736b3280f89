#pragma once
/* Which of the user's callbacks is due. It is derived from the difference between the view and what the
 * callbacks have been told, so a process that inherits that state repeats nothing and misses nothing. */
#include <stdbool.h>
#include <stdint.h>

#include "cluster/member.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view.h"

enum callback_kind {
    CALLBACK_NONE,
    CALLBACK_START,
    CALLBACK_STOP,
    CALLBACK_RESTART,
    CALLBACK_RELOAD,
    CALLBACK_ROLE_CHANGE,
    CALLBACK_MAX
};

enum callback_phase {
    CALLBACK_SHUT_DOWN, /* never started, or stopped with its node: the next start is on_start */
    CALLBACK_RUNNING,
    CALLBACK_RESTARTING,  /* down for a restart, which is no stop unless it fails */
    CALLBACK_HANDED_OVER, /* down after a switchover, and about to return as a standby */
    CALLBACK_STOPPED,
    CALLBACK_PHASE_MAX
};

/* One postmaster: its guard's start time (0: no guard has answered yet), and its number there. */
struct callback_server {
    int64_t guard_since_ms;
    int64_t child;
};

/* What the callbacks have been told. All zero: nothing. */
struct callback_state {
    enum callback_phase phase;
    enum member_role role; /* the argument of the last callback */
    struct callback_server server;
    enum callback_kind unfinished; /* the previous process exited while this one ran */
};

struct callback_facts {
    struct callback_server server;
    enum member_role role; /* as published */
    enum action running;   /* ACT_WAIT: no plan runs */
};

/* Advances the state by at most one callback, whose role is then state->role. Call it until it returns
 * CALLBACK_NONE. It never returns CALLBACK_RELOAD. */
enum callback_kind callback_next(struct callback_state *state, const struct view *view,
                                 const struct callback_facts *facts);

/* on_reload follows a request or a change of /config, but not the reloads that pgvigil needs itself. */
struct callback_reload {
    bool wanted;
    int64_t config_revision; /* 0: not seen yet */
};
void callback_watch_reload(struct callback_reload *reload, const struct view *view);

/* "on_start"; "" for CALLBACK_NONE. */
const char *callback_name(enum callback_kind kind);
const char *callback_phase_name(enum callback_phase phase);
