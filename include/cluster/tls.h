#pragma once
/* A member's progress in enabling TLS (docs/configure/tls.md). Members publish it in their etcd
 * keys. */

/* The stages, in order. A member never goes back from VERIFIED or ON. */
enum tls_stage {
    TLS_STAGE_NONE,     /* no pgvigil.tls section, or an older version */
    TLS_STAGE_PLAIN,    /* the member has certificates, but TLS is not requested or possible */
    TLS_STAGE_OFFERED,  /* PostgreSQL and etcd accept TLS as well as plaintext */
    TLS_STAGE_VERIFIED, /* replication verifies the server; etcd may switch to TLS */
    TLS_STAGE_ON,       /* etcd and replication refuse plaintext */
};

enum { TLS_DIGEST_MAX = 17 };

struct tls_report {
    enum tls_stage stage;
    char ca[TLS_DIGEST_MAX]; /* digest of the member's CA file; "": unknown */
    bool rest;               /* the member has restapi.certfile, so its api_url may become https */
    bool takes_https;        /* a password goes to it by HTTPS, whatever its api_url says */
    bool https;              /* the member's api_url is https */
};

/* The common name of a CA that the controller makes begins with this. */
#define CA_NAME_PREFIX "pgvigil "
