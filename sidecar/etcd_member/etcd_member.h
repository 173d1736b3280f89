#pragma once
/*
 * Manages this node's etcd member (E1-E5): bootstraps, joins, replaces and maintains it through a
 * guard without a deadline. It runs its own cycle on the event loop: observe, decide (pure, in
 * member_core.c), act. Of PostgreSQL's state it reads only whether PGDATA exists (E1).
 *
 * Its parts have their own state and share the view: observe.h and listens.h poll, recover.h holds
 * an administrator's request, and act.h carries out the decision.
 */
#include <stdint.h>

#include "cluster/alarm.h"
#include "etcd/etcd.h"
#include "http/http.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/control.h"
#include "sidecar/etcd_member/listens.h"
#include "sidecar/etcd_member/recover.h"

struct etcd_member;

struct etcd_member_spec {
    struct loop *loop;
    const struct config *config;     /* borrowed; config->managed describes the members */
    struct etcd *etcd;               /* client with every member's client_url */
    struct http *http;               /* for the other members' REST APIs */
    const struct http_tls *etcd_tls; /* for etcd; borrowed, like peer_tls; may be NULL */
    const struct http_tls *peer_tls;
    const char *guard_path; /* the guard's program, used when config->etcd_socket is NULL */
    int64_t ttl_ms;         /* below 6 s: heartbeat 50 ms, election timeout 500 ms */
    loop_fn *changed;       /* called when the status changes */
    void *arg;
};

struct etcd_member *etcd_member_new(const struct etcd_member_spec *spec);
/* Frees `member`; etcd itself keeps running. Accepts NULL, and returns NULL. */
struct etcd_member *etcd_member_free(struct etcd_member *member);

struct etcd_member_status {
    bool voter; /* a started voter of the quorum */
    /* The JSON of GET /pgvigil/etcd. Never NULL; valid until control returns to the loop. */
    const char *peer_status;
    /* A warning for the administrator (E4, E5), or what the bootstrap waits for; NULL if none. */
    const char *warning;
    bool wrong_series; /* the warning is about etcd's version */
    bool no_space;     /* etcd has a NOSPACE alarm, so a failover is impossible (E5) */
    /* The name of another member that reports a data directory, and of one that has not reported
     * and may have one (E1); "" if there is none. Never NULL, and valid as long as peer_status. */
    const char *with_data;
    const char *unreported;
    uint32_t origin; /* the ORIGIN_ facts that peers without data report */
    int voters;      /* number of voters, as last seen */
    int configured_voters;
    int64_t db_bytes;
    bool accepts_tls; /* our etcd has accepted our own certificate, or is started for TLS alone */
    bool secure;      /* the whole etcd cluster refuses plaintext (E6) */
};
const struct etcd_member_status *etcd_member_status(const struct etcd_member *member);
/* Raises the alarms for an etcd that is older than its cluster, or differs from `config`, which is the
 * latest configuration. In these two functions, `member` may be NULL. */
void etcd_member_add_alarms(const struct etcd_member *member, const struct config *config,
                            struct alarms *alarms);
void etcd_member_note_reload(struct etcd_member *member);

/*
 * For raft leader placement: reports the PostgreSQL leader, and whether raft leadership may be
 * moved now, which needs a recently renewed lease and no running plan. Call in every cycle of the
 * sidecar.
 */
void etcd_member_set_leader(struct etcd_member *member, const char *leader, bool may_move);

void etcd_member_set_tls(struct etcd_member *member, struct etcd_member_tls tls);

/*
 * For a node shutdown: moves raft leadership away, waiting at most 1 s, and stops etcd through its
 * guard. Call repeatedly until it returns true.
 */
bool etcd_member_stop(struct etcd_member *member);

/* Handles a request to recover etcd's quorum (E4). Returns the status of recovery_request(). */
int etcd_member_recover(struct etcd_member *member, struct recovery_request request,
                        struct text *ret_body);
/* Installs etcd_member_recover as the handler for API_ETCD_RECOVER. */
void etcd_member_install_recover_handler(struct etcd_member *member, struct api_control *control);
