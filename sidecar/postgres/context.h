#pragma once
/* The definition of struct postgres, which owns the modules under sidecar/postgres. Only the files
 * that connect those modules see it; tests/lint/private checks that. */
#include "sidecar/core/sync/follower.h"
#include "sidecar/core/sync/sync_delay.h"
#include "sidecar/postgres/access/damage_check.h"
#include "sidecar/postgres/access/grants.h"
#include "sidecar/postgres/access/peer_logins.h"
#include "sidecar/postgres/commit_library.h"
#include "sidecar/postgres/declared/declared.h"
#include "sidecar/postgres/oid_gap.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/postgres/postmaster.h"
#include "sidecar/postgres/probe/checkup.h"
#include "sidecar/postgres/remote/remote_watch.h"
#include "sidecar/postgres/storage/retention.h"
#include "sidecar/postgres/storage/wal_pin.h"
#include "sidecar/postgres/unmanaged.h"
#include "sidecar/postgres/upgrade/analyze.h"
#include "sidecar/postgres/upgrade/survey.h"
#include "sidecar/postgres/upgrade/sweep.h"
#include "sidecar/postgres/warm/warm_reader.h"
#include "sidecar/postgres/warm/warm_setup.h"
#include "sidecar/postgres/watch/receiver_watch.h"
#include "sidecar/postgres/watch/replay_watch.h"
#include "sidecar/postgres/watch/restore_watch.h"
#include "sidecar/postgres/watch/shown_watch.h"
#include "sidecar/postgres/watch/stall_watch.h"
#include "sidecar/postgres/watch/transfer_watch.h"
#include "sidecar/postgres/watch/wal_end_watch.h"

/* The parts of a probe result whose change triggers a new decision. LSNs are left out. */
struct probe_fingerprint {
    unsigned flags;
    uint32_t timeline;
    unsigned n_senders;
    unsigned n_slots;
    unsigned settings_round;
    unsigned senders[LIMIT_MEMBERS];
};

/* The parameters that wait for a restart. */
struct pending_restart {
    size_t n, capacity;
    struct pg_pending *item;
    unsigned round; /* the probe's settings_round from which the list was built; 0: none */
    const struct settings *settings;
    int64_t revision; /* the last one of /config for which the list was complete */
};

struct postgres {
    struct pg_server server;
    struct alarms alarms;
    struct pg_activity activity;
    struct http *http;
    const struct http_tls *peer_tls;

    struct datadir_scan *scan;
    struct pg_conf *conf;
    struct postmaster *postmaster;
    struct commit_library commit_library;
    struct unmanaged *unmanaged;
    struct upstream upstream;
    struct remote_watch *remote;
    struct receiver_watch receiver;
    struct restore_watch *restore;
    struct wal_end_watch *wal_end;
    struct shown_watch shown;
    struct stall_watch *stall;
    struct wal_pins pins;
    struct slots *slots;
    struct slot_upkeep *slot_upkeep;
    struct archiver *archiver;
    struct retention *retention;
    struct passwords *passwords;
    struct login_check *login;
    struct damage_check *damage;
    struct peer_logins *peer_logins;
    struct upkeep grants, oid_gap;
    struct ssl_check *ssl;
    struct checkup *checkup;
    struct replay_watch *replay;
    struct declared *declared;
    struct upgrade_survey survey;
    struct transfer_watch transfer;
    struct upkeep file_access;
    struct upgrade_sweep sweep;
    struct upgrade_analyze analyze;
    struct upgrade_warnings warnings;
    struct warm_setup warm_setup;
    struct warm_reader *warm_reader;

    /* State that postgres.c derives from the probe's results. */
    struct probe_fingerprint fingerprint;
    bool busy;
    lsn_t paused_at; /* where replay was last seen paused; LSN_NONE: not paused */
    struct follower followers[LIMIT_MEMBERS];
    struct mono followers_updated_at; /* time of the probe result that last updated `followers` */
    struct sync_delay sync_delay;

    /* State of postgres_facts.c. */
    struct pg_facts facts;
    struct pending_restart pending;
    bool created_data; /* see postgres_created_data */
};

/* Defined in postgres_facts.c. */
void postgres_fill_facts(struct postgres *postgres);
bool postgres_replay_paused_for_restart(const struct postgres *postgres);
