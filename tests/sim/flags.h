#pragma once
/* Which booleans of the view were ever true. Special cases go inside rules, so a rule that has fired
 * proves little about them. */
#include <stddef.h>

#include "sidecar/core/view/view.h"

enum { FLAGS_MAX = 400 };

struct flags {
    bool listed;
    size_t n_unseen;
    size_t unseen[FLAGS_MAX]; /* offsets in the view; of a list, only the first element counts */
};

void flags_note(struct flags *flags, const struct view *view);
/* Prints a line for each boolean that was never true and is not excused, and for each needless
 * excuse. Returns their number. */
int flags_print_missing(const struct flags *flags);
