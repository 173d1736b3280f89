#include "sidecar/postgres/conf/conf_fallback.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/guard_client/guard_client_failure.h"
#include "sidecar/postgres/conf/conf_in_use.h"
#include "sidecar/postgres/conf/conf_revert.h"
#include "sidecar/postgres/conf/conf_saved.h"
#include "sidecar/postgres/conf/conf_scan.h"
#include "sidecar/postgres/context.h"

enum { FAILURE_TEXT_WAIT_MS = 200, SAVE_RETRY_MS = 10000, NAMES_MAX = 200 };

/* ---- the parameters in use ---- */

void fallback_update_alarm(struct postgres *postgres)
{
    auto_text struct text names = text_new(NAMES_MAX);
    auto_json json_t *rejected = fallback_values_in_use(postgres);
    if (json_object_size(rejected) == 0) {
        alarm_clear(&postgres->alarms, ALARM_CONFIG_REJECTED);
        return;
    }
    for (void *at = json_object_iter(rejected); at != NULL;
         at = json_object_iter_next(rejected, at))
        text_addf(&names, "%s%s", names.len > 0 ? ", " : "", json_object_iter_key(at));
    alarm_raise(&postgres->alarms, ALARM_CONFIG_REJECTED,
                "PostgreSQL did not start with the current configuration: %s. Using fallback "
                "values for %s; correct or revert the change",
                fallback_revert_input(postgres, NULL).reason, text_str(&names));
}

/* ---- failures ---- */

/* True: the next start uses other values. */
static bool choose_fallback(struct postgres *postgres, const char *reason)
{
    json_t *saved = postgres->fallback.saved;
    auto_json json_t *wanted = fallback_wanted_parameters(postgres);
    auto_json json_t *values = fallback_values_in_use(postgres);
    struct revert_input input = fallback_revert_input(postgres, wanted);
    bool repeated = text_equal_ignoring_numbers(input.reason, reason);
    input.reason = reason;
    bool more = revert_add_implicated(&input, values);
    if (more)
        json_object_set_new(saved, "fallback",
                            json_pack("{s:o,s:O,s:s}", "rejected", revert_rejected(wanted, values),
                                      "values", values, "reason", reason));
    else if (repeated) /* the fallback has not helped, so those values were not the cause */
        json_object_del(saved, "fallback");
    reject_forget(postgres, false); /* the other values may be valid */
    fallback_update_alarm(postgres);
    return more;
}

/* Alarms are public, and a misquoted option in pg_hba.conf may be part of an LDAP or RADIUS
 * secret. */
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

static void handle_failure(void *arg)
{
    struct postgres *postgres = arg;
    struct fallback *fallback = &postgres->fallback;
    char buffer[GUARD_FAILURE_MAX];
    const char *reason = guard_failure_text(guard_client_status(postgres->parts.guard), buffer);
    auto_json json_t *attempt = take(fallback->attempt);
    auto_json json_t *wanted = fallback_wanted_parameters(postgres);
    hide_hba_option(buffer);
    if (reason[0] == '\0')
        reason = "see the server log";
    fallback->failed = false;
    source_disarm(fallback->failure_text_timer);
    alarm_raise(&postgres->alarms, ALARM_START_FAILED, "PostgreSQL failed to start: %s", reason);
    postgres_notify_changed(postgres);
    /* Do not revert settings that changed after the start began: they have not been tried. The
     * saved settings in a restored backup belong to another cluster. */
    if (!json_equal(attempt, wanted) || postgres->scan.result.dir.restoring)
        return;
    fallback->due = hba_start_failed(postgres, reason) || choose_fallback(postgres, reason);
    if (!fallback->due)
        hba_retry(postgres);
}

void fallback_start_failed(struct postgres *postgres)
{
    postgres->fallback.failed = true;
    source_arm_in(postgres->fallback.failure_text_timer, FAILURE_TEXT_WAIT_MS);
}

void fallback_guard_changed(struct postgres *postgres)
{
    /* The whole node was restarted, possibly with another image. */
    if (postgres->fallback.inherited && !postgres->starts.running)
        fallback_stopped(postgres);
    postgres->fallback.inherited = false;
    if (postgres->fallback.failed && guard_client_status(postgres->parts.guard)->failure[0] != '\0')
        handle_failure(postgres);
}

bool fallback_after_recovery(struct postgres *postgres, const char *output)
{
    char reason[GUARD_FAILURE_MAX];
    const char *fatal = strstr(output, "FATAL:");
    if (fatal == NULL || strstr(output, "connection to server") != NULL ||
        strstr(output, "terminating connection") != NULL)
        return false;
    snprintf(reason, sizeof(reason), "%.*s", (int)strcspn(fatal, "\n"), fatal);
    text_make_printable(reason);
    return reject_output(postgres, output) || choose_fallback(postgres, reason);
}

void fallback_stopped(struct postgres *postgres)
{
    if (json_object_del(postgres->fallback.saved, "fallback") == 0)
        postgres->checked = false;
}

/* ---- saving ---- */

struct save_job {
    struct postgres *postgres;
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

static void write_saved(void *arg)
{
    struct save_job *job = arg;
    job->code = job->json.overflow ? err_set(&job->err, ERR_LIMIT, "it is too large")
                                   : conf_saved_write(&job->paths, text_str(&job->json), &job->err);
}

static void on_saved(void *arg)
{
    struct save_job *job = arg;
    struct fallback *fallback = &job->postgres->fallback;
    fallback->saving = source_free(fallback->saving);
    if (job->code != ERR_OK) {
        log_warn("could not save the last working configuration: %s; will retry", job->err.text);
        json_decref(take(fallback->on_disk));
        fallback->save_after = mono_add(loop_now(job->postgres->parts.loop), SAVE_RETRY_MS);
    }
    free_job(job);
}

/* Called only while the server runs, so its guard holds the lock on PGDATA (G3). */
static void save(struct postgres *postgres)
{
    struct fallback *fallback = &postgres->fallback;
    if (fallback->saving != NULL || json_equal(fallback->saved, fallback->on_disk) ||
        !guard_client_status(postgres->parts.guard)->connected ||
        mono_before(loop_now(postgres->parts.loop), fallback->save_after))
        return;
    struct save_job *job = mem_struct(struct save_job);
    job->postgres = postgres;
    job->paths = postgres->paths;
    job->json = text_new(CONF_FILE_MAX);
    json_write(&job->json, fallback->saved);
    json_decref(fallback->on_disk);
    fallback->on_disk = json_deep_copy(fallback->saved);
    fallback->saving = loop_work(postgres->parts.loop, write_saved, on_saved, free_job, job);
}

/* ---- successful starts ---- */

void fallback_starting(struct postgres *postgres)
{
    struct fallback *fallback = &postgres->fallback;
    json_decref(fallback->attempt);
    fallback->attempt = fallback_wanted_parameters(postgres);
    auto_json json_t *values = fallback_values_in_use(postgres);
    fallback->substituted = json_object_size(values) > 0;
    fallback->reconciled = true;
    fallback->due = false;
}

static void record_start(struct postgres *postgres)
{
    struct fallback *fallback = &postgres->fallback;
    auto_json json_t *attempt = take(fallback->attempt);
    json_decref(take(fallback->on_disk)); /* a clone or rewind replaces the copy in PGDATA */
    if (!fallback->substituted) {
        json_object_set(fallback->saved, "parameters", attempt);
        json_object_set_new(fallback->saved, "started", json_true());
        json_object_del(fallback->saved, "fallback");
    }
    fallback_update_alarm(postgres);
}

/* For a server that was started by a release that saved no parameters. Its postgresql.conf may have
 * values that still need a restart, so record the values that the server reports. */
static void record_running_values(struct postgres *postgres, const struct probe_state *probe)
{
    const struct revert_input input = fallback_revert_input(postgres, NULL);
    postgres->fallback.reconciled = true;
    if (input.started || fallback_recorded(postgres, "rejected") != NULL)
        return;
    for (size_t i = 0; i < probe->n_settings; i++) {
        const struct probe_setting *setting = &probe->settings[i];
        if (strlen(setting->value) < sizeof(setting->value) - 1)
            json_object_set_new(input.good, setting->name, json_string(setting->value));
    }
}

void fallback_probed(struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    struct fallback *fallback = &postgres->fallback;
    if (fallback->saved == NULL)
        return;
    if (probe->answered)
        alarm_clear(&postgres->alarms, ALARM_START_FAILED);
    if (probe->answered && fallback->attempt != NULL)
        record_start(postgres);
    if (probe->settings_round > 0 && !fallback->reconciled)
        record_running_values(postgres, probe);
    save(postgres);
}

void fallback_loaded(struct postgres *postgres, json_t *saved)
{
    if (postgres->fallback.saved != NULL || saved == NULL)
        return;
    postgres->fallback.saved = json_incref(saved);
    postgres->fallback.inherited = true;
    fallback_update_alarm(postgres);
}

void fallback_begin(struct postgres *postgres)
{
    postgres->fallback.failure_text_timer =
        loop_timer(postgres->parts.loop, handle_failure, postgres);
}

void fallback_end(struct postgres *postgres)
{
    struct fallback *fallback = &postgres->fallback;
    source_free(fallback->failure_text_timer);
    source_free(fallback->saving);
    json_decref(fallback->saved);
    json_decref(fallback->on_disk);
    json_decref(fallback->attempt);
}
