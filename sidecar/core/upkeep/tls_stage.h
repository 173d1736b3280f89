#pragma once
/* Decides from the reports of all members when this member takes the next step in turning TLS on
 * (E6). Each step is taken only when every member can follow it, so the order of restarts does not
 * matter. */
#include <stddef.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/alarm.h"
#include "cluster/tls.h"

enum { TLS_STEADY_MS = 3000 /* time for a reload and for a new api_url to spread */ };

/* The stages of a REST API that has a certificate, in order. */
enum tls_rest {
    /* Etcd has not been read yet; publishes http, and plaintext requests may only read. */
    TLS_REST_UNKNOWN,
    /* Accepts HTTP and HTTPS; publishes http, because some member cannot use HTTPS. */
    TLS_REST_HTTP,
    TLS_REST_HTTPS,  /* accepts HTTP and HTTPS; publishes https */
    TLS_REST_CLOSED, /* refuses plaintext */
};

struct tls_other {
    char name[LIMIT_NAME];
    struct tls_report report;
};

struct tls_view {
    struct mono now;
    bool require;            /* pgvigil.tls.mode */
    const char *problem;     /* why our certificate is unusable; "" if it is valid */
    char ca[TLS_DIGEST_MAX]; /* digest of our CA file */
    bool rest;               /* our REST API has a certificate */
    bool shares;             /* pgvigil.tls.restapi */
    bool external;           /* etcd is not managed */
    bool etcd_accepts;       /* our etcd member accepts TLS, or we have none */
    bool etcd_secure;        /* managed etcd refuses plaintext */
    bool loaded;             /* the fields below were read from etcd */
    bool new_cluster;        /* the cluster has not been initialized */
    bool in_settings;        /* /config turns ssl on with our certificate's path, for all members */
    const char *absent;      /* a member without a key; NULL: none */
    size_t n_others;
    struct tls_other others[2 * LIMIT_MEMBERS]; /* data members and witnesses */
};

struct tls_state {
    enum tls_stage stage;
    enum tls_rest rest;
    struct mono offered_since; /* since when all members offer TLS; 0: they do not */
    struct mono https_since;   /* since when all member keys have an https URL; 0: they do not */
};

struct tls_state tls_next_state(struct tls_state state, const struct tls_view *view);
/* Does PostgreSQL use the certificate? */
bool tls_postgres_offers_tls(const struct tls_state *state, const struct tls_view *view);
/* Must passwords reach this member by HTTPS? Before the cluster uses TLS, its members need not
 * trust each other's certificates. */
bool tls_takes_https(const struct tls_state *state, const struct tls_view *view);
/* May etcd's members change to TLS? */
bool tls_etcd_may_switch(const struct tls_state *state, const struct tls_view *view);
/* Raises the alarms `plaintext` and `tls-refused` where they apply. */
void tls_raise_alarms(const struct tls_state *state, const struct tls_view *view,
                      struct alarms *alarms);
