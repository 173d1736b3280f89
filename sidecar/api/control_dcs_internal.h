#pragma once
/* Declarations shared by the operations that write to etcd. */
#include "base/clock.h"
#include "sidecar/api/control_dcs.h"
#include "sidecar/api/leading_survey.h"

enum {
    POLL_MS = 50,          /* interval at which a waiting operation checks again */
    PEER_TIMEOUT_MS = 2000 /* for a candidate's response */
};

#define DCS_OP_OPTIONS ((struct etcd_options){ .timeout_ms = 5000, .endpoint = ETCD_ANY })

struct dcs_op;
/* Called when a write ends. `applied` is false if the request or its comparison failed. */
typedef void dcs_op_written_fn(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied);

/* One control request in progress. Each kind uses only some of the fields. */
struct dcs_op {
    struct control_dcs *dcs;
    struct dcs_op *next;
    struct api_pending *pending;
    enum api_control_kind kind;
    struct etcd_call *call;
    const char *write_name; /* of the write in progress */
    char *write_value;
    int64_t leader_revision; /* the create revision of the leader key that a write requires */
    int64_t holder_revision; /* if that is 0, also this mod revision of the holder record */
    int64_t values_revision; /* the mod revision of pgvigil/values that a write requires */
    dcs_op_written_fn *written;
    struct source *timer;
    struct mono until;
    struct mono surveyed_at;

    json_t *body;            /* PATCH, PUT: the request body */
    json_t *value;           /* PATCH, PUT: the value to write */
    int64_t config_revision; /* PATCH: that of the /config for which the body was made */

    int64_t upgrade_revision, survey_revision; /* of an upgrade's keys */

    int64_t replaces_ms;    /* identifies the request in the record that is replaced */
    struct upgrade request; /* of an upgrade or a restore */

    /* switchover and failover */
    bool failover, async, accepts_slot_loss, accepts_delay;
    char candidate[LIMIT_NAME]; /* also the member to remove */
    char leader[LIMIT_NAME];    /* as named in the request */
    char id[OPERATION_ID_MAX];
    char schedule[CLOCK_ISO_MAX];
    struct candidate_query {
        struct dcs_op *op;
        struct http_call *call;
        char name[LIMIT_NAME];
    } asked[LIMIT_MEMBERS];
    size_t n_asked;
    size_t n_answered;
    bool has_good_candidate;  /* at least one candidate can be promoted */
    bool leader_stalled;      /* the old leader was seen stalled during the wait */
    struct text objections;   /* why the other candidates cannot be promoted */
    int64_t request_revision; /* of the write of /failover */
    /* a failover to a member that /failsafe excludes (L6) */
    struct leading_survey *survey;
    struct names listed;
    int64_t failsafe_revision; /* at which it had those members; 0: the candidate is not excluded */
};

struct control_dcs {
    struct control_dcs_spec spec;
    struct dcs_op *ops;
    struct overview *overview;
};

/* Creates an operation and adds it to the list of operations in progress. */
struct dcs_op *dcs_op_new(struct control_dcs *control, const struct api_control_request *request,
                          struct api_pending *pending);
/* Sends the reply and frees the operation. */
void dcs_op_end(struct dcs_op *op, int status, const char *text);
void dcs_op_end_operation(struct dcs_op *op, const struct operation *record, int status,
                          const char *text);
void dcs_op_endf(struct dcs_op *op, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Writes a key if it is at `mod_revision`. A successful write enters the cached cluster state and
 * requests a cycle. `name` is static and has no prefix. */
void dcs_op_write(struct dcs_op *op, const char *name, const char *value, int64_t mod_revision,
                  dcs_op_written_fn *written);
void control_dcs_notify_changed(struct control_dcs *control);

/* control_config.c, control_dismiss.c, control_member.c, control_switchover.c */
api_op_fn control_config_patch;
api_op_fn control_config_put;
api_op_fn control_dismiss;
api_op_fn control_member_remove;
api_op_fn control_switchover;
api_op_fn control_switchover_cancel;
api_op_fn control_upgrade;
api_op_fn control_restore;

/* control_upgrade.c, for both of these */
const struct view *dcs_op_view(const struct dcs_op *op);
/* Gives the request its time, its ID and its consents. `id` and `accept` may be NULL. */
enum err_code control_upgrade_complete(struct upgrade *request, const char *id,
                                       const json_t *accept, struct err *err);
/* Asks the members `question`, judges op->request, and records it unless the body is a check. */
void control_upgrade_submit(struct dcs_op *op, const char *question);
