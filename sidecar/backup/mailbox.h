#pragma once
/* The sidecar's end of the files that it shares with pgvigil-backup (cluster/backup.h). The disk is used
 * only from the thread pool, by one job at a time. */
#include <jansson.h>

#include "loop/loop.h"

struct mailbox;

/* `polled` runs about once a second. */
struct mailbox *mailbox_new(struct loop *loop, const char *directory, loop_fn *polled, void *arg);
struct mailbox *mailbox_free(struct mailbox *mailbox);

/* Takes the reference. The file is written soon, and again if it disappears. */
void mailbox_set_orders(struct mailbox *mailbox, json_t *orders);
/* Borrowed until the next poll; NULL: there is none. */
json_t *mailbox_status(const struct mailbox *mailbox);
/* Why the orders could not be written; NULL: they were. */
const char *mailbox_error(const struct mailbox *mailbox);
