#pragma once
/* The state that a data member reports to connection poolers (P1, P2). The JSON format is in
 * cluster/pooler_json.h. */
#include <stdint.h>
#include <string.h>

#include "base/limits.h"

#define POOLER_ROLE "pgvigil_pooler" /* runs PgBouncer's auth_query */
#define POOLER_LOOKUP POOLER_ROLE ".credentials"

/* A look-up must return a row, and a verifier. PgBouncer takes NULL for the password "md5", and
 * without a row it accepts the empty password for a role that has logged in before. So a role without
 * a valid password gets this verifier, which no password matches. */
#define POOLER_FALSE_KEY "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define POOLER_FALSE_VERIFIER(salt)                                                                \
    "SCRAM-SHA-256$4096:" salt "$" POOLER_FALSE_KEY ":" POOLER_FALSE_KEY
/* An unknown, locked or hidden role also gets this name, under which PgBouncer continues the login.
 * The prefix is reserved, so PostgreSQL refuses it even after a method that needs no password. With
 * a single name, made-up ones take no memory. An error would cost the look-up's connection. */
#define POOLER_REFUSED_ROLE "pg_refused"

enum {
    POOLER_POLL_MS = 3000, /* a long poll returns after this time even without a change */
    /* A pooler's registration and a member's report are valid for this long. */
    POOLER_VALID_MS = POOLER_POLL_MS + 2000,
};

enum pooler_server {
    POOLER_SERVER_UNKNOWN,     /* it may be serving clients, for example after a sidecar restart */
    POOLER_SERVER_UNAVAILABLE, /* down, stopping, recovering from a crash, or a standby */
    POOLER_SERVER_PRIMARY,     /* writable, under a lease that is held */
    POOLER_SERVER_MAX,
};

struct pooler_report {
    enum pooler_server server;
    int64_t pause;           /* identifies a request to pause; 0: none */
    int64_t leader_revision; /* create_revision of the leader key if this member holds it; else 0 */
    int64_t reconnect;       /* identifies a request to renew the server connections; 0: none */
    int64_t share;           /* server connections that each pooler may use; 0: not known */
    int64_t restore;         /* rises when the primary has stopped for a restore in place */
};

enum { POOLER_PLAINTEXT_MAX = 160 };

/* What a pooler reports about itself, for doctor. */
struct pooler_risks {
    bool auth_query;                      /* the user has replaced ours */
    bool own_rules;                       /* require_client_tls does not decide for its clients */
    char plaintext[POOLER_PLAINTEXT_MAX]; /* names clients that are connected without TLS; or "" */
};

#define POOLER_NAME_RULE "1 to 255 letters, digits, dots, colons, hyphens or underscores"

/* A valid name needs no quoting in a URL or a log line. */
static inline bool pooler_name_is_valid(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_");
    return len > 0 && len < LIMIT_URL && name[len] == '\0';
}
