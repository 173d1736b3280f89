#pragma once
/* Answers pgvigil/upgrade-survey: can this member take part in an upgrade to that version, or in
 * that restore? Only a
 * survey that begins while this process runs is answered, so every answer is recent. */
#include "sidecar/postgres/conf/conf_manager.h"
#include "sidecar/postgres/conf/ssl_check.h"
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/slots/slots.h"
#include "sidecar/postgres/storage/archiver.h"
#include "sidecar/postgres/upgrade/restore_in_place.h"
#include "sidecar/postgres/version.h"

struct upgrade_survey {
    const struct pg_server *server;
    const struct pg_conf *conf;
    const struct archiver *archiver;
    struct ssl_check *ssl;
    const struct slots *slots;

    bool watching;
    struct mono due_since;   /* a survey waits for a check of the SSL files; 0: none does */
    int64_t asked, answered; /* revisions of the key */
    int major;               /* 0: the programs are not asked for */
    enum upgrade_finding finding;
    char detail[UPGRADE_DETAIL_MAX];
    struct installation programs; /* of `major` */
    struct tool_call *tool;
    struct source *work;
    struct database_walk *files;

    bool restores;                   /* the survey is for a restore */
    bool runs_restore;               /* which this member would run */
    struct restore_in_place restore; /* as it was checked */
    struct session *session;
    enum pg_state checked_in; /* the state of the server when that check began */
    char answer[RESTORE_ANSWER_MAX];

    struct text member_slots; /* just before the stop, separated by commas */
};

void upgrade_survey_update(struct upgrade_survey *survey, struct view *view);
void upgrade_survey_done(struct upgrade_survey *survey);
