#pragma once
/* State that passwords.c and offered.c share. */
#include "base/err.h"
#include "base/instant.h"
#include "settings/config.h"

enum { SUPERUSER = 0, ROLES = 3 }; /* indexes of passwords_login */

struct role_state {
    bool try_new;              /* offer the configured password although it is not accepted yet */
    bool reported;             /* the mismatch was logged */
    bool set;                  /* the last statement set it */
    struct mono differs_since; /* as the primary; 0: it does not differ */
};

struct passwords {
    struct postgres *pg;
    struct session *session;
    struct accepted *accepted;
    struct role_state roles[ROLES];
    bool leads;
    bool new_data;            /* this sidecar has initialized or restored the data */
    struct mono due;          /* of the next comparison; MONO_NEVER: none is needed */
    struct mono pending_from; /* the configuration last changed */
    struct mono stalled_from; /* the standby last streamed, or switched passwords */
    unsigned failed_writes;   /* in a row */
    char complaint[ERR_TEXT_MAX];
};

/* NULL: it has no password, or it is the same role as an earlier login. */
const struct config_login *passwords_login(const struct passwords *passwords, size_t at);
/* The accepted password while the configured one is another; else NULL. */
const char *passwords_previous(const struct passwords *passwords, const struct config_login *login);
