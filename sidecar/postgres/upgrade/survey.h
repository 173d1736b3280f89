#pragma once
/* Answers pgvigil/upgrade-survey: can this member take part in an upgrade to that version? Only a
 * survey that begins while this process runs is answered, so every answer is recent. */
#include "sidecar/postgres/conf/pg_conf.h"
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/storage/archiver.h"
#include "sidecar/postgres/version.h"

struct upgrade_survey {
    const struct pg_server *server;
    const struct pg_conf *conf;
    const struct archiver *archiver;

    bool watching;
    int64_t asked, answered; /* revisions of the key */
    int major;               /* 0: the programs are not asked for */
    enum upgrade_finding finding;
    struct installation programs; /* of `major` */
    struct tool_call *tool;
    struct source *work;

    /* The logical slots that had no consumer just before the stop, one per line. */
    struct text idle_slots;
};

void upgrade_survey_update(struct upgrade_survey *survey, struct view *view);
void upgrade_survey_done(struct upgrade_survey *survey);
