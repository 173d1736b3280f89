#pragma once
/* When a member takes the next step in turning TLS on (design E6), from what all members publish. Each
 * step is taken only when every member can follow it, so the order of restarts does not matter. */
#include <stddef.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/alarm.h"
#include "cluster/tls.h"

enum { TLS_STEADY_MS = 3000 /* for PostgreSQL to reload, and for others to read a new api_url */ };

/* Of a REST API that has a certificate, in order. */
enum tls_rest {
    TLS_REST_UNKNOWN, /* etcd has not been read: publishes http, which may only read */
    TLS_REST_HTTP,    /* accepts both; publishes http, since some member cannot use HTTPS */
    TLS_REST_HTTPS,   /* accepts both; publishes https */
    TLS_REST_CLOSED,  /* refuses plaintext */
};

struct tls_other {
    char name[LIMIT_NAME];
    struct tls_report report;
};

struct tls_view {
    struct mono now;
    bool require;            /* pgvigil.tls.mode */
    const char *problem;     /* with our certificate; "": none */
    char ca[TLS_DIGEST_MAX]; /* of our CA file */
    bool rest;               /* our REST API has a certificate */
    bool external;           /* etcd is not managed */
    bool etcd_accepts;       /* our etcd member accepts TLS, or we have none */
    bool etcd_secure;        /* managed etcd refuses plaintext */
    bool loaded;             /* the rest was read from etcd */
    bool new_cluster;        /* it has not been initialized */
    bool in_settings;        /* /config turns ssl on with our certificate's path, for all members */
    const char *absent;      /* a member without a key; NULL: none */
    size_t n_others;
    struct tls_other others[2 * LIMIT_MEMBERS]; /* data members and witnesses */
};

struct tls_state {
    enum tls_stage stage;
    enum tls_rest rest;
    struct mono offered_since; /* by all members; 0: not */
    struct mono https_since;   /* in all keys; 0: not */
};

struct tls_state tls_step(struct tls_state state, const struct tls_view *view);
/* Does PostgreSQL use the certificate? */
bool tls_offers(const struct tls_state *state, const struct tls_view *view);
/* May etcd's members change to TLS? */
bool tls_may_switch(const struct tls_state *state, const struct tls_view *view);
/* Raises `plaintext` and `tls-refused` where they apply. */
void tls_alarms(const struct tls_state *state, const struct tls_view *view, struct alarms *alarms);
