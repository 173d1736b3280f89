#pragma once
/* Makes a standby cluster's archive a source of history for the judge (history.h). It keeps the later
 * histories that restore_command has delivered, and watches which timelines grow. That command fails
 * alike for a missing file and a missing archive, so nothing is forgotten because of a failure.
 *
 * Growth tells a source from a promoted copy: a failover ends the source's former timeline, and the
 * promotion of a copy does not. */
#include "sidecar/core/remote/branches.h"
#include "sidecar/core/view/view.h"

enum {
    SURVEY_HISTORIES_MAX = 64,
    SURVEY_SEGMENTS_MAX = 8, /* the last forks */
};

struct archived_history {
    struct timeline timeline; /* without entries: its number was skipped */
    uint32_t restored;
};

/* Zero it to begin. */
struct archive_survey {
    uint32_t own; /* this member's timeline, when it was last known */
    size_t n;

    bool in_round, hung;      /* `hung`: the last round ended with a command that did not finish */
    struct mono began;        /* 0: never */
    uint32_t next_history;    /* 0: this round has read them */
    unsigned rounds, gap;     /* `gap`: how many more missing histories this round looks past */
    bool lost_newest;         /* the last round did not get the newest history again */
    bool has_branches;        /* they are initialized */
    struct branch_mark found; /* by a promotion's search; tli 0: none */

    /* The dismissed timeline that this server's recovery may aim at, and that of an earlier server. */
    uint32_t misled_by, restarted_for;

    /* The branch that this member has diverged from, and the growth of its own timeline since. */
    struct branch_mark fork;
    struct mono fork_since;
    struct wall fork_since_wall;
    lsn_t grows_from, replayed;
    struct mono replayed_at;

    struct archived_history later[SURVEY_HISTORIES_MAX]; /* ascending */
    struct side_branches branches;
};

struct survey_facts {
    uint64_t segment_size; /* 0: not known */
    struct wall now;
    struct wall last_commit; /* that this member has replayed, by the source's clock */
    /* The newest history in the running server's pg_wal, unless it has WAL of it; else tli 0. */
    const struct timeline *local;
    /* What the last start aimed at, if it had a fork to pass; else tli 0. */
    const struct timeline *aim;
    /* Recovery has replayed all that it got, and asks again for the hidden segment of its timeline. */
    bool asks_for_hidden;
};

void archive_survey_reset(struct archive_survey *survey);
/* A promotion's search has found commits on this branch that no failover explains. */
void archive_survey_note_branch(struct archive_survey *survey, struct branch_mark branch);
/* Takes the result of any fetch, by whichever module. */
void archive_survey_note(struct archive_survey *survey, const struct fetch *fetch);
/* The files that restore_command must not deliver. */
struct hidden_files {
    uint32_t history; /* of a dismissed timeline, because recovery aims at the newest; 0: none */
    /* The earlier timelines' files of the segments with a fork. If recovery cannot get the new
     * timeline's yet, it reads one of these, and does not stop at the fork (XLogFileReadAnyTLI). */
    size_t n_segments;
    struct wal_file segments[SURVEY_SEGMENTS_MAX];
};

/* Once per cycle, after view->pg and view->remote are filled. Sets view->archive. */
struct hidden_files archive_survey_update(struct archive_survey *survey,
                                          const struct survey_facts *facts, struct view *view);

/* The value of view->archive.aim. A host sends histories too, so this needs no archive. */
uint32_t archive_survey_aim(const struct view *view, const struct timeline *local);

/* A running member that follows the remote asks in rounds. A promotion has its own search. */
bool archive_survey_runs(const struct view *view);
/* Returns false if no file is to be fetched now. */
bool archive_survey_next_file(struct archive_survey *survey, const struct view *view,
                              struct fetch_request *ret_request);
void archive_survey_handle_fetch(struct archive_survey *survey, const struct fetch *fetch,
                                 struct mono now);
