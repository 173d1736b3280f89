#pragma once
/* Notices changes to the configuration files, has the server validate them, records the values that it accepts,
 * and raises setting-ignored for each setting that is not in effect. */
#include "sidecar/postgres/conf/conf_survey.h"
#include "sidecar/postgres/probe/session.h"

struct postgres;

/* Returns once the checkpointer has gone round its loop, and so has processed an earlier reload. The timeout keeps
 * sessions from piling up behind a checkpointer that is stuck. */
#define WATCH_CHECKPOINT_SQL "SET LOCAL statement_timeout = 2500; CHECKPOINT"

struct conf_watch {
    struct conf_survey *survey; /* of the last write or comparison; NULL: none yet */
    /* conf_compare() reports here. Takes the survey. */
    void (*compared)(struct postgres *postgres, struct conf_survey *survey);
    struct source *timer;
    struct session *session;
    bool due;             /* the server has not validated the files as they are */
    bool ticked;          /* it is asked at most once for each tick of the timer */
    struct text errors;   /* from its last validation, one line each */
    struct text reported; /* all problems, as last logged */
    /* S2: commits wait only if the checkpointer has read the placeholder. It is known to have done so. */
    bool commits_wait;
    bool confirming; /* a checkpoint that would show it is under way */
};

void watch_begin(struct postgres *postgres);
void watch_end(struct postgres *postgres);
/* Takes the survey. */
void watch_surveyed(struct postgres *postgres, struct conf_survey *survey);
/* The server has been told to reload them. `soon`: nothing urgent is under way. */
void watch_reloaded(struct postgres *postgres, bool soon);
