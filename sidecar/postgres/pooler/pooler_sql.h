#pragma once
/* The SQL behind pooler_role.h. */

/* One row: the connections that ordinary roles can open, and why the role, its schema or its
 * function cannot be trusted, with the remedy. The second column is NULL if they can. */
extern const char pooler_inspect_sql[];

/* Creates the role and its password look-up in one transaction. The role's verifier must follow, as
 * a literal. Fails if one of them cannot be trusted. */
extern const char pooler_setup_sql[];

/* Keeps the poolers from using objects that cannot be trusted, and their owner from using ours. */
extern const char pooler_lock_out_sql[];

/* A digest of all that the set-up establishes, but not of the user's own grants and attributes; no
 * row if the role or the function is missing. */
extern const char pooler_digest_sql[];
