#include "sidecar/postgres/conf/conf_reject.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/conf/conf_internal.h"
#include "sidecar/postgres/conf/conf_survey.h"

void conf_rejects_init(struct conf_rejects *rejects)
{
    *rejects = (struct conf_rejects){ .ours = json_object(), .users.rejected = json_object() };
}

void conf_rejects_done(struct conf_rejects *rejects)
{
    json_decref(rejects->ours);
    json_decref(rejects->users.rejected);
}

void reject_clear_rejections(struct pg_conf *conf, bool users_too)
{
    json_object_clear(conf->rejects.ours);
    conf->checked = false;
    if (!users_too)
        return;
    json_object_clear(conf->rejects.users.rejected);
    conf->rejects.users.blocked[0] = '\0';
}

/* ---- attribution: each function returns true if it has recorded a new rejection ---- */

static bool reject_own_parameter(struct pg_conf *conf, const char *name, bool unknown)
{
    struct parameters parameters;
    conf_parameters(conf, !conf->role.standby, &parameters);
    const char *value = parameters_get(&parameters, name);
    const char *last = json_string_at(reject_last_valid_values(conf), name);
    bool found = value != NULL;
    if (found)
        json_object_set_new(conf->rejects.ours, name,
                            !unknown && last != NULL && strcmp(last, value) != 0 ? json_string(last)
                                                                                 : json_null());
    parameters_done(&parameters);
    return found;
}

static bool reject_user_setting(struct pg_conf *conf, const char *name, const char *value)
{
    json_t *rejected = conf->rejects.users.rejected;
    auto_free char *key = value != NULL ? conf_setting_key(name, value) : mem_strdup(name);
    return json_object_get(rejected, key) == NULL &&
           json_object_set_new_nocheck(rejected, key, json_true()) == 0;
}

static bool reject_scanned_setting(struct pg_conf *conf, const struct conf_scan *scan,
                                   const char *name)
{
    for (size_t i = scan->n; i > 0; i--)
        if (strcmp(scan->entry[i - 1].name, name) == 0 &&
            reject_user_setting(conf, name, scan->entry[i - 1].value))
            return true;
    return false;
}

/* Records an error in the base file that our own parser cannot confirm. It applies until that file
 * changes. */
static bool reject_base_file(struct pg_conf *conf, const char *message, size_t len)
{
    struct conf_evidence *users = &conf->rejects.users;
    const struct conf_survey *survey = conf->watch.survey;
    if (survey == NULL ||
        (users->blocked[0] != '\0' && users->blocked_digest == survey->base_digest))
        return false;
    (void)snprintf(users->blocked, sizeof(users->blocked), "%.*s", (int)len, message);
    users->blocked_digest = survey->base_digest;
    return true;
}

/* Rejects the value of `name` in the file that sets it last, the only one that PostgreSQL
 * checks. */
static bool reject_invalid_value(struct pg_conf *conf, const char *name)
{
    const struct conf_survey *survey = conf->watch.survey;
    const json_t *last_base = json_object_get(conf->fallback.saved, "base");
    const char *last = json_string_at(last_base, name);
    return (survey != NULL && reject_scanned_setting(conf, &survey->auto_scan, name)) ||
           reject_own_parameter(conf, name, false) ||
           (survey != NULL && reject_scanned_setting(conf, &survey->base, name)) ||
           (last != NULL && reject_user_setting(conf, name, last));
}

static bool reject_unknown_parameter(struct pg_conf *conf, const char *name)
{
    const struct conf_survey *survey = conf->watch.survey;
    bool found = reject_user_setting(conf, name, NULL);
    if (reject_own_parameter(conf, name, true))
        return true;
    if (found || survey == NULL)
        return found;
    char message[LIMIT_REASON]; /* the name is in a file that only PostgreSQL can read */
    (void)snprintf(message, sizeof(message), "an included file: unrecognized parameter %s", name);
    return reject_base_file(conf, message, strlen(message));
}

static bool reject_file_error(struct pg_conf *conf, const char *line)
{
    static const char *const errors[] = { "syntax error in file",
                                          "could not open configuration",
                                          "could not stat file",
                                          "empty configuration",
                                          "configuration file recursion",
                                          "input in flex scanner",
                                          NULL };
    for (const char *const *error = errors; *error != NULL; error++) {
        const char *at = strstr(line, *error);
        const char *token = at != NULL ? strstr(at, ", near ") : NULL; /* may be part of a secret */
        if (at != NULL)
            return reject_base_file(conf, at, token != NULL ? (size_t)(token - at) : strlen(at));
    }
    return false;
}

/* Rejects the parameter or file that one error line names, such as 'invalid value for parameter
 * "x": …' or 'unrecognized configuration parameter "x" in file …'. True if that is new. */
static bool reject_from_error_line(struct pg_conf *conf, char *line, json_t *seen)
{
    static const char key[] = "parameter \"";
    char *name = strstr(line, key);
    if (name == NULL)
        return reject_file_error(conf, line);
    bool unknown = strstr(line, "unrecognized configuration parameter") != NULL;
    name += strlen(key);
    name[strcspn(name, "\"")] = '\0';
    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (name[0] == '\0' || json_object_get(seen, name) != NULL)
        return false;
    json_object_set_new_nocheck(seen, name, json_true());
    return unknown ? reject_unknown_parameter(conf, name) : reject_invalid_value(conf, name);
}

bool reject_settings_from_output(struct pg_conf *conf, const char *output)
{
    auto_json json_t *seen = json_object();
    bool more = false;
    while (*output != '\0') {
        size_t len = strcspn(output, "\n");
        auto_free char *line = mem_strndup(output, len);
        more |= reject_from_error_line(conf, line, seen);
        output += len + (output[len] == '\n');
    }
    return more;
}

/* Records the error in one pg_file_settings row. False if the other settings apply despite it. */
static bool reject_from_row(struct pg_conf *conf, const PGresult *rows, int row, json_t *seen)
{
    const char *name = PQgetvalue(rows, row, ROW_NAME), *error = PQgetvalue(rows, row, ROW_ERROR);
    const char *owner = PQgetvalue(rows, row, ROW_OWNER);
    if (error[0] == '\0' || text_starts_with(error, "parameter "))
        return false;
    if (json_object_get(seen, name) != NULL)
        return true;
    if (strcmp(error, "setting could not be applied") == 0)
        return strcmp(name, "synchronous_standby_names") == 0 && reject_invalid_value(conf, name);
    if (name[0] != '\0') {
        json_object_set_new_nocheck(seen, name, json_true());
        (void)reject_unknown_parameter(conf, name);
    } else if (strcmp(owner, "base") == 0 ||
               (strcmp(owner, "ours") == 0 && strcmp(error, "syntax error") != 0)) {
        auto_text struct text message =
            text_newf(LIMIT_REASON, "%s line %s: %s", PQgetvalue(rows, row, ROW_FILE),
                      PQgetvalue(rows, row, ROW_LINE), error);
        (void)reject_base_file(conf, text_str(&message), message.len);
    }
    return true;
}

bool reject_settings_from_rows(struct pg_conf *conf, const PGresult *rows)
{
    auto_json json_t *seen = json_object();
    bool blocked = false;
    for (int row = 0; PQnfields(rows) >= ROW_COLUMNS && row < PQntuples(rows); row++)
        blocked |= reject_from_row(conf, rows, row, seen);
    return blocked;
}
