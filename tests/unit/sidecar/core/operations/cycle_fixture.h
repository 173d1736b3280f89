#pragma once
/* A standby's journal, for tests that set the decision and the running step themselves. */
#include <check.h>
#include <string.h>

#include "sidecar/core/operations/operations.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct journal journal;
static struct decision decision;
static struct run run;
static struct alarms alarms;
static struct server_report server;
static struct journal_entry *const entry = journal.entries;

static inline void reset_cycle(void)
{
    view_of_standby(&view);
    journal = (struct journal){ .now = view.now, .wall = { VIEW_NOW_MS } };
    decision = (struct decision){ .action = ACT_WAIT, .reason = "the rule's reason" };
    run.running = false;
    memset(&alarms, 0, sizeof(alarms));
    server = (struct server_report){ MEMBER_RUNNING, MEMBER_ROLE_REPLICA, .postmaster_start_us = 7,
                                     .alarms = &alarms };
}

static inline void runs(enum action action, enum step_kind kind)
{
    run = (struct run){ .running = true,
                        .plan = { .action = action, .n = 1, .steps = { { .kind = kind } } } };
}

/* Runs a cycle now and one `ms` later. Returns the first entry's outcome. */
static inline enum operation_outcome after(int64_t ms)
{
    struct effects effects = { .cycle_now = false };
    const struct operation_cycle cycle = { &journal, &view, &decision, &run, &server, &effects };
    operations_advance(&cycle);
    journal.now = view.now = mono_add(view.now, ms);
    journal.wall.ms += ms;
    operations_advance(&cycle);
    return entry->record.outcome;
}

static inline bool reason_has(const char *words)
{
    return strstr(entry->record.reason, words) != NULL;
}
