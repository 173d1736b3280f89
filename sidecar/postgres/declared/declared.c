#include "sidecar/postgres/declared/declared.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "settings/config.h"
#include "settings/password.h"
#include "settings/yaml.h"
#include "sidecar/postgres/declared/pass.h"
#include "sidecar/postgres/declared/spec.h"
#include "sidecar/postgres/upkeep.h"

enum {
    START_MS = 250, /* lets clients reconnect first after a promotion */
    POLL_MS = 2000,
    POLL_SLACK_MS = 3000,
    RECHECK_MS = 300000, /* for changes made with SQL */
    RETRY_MS = 1000,
    RETRY_MAX_MS = 30000,
    RETRY_EXTENSION_MS = 2000, /* for each extension that keeps failing, if that is longer */
    RETRY_EXTENSIONS_MAX_MS = 1800000,
    MISSING_ATTEMPTS = 4, /* before a missing file is reported; a volume may be populated late */
};

/* ---- the file ---- */

/* Reads pgvigil.roles_file and its password files. Touches the disk and hashes passwords, so it
 * runs in the thread pool; everything that it uses there belongs to the struct. */

struct declared_file {
    struct declared *declared; /* not to be used in the worker thread */
    char *path;
    /* path of the marker file that exists until post_bootstrap has succeeded */
    char *bootstrap_marker;
    char *reserved[5]; /* pgvigil's own role names, NULL-terminated */
    json_t *stamps;    /* by path: inode, size and ctime of each file when it was read */
    bool due;          /* a pass follows even if no file has changed */

    bool loaded; /* false: no file has changed, and the fields below are not set */
    bool bootstrap;
    struct declared_spec *spec; /* NULL: see err */
    struct err err;
};

enum { FINGERPRINT_ROUNDS = 4096 }; /* PBKDF2 rounds for a password's fingerprint, as in SCRAM */

/* Prepares a load of the roles file. `stamps` (copied) describes the files at the previous load; if
 * it is NULL, they are read even if unchanged. */
static struct declared_file *declared_file_new(const struct config *config, const char *marker,
                                               const json_t *stamps)
{
    const struct config_postgresql *pg = &config->postgresql;
    const char *const own[] = { "postgres", pg->superuser.username, pg->replication.username,
                                pg->rewind.username };
    struct declared_file *file = mem_struct(struct declared_file);
    file->path = mem_strdup(config->roles_file);
    file->bootstrap_marker = mem_strdup(marker);
    file->stamps = json_deep_copy(stamps);
    size_t n = 0;
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (own[i] != NULL)
            file->reserved[n++] = mem_strdup(own[i]);
    return file;
}

static void declared_file_free(void *arg)
{
    struct declared_file *file = arg;
    if (file == NULL)
        return;
    for (size_t i = 0; file->reserved[i] != NULL; i++)
        free(file->reserved[i]);
    declared_spec_free(file->spec);
    json_decref(file->stamps);
    free(file->path);
    free(file->bootstrap_marker);
    free(file);
}

/* Returns the file's inode, size and ctime as a new JSON string; JSON null if it is missing. */
static json_t *file_stamp(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0)
        return json_null();
    return json_sprintf("%ju %jd %jd.%ld", (uintmax_t)status.st_ino, (intmax_t)status.st_size,
                        (intmax_t)status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

/* Saves the file's inode, size and ctime; returns false if it is missing. Call it before reading
 * the file, so that a write in between is seen as a change. */
static bool save_file_stamp(struct declared_file *file, const char *path)
{
    json_t *stamp = file_stamp(path);
    bool exists = !json_is_null(stamp);
    json_object_set_new_nocheck(file->stamps, path, stamp);
    return exists;
}

static bool files_are_unchanged(const struct declared_file *file)
{
    const char *path;
    const json_t *stamp;
    json_object_foreach (file->stamps, path, stamp) {
        auto_json json_t *now = file_stamp(path);
        if (!json_equal(now, stamp))
            return false;
    }
    return file->stamps != NULL;
}

static enum err_code read_password(struct declared_file *file, struct task *task, struct err *err)
{
    const char *path = task_string_option(task, "password_file");
    if (path != NULL)
        (void)save_file_stamp(file, path);
    enum err_code code = path != NULL
                             ? password_read_file(path, &task->password, err)
                             : password_trim_and_validate(task_string_option(task, "password"),
                                                          &task->password, err);
    if (code != ERR_OK)
        return code;
    unsigned char hash[TASK_FINGERPRINT_SIZE / 2];
    if (PKCS5_PBKDF2_HMAC(task->password, -1, (const unsigned char *)task->name,
                          (int)strlen(task->name), FINGERPRINT_ROUNDS, EVP_sha256(), sizeof(hash),
                          hash) != 1)
        return err_set(err, ERR_SYSTEM, "OpenSSL could not hash it");
    for (size_t i = 0; i < sizeof(hash); i++)
        (void)snprintf(task->fingerprint + 2 * i, 3, "%02x", hash[i]);
    return ERR_OK;
}

static enum err_code parse_roles_file(struct declared_file *file, struct err *err)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_json json_t *tree = NULL;
    enum err_code code = file_read(file->path, &text, err);
    /* Try JSON first, because libyaml rejects JSON's surrogate pairs. JSON errors quote the input,
     * so they are discarded. */
    if (code == ERR_OK && json_parse(text_str(&text), text.len, file->path, &tree, NULL) != ERR_OK)
        code = yaml_parse_hand_edited(text_str(&text), text.len, file->path, &tree, NULL, err);
    if (code != ERR_OK)
        return code;
    code = declared_spec_new(tree, (const char *const *)file->reserved, &file->spec, err);
    return code == ERR_OK ? code : err_wrap(err, "%s", file->path);
}

static void declared_file_load(void *arg)
{
    struct declared_file *file = arg;
    if (files_are_unchanged(file))
        return;
    json_decref(file->stamps);
    file->stamps = json_object();
    file->loaded = true;
    file->bootstrap = save_file_stamp(file, file->bootstrap_marker);
    (void)save_file_stamp(file, file->path);
    if (parse_roles_file(file, &file->err) != ERR_OK)
        return;
    for (size_t i = 0; i < file->spec->n; i++) {
        struct task *task = &file->spec->tasks[i];
        struct err err;
        if (task->kind == TASK_PASSWORD && task->problem == NULL &&
            read_password(file, task, &err) != ERR_OK)
            task->problem = mem_strdup(err.text);
    }
}

/* ---- scheduling the passes ---- */

struct declared {
    struct upkeep upkeep;
    bool finished;
    bool drifted;      /* the alarm is about differences that arose after the file was applied */
    bool forced;       /* the next load reads the files even if they are unchanged */
    unsigned attempts; /* reconciliations begun since the last success or file change */
    struct source *timer;
    struct declared_file *file; /* as last loaded */
    enum task_state *states;    /* of that file's tasks; NULL: all are to be applied */
    struct mono recheck_due;
    size_t recheck_from; /* the task at which the next recheck of extensions begins */
    struct pass *pass;
    char revision[LIMIT_NAME]; /* the roles file's revision in the last finished pass */
};

static int64_t retry_delay_ms(const struct declared *declared)
{
    return declared->attempts > 5 ? RETRY_MAX_MS : (int64_t)RETRY_MS << (declared->attempts - 1);
}

static bool has_unapplied(const struct declared *declared)
{
    for (size_t i = 0; declared->states != NULL && i < declared->file->spec->n; i++)
        if (declared->states[i] == TASK_UNAPPLIED)
            return true;
    return declared->states == NULL;
}

/* One mistake can be repeated in hundreds of databases. That must not delay a password. */
static int64_t slow_retry_delay_ms(const struct declared *declared)
{
    int64_t delay_ms = 0;
    for (size_t i = 0; declared->states != NULL && i < declared->file->spec->n; i++) {
        bool extension = declared->file->spec->tasks[i].kind == TASK_EXTENSION;
        if (!extension && declared->states[i] == TASK_UNAPPLIED)
            return RETRY_MAX_MS;
        if (extension && declared->states[i] != TASK_SETTLED && delay_ms < RETRY_EXTENSIONS_MAX_MS)
            delay_ms += RETRY_EXTENSION_MS;
    }
    return delay_ms > RETRY_MAX_MS ? delay_ms : RETRY_MAX_MS;
}

static void poll_later(struct declared *declared)
{
    source_arm_with_slack(declared->timer, POLL_MS, POLL_SLACK_MS);
}

static void retry_later(struct declared *declared)
{
    int64_t delay_ms = retry_delay_ms(declared);
    if (delay_ms == RETRY_MAX_MS)
        delay_ms = slow_retry_delay_ms(declared);
    upkeep_schedule_in(&declared->upkeep, delay_ms);
    source_arm_in(declared->timer, delay_ms < POLL_MS ? delay_ms : POLL_MS);
}

static void finish_pass(struct declared *declared, const char *revision)
{
    declared->finished = true;
    (void)text_copy(declared->revision, sizeof(declared->revision), revision);
    pg_server_changed(declared->upkeep.server);
}

static void on_pass_done(void *arg, size_t failures, const char *first)
{
    struct declared *declared = arg;
    struct alarms *alarms = declared->upkeep.server->alarms;
    declared->drifted = failures > 0 && !has_unapplied(declared);
    if (failures == 0) {
        alarm_clear(alarms, ALARM_RECONCILE_FAILED);
        declared->attempts = 0;
        declared->upkeep.due = declared->recheck_due;
        poll_later(declared);
    } else if (declared->drifted) {
        alarm_raise(
            alarms, ALARM_RECONCILE_FAILED,
            "%s. Update the entries, or run \"pgvigilctl reload\" to apply them again, as the next promotion will",
            first);
        declared->attempts = 0;
        upkeep_schedule_in(&declared->upkeep, slow_retry_delay_ms(declared));
        poll_later(declared);
    } else {
        alarm_raise(alarms, ALARM_RECONCILE_FAILED,
                    "%s. Failures: %zu, retried automatically; the other entries are applied",
                    first, failures);
        retry_later(declared);
    }
    declared->pass = pass_free(declared->pass);
    finish_pass(declared, declared->file->spec->revision);
}

static void report_unusable_file(struct declared *declared)
{
    const struct err *err = &declared->file->err;
    retry_later(declared);
    if (err->code == ERR_NOT_FOUND && declared->attempts < MISSING_ATTEMPTS)
        return;
    declared->drifted = false;
    alarm_raise(declared->upkeep.server->alarms, ALARM_RECONCILE_FAILED,
                "cannot use pgvigil.roles_file: %s. Roles and databases stay as they are until the "
                "file is corrected",
                err->text);
    finish_pass(declared, "");
}

static void begin_pass(struct declared *declared)
{
    const struct declared_spec *spec = declared->file->spec;
    struct mono now = loop_now(declared->upkeep.server->loop);
    bool first = declared->states == NULL, rechecks = !mono_before(now, declared->recheck_due);
    declared->attempts++;
    declared->upkeep.due = MONO_NEVER;
    if (spec == NULL) {
        report_unusable_file(declared);
        return;
    }
    if (first) {
        declared->states = mem_array(spec->n + 1, sizeof(*declared->states));
        declared->recheck_from = 0;
    } else if (rechecks) {
        declared->recheck_from =
            pass_select_for_recheck(spec, declared->recheck_from, declared->states);
    }
    if (first || rechecks)
        declared->recheck_due = mono_add(now, RECHECK_MS);
    declared->pass = pass_new(&(struct pass_spec){
        .server = declared->upkeep.server,
        .declared = spec,
        .bootstrap = declared->file->bootstrap,
        .states = declared->states,
        .log_failures = declared->attempts == 1 && (first || !declared->drifted),
        .done = on_pass_done,
        .arg = declared,
    });
}

static void replace_file(struct declared *declared, struct declared_file *file)
{
    const struct declared_file *old = declared->file;
    bool changed = old == NULL || !json_equal(old->stamps, file->stamps);
    if (changed)
        declared->attempts = 0;
    if (changed || old->spec == NULL || file->spec == NULL || old->spec->n != file->spec->n)
        free(take(declared->states));
    declared_file_free(declared->file);
    declared->file = file;
}

static void on_file_loaded(void *arg)
{
    struct declared_file *file = arg;
    struct declared *declared = file->declared;
    bool due = file->loaded || file->due;
    declared->upkeep.work = source_free(declared->upkeep.work);
    if (file->loaded)
        replace_file(declared, file);
    else
        declared_file_free(file);
    if (due)
        begin_pass(declared);
    else
        poll_later(declared);
}

static void on_timer(void *arg)
{
    struct declared *declared = arg;
    const struct pg_server *server = declared->upkeep.server;
    struct mono now = loop_now(server->loop);
    bool due = declared->forced || declared->file == NULL || upkeep_is_due(&declared->upkeep, now);
    if (declared->forced)
        free(take(declared->states));
    declared->forced = false;
    /* Reading hashes every password, so unchanged files are read again only if that may have failed. */
    bool reads = due && (declared->states == NULL ||
                         (has_unapplied(declared) && !mono_before(now, declared->recheck_due)));
    struct declared_file *file = declared_file_new(server->config, server->paths.post_bootstrap,
                                                   reads ? NULL : declared->file->stamps);
    file->due = due;
    file->declared = declared;
    declared->upkeep.work =
        loop_work(server->loop, declared_file_load, on_file_loaded, declared_file_free, file);
}

static void deactivate(struct declared *declared)
{
    declared->upkeep.role = TASK_ROLE_NONE;
    declared->finished = false;
    declared->revision[0] = '\0';
    upkeep_cancel(&declared->upkeep);
    declared->pass = pass_free(declared->pass);
    source_disarm(declared->timer);
    alarm_clear(declared->upkeep.server->alarms, ALARM_RECONCILE_FAILED);
}

static bool has_roles_file(const struct declared *declared)
{
    return declared->upkeep.server->config->roles_file != NULL;
}

void declared_update(struct declared *declared, const struct view *view)
{
    enum task_role role =
        has_roles_file(declared) ? declared_objects_task_role(view) : TASK_ROLE_NONE;
    if (!upkeep_set_role(&declared->upkeep, role))
        return;
    if (role == TASK_ROLE_NONE) {
        deactivate(declared);
        return;
    }
    declared->forced = true;
    /* The delay keeps growing across restarts, in case a statement crashes the server. */
    source_arm_in(declared->timer, declared->attempts > 0 ? retry_delay_ms(declared) : START_MS);
}

void declared_reload(struct declared *declared)
{
    declared->forced = true;
    if (!has_roles_file(declared))
        deactivate(declared);
    else if (source_armed(declared->timer))
        source_arm_in(declared->timer, 0);
}

bool declared_first_pass_pending(const struct declared *declared)
{
    return has_roles_file(declared) && !declared->finished;
}

void declared_fill_facts(const struct declared *declared, struct pg_facts *facts)
{
    (void)text_copy(facts->roles_revision, sizeof(facts->roles_revision), declared->revision);
    (void)text_copy(
        facts->roles_error, sizeof(facts->roles_error),
        declared->drifted ? "" : declared->upkeep.server->alarms->message[ALARM_RECONCILE_FAILED]);
    text_make_printable(facts->roles_error);
}

struct declared *declared_new(const struct pg_server *server)
{
    struct declared *declared = mem_struct(struct declared);
    declared->upkeep.server = server;
    declared->upkeep.due = MONO_NEVER;
    declared->timer = loop_timer(server->loop, on_timer, declared);
    return declared;
}

struct declared *declared_free(struct declared *declared)
{
    if (declared == NULL)
        return NULL;
    deactivate(declared);
    source_free(declared->timer);
    declared_file_free(declared->file);
    free(declared->states);
    free(declared);
    return NULL;
}
