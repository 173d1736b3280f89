#pragma once
/* Finds the logical slots that a change of the primary would lose. No I/O. */
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* The first declared slot of each kind, or "". */
struct slot_copies {
    const char *lacks; /* the primary can use it, and this standby has no usable copy */
    const char *saves; /* the reverse */
};
/* The names are borrowed from `input`. */
struct slot_copies slot_copies_compare(const struct slot_input *input);

/* On the primary, counts the slots whose consumers have asked for failover, but which nobody has
 * declared. Sets `ret_first` if there are any. */
size_t slot_copies_find_undeclared(const struct slot_input *input,
                                   const struct pg_slot_fact **ret_first);
