#pragma once
/* Exchanges files with pgvigil-backup (cluster/backup.h): writes its instructions (orders.json)
 * and reads its status. The disk is accessed only from the thread pool, by one job at a time. */
#include <jansson.h>

#include "loop/loop.h"

struct mailbox;

/* Starts polling the status file. `polled` is called after each poll, about once a second. */
struct mailbox *mailbox_new(struct loop *loop, const char *directory, loop_fn *polled, void *arg);
struct mailbox *mailbox_free(struct mailbox *mailbox);

/* Sets the instructions for pgvigil-backup, and steals the reference. The file is written
 * asynchronously, and again if it disappears. */
void mailbox_set_instructions(struct mailbox *mailbox, json_t *instructions);
/* The last status of pgvigil-backup, borrowed until the next poll; NULL if there is none. */
json_t *mailbox_status(const struct mailbox *mailbox);
/* The error of the last attempt to write the instructions; NULL if it succeeded. */
const char *mailbox_error(const struct mailbox *mailbox);
