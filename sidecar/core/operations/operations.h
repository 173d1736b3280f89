#pragma once
/* Advances the journal's operations, each by the module of its kind. Part of core/machine.h. */
#include "sidecar/core/operations/journal.h"

/* Records a request that may lose data. It joins a pending one of its kind, and renews the expiry. */
struct journal_entry *operations_consent(struct journal *journal, const struct view *view,
                                         enum operation_kind kind);
/* Takes over an entry that the previous process saved. This passes no request to the rules. */
void operations_inherit(struct journal *journal, const struct journal_entry *saved);
/* Takes note of a record in etcd. */
void operations_merge(struct journal *journal, const struct view *view,
                      const struct operation *stored);

void operations_advance(const struct operation_cycle *cycle);
void operations_note_step(struct journal *journal, const struct ended *end);
/* Milliseconds until an operation needs a cycle that no event would cause; INT64_MAX: none does. */
int64_t operations_due_in_ms(const struct journal *journal);
