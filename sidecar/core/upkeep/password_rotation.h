#pragma once
/* Decides what a member does about the password of one of pgvigil's own roles. Members receive a
 * new password at different times, so a mismatch alone does not show whether the member or the
 * server is out of date. The member's accepted password, which is the one that it last saw in force
 * in pg_authid, resolves that. */
#include <stdint.h>

/* Longer than a kubelet takes to update a Secret volume. */
enum { PASSWORD_PROPAGATION_MS = 180000 };

struct password_facts {
    bool leads;        /* this member is the primary of an initialized cluster */
    bool from_file;    /* the password comes from password_file, so pgvigil manages it */
    bool in_force;     /* the server has the configured password */
    bool changed;      /* the configured password is not the accepted one, or none was accepted */
    bool has_previous; /* the server still has the accepted password */
    /* the role is the superuser of existing data, and was never seen with a configured password */
    bool foreign;
    int64_t differs_ms; /* how long this member has seen the mismatch as the primary */
};

enum password_action {
    PASSWORD_ACCEPT, /* the configured password becomes the accepted one */
    PASSWORD_SET,    /* set the configured password with ALTER ROLE */
    PASSWORD_FOLLOW, /* leave the decision to the primary */
    PASSWORD_WAIT,   /* another member may have set a password that has not arrived here yet */
    PASSWORD_LEAVE,  /* the password is managed by hand */
};

enum password_action password_action(const struct password_facts *facts);
