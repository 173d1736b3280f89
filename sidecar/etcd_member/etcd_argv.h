#pragma once
/* Builds the command line and environment of etcd. Pure. */
#include "base/limits.h"
#include "settings/config.h"
#include "sidecar/core/membership/member_core.h"

enum etcd_begin {
    ETCD_BEGIN_EXISTING, /* restart with existing data (E2) */
    ETCD_BEGIN_NEW,      /* bootstrap a cluster (E1) */
    ETCD_BEGIN_JOIN,     /* start as a learner that was added (E1, E3) */
    ETCD_BEGIN_FORCE,    /* restart with existing data, as the only member (E4) */
};

enum { ETCD_ENV_MAX = 250, ETCD_QUOTA_BYTES = 256 << 20 };

struct etcd_argv_spec {
    const char *program; /* absolute path */
    int series;          /* of that program, from member_series_parse */
    const struct config_managed_etcd *managed;
    enum etcd_begin begin;
    enum member_listens listens; /* PLAIN and BOTH override the configured https */
    int64_t ttl_ms;
    const char *token;           /* ETCD_BEGIN_NEW: makes the cluster ID unique (S6) */
    const char *initial_cluster; /* for ETCD_BEGIN_JOIN */
    const char *learners_option; /* "--max-learners" if etcd supports it, else NULL */
};

/* A NULL-terminated argument vector that owns its strings. */
struct etcd_argv {
    size_t n;
    char *args[LIMIT_ARGV + 1];
};
void etcd_argv_build(const struct etcd_argv_spec *spec, struct etcd_argv *ret_argv);
void etcd_argv_done(struct etcd_argv *argv);

/* Derives the listen URL from an advertised URL: keeps an IP address, and replaces a host name. */
void etcd_listen_url(const char *url, char ret_listen[LIMIT_URL]);

/* Copies the environment without etcd's own option variables, proxy settings and our secrets.
 * Borrows the strings, and returns their number. */
size_t etcd_env(char *const *from, const char *ret_env[ETCD_ENV_MAX + 1]);
