#pragma once
/* Decides which of the user's callbacks to run next. It compares the view with the state that was
 * last reported to the callbacks. A restarted sidecar inherits that state, so it neither repeats
 * nor misses a callback. */
#include <stdint.h>

#include "cluster/member.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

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
    CALLBACK_RESTARTING,  /* down for a restart; on_stop runs only if the restart fails */
    CALLBACK_HANDED_OVER, /* down after a switchover, and about to return as a standby */
    CALLBACK_STOPPED,
    CALLBACK_PHASE_MAX
};

/* Identifies a postmaster by its guard's start time (0: no guard has replied yet) and its sequence
 * number among that guard's children. */
struct callback_server {
    int64_t guard_since_ms;
    int64_t child;
};

/* The state that was last reported to the callbacks. All zero: no callback has run. */
struct callback_state {
    enum callback_phase phase;
    enum member_role role; /* the role argument of the last callback */
    struct callback_server server;
    /* the callback that was running when the previous sidecar exited */
    enum callback_kind unfinished;
};

struct callback_facts {
    struct callback_server server;
    enum member_role role; /* the role in the member key */
    enum action running;   /* the action of the running plan; ACT_WAIT: none */
};

/* Advances the state by at most one callback, whose role is then state->role. Call it until it
 * returns CALLBACK_NONE. It never returns CALLBACK_RELOAD. */
enum callback_kind callback_next(struct callback_state *state, const struct view *view,
                                 const struct callback_facts *facts);

/* on_reload runs after a reload request or a change of /config, but not after the reloads that
 * pgvigil does for its own purposes. */
struct callback_reload {
    bool wanted;
    int64_t config_revision; /* 0: not seen yet */
};
void callback_note_reload_trigger(struct callback_reload *reload, const struct view *view);

/* Returns the configuration key, such as "on_start", or "" for CALLBACK_NONE. */
const char *callback_name(enum callback_kind kind);
const char *callback_phase_name(enum callback_phase phase);
