#pragma once
/*
 * L6: a conditional write that got no response may still be applied, until the key's revision
 * differs from the one that the write compared.
 */
#include <stdbool.h>
#include <stdint.h>

/* All zero: nothing is in doubt. */
struct write_doubt {
    bool unanswered;
    int64_t compared;
};

/* `compared`: the key's mod_revision, or 0 if it is absent. */
void write_doubt_sent(struct write_doubt *doubt, int64_t compared);
void write_doubt_applied(struct write_doubt *doubt);
bool write_doubt_remains(const struct write_doubt *doubt, int64_t revision);
