#pragma once
/* Why a running server is restarted. Each cause is one row of a table, which also states what a pause
 * does to it and whether it comes before a promotion. */

#include "sidecar/core/decision.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/run.h"
#include "sidecar/core/view/view.h"

enum restart_time {
    RESTART_IN_TURN,        /* after the leader race and the repairs */
    RESTART_BEFORE_LEADING, /* this member neither races nor is promoted until then */
};

struct restart_cause {
    bool (*is_due)(const struct view *view);
    /* The least that it needs. In a pause, MANDATE_LEAD suffices only while a takeover is under way. */
    enum mandate mandate;
    enum restart_time time;
    bool stops_replay;
    /* Limits the cause to one restart for that timeline; NULL: there is no limit. */
    uint32_t (*once_for)(const struct view *view);
    const char *reason;
};

/* Returns the first cause that is due and has its mandate, or NULL. */
const struct restart_cause *restart_cause(const struct view *view);
/* The same among those that come before leading. */
const struct restart_cause *restart_cause_before_leading(const struct view *view);
/* Decides to restart for `cause`. Returns false if that is NULL. */
bool restart_cause_decide(const struct view *view, const struct restart_cause *cause,
                          struct decision *decision);
/* If only a pause keeps a restart from resuming replay, makes that the reason to wait. */
void restart_cause_explain_wait(const struct view *view, struct decision *decision);

/* These keep memory.owes_start, and the limits of one restart. The first is called in every cycle. */
void restart_cause_update_memory(struct view *view, enum action running);
void restart_cause_note_plan_begin(struct view *view, enum action action);
void restart_cause_note_plan_end(struct view *view, const struct ended *end);
