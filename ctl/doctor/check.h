#pragma once
/* Types and helpers shared by the checks. A check only reads the collected state (doctor.h). */
#include "ctl/doctor/doctor.h"

/* A check's status is the highest of its findings. */
enum level { LEVEL_SKIPPED, LEVEL_OK, LEVEL_UNKNOWN, LEVEL_WARNING, LEVEL_CRITICAL };
extern const char *const level_names[];

struct check {
    const json_t *survey;
    const json_t *members;
    const json_t *primary; /* NULL unless exactly one member that answers is a running primary */
    enum level level;
    json_t *findings;
    json_t *advice;      /* a string that leaves the status alone; NULL: none */
    struct text summary; /* shown if there is no finding */
};

struct finding {
    enum level level;
    const char *code;
    const char *member; /* NULL: the whole cluster */
    const char *remedy;
};

void check_add_finding(struct check *check, struct finding finding, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Marks the check as not applicable to this cluster. */
void check_skip(struct check *check, const char *why);
/* These test that a member answered, runs PostgreSQL or reported details. Each adds an "unknown"
 * finding when it returns false or NULL. */
bool check_require_response(struct check *check, const json_t *member);
bool check_require_running(struct check *check, const json_t *member);
const json_t *check_require_details(struct check *check, const json_t *member);
const json_t *check_require_primary_details(struct check *check);
/* The same for a recent measurement of its storage. A disk that hangs leaves the last one in place. */
const json_t *check_require_measurement(struct check *check, const json_t *member);

const char *name_of(const json_t *member);
const char *reason_of(const json_t *member);
bool is_running(const json_t *member);
bool is_standby_leader(const json_t *member);
bool is_primary(const json_t *member);
/* The primary is the only member, and the only configured voter. */
bool is_single_instance(const struct check *check);

/* Only a member knows why it is down, or does not stream or replay, so no check chooses a remedy for
 * that. These write the member's own to `to`. If it has neither an alarm nor a reason that names a
 * command, the first returns NULL, and the second quotes the reason. */
const char *remedy_named_by(const json_t *member, struct text *to);
const char *remedy_of_waiting(const json_t *member, struct text *to);

json_t *printable(const char *text);

enum { SIZE_TEXT_MAX = 24 };
const char *size_text(int64_t bytes, char buffer[SIZE_TEXT_MAX]);

typedef void check_fn(struct check *check);
check_fn check_members, check_leader, check_pause, check_pending_restart; /* check_members.c */
check_fn check_controller;                                                /* check_controller.c */
check_fn check_quorum;                                                    /* check_quorum.c */
check_fn check_sync_standby, check_lag;                                   /* check_replication.c */
check_fn check_disk, check_archive, check_slots;                          /* check_storage.c */
check_fn check_backup;                                                    /* check_backup.c */
check_fn check_installation;                                              /* check_installation.c */
check_fn check_certificates;                                              /* check_certificates.c */
check_fn check_client_tls;                                                /* check_client_tls.c */
check_fn check_other_alarms;                                              /* check_alarms.c */
/* Adds the active alarms that belong to the check `id`. */
void check_add_alarms(struct check *check, const char *id);
/* Adds the members' pg_hba lines that trust a superuser (check_trust.c). */
void check_add_trust_lines(struct check *check);
/* Adds the differences between the members' files (check_drift.c). */
void check_add_drift(struct check *check);
