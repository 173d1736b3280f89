#pragma once
/* Records the parameters that PostgreSQL starts with, and falls back to those that the error of a failed start
 * implicates.
 * Raises start-failed and config-rejected. It only changes what is written; the rules decide when
 * to start. For struct postgres and its steps. */
#include "loop/loop.h"
#include "settings/parameters.h"
#include "json/json.h"

struct postgres;

struct fallback {
    json_t *saved;    /* see conf_saved.h; NULL until the data directory has been inspected */
    json_t *on_disk;  /* what was last written of it */
    json_t *attempt;  /* the wanted parameters at the start that has not succeeded yet */
    bool substituted; /* that start used the fallback */
    bool reconciled;  /* `saved` has been checked against a running server */
    bool inherited;   /* `saved` was just loaded; whether the server still runs is not known */
    bool failed;      /* a start has failed, and the guard may still report why */
    bool due;         /* the next start uses something that has not been tried */
    struct source *patience;
    struct source *saving;
    struct mono save_after;
};

void fallback_begin(struct postgres *postgres);
void fallback_end(struct postgres *postgres);
/* The result of conf_saved_read(), borrowed; may be NULL. */
void fallback_loaded(struct postgres *postgres, json_t *saved);
/* Replaces `parameters` while the fallback is in use. */
void fallback_apply(const struct postgres *postgres, const struct parameter_node *node,
                    struct parameters *parameters);

void fallback_starting(struct postgres *postgres);
void fallback_start_failed(struct postgres *postgres);
/* After a requested shutdown the wanted parameters are tried again: a missing file may exist now. */
void fallback_stopped(struct postgres *postgres);
void fallback_guard_changed(struct postgres *postgres);
void fallback_probed(struct postgres *postgres);
void fallback_update_alarm(struct postgres *postgres);
/* A tool that runs the server in single-user mode has failed with `output`. True: write the files
 * again and retry. */
bool fallback_after_recovery(struct postgres *postgres, const char *output);
