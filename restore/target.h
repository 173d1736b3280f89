#pragma once
/* The recovery target and its parser. Does no I/O. */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lsn.h"

enum target_kind {
    TARGET_LATEST,     /* the end of the archive */
    TARGET_CONSISTENT, /* the end of the latest backup, for a verification */
    TARGET_BACKUP,     /* the end of the named backup */
    TARGET_TIME,
    TARGET_LSN,
    TARGET_NAME,
};

/* The target options as the user wrote them; NULL if absent. */
struct target_args {
    const char *latest, *time, *lsn, *name, *exclusive, *timeline, *backup;
};

struct target {
    enum target_kind kind;
    char text[LIMIT_NAME]; /* the time, LSN or name in the form that PostgreSQL reads */
    struct wall time;
    lsn_t lsn;
    bool exclusive;
    uint32_t timeline;  /* 0: the source cluster's own; see lineage.h */
    const char *backup; /* borrowed; NULL: chosen by the target */
};

/* Parses and validates the target options. Errors: ERR_INVALID. */
enum err_code target_parse(const struct target_args *args, struct target *ret_target,
                           struct err *err);

/* Returns "time", "LSN" or "restore point" for messages; "" for the other kinds of target. */
const char *target_kind_name(const struct target *target);
