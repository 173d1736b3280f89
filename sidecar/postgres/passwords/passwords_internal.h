#pragma once
/* State that passwords.c and offered.c share. */
#include "base/err.h"
#include "base/instant.h"
#include "settings/config.h"

enum { SUPERUSER = 0, ROLES = 3 }; /* indexes for passwords_login() */

struct role_state {
    /* Use the configured password although it is not known to work yet. */
    bool try_new;
    bool reported;             /* the mismatch was logged */
    bool set;                  /* the last statement set the password */
    struct mono differs_since; /* when this primary first saw a mismatch; 0: none */
};

struct passwords {
    struct postgres *pg;
    struct session *session;
    struct accepted *accepted;
    struct role_state roles[ROLES];
    bool leads;
    bool new_data;            /* this sidecar has initialized or restored the data */
    struct mono due;          /* time of the next comparison; MONO_NEVER: none is needed */
    struct mono pending_from; /* when the configuration last changed */
    struct mono stalled_from; /* when the standby last streamed or switched passwords */
    unsigned failed_writes;   /* consecutive failures */
    char last_error[ERR_TEXT_MAX];
};

/* Returns login number `at`; NULL if it has no password, or is the same role as an earlier
 * login. */
const struct config_login *passwords_login(const struct passwords *passwords, size_t at);
/* Returns the last accepted password if the configured one differs from it, otherwise NULL. */
const char *passwords_previous(const struct passwords *passwords, const struct config_login *login);
