#pragma once
/* Decides what to do about permanent slots, and about member slots on a standby. No I/O;
 * slot_upkeep.h runs the tasks. The leader creates and drops its member slots in a plan step
 * (slots.h). */
#include "cluster/status.h"
#include "settings/slots.h"
#include "sidecar/core/upkeep/upkeep.h"
#include "sidecar/postgres/slots/slots.h"

struct slot_input {
    const struct view *view;
    const struct pg_facts *facts;
    const struct slot_specs *specs;
    const json_t *entries;             /* the raw setting `slots`, including invalid entries */
    const json_t *ignored;             /* ignore_slots */
    const struct status *status;       /* slot LSNs from /status, perhaps a former leader's */
    const struct status *seen;         /* logical slots that this primary has had */
    const struct status *announced;    /* logical slots that it is about to create */
    const struct status *acknowledged; /* the members' positions in failsafe mode; may be NULL */
    const struct slots *members;
    const struct slots *managed; /* local slots that are or were in the `slots` setting */
    int64_t ttl_s;               /* member_slots_ttl */
    bool queryable;              /* `facts` are current */
    bool use_slots;
    bool leader_is_standby; /* the leader stays in recovery, as in a standby cluster */
    bool wal_logical;       /* the configured wal_level allows logical slots */
    /* `specs` is the current content of /config, not a default or a saved copy. */
    bool config_known;
    bool await_clones; /* a new logical slot may still wait for members that are being cloned */
};

enum slot_action {
    SLOT_CREATE,
    SLOT_DROP,
    SLOT_ADVANCE,
    SLOT_ENABLE_FAILOVER, /* primary: set `failover` */
    SLOT_SEED,            /* standby: make PostgreSQL synchronize a slot that is missing here */
    SLOT_SETTLE_SPARE,    /* drop a slot's spare, after restoring the slot if it is missing */
    SLOT_WAKE_SYNC,       /* standby: wake the slot sync worker, which is behind */
    SLOT_COPY,            /* standby: copy the leader's state file, with a restart */
    SLOT_REMOVE_FILES,    /* standby: remove a slot that SQL cannot drop, with a restart */
    SLOT_RAISE_ALARM,     /* raise an alarm; manual intervention is required */
};

struct slot_task {
    enum slot_action action;
    struct slot_spec slot;
    bool permanent;     /* a failure raises an alarm */
    bool trial;         /* SLOT_CREATE: only find out whether the slot can be created */
    lsn_t lsn;          /* SLOT_ADVANCE: the target; SLOT_WAKE_SYNC: the slot's current LSN */
    size_t room;        /* SLOT_WAKE_SYNC: the free slots that a synchronization may need */
    const char *why;    /* reason for a drop or an alarm; a static string */
    const char *keeper; /* for an alarm: the member that has a usable copy, or NULL; in the view */
};

/* The caller frees `item`. A zero-initialized struct is an empty list. */
struct slot_tasks {
    size_t n, capacity;
    struct slot_task *item;
};

enum task_role slots_task_role(const struct slot_input *input);

/* Replaces `tasks` with the slot changes that are needed on this member. */
void slot_rules_plan(const struct slot_input *input, struct slot_tasks *tasks);

/* The parameters that this member needs whenever it is a standby. */
struct slot_parameters {
    bool feedback; /* hot_standby_feedback */
    bool sync;     /* sync_replication_slots, where the server has it */
};
struct slot_parameters slot_rules_parameters(const struct slot_input *input);

/* Replaces the content of `status` with the slot data that a leader publishes in /status. Does not
 * set optime. */
void slot_rules_build_status(const struct slot_input *input, struct status *status);

/* The name of the copy that a standby keeps of its own slot while PostgreSQL's synchronization
 * replaces that. */
const char *slot_spare_name(const char *slot, char ret_name[LIMIT_NAME]);

/* The declaration of this name that applies to this cluster, or NULL. */
const struct slot_spec *slot_find_declaration(const struct slot_input *input, const char *name);
/* True if the slot has the declared type, database and plugin. */
bool slot_matches_declaration(const struct slot_spec *spec, const struct pg_slot_fact *slot);
/* True for a logical slot that a consumer can read from. Accepts NULL. */
bool slot_can_decode(const struct pg_slot_fact *slot);
bool slot_fact_is_ignored(const struct slot_input *input, const struct pg_slot_fact *slot);
