#pragma once
/* struct sidecar, which holds the program's components. Only the files in this folder use it. */
#include "settings/config.h"
#include "sidecar/act/confirmed_key.h"
#include "sidecar/act/failsafe_round.h"
#include "sidecar/act/lease_keeper.h"
#include "sidecar/act/operation_keys.h"
#include "sidecar/act/publish.h"
#include "sidecar/act/remote_key.h"
#include "sidecar/act/runner.h"
#include "sidecar/act/short_round.h"
#include "sidecar/act/stale_records.h"
#include "sidecar/api/control_accept.h"
#include "sidecar/api/control_dcs.h"
#include "sidecar/api/control_local.h"
#include "sidecar/api/pooler_polls.h"
#include "sidecar/api/server.h"
#include "sidecar/config/file_watch.h"
#include "sidecar/config/live_settings.h"
#include "sidecar/config/origin.h"
#include "sidecar/config/password_watch.h"
#include "sidecar/core/health/name_conflict.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/operations/stop_delay.h"
#include "sidecar/etcd_member/etcd_member.h"
#include "sidecar/guard_client/supervisor.h"
#include "sidecar/guard_client/watchdog_link.h"
#include "sidecar/hooks/callbacks.h"
#include "sidecar/installation/installation.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/observe/drift_watch.h"
#include "sidecar/observe/etcd_health.h"
#include "sidecar/observe/node_probe.h"
#include "sidecar/observe/peers.h"
#include "sidecar/observe/primary_reach.h"
#include "sidecar/postgres/pooler/pooler_logins.h"
#include "sidecar/postgres/pooler/pooler_role.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/report/announcer.h"
#include "sidecar/report/decision_log.h"
#include "sidecar/report/snapshot.h"
#include "sidecar/service/start_watch.h"
#include "sidecar/sidecar.h"
#include "sidecar/state/operations_file.h"
#include "sidecar/state/recorder.h"
#include "sidecar/wal_offer/offer.h"

struct sidecar {
    struct loop *loop;
    struct sidecar_options options;
    struct config *config;
    /* the startup configuration, kept after a reload because components point into it */
    struct config *former_config;
    char unapplied[LIMIT_REASON]; /* the keys that a reload has changed in vain; "": none */
    struct tags tags;
    struct live_settings *settings;
    struct file_watch *certificates;
    struct password_watch *password_files;
    struct start_watch *start_watch;
    struct sidecar_tls *tls; /* NULL without pgvigil.tls */

    struct machine machine;
    struct view view;
    struct name_conflict names;
    struct alarms alarms;                   /* as of the last cycle; none on a witness */
    struct api_timeline_skip timeline_skip; /* likewise */
    struct wal_boundaries boundaries;
    struct lag lag;
    struct source *cycle_timer; /* timer for the next cycle */
    struct source *urgent;      /* runs a cycle in the next loop iteration */
    struct mono cycled_at;
    int64_t longest_cycle_ms;
    bool stopping;        /* SIGTERM is stopping the whole node */
    struct mono exits_by; /* SIGTERM is stopping only the sidecar; 0: it is not */
    struct stop_delay stop_delay;
    bool freeing; /* components are being freed, so no cycle may run */
    int exit_status;

    struct http *http;
    struct http_tls *etcd_tls;
    struct http_tls *peer_tls;
    struct etcd *etcd;
    struct cluster *cluster;
    struct lease_keeper *keeper;
    struct publish *publish;
    struct operation_keys *operation_keys;
    uint64_t operations_logged;      /* journal.changes at that time */
    struct etcd_member *etcd_member; /* NULL: this member manages no etcd */
    struct etcd_health *etcd_health; /* NULL unless etcd is external */
    struct primary_reach *reach;
    struct drift_watch *drift_watch;
    struct certificate_meter *certificate_meter;
    struct decision_log decisions;
    struct view_ring *views;
    struct snapshot *snapshot;
    struct api_control control;
    struct control_dcs *control_dcs;
    struct api_server *server;

    /* NULL on a witness: */
    struct recorder *recorder;
    struct origin *origin;
    struct operations_file *operations_file;
    struct supervisor *supervisor;
    struct guard_client *guard; /* owned by the supervisor */
    struct postgres *postgres;
    struct steps_dcs *steps_dcs;
    struct steps_postgres *steps_postgres;
    struct runner *runner;
    struct scripts scripts;
    struct callbacks *callbacks;
    struct watchdog_link *watchdog;
    struct peers *peers;
    struct node_probes *node_probes;
    struct failsafe_round *failsafe;
    struct short_round *short_round;
    int64_t grantor_seed; /* see short_grant_process; 0: not drawn yet */
    struct announcer *announcer;
    struct stale_records *stale_records;
    struct remote_key *remote_key;
    struct backups *backups;
    struct control_local *control_local;
    struct control_accept *control_accept;
    struct pooler_polls *pooler_polls;
    struct pooler_logins *pooler_logins;
    struct pooler_role *pooler_role;
    struct control_sessions *control_sessions;
    struct wal_offer *wal_offer;
    struct installation *installation;
};

/* reload.c */
void sidecar_watch_start(struct sidecar *sidecar);
void sidecar_watch_certificates(struct sidecar *sidecar);
void sidecar_watch_passwords(struct sidecar *sidecar, const struct config *config);

/* Call at startup, and before a reloaded `config` comes into use. */
void sidecar_apply_passwords(struct sidecar *sidecar, struct config *config);

/* tls.c */
void sidecar_tls_start(struct sidecar *sidecar); /* called once the components are built */
void sidecar_tls_update(struct sidecar *sidecar);
void sidecar_tls_add_alarms(const struct sidecar *sidecar, struct alarms *alarms);
/* Rereads the certificate and applies the current TLS stage to `config`, before it is used. */
void sidecar_tls_reload(struct sidecar *sidecar, struct config *config);
void sidecar_tls_free(struct sidecar *sidecar);

/* rest.c */
enum err_code sidecar_rest_new(struct sidecar *sidecar, struct err *err);
void sidecar_rest_free(struct sidecar *sidecar);

/* sidecar.c */
void sidecar_schedule_cycle(void *arg);        /* schedules a cycle, rate-limited by CYCLE_MIN_MS */
void sidecar_schedule_urgent_cycle(void *arg); /* schedules a cycle for the next loop iteration */
void sidecar_cycle(void *arg);
machine_send_fn sidecar_send; /* passes an event to the state machine, and runs its effects */
