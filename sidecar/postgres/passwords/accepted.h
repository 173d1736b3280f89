#pragma once
/* <state_dir>/passwords.json, mode 0600: for each of pgvigil's roles, the password that this member
 * last saw in effect, and the server's verifier for it. It lets a restarted sidecar distinguish a
 * rotation from a password that was set by hand, and keep using the previous password meanwhile. */
#include "loop/loop.h"

struct accepted;

/* Reads the file, which blocks: call it at startup. A missing or damaged file counts as empty. */
struct accepted *accepted_passwords_new(struct loop *loop, const char *state_dir);
struct accepted *accepted_passwords_free(struct accepted *accepted);

/* Returns the role's last known working password, or NULL. Borrowed until the next change. */
const char *accepted_password(const struct accepted *accepted, const char *role);
const char *accepted_password_verifier(const struct accepted *accepted, const char *role);

/* Records that `password` is in effect for `role`, and saves the file in the thread pool.
 * `verifier` is NULL if the password was used but never compared with the server's. */
void accepted_passwords_set(struct accepted *accepted, const char *role, const char *password,
                            const char *verifier);
void accepted_passwords_clear(struct accepted *accepted);
