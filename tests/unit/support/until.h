#pragma once
/* Runs the loop until a condition holds. One run at a time. */
#include "base/clock.h"
#include "loop/loop.h"

typedef bool condition_fn(void *arg);

/* False: it did not within `ms`. The condition is looked at every few milliseconds. */
bool until(struct loop *loop, condition_fn *condition, void *arg, int64_t ms);

/* Runs the loop for a moment, and fails the test with `what` once it has waited for long since `began`. */
void until_step(struct loop *loop, struct mono began, const char *what);

/* Runs the loop until the expression is true. */
#define WAIT_UNTIL(loop, expression)                                                               \
    for (struct mono wait_began = clock_mono(); !(expression);)                                    \
    until_step(loop, wait_began, #expression)

/* For callbacks: ends the run that is under way, which then fails the test with this text, when no
 * callback is on the stack any more. */
void until_fails(const char *text);
