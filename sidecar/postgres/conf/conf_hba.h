#pragma once
/* Has the server validate pg_hba.conf and pg_ident.conf after each change, and restores the last
 * valid pair if it finds an error: a reload ignores an invalid file, but a start does not. The
 * check uses a new connection, so it also detects rules that lock us out. Raises hba-rejected. */
#include "sidecar/postgres/conf/conf_render.h"
#include "sidecar/postgres/probe/session.h"

struct pg_conf;

struct hba_check {
    struct session *session;
    bool verified;  /* the files on disk have been checked */
    bool rejected;  /* the saved files are written instead of the configured ones */
    bool suspected; /* rejected as a precaution, after a start failed for an unknown reason */
    bool untried;   /* the settings have changed since the files were written */
    struct mono not_before;
};

void hba_check_init(struct pg_conf *conf);
void hba_check_done(struct pg_conf *conf);
/* Puts the last valid pg_hba.conf and pg_ident.conf into `files`, if the new ones were rejected. */
void hba_apply_fallback(const struct pg_conf *conf, struct conf_files *files);
/* Call before `files` are written. Flags a changed pg_hba.conf or pg_ident.conf as unvalidated. */
void hba_before_write(struct pg_conf *conf, const struct conf_files *files);
/* Ends the fallback, so that the configured files are written and validated again. */
void hba_retry_configured_files(struct pg_conf *conf);
/* Handles a failed start. True if the next will use the last valid pg_hba.conf and
 * pg_ident.conf. */
bool hba_start_failed(struct pg_conf *conf, const char *reason);
void hba_on_probe_result(struct pg_conf *conf);
