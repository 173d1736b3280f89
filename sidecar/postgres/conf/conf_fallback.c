#include "sidecar/postgres/conf/conf_fallback.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/guard_client/guard_client.h"
#include "sidecar/postgres/conf/conf_internal.h"
#include "sidecar/postgres/conf/conf_revert.h"
#include "sidecar/postgres/conf/conf_saved.h"

enum { FAILURE_TEXT_WAIT_MS = 200, SAVE_RETRY_MS = 10000, NAMES_MAX = 200 };

void fallback_update_alarm(struct pg_conf *conf)
{
    auto_text struct text names = text_new(NAMES_MAX);
    auto_json json_t *rejected = fallback_values_in_use(conf);
    if (json_object_size(rejected) == 0) {
        alarm_clear(conf->server->alarms, ALARM_CONFIG_REJECTED);
        return;
    }
    for (void *at = json_object_iter(rejected); at != NULL;
         at = json_object_iter_next(rejected, at))
        text_addf(&names, "%s%s", names.len > 0 ? ", " : "", json_object_iter_key(at));
    const char *reason = fallback_revert_input(conf, NULL).reason;
    /* The new values are valid, but the WAL to replay was written with higher ones. */
    bool lowered = reason != NULL && strstr(reason, "insufficient parameter settings") != NULL;
    alarm_raise(conf->server->alarms, ALARM_CONFIG_REJECTED,
                "PostgreSQL did not start with the current configuration: %s. Using fallback "
                "values for %s; %s",
                reason, text_str(&names),
                lowered ? "run \"pgvigilctl restart\" for this member once it has caught up"
                        : "correct or revert the change");
}

/* Reverts the parameters that the error `reason` implicates. True if any were newly reverted. */
static bool choose_fallback(struct pg_conf *conf, const char *reason)
{
    json_t *saved = conf->fallback.saved;
    auto_json json_t *wanted = fallback_configured_parameters(conf);
    auto_json json_t *values = fallback_values_in_use(conf);
    struct revert_input input = fallback_revert_input(conf, wanted);
    bool repeated = text_equal_ignoring_numbers(input.reason, reason);
    input.reason = reason;
    bool more = revert_add_implicated(&input, values);
    if (more)
        json_object_set_new(saved, "fallback",
                            json_pack("{s:o,s:O,s:s}", "rejected",
                                      revert_replaced_values(wanted, values), "values", values,
                                      "reason", reason));
    else if (repeated || revert_implicates_replacement(&input, values)) /* it has not helped */
        json_object_del(saved, "fallback");
    reject_clear_rejections(conf, false); /* parameters rejected earlier may be valid now */
    fallback_update_alarm(conf);
    return more;
}

/* Cuts a pg_hba.conf option out of `reason`. Alarms are public, and a misquoted option may be part
 * of an LDAP or RADIUS secret. */
static void hide_hba_option(char *reason)
{
    char *option = strstr(reason, "authentication option");
    char *token = option != NULL ? strchr(option, ':') : NULL;
    if (token == NULL)
        return;
    const char *context = strstr(option, "; CONTEXT: ");
    if (context == NULL)
        *token = '\0';
    else if (context > token)
        memmove(token, context, strlen(context) + 1);
}

/* PostgreSQL refuses to start such data as a standby. That also keeps it from
 * leading: its position is ahead of a sound standby's, although it may lack commits. */
static void raise_wal_was_reset(const struct pg_conf *conf, const char *reason)
{
    alarm_raise(conf->server->alarms, ALARM_START_FAILED,
                "PostgreSQL cannot start this data as a standby, because pg_resetwal has run on it "
                "or it had wal_level=minimal. If another member has sound data, let that one lead "
                "and run \"pgvigilctl reinit %s\". If this is the only copy, follow "
                "docs/operate/recovery.md#after-pg_resetwal. The error: %s",
                conf->server->config->name, reason);
}

static void handle_start_failure(void *arg)
{
    struct pg_conf *conf = arg;
    struct fallback *fallback = &conf->fallback;
    char buffer[GUARD_FAILURE_MAX];
    const char *reason = guard_failure_text(guard_client_status(conf->server->guard), buffer);
    auto_json json_t *attempt = take(fallback->attempt);
    auto_json json_t *wanted = fallback_configured_parameters(conf);
    /* A translated message can neither be interpreted nor cleared of secrets. */
    bool unreadable =
        !fallback->retrying && conf->watch.survey != NULL && conf->watch.survey->log_unreadable;
    hide_hba_option(buffer);
    if (reason[0] == '\0' || unreadable)
        reason = "see the server log";
    fallback->failed = false;
    fallback->retrying = true;
    source_disarm(fallback->failure_text_timer);
    pg_server_changed(conf->server);
    if (conf->found->control_known && conf->found->control.wal_minimal && conf->role.standby) {
        raise_wal_was_reset(conf, reason);
        return; /* other settings would not help */
    }
    alarm_raise(conf->server->alarms, ALARM_START_FAILED, "PostgreSQL failed to start: %s", reason);
    /* Do not revert settings that changed after the start began: they have not been tried. The
     * saved settings in a restored backup belong to another cluster. */
    if (!json_equal(attempt, wanted) || conf->found->dir.restoring)
        return;
    fallback->due = unreadable || hba_start_failed(conf, reason) || choose_fallback(conf, reason);
    if (!fallback->due)
        hba_retry_configured_files(conf);
}

void fallback_start_failed(struct pg_conf *conf)
{
    conf->fallback.failed = true;
    source_arm_in(conf->fallback.failure_text_timer, FAILURE_TEXT_WAIT_MS);
}

bool fallback_waits_for_start_error(const struct pg_conf *conf)
{
    return conf->fallback.failed;
}

void fallback_guard_changed(struct pg_conf *conf)
{
    /* No server runs, so the whole node was restarted, possibly with another image. */
    if (conf->fallback.inherited && !conf->server->running)
        fallback_discard_values(conf);
    conf->fallback.inherited = false;
    if (conf->fallback.failed && guard_client_status(conf->server->guard)->failure[0] != '\0')
        handle_start_failure(conf);
}

bool fallback_on_recovery_failure(struct pg_conf *conf, const char *output)
{
    char reason[GUARD_FAILURE_MAX];
    const char *fatal = strstr(output, "FATAL:");
    if (fatal == NULL || strstr(output, "connection to server") != NULL ||
        strstr(output, "terminating connection") != NULL)
        return false;
    snprintf(reason, sizeof(reason), "%.*s", (int)strcspn(fatal, "\n"), fatal);
    text_make_printable(reason);
    return reject_settings_from_output(conf, output) || choose_fallback(conf, reason);
}

void fallback_discard_values(struct pg_conf *conf)
{
    if (json_object_del(conf->fallback.saved, "fallback") == 0)
        conf->checked = false;
}

struct save_job {
    struct pg_conf *conf;
    struct pg_paths paths;
    struct text json;
    enum err_code code;
    struct err err;
};

static void free_job(void *arg)
{
    struct save_job *job = arg;
    text_done(&job->json);
    free(job);
}

static void write_saved_conf(void *arg)
{
    struct save_job *job = arg;
    job->code = job->json.overflow ? err_set(&job->err, ERR_LIMIT, "it is too large")
                                   : conf_saved_write(&job->paths, text_str(&job->json), &job->err);
}

static void on_saved(void *arg)
{
    struct save_job *job = arg;
    struct fallback *fallback = &job->conf->fallback;
    fallback->saving = source_free(fallback->saving);
    if (job->code != ERR_OK) {
        log_warn("could not save the last working configuration: %s; will retry", job->err.text);
        json_decref(take(fallback->on_disk));
        fallback->save_after = mono_add(loop_now(job->conf->server->loop), SAVE_RETRY_MS);
    }
    free_job(job);
}

/* Saves the last working configuration. Called only while the server runs and PGDATA is locked. */
static void save_if_changed(struct pg_conf *conf)
{
    struct fallback *fallback = &conf->fallback;
    if (fallback->saving != NULL || json_equal(fallback->saved, fallback->on_disk) ||
        !guard_client_status(conf->server->guard)->connected ||
        mono_before(loop_now(conf->server->loop), fallback->save_after))
        return;
    struct save_job *job = mem_struct(struct save_job);
    job->conf = conf;
    job->paths = conf->server->paths;
    job->json = text_new(CONF_FILE_MAX);
    json_write(&job->json, fallback->saved);
    json_decref(fallback->on_disk);
    fallback->on_disk = json_deep_copy(fallback->saved);
    fallback->saving = loop_work(conf->server->loop, write_saved_conf, on_saved, free_job, job);
}

void fallback_record_start_attempt(struct pg_conf *conf)
{
    struct fallback *fallback = &conf->fallback;
    json_decref(fallback->attempt);
    fallback->attempt = fallback_configured_parameters(conf);
    auto_json json_t *values = fallback_values_in_use(conf);
    fallback->substituted = json_object_size(values) > 0;
    fallback->reconciled = true;
    fallback->due = false;
}

static void record_successful_start(struct pg_conf *conf)
{
    struct fallback *fallback = &conf->fallback;
    auto_json json_t *attempt = take(fallback->attempt);
    json_decref(take(fallback->on_disk)); /* a clone or rewind replaces the copy in PGDATA */
    if (!fallback->substituted) {
        json_object_set(fallback->saved, "parameters", attempt);
        json_object_set_new(fallback->saved, "started", json_true());
        json_object_del(fallback->saved, "fallback");
    }
    fallback_update_alarm(conf);
}

/* Records the parameter values that the server reports, if it was started by a release that saved
 * none. Its postgresql.conf cannot be used: it may have values that still need a restart. */
static void record_running_values(struct pg_conf *conf, const struct probe_state *probe)
{
    const struct revert_input input = fallback_revert_input(conf, NULL);
    conf->fallback.reconciled = true;
    if (input.started || fallback_saved_field(conf, "rejected") != NULL)
        return;
    for (size_t i = 0; i < probe->n_settings; i++) {
        const struct probe_setting *setting = &probe->settings[i];
        if (strlen(setting->value) < sizeof(setting->value) - 1)
            json_object_set_new(input.good, setting->name, json_string(setting->value));
    }
}

void fallback_on_probe_result(struct pg_conf *conf)
{
    const struct probe_state *probe = probe_state(conf->server->probe);
    struct fallback *fallback = &conf->fallback;
    if (fallback->saved == NULL)
        return;
    if (probe->answered)
        alarm_clear(conf->server->alarms, ALARM_START_FAILED);
    if (probe->answered && fallback->retrying) {
        fallback->retrying = false;
        conf_compare_with_disk(conf);
    }
    if (probe->answered && fallback->attempt != NULL)
        record_successful_start(conf);
    if (probe->settings_round > 0 && !fallback->reconciled)
        record_running_values(conf, probe);
    save_if_changed(conf);
}

void fallback_set_saved_conf(struct pg_conf *conf, json_t *saved)
{
    if (conf->fallback.saved != NULL || saved == NULL)
        return;
    conf->fallback.saved = json_incref(saved);
    conf->fallback.inherited = true;
    fallback_update_alarm(conf);
}

void fallback_init(struct pg_conf *conf)
{
    conf->fallback.failure_text_timer = loop_timer(conf->server->loop, handle_start_failure, conf);
}

void fallback_done(struct pg_conf *conf)
{
    struct fallback *fallback = &conf->fallback;
    source_free(fallback->failure_text_timer);
    source_free(fallback->saving);
    json_decref(fallback->saved);
    json_decref(fallback->on_disk);
    json_decref(fallback->attempt);
}
