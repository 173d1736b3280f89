#pragma once
/* What a member does about the password of one of pgvigil's own roles. Members receive a new password at
 * different times, so a mismatch alone does not say whether the member or the server is out of date. The
 * member's accepted password does: the one that it last saw in force in pg_authid. */
#include <stdbool.h>
#include <stdint.h>

/* Longer than a kubelet takes to update a Secret volume. */
enum { PASSWORD_PATIENCE_MS = 180000 };

struct password_facts {
    bool leads;         /* this member is the primary of an initialized cluster */
    bool from_file;     /* password_file: pgvigil owns the role's password */
    bool in_force;      /* the server has the configured password */
    bool changed;       /* the configured password is not the accepted one, or none was accepted */
    bool has_previous;  /* the server still has the accepted password */
    bool foreign;       /* the superuser of existing data, never seen with a configured password */
    int64_t differs_ms; /* how long this member has seen the mismatch as the primary */
};

enum password_move {
    PASSWORD_ACCEPT, /* the configured password becomes the accepted one */
    PASSWORD_SET,    /* ALTER ROLE */
    PASSWORD_FOLLOW, /* the primary decides */
    PASSWORD_WAIT,   /* another member may have set a password that has not arrived here yet */
    PASSWORD_LEAVE,  /* it is managed by hand */
};

enum password_move password_move(const struct password_facts *facts);
