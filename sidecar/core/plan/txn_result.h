#pragma once
/*
 * Interprets the replies to a transaction. A request without a reply is sent again until the
 * deadline. That is safe: once one attempt has applied, the comparisons fail every other one, and
 * the keys that come back with the failure show that our own write is there.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"

struct txn_attempts {
    struct mono deadline;
    bool in_doubt; /* an earlier attempt had no reply and may have applied */
};

int64_t txn_attempt_timeout_ms(const struct txn_attempts *attempts, struct mono now);
/* An attempt failed with `code`. Returns when to send the next one; MONO_NEVER: give up. */
struct mono txn_attempt_failed(struct txn_attempts *attempts, enum err_code code, struct mono now);
/* The result after giving up: ERR_TIMEOUT if the transaction may have applied, otherwise `code`. */
enum err_code txn_final_error(const struct txn_attempts *attempts, enum err_code code);

/* The state in which a failed comparison found one of the keys to be written. */
struct txn_found {
    bool deletes; /* the write is a deletion */
    bool exists;
    bool same; /* it has the value and the lease to be written */
    int64_t mod_revision;
};

/*
 * After a failed comparison: the revision at which an earlier attempt applied all `n` writes. 0:
 * none did, and the result is ERR_CONFLICT.
 */
int64_t txn_earlier_attempt_revision(const struct txn_attempts *attempts,
                                     const struct txn_found *found, size_t n);

/* A conditional write that got no response may still be applied, until the key's revision differs
 * from the one that the write compared (L6). All zero: nothing is in doubt. */
struct write_doubt {
    bool unanswered;
    int64_t compared;
};

/* Notes that a write was sent. `compared` is the key's mod_revision, or 0 if it is absent. */
void write_doubt_note_sent(struct write_doubt *doubt, int64_t compared);
void write_doubt_note_applied(struct write_doubt *doubt);
bool write_outcome_is_unknown(const struct write_doubt *doubt, int64_t revision);
