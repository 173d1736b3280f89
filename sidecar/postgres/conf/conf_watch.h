#pragma once
/* Notices changes to the configuration files, has the server validate them, records the values that
 * it accepts, and raises setting-ignored for each setting that is not in effect. */
#include "sidecar/postgres/conf/conf_survey.h"
#include "sidecar/postgres/probe/session.h"

struct pg_conf;

/* Returns once the checkpointer has completed an iteration of its main loop, and so has processed
 * any earlier reload. The timeout keeps sessions from piling up behind a checkpointer that is
 * stuck. */
#define WATCH_CHECKPOINT_SQL "SET LOCAL statement_timeout = 2500; CHECKPOINT"

struct conf_watch {
    struct conf_survey *survey; /* the files as last written or compared; NULL: not yet */
    /* Receives the result of conf_compare_with_disk(), and takes ownership of the survey. */
    void (*compared)(struct pg_conf *conf, struct conf_survey *survey);
    struct source *timer;
    struct session *session;
    bool due;             /* the server has not validated the current files */
    bool may_query;       /* limits validation to one query per timer tick */
    struct text errors;   /* errors from the server's last validation, one line each */
    struct text reported; /* all problems, as last logged */
    /* The checkpointer is known to have read a value of synchronous_standby_names. Commits
     * wait for a standby only after it has (S2). */
    bool commits_wait;
    bool confirming; /* a CHECKPOINT that will confirm `commits_wait` is running */
};

void conf_watch_init(struct pg_conf *conf);
void conf_watch_done(struct pg_conf *conf);
/* Takes ownership of `survey`, the latest contents of the files. If changed, they get validated. */
void watch_record_files_read(struct pg_conf *conf, struct conf_survey *survey);
/* Call after a reload was requested. `soon`: validate the files at once, because nothing urgent is
 * in progress. */
void watch_on_reload(struct pg_conf *conf, bool soon);

/* Returns the value that the files on disk give a generated setting; NULL if it is not known. */
const char *watch_written_value(const struct pg_conf *conf, const char *name);
/* True if those files give synchronous_standby_names a value. */
bool watch_names_standbys(const struct pg_conf *conf);
/* True if the checkpointer has read such a value, so that commits will wait (S2). */
bool watch_commits_wait(const struct pg_conf *conf);
void watch_confirm_commits_wait(struct pg_conf *conf);
void watch_reset_commits_wait(struct pg_conf *conf);
