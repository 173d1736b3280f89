#pragma once
/* Attributes PostgreSQL's configuration errors to the setting or file that caused them, so that the
 * next write omits it. */
#include <libpq-fe.h>

#include "settings/parameters.h"
#include "sidecar/postgres/conf/conf_render.h"

struct pg_conf;

struct conf_rejects {
    json_t *ours; /* our rejected parameters: name to replacement value, or to null if omitted */
    struct conf_evidence users;
};

/* Selects the pg_file_settings columns that reject_settings_from_rows() needs; the caller adds
 * FROM. */
#define REJECT_ROWS_SQL                                                                            \
    "SELECT sourcefile, sourceline, lower(name), setting, error,"                                  \
    " CASE WHEN sourcefile = current_setting('config_file') THEN 'ours'"                           \
    " WHEN sourcefile LIKE '%/postgresql.auto.conf' THEN 'auto' ELSE 'base' END"
enum reject_column { ROW_FILE, ROW_LINE, ROW_NAME, ROW_VALUE, ROW_ERROR, ROW_OWNER, ROW_COLUMNS };

void conf_rejects_init(struct conf_rejects *rejects);
void conf_rejects_done(struct conf_rejects *rejects);
/* Forgets the rejections of our parameters, so that they are tried again. With `users_too`, also
 * those in the user's files. */
void reject_clear_rejections(struct pg_conf *conf, bool users_too);

/* Parses the output of a postgres process that refused the configuration files. True if it found
 * something new to omit. */
bool reject_settings_from_output(struct pg_conf *conf, const char *output);
/* Records the errors in rows of pg_file_settings. True if one keeps a reload from taking effect. */
bool reject_settings_from_rows(struct pg_conf *conf, const PGresult *rows);

/* Returns the parameter values that PostgreSQL last found valid, by name; borrowed, may be NULL. */
const json_t *reject_last_valid_values(const struct pg_conf *conf);
void reject_replace_parameters(const struct pg_conf *conf, struct parameters *parameters);
void reject_get_user_file_errors(const struct pg_conf *conf, struct conf_evidence *ret_evidence);
