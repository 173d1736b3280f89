#pragma once
/* Decides what a failed login to the local server says about other clients (H1). */

#include "base/err.h"

enum login_fault {
    LOGIN_FAULT_NONE,   /* the server is starting, stopping or full */
    LOGIN_FAULT_ACCESS, /* it may concern only pgvigil's role, database, socket or certificate */
    LOGIN_FAULT_SLOW,   /* overload or a lock in one database can cause that on a working server */
    LOGIN_FAULT_EXHAUSTED, /* clients have used up a resource, as they would on any other member */
    LOGIN_FAULT_SERVER,    /* the server cannot start a session for anybody */
};

/* `sqlstate` and `source_file` are "" if the server sent none. `message` is libpq's. */
enum login_fault login_fault_classify(enum err_code code, const char *sqlstate,
                                      const char *source_file, const char *message);
/* Does this error of a login or a catalog query show missing or unreadable data files (H2)? */
bool login_fault_is_damage(const char *sqlstate, const char *message);
/* Might other databases work in spite of this failed login? */
bool login_fault_may_be_confined(const char *sqlstate, const char *source_file,
                                 const char *message);
/* Might a client program that failed with this output succeed in another database? Only libpq's
 * own words are used, because the server's may be translated. */
bool login_fault_may_be_database(const char *output);
/* Does this failure show lost shared memory, which a new postmaster creates again? */
bool login_fault_ends_with_restart(const char *message);
