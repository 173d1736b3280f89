#pragma once
/* struct postgres as its own sources and the steps see it. Nobody else includes this. */
#include "settings/parameters.h"
#include "sidecar/core/follower.h"
#include "sidecar/postgres/conf/conf.h"
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/conf/conf_hba.h"
#include "sidecar/postgres/conf/conf_reject.h"
#include "sidecar/postgres/conf/conf_watch.h"
#include "sidecar/postgres/conf/upstream_address.h"
#include "sidecar/postgres/datadir/look.h"
#include "sidecar/postgres/datadir/place.h"
#include "sidecar/postgres/declared/declared.h"
#include "sidecar/postgres/listen_name.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/postgres/probe/probe.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/probe/upstream.h"
#include "sidecar/postgres/remote/drain.h"
#include "sidecar/postgres/remote/remote_watch.h"
#include "sidecar/postgres/restore_watch.h"
#include "sidecar/postgres/slots/slots.h"
#include "sidecar/postgres/stall/stall_watch.h"
#include "sidecar/postgres/storage/retention.h"
#include "sidecar/postgres/storage/wal_pin.h"
#include "sidecar/postgres/tools.h"
#include "sidecar/postgres/unmanaged.h"

/* What is known of the postmasters that the guard has started. */
struct lives {
    struct mono guard_since;
    uint64_t child;
    bool running;      /* as last told */
    bool answered;     /* this one has answered a query */
    bool told_to_stop; /* by us */
    unsigned failures; /* in a row */
};

/* What of an answer is news to a decision: all but positions. */
struct gist {
    unsigned flags;
    uint32_t timeline;
    unsigned n_senders;
    unsigned n_slots;
    unsigned settings_round;
    unsigned senders[LIMIT_MEMBERS];
};

struct postgres {
    struct postgres_parts parts;
    struct place place;
    bool usable; /* the place makes sense */
    struct listen_name listen_name;
    struct tools *tools;
    struct probe *probe;
    struct slots *slots;
    struct slot_upkeep *slot_upkeep;
    bool slot_feedback, slot_sync; /* of conf_input */
    struct source *stale;          /* tells the owner, from the loop */
    struct look look;
    struct lives lives;
    struct upstream upstream;
    struct upstream_address upstream_address;
    struct remote_watch remote;
    struct drain drain;
    struct restore_watch restore;
    struct unmanaged unmanaged;
    struct stall_watch *stall;
    struct archiver *archiver;
    struct retention *retention;
    struct wal_pins pins;
    struct declared *declared;
    struct mono no_room_until; /* pg_view.no_room */
    bool clear_orphans; /* reinit: the next clone may clear the directories of a lost PGDATA */

    struct text *warned; /* what was said of the parameters */
    int binary_version;  /* of the programs that the guard runs; 0: not asked yet */
    bool checked;        /* the server's binary has seen these settings */
    struct conf_rejects rejects;
    struct conf_watch watch;
    struct fallback fallback;
    struct hba_check hba;
    struct passwords *passwords;
    struct conf_role role;
    bool role_known;          /* read from the disk, or written by us */
    struct conf_files wanted; /* as the files should be now */
    struct source *compare;   /* wanted against the disk */
    bool compare_again;
    bool files_differ;
    bool reload_due; /* a change may not have reached the server */
    bool writing;    /* a step writes: do not compare */

    enum ssn_kind ssn_disk;
    struct names ssn_disk_names;
    int ssn_disk_any;

    enum pg_state state;
    struct mono state_since;
    bool wal_read; /* while it is down: of pg_view */
    lsn_t wal_whole;
    bool end_sought;
    lsn_t ends_by, continues_at;
    lsn_t shutdown_at;          /* while it stops: of pg_view */
    struct mono began;          /* when we were made */
    enum member_state activity; /* of a step that works without a postmaster; else UNKNOWN */
    struct gist gist;           /* of the last answer */
    bool busy;
    lsn_t paused_at; /* where replay was last seen paused; LSN_NONE: it is not */
    struct follower followers[LIMIT_MEMBERS];
    struct mono followed_at; /* the probe's view that they were last judged by */
    struct pg_facts facts;
    size_t n_pending, pending_room; /* parameters that wait for a restart */
    struct pg_pending *pending;
    unsigned pending_for; /* the answer of the probe that they were made from */
    const struct settings *pending_settings;
    char trouble[512]; /* of the last step that failed, until something works again */
    char progress[LIMIT_REASON];
    int clone_percent;
    struct alarms alarms;
};

/* ---- for the steps ---- */

/* Of the server that runs, else of its programs; 0: neither is known yet. */
int postgres_version(const struct postgres *postgres);
/* Parameters of this node in the given role; the caller frees them. */
void postgres_parameters(const struct postgres *postgres, bool primary,
                         struct parameters *ret_parameters);
/* The files for postgres->role; the caller frees them. */
void postgres_render(const struct postgres *postgres, struct conf_files *ret_files);
/* The role has changed, or the files were written: compare again. */
void postgres_role_changed(struct postgres *postgres);
/* What the disk has now as SSN. */
void postgres_note_ssn(struct postgres *postgres);
void postgres_changed(struct postgres *postgres); /* the view is stale */
void postgres_set_activity(struct postgres *postgres, enum member_state activity);
void postgres_set_progress(struct postgres *postgres, const char *line, int percent);
void postgres_set_trouble(struct postgres *postgres, const char *text);
void postgres_told_to_stop(struct postgres *postgres);
/* conf_conninfo for a connection to member `peer`, or to the remote of a standby cluster. */
void postgres_conninfo(const struct postgres *postgres, const char *peer,
                       const struct conf_target *target, struct text *ret_conninfo);
/* A standby that does not stream: has it a restore_command? */
bool postgres_reads_archive(const struct postgres *postgres);

/* ---- between the sources of struct postgres ---- */

/* postgres_conf.c */
void conf_compare(struct postgres *postgres);
void conf_compare_users(struct postgres *postgres); /* only postgresql.conf and the user's files */
void conf_adopt_disk(struct postgres *postgres);    /* the look has read postgresql.conf */
void conf_follow_role(struct postgres *postgres);   /* the probe has seen whether it is a standby */
/* context.c: sessions for work beside the plans. `database` as in session_options. */
struct session *upkeep_session(struct postgres *postgres, const char *settings);
struct session *upkeep_session_to(struct postgres *postgres, const char *database, bool replication,
                                  const char *settings);
/* postgres_facts.c */
void facts_fill(struct postgres *postgres);
bool postgres_replay_held(const struct postgres *postgres);
