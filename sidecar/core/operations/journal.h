#pragma once
/* The operations that a member follows (cluster/operation.h): its own, and those of the whole
 * cluster. Rules never read the journal. They act on the view's requests and on etcd's keys, so a
 * record that is stale, restored or missing cannot cause a deletion or a promotion. */
#include "base/clock.h"
#include "cluster/alarm.h"
#include "cluster/operation.h"
#include "sidecar/core/run.h"

enum {
    JOURNAL_MAX = 16,
    CONSENT_MS = 600000, /* how long consent to a loss of data is valid */
};

struct restart_options {
    int64_t timeout_ms;           /* for the start; 0: use primary_start_timeout */
    char schedule[CLOCK_ISO_MAX]; /* in iso_normalize's format; "": at once */
    bool checked;                 /* first make sure that the server could start again */
    /* Conditions; "" or false: none. */
    char role[LIMIT_NAME];
    char below_version[LIMIT_NAME];
    bool if_pending;
    int64_t postmaster_start_us; /* identifies the server to restart; 0: unknown */
};

enum entry_stage {
    ENTRY_REQUESTED,
    ENTRY_SCHEDULED,
    ENTRY_CHECKING, /* restart: could the server start again? */
    ENTRY_BEGUN,    /* restart: the server has stopped. Switchover: the leader key was free. */
    ENTRY_REFUSED,  /* switchover: this leader is clearing the request */
    ENTRY_COPIED,   /* reinit: the new data is complete */
};

struct journal_entry {
    struct operation record;
    enum entry_stage stage;
    bool inherited;       /* a local operation that an earlier process accepted */
    bool from_leader;     /* reinit: only a copy of the leader fulfills it */
    bool acting;          /* this member carries it out now, and so publishes its progress */
    struct mono deadline; /* record.expires_at, unaffected by changes of the wall clock; 0: none */
    struct mono since;    /* the start of ENTRY_CHECKING, or of signs of failure */
    uint64_t ended;       /* journal.changes when this process set the outcome; else 0 */
    unsigned start_failures, failed_starts; /* reinit: as last seen, and since the copy */
    lsn_t position; /* restart of the last leader: as last seen, while it waits for the key */
    struct restart_options restart;
};

struct journal {
    struct mono now;
    struct wall wall;
    uint64_t changes;          /* counts the changes that are worth storing */
    int64_t failover_revision; /* of /failover, as last seen */
    size_t n, requested;       /* `requested`: the entry of the latest request */
    struct journal_entry entries[JOURNAL_MAX];
};

/* What operations need to know about PostgreSQL beyond the view. The pointers may be NULL. */
struct server_report {
    enum member_state state;
    enum member_role role;
    int version; /* as server_version_num */
    bool pending_restart;
    int64_t postmaster_start_us; /* 0: unknown */
    const char *progress;        /* of a clone */
    const char *ssl_error;       /* why it could not start again */
    bool ssl_checking;           /* ssl_error is older than restart_check_since() */
    const struct alarms *alarms;
};

/* What advances an operation in a cycle. */
struct operation_cycle {
    struct journal *journal;
    struct view *view;
    const struct decision *decision;
    const struct run *run;
    const struct server_report *server;
    struct effects *effects;
};

/* Adds a copy of `record`, in place of one with its ID or, if the journal is full, the oldest. */
struct journal_entry *journal_add(struct journal *journal, const struct operation *record);
/* Adds a pending operation. All members derive the same ID from a `revision` other than 0. */
struct journal_entry *journal_begin(struct journal *journal, enum operation_kind kind,
                                    const char *target, int64_t revision);
/* These return NULL if there is no such entry. */
const struct journal_entry *journal_find(const struct journal *journal, const char *id);
struct journal_entry *journal_at_revision(struct journal *journal, int64_t revision);
const struct journal_entry *journal_pending(const struct journal *journal, enum operation_kind kind,
                                            bool scheduled);
struct journal_entry *journal_edit(struct journal *journal, const struct journal_entry *entry);

void journal_set_phase(struct journal *journal, struct journal_entry *entry, const char *phase,
                       const char *reason);
void journal_count_failure(struct journal *journal, struct journal_entry *entry);
/* `ms` of 0 removes the expiry. */
void journal_expire_in(struct journal *journal, struct journal_entry *entry, int64_t ms);
bool journal_has_expired(const struct journal *journal, const struct journal_entry *entry);
/* The arguments may include the entry's current reason. */
void journal_end(struct journal *journal, struct journal_entry *entry,
                 enum operation_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Returns the alarm's message, or `fallback` if it is not active. */
const char *server_alarm_or(const struct server_report *server, enum alarm_code code,
                            const char *fallback);
