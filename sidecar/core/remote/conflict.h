#pragma once
/* A standby leader and its archive disagree about which timeline is the source's. The files cannot
 * tell a failover of the source from the promotion of a copy, so nothing is repaired and no promotion
 * ends until an administrator, a remote primary or the growth of a timeline (archive_survey.h) has. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

enum conflict_kind {
    CONFLICT_NONE,
    CONFLICT_FORKED,       /* a later timeline lacks WAL that this member has replayed */
    CONFLICT_LEFT_GROWS,   /* a timeline that it has left or passed over goes on */
    CONFLICT_ON_DISMISSED, /* it has WAL of a timeline that is dismissed */
    CONFLICT_GAP, /* recovery does not find a later timeline, because a history is missing */
};

struct conflict {
    enum conflict_kind kind;
    uint32_t tli; /* that timeline */
    lsn_t fork;
};

struct conflict conflict_of(const struct view *view);
/* Explains a conflict, with the command for each explanation. */
void conflict_describe(const struct view *view, char ret_text[ALARM_TEXT_MAX]);
void conflict_raise_alarm(struct alarms *alarms, const struct view *view);
/* The standby leader's decision during a conflict. Returns false if there is none. */
bool conflict_decide_wait(const struct view *view, struct decision *decision);

/* The branch that "pgvigilctl dismiss timeline" means by `tli`. Its tli is 0 if there is none. */
struct branch_mark conflict_branch_to_dismiss(const struct view *view, uint32_t tli);
