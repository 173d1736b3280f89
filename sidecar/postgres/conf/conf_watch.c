#include "sidecar/postgres/conf/conf_watch.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/platform.h"
#include "cluster/alarm_summary.h"
#include "sidecar/postgres/conf/conf_internal.h"

enum { TICK_MS = 4000, TICK_SLACK_MS = 1000, SOON_MS = 50, QUERY_MS = 3000 };

/* Reading pg_file_settings sets pending_restart, which tells a valid value from an invalid one. */
static const char validate_sql[] =
    "SELECT count(*) FROM pg_file_settings; " REJECT_ROWS_SQL
    ", lower(name) IN (SELECT lower(name) FROM pg_settings WHERE pending_restart)"
    " FROM pg_file_settings ORDER BY seqno";
enum { ROW_PENDING = ROW_COLUMNS };

/* Appends the warnings on postgresql.parameters without the values, since alarms are public. */
static void add_warnings_without_values(struct text *to, const char *lines)
{
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");
        const char *value = memmem(lines, len, ", not ", strlen(", not "));
        if (text_starts_with(lines, "postgresql.parameters: "))
            text_addf(to, "%.*s\n", (int)(value != NULL ? (size_t)(value - lines) : len), lines);
        lines += len + (lines[len] == '\n');
    }
}

static void add_auto_conf_overrides(struct text *to, const struct pg_conf *conf,
                                    const struct parameters *parameters)
{
    const struct conf_survey *survey = conf->watch.survey;
    for (size_t i = 0; i < survey->auto_scan.n; i++) {
        const struct conf_entry *entry = &survey->auto_scan.entry[i];
        const struct conf_entry *ours = conf_scan_find(&survey->ours, entry->name);
        bool unused = conf_is_recovery_setting(entry->name) && !conf->role.standby;
        if (ours == NULL || unused || conf_scan_find(&survey->auto_scan, entry->name) != entry ||
            strcmp(ours->value, entry->value) == 0 ||
            (ours->value[0] == '\0' && strcmp(entry->name, "synchronous_standby_names") == 0))
            continue;
        bool overridden = false;
        for (size_t j = 0; j < parameters->n; j++)
            overridden |= parameters->item[j].command_line &&
                          strcmp(parameters->item[j].name, entry->name) == 0;
        text_addf(to, "%s line %u: %s %s the cluster's value\n", entry->file, entry->line,
                  entry->name, overridden ? "cannot override" : "overrides");
    }
}

static void update_alarm(struct pg_conf *conf)
{
    struct conf_watch *watch = &conf->watch;
    auto_text struct text problems = text_new(LIMIT_FILE), message = text_new(ALARM_TEXT_MAX - 1);
    struct parameters parameters;
    const char *name;
    json_t *replacement;
    conf_parameters(conf, !conf->role.standby, &parameters);
    text_add(&problems, text_str(&watch->survey->problems));
    text_add(&problems, text_str(&watch->errors));
    add_auto_conf_overrides(&problems, conf, &parameters);
    parameters_done(&parameters);
    json_object_foreach (conf->rejects.ours, name, replacement)
        text_addf(&problems, "postgresql.parameters: %s: rejected by PostgreSQL (%s)\n", name,
                  json_is_null(replacement) ? "skipped" : "keeping the last valid value");
    if (strcmp(text_str(&problems), text_str(&watch->reported)) != 0)
        log_warn_lines("configuration", text_str(&problems));
    text_clear(&watch->reported);
    text_add(&watch->reported, text_str(&problems));
    if (pg_server_version(conf->server) != 0)
        add_warnings_without_values(&problems, text_str(conf->warned));
    alarm_summarize(
        &message, text_str(&problems),
        platform_is_kubernetes()
            ? "Correct the Helm value postgresql.parameters, or correct the line in the file and "
              "run SELECT pg_reload_conf()"
            : "Correct or delete the line in the file, and run SELECT pg_reload_conf(); change "
              "postgresql.parameters with \"pgvigilctl edit-config\" or in the member's own file");
    alarm_raise(conf->server->alarms, ALARM_SETTING_IGNORED, "%s", text_str(&message));
}

/* Records the row's value in `to`. If it has an `error`, records the last valid value from `former`
 * instead. */
static void record_value(json_t *to, const json_t *former, const PGresult *rows, int row,
                         bool error)
{
    const char *name = PQgetvalue(rows, row, ROW_NAME);
    if (strcmp(name, "primary_conninfo") == 0) /* may contain a password */
        return;
    json_object_set_new(to, name,
                        error ? json_incref(json_object_get(former, name))
                              : json_string(PQgetvalue(rows, row, ROW_VALUE)));
}

static void record_valid_settings(struct pg_conf *conf, const PGresult *rows)
{
    json_t *saved = conf->fallback.saved;
    auto_json json_t *accepted = json_object(), *base = json_object();
    for (int row = 0; row < PQntuples(rows); row++) {
        const char *name = PQgetvalue(rows, row, ROW_NAME);
        const char *owner = PQgetvalue(rows, row, ROW_OWNER);
        bool error = !PQgetisnull(rows, row, ROW_ERROR) &&
                     strcmp(PQgetvalue(rows, row, ROW_PENDING), "t") != 0;
        if (name[0] == '\0')
            continue;
        if (error)
            text_addf(&conf->watch.errors, "%s line %s: invalid value for %s (not applied)\n",
                      PQgetvalue(rows, row, ROW_FILE), PQgetvalue(rows, row, ROW_LINE), name);
        if (strcmp(owner, "base") == 0)
            record_value(base, json_object_get(saved, "base"), rows, row, error);
        else if (strcmp(owner, "ours") == 0 &&
                 parameters_find(conf->server->settings->parameters, name) != NULL)
            record_value(accepted, reject_last_valid_values(conf), rows, row, error);
    }
    revert_note_reload(json_object_get(saved, "parameters"), json_object_get(saved, "accepted"),
                       accepted);
    json_object_set(saved, "accepted", accepted);
    if (conf->watch.survey->copy == NULL && !conf->files_differ)
        json_object_set(saved, "base", base);
    probe_run_now(conf->server->probe); /* the next probe round saves the valid values */
}

static void on_validated(void *arg, const struct session_answer *answer)
{
    struct pg_conf *conf = arg;
    struct conf_watch *watch = &conf->watch;
    bool complete = answer->code == ERR_OK && PQnfields(answer->result) > ROW_PENDING;
    if (complete && !watch->due && !conf->writing) { /* else the files may have changed meanwhile */
        text_clear(&watch->errors);
        watch->due = reject_settings_from_rows(conf, answer->result);
        if (watch->due)
            conf_compare_with_disk(conf);
        else
            record_valid_settings(conf, answer->result);
        update_alarm(conf);
    } else {
        watch->due = true;
    }
    session_close(watch->session);
}

static void on_checkpointed(void *arg, const struct session_answer *answer)
{
    struct conf_watch *watch = &((struct pg_conf *)arg)->watch;
    watch->commits_wait |= watch->confirming && answer->code == ERR_OK;
    watch->confirming = false;
    session_close(watch->session);
}

bool watch_names_standbys(const struct pg_conf *conf)
{
    const char *value = watch_written_value(conf, "synchronous_standby_names");
    struct names names;
    int any;
    return value != NULL && sync_names_parse(value, &names, &any) != SYNC_NAMES_EMPTY;
}

bool watch_commits_wait(const struct pg_conf *conf)
{
    return conf->watch.commits_wait;
}

void watch_confirm_commits_wait(struct pg_conf *conf)
{
    conf->watch.commits_wait = true;
}

void watch_reset_commits_wait(struct pg_conf *conf)
{
    conf->watch.commits_wait = conf->watch.confirming = false;
}

/* Checks the files for changes. On a standby with synchronous_standby_names, also confirms that the
 * checkpointer has read that value, so that a promotion need not wait. */
static void on_tick(void *arg)
{
    struct pg_conf *conf = arg;
    struct conf_watch *watch = &conf->watch;
    const struct probe_state *probe = probe_state(conf->server->probe);
    source_arm_with_slack(watch->timer, TICK_MS, TICK_SLACK_MS);
    watch->may_query = true;
    conf_compare_user_files(conf);
    if (!probe->queryable || conf->writing)
        return;
    /* Only the control file shows that the primary has lowered its value too, or that a pause at the
     * same position has a new cause. */
    if (!conf->found->control_known || probe->facts.paused ||
        (probe->view.in_recovery && conf_follows_primary_minimum(conf)))
        datadir_refresh(conf->scan);
    if (probe->view.primary.sync_names == SYNC_NAMES_EMPTY || !probe->view.in_recovery) {
        watch_reset_commits_wait(conf);
    } else if (!watch->commits_wait && !watch->due && !session_busy(watch->session) &&
               conf->server->state == PG_UP) {
        watch->confirming = true;
        session_run(watch->session, WATCH_CHECKPOINT_SQL, QUERY_MS, on_checkpointed, conf);
    }
}

void watch_record_files_read(struct pg_conf *conf, struct conf_survey *survey)
{
    struct conf_watch *watch = &conf->watch;
    if (watch->survey == NULL || watch->survey->digest != survey->digest) {
        conf->checked = false;
        watch->due = true;
    }
    conf_survey_free(watch->survey);
    watch->survey = survey;
    bool names_standbys = watch_names_standbys(conf);
    if (survey->moment != CONF_RUNNING || !names_standbys || survey->auto_differs ||
        survey->edited.len > 0)
        watch_reset_commits_wait(conf);
    if (survey->moment != CONF_RUNNING) {
        watch->commits_wait = names_standbys;
        watch->due = true;
        text_clear(&watch->errors);
    }
    if (survey->moment != CONF_RUNNING || !conf->writing) /* do not delay a failover */
        update_alarm(conf);
}

static void on_compared(struct pg_conf *conf, struct conf_survey *survey)
{
    struct conf_watch *watch = &conf->watch;
    watch_record_files_read(conf, survey);
    if (!watch->due || conf->server->state != PG_UP || conf->fallback.saved == NULL ||
        session_busy(watch->session) || !watch->may_query)
        return;
    watch->due = watch->may_query = false;
    session_run(watch->session, validate_sql, QUERY_MS, on_validated, conf);
}

void watch_on_reload(struct pg_conf *conf, bool soon)
{
    conf->watch.due = true;
    if (soon)
        source_arm_in(conf->watch.timer, SOON_MS);
}

const char *watch_written_value(const struct pg_conf *conf, const char *name)
{
    return conf->watch.survey != NULL ? conf_survey_effective_value(conf->watch.survey, name)
                                      : NULL;
}

void conf_watch_init(struct pg_conf *conf)
{
    struct conf_watch *watch = &conf->watch;
    watch->compared = on_compared;
    watch->errors = text_new(LIMIT_FILE);
    watch->reported = text_new(LIMIT_FILE);
    watch->session = pg_server_session(conf->server, "-c statement_timeout=2500");
    watch->timer = loop_timer(conf->server->loop, on_tick, conf);
    source_arm_with_slack(watch->timer, TICK_MS, TICK_SLACK_MS);
}

void conf_watch_done(struct pg_conf *conf)
{
    struct conf_watch *watch = &conf->watch;
    source_free(watch->timer);
    session_free(watch->session);
    conf_survey_free(watch->survey);
    text_done(&watch->errors);
    text_done(&watch->reported);
}
