#include "sidecar/postgres/conf/conf_survey.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "postgres/data_sync.h"
#include "postgres/session_settings.h"
#include "sidecar/postgres/conf/conf_log.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "json/json.h"

#define DISABLED "# pgvigil disabled this line ("
#define TEMPORARY " # set by pgvigil until PostgreSQL has started\n"
#define SYNCFS_DEFAULT DATA_SYNC_PARAMETER " = 'syncfs' # pgvigil's default\n"
/* Without a value in the files, PostgreSQL would not notice that the user's was removed, because the
 * command line has one. */
#define LIBRARIES_DEFAULT "shared_preload_libraries = ''\n"
/* Nobody removes a standby from the user's own synchronous_standby_names. */
#define ASYNCHRONOUS_DEFAULT HOLD_COMMITS " = 'off'\n"
#define SYNC_NAMES "synchronous_standby_names"

char *conf_setting_key(const char *name, const char *value)
{
    struct text key = text_newf(CONF_FILE_MAX, "%s=%s", name, value);
    return text_take(&key);
}

/* Returns the reason why PostgreSQL rejected the setting, or NULL. */
static const char *rejection_reason(const struct conf_evidence *evidence, const char *name,
                                    const char *value)
{
    auto_free char *key = conf_setting_key(name, value);
    if (json_object_get(evidence->rejected, name) != NULL)
        return "unrecognized parameter";
    return json_object_get(evidence->rejected, key) != NULL ? "invalid value" : NULL;
}

static const char *entry_error(const struct conf_evidence *evidence, const struct conf_entry *entry)
{
    switch (entry->kind) {
    case CONF_ENTRY_SETTING:
        break;
    case CONF_ENTRY_SYNTAX_ERROR:
        return "syntax error";
    case CONF_ENTRY_UNREADABLE:
        return "cannot include";
    }
    return rejection_reason(evidence, entry->name, entry->value);
}

static char *render_base_file_copy(const struct conf_survey *survey,
                                   const struct conf_evidence *evidence)
{
    struct text copy = text_new(CONF_FILE_MAX);
    auto_json json_t *values = json_object();
    const char *name;
    json_t *value;
    json_object_foreach (evidence->last_base, name, value) {
        if (json_is_string(value) &&
            rejection_reason(evidence, name, json_string_value(value)) == NULL)
            json_object_set(values, name, value);
    }
    for (size_t i = 0; i < survey->base.n; i++) {
        const struct conf_entry *entry = &survey->base.entry[i];
        if (entry_error(evidence, entry) == NULL)
            json_object_set_new_nocheck(values, entry->name, json_string_nocheck(entry->value));
    }
    text_add(&copy,
             CONF_FILE_HEADER ", changes are overwritten. Used while the base file has errors.\n");
    json_object_foreach (values, name, value)
        conf_add_setting(&copy, name, json_string_value(value));
    return text_take(&copy);
}

static void report_base_error(struct conf_survey *survey, const struct conf_entry *entry,
                              const char *error)
{
    const char *subject = entry->kind == CONF_ENTRY_UNREADABLE ? entry->value : entry->name;
    text_addf(&survey->problems, "%s line %u: %s%s%s (skipped)\n", entry->file, entry->line, error,
              subject[0] != '\0' ? ": " : "", subject);
}

/* If the base file has errors, reports them and renders a valid copy to include instead. An include
 * that the sidecar cannot read counts only if PostgreSQL has reported an error too. */
static void check_base_file(struct conf_survey *survey, const struct conf_evidence *evidence)
{
    bool broken = evidence->blocked[0] != '\0' && evidence->blocked_digest == survey->base_digest;
    for (size_t i = 0; i < survey->base.n; i++)
        broken |= survey->base.entry[i].kind != CONF_ENTRY_UNREADABLE &&
                  entry_error(evidence, &survey->base.entry[i]) != NULL;
    if (!broken)
        return;
    for (size_t i = 0; i < survey->base.n; i++) {
        const char *error = entry_error(evidence, &survey->base.entry[i]);
        if (error != NULL)
            report_base_error(survey, &survey->base.entry[i], error);
    }
    if (survey->problems.len == 0)
        text_addf(&survey->problems, "%s (skipped)\n", evidence->blocked);
    survey->copy = render_base_file_copy(survey, evidence);
}

/* ---- postgresql.auto.conf ---- */

bool conf_is_recovery_setting(const char *name)
{
    static const char *const prefixes[] = { "archive_cleanup_command",  "recovery_end_command",
                                            "recovery_min_apply_delay", "recovery_target",
                                            "restore_command",          NULL };
    for (const char *const *prefix = prefixes; *prefix != NULL; prefix++)
        if (text_starts_with(name, *prefix))
            return true;
    return false;
}

/* True if `name` must not be set in postgresql.auto.conf, where it would override pgvigil's
 * value. */
static bool is_managed_setting(const struct conf_survey *survey,
                               const struct conf_evidence *evidence, const char *name)
{
    bool upstream = strcmp(name, "primary_conninfo") == 0 || strcmp(name, "primary_slot_name") == 0;
    if (survey->moment != CONF_RUNNING)
        return upstream || strcmp(name, SYNC_NAMES) == 0 ||
               (survey->moment == CONF_STARTING && conf_is_recovery_setting(name));
    return (upstream && conf_scan_find(&survey->ours, name) != NULL) ||
           (evidence->synchronous && strcmp(name, SYNC_NAMES) == 0);
}

enum verdict { LINE_KEEP, LINE_REMOVE, LINE_DISABLE };

/* Decides whether to keep, remove or comment out a line of postgresql.auto.conf. *next is the index
 * of its first scanned entry. */
static enum verdict decide_auto_conf_line(const struct conf_survey *survey,
                                          const struct conf_evidence *evidence, unsigned line,
                                          size_t *next, struct text *why)
{
    enum verdict verdict = LINE_KEEP;
    const struct conf_scan *scan = &survey->auto_scan;
    for (; *next < scan->n && scan->entry[*next].top_line == line; ++*next) {
        const struct conf_entry *entry = &scan->entry[*next];
        const char *error = entry_error(evidence, entry);
        bool managed = is_managed_setting(survey, evidence, entry->name);
        bool direct = strcmp(strrchr(entry->file, '/'), "/postgresql.auto.conf") == 0;
        if (verdict != LINE_KEEP || (error == NULL && !managed))
            continue;
        /* pg_basebackup, pg_rewind and restore tools leave such lines. */
        verdict = managed && direct && survey->moment != CONF_RUNNING ? LINE_REMOVE : LINE_DISABLE;
        if (managed)
            text_addf(why, "%s is managed by pgvigil", entry->name);
        else
            text_addf(why, "%s%s", entry->kind == CONF_ENTRY_UNREADABLE ? "missing include" : error,
                      direct ? "" : " in an included file");
    }
    return verdict;
}

/* Reports the lines that pgvigil has commented out. They stay until an edit or any ALTER SYSTEM. */
static void report_disabled_lines(struct conf_survey *survey, const char *path)
{
    unsigned number = 1;
    for (const char *line = text_str(&survey->auto_conf); *line != '\0'; number++) {
        size_t len = strcspn(line, "\n");
        if (text_starts_with(line, DISABLED))
            text_addf(&survey->problems, "%s line %u: %.*s (commented out)\n", path, number,
                      (int)strcspn(line + strlen(DISABLED), ")\n"), line + strlen(DISABLED));
        line += len + (line[len] == '\n');
    }
}

static void add_temporary_line(struct text *file, const char *name, const char *value)
{
    auto_text struct text line = text_new(LIMIT_FILE);
    conf_add_setting(&line, name, value);
    if (file->len > 0 && file->data[file->len - 1] != '\n')
        text_add(file, "\n");
    text_addf(file, "%.*s" TEMPORARY, (int)line.len - 1, text_str(&line));
}

/* Appends the settings of conf_log.h. Each goes to postgresql.auto.conf only if it must override a
 * line there. */
static void add_log_overrides(struct conf_survey *survey, const struct conf_evidence *evidence,
                              bool to_auto_conf, struct text *file)
{
    for (const char *const *name = conf_log_parameters; *name != NULL; name++) {
        auto_text struct text value = text_new(LIMIT_FILE);
        if ((conf_scan_find(&survey->auto_scan, *name) != NULL) != to_auto_conf ||
            !conf_log_override(*name, conf_survey_configured_value(survey, *name), &value))
            continue;
        survey->log_unreadable = !evidence->start_failed;
        if (!evidence->start_failed)
            return;
        add_temporary_line(file, *name, text_str(&value));
    }
}

/* STEP_READ_ARCHIVE must see recovery's wait, and a short interval hides it. The user's line stays,
 * and applies again once this later one is removed. */
static void override_retry_interval(struct conf_survey *survey)
{
    static const char name[] = "wal_retrieve_retry_interval";
    const struct conf_entry *ours = conf_scan_find(&survey->ours, name);
    if (ours != NULL && conf_scan_find(&survey->auto_scan, name) != NULL)
        add_temporary_line(&survey->auto_conf, name, ours->value);
}

static void check_auto_conf(struct conf_survey *survey, const struct pg_paths *paths,
                            const struct conf_files *files)
{
    const struct conf_evidence *evidence = &files->evidence;
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(CONF_FILE_MAX / 2);
    if (file_read(path_join(path, paths->data, "postgresql.auto.conf"), &text, NULL) != ERR_OK)
        return; /* PostgreSQL skips it too */
    conf_scan_text(&survey->auto_scan, path, text_str(&text), text.len, true);
    size_t next = 0;
    unsigned line = 1;
    for (size_t begin = 0; begin < text.len; line++) {
        const char *newline = memchr(text.data + begin, '\n', text.len - begin);
        size_t end = newline != NULL ? (size_t)(newline - text.data) + 1 : text.len;
        auto_text struct text why = text_new(LIMIT_REASON);
        enum verdict verdict = decide_auto_conf_line(survey, evidence, line, &next, &why);
        if (memmem(text.data + begin, end - begin, TEMPORARY, strlen(TEMPORARY)) != NULL)
            verdict = LINE_REMOVE;
        if (verdict == LINE_DISABLE)
            text_addf(&survey->auto_conf, DISABLED "%s): ", text_str(&why));
        if (verdict != LINE_REMOVE)
            text_add_bytes(&survey->auto_conf, text.data + begin, end - begin);
        begin = end;
    }
    conf_scan_done(&survey->auto_scan);
    conf_scan_text(&survey->auto_scan, path, text_str(&survey->auto_conf), survey->auto_conf.len,
                   true);
    report_disabled_lines(survey, path);
    add_log_overrides(survey, evidence, true, &survey->auto_conf);
    if (files->reads_to_end)
        override_retry_interval(survey);
    if (held_subscriptions_exist(paths))
        add_temporary_line(&survey->auto_conf, "max_logical_replication_workers", "0");
    survey->auto_differs = survey->auto_conf.len != text.len ||
                           memcmp(text_str(&survey->auto_conf), text_str(&text), text.len) != 0;
}

/* ---- postgresql.conf ---- */

static void add_checksum(struct text *conf, size_t len)
{
    text_addf(conf, CONF_CHECKSUM "%016" PRIx64 "\n", conf_digest(text_str(conf), len));
}

/* True if postgresql.conf was changed outside pgvigil. Earlier releases wrote no checksum. */
static bool is_edited(const struct text *disk)
{
    const char *checksum = strstr(text_str(disk), "\n" CONF_CHECKSUM);
    if (checksum == NULL)
        return !text_starts_with(text_str(disk), CONF_FILE_HEADER);
    auto_text struct text expected = text_new(CONF_FILE_MAX);
    text_add_bytes(&expected, disk->data, (size_t)(checksum - disk->data) + 1);
    add_checksum(&expected, expected.len);
    return expected.len != disk->len || memcmp(expected.data, disk->data, disk->len) != 0;
}

/* A default precedes the base file, so that every value of the user's overrides it. */
static char *render_final_conf(struct conf_survey *survey, const struct conf_files *files,
                               const char *copy_path)
{
    struct text conf = text_new(CONF_FILE_MAX);
    const char *generated = files->conf;
    const char *include = strstr(generated, "\ninclude '");
    if (include != NULL) {
        text_add_bytes(&conf, generated, (size_t)(include - generated) + 1);
        generated = include + 1;
        text_add(&conf, LIBRARIES_DEFAULT);
        text_add(&conf, files->evidence.synchronous ? "" : ASYNCHRONOUS_DEFAULT);
    }
    if (include != NULL && survey->syncfs_by_default)
        text_add(&conf, SYNCFS_DEFAULT);
    if (include != NULL && survey->copy != NULL) {
        text_add(&conf, "# The base file has errors; see the alarm setting-ignored.\n");
        conf_add_setting(&conf, "include_if_exists", copy_path);
        text_add(&conf, "#");
    }
    text_add(&conf, generated);
    add_log_overrides(survey, &files->evidence, false, &conf);
    add_checksum(&conf, conf.len);
    return text_take(&conf);
}

static bool has_content(const char *path, const char *content, struct text *disk)
{
    if (file_read(path, disk, NULL) != ERR_OK) {
        text_clear(disk);
        return false;
    }
    return disk->len == strlen(content) && strcmp(text_str(disk), content) == 0;
}

/* A running server keeps the choice of its start, so that no reload waits for a hung tablespace. */
static bool has_syncfs_default(const char *path)
{
    auto_text struct text disk = text_new(CONF_FILE_MAX);
    return file_read(path, &disk, NULL) == ERR_OK &&
           strstr(text_str(&disk), SYNCFS_DEFAULT) != NULL;
}

struct conf_survey *conf_survey_new(const struct pg_paths *paths, const struct conf_files *files,
                                    enum conf_moment moment)
{
    char path[LIMIT_PATH], copy_path[LIMIT_PATH];
    auto_text struct text copy = text_new(CONF_FILE_MAX);
    struct conf_survey *survey = mem_struct(struct conf_survey);
    survey->moment = moment;
    survey->auto_conf = text_new(CONF_FILE_MAX);
    survey->edited = text_new(CONF_FILE_MAX);
    survey->problems = text_new(LIMIT_FILE);
    path_join(path, paths->conf_dir, "postgresql.conf");
    path_join(copy_path, paths->state_dir, CONF_BASE_COPY);

    conf_scan_text(&survey->ours, path, files->conf, strlen(files->conf), false);
    const struct conf_entry *include = conf_scan_find(&survey->ours, "include");
    if (include != NULL)
        conf_scan_include(&survey->base, include);
    survey->base_digest = conf_scan_digest(&survey->base);
    check_base_file(survey, &files->evidence);
    check_auto_conf(survey, paths, files);
    survey->digest = survey->base_digest * 31 + conf_scan_digest(&survey->auto_scan);

    survey->syncfs_by_default =
        moment == CONF_RUNNING ? has_syncfs_default(path) : data_sync_suits_postgres(paths->data);
    survey->conf = render_final_conf(survey, files, copy_path);
    bool same = has_content(path, survey->conf, &survey->edited);
    if (same || !is_edited(&survey->edited))
        text_done(&survey->edited);
    survey->differs = !same || survey->auto_differs ||
                      (survey->copy != NULL && !has_content(copy_path, survey->copy, &copy));
    return survey;
}

struct conf_survey *conf_survey_free(struct conf_survey *survey)
{
    if (survey == NULL)
        return NULL;
    conf_scan_done(&survey->ours);
    conf_scan_done(&survey->base);
    conf_scan_done(&survey->auto_scan);
    free(survey->conf);
    free(survey->copy);
    text_done(&survey->auto_conf);
    text_done(&survey->edited);
    text_done(&survey->problems);
    free(survey);
    return NULL;
}

const char *conf_survey_effective_value(const struct conf_survey *survey, const char *name)
{
    const struct conf_entry *ours = conf_scan_find(&survey->ours, name);
    const struct conf_entry *later = conf_scan_find(&survey->auto_scan, name);
    if (ours == NULL)
        return NULL;
    return later != NULL ? later->value : ours->value;
}

const char *conf_survey_configured_value(const struct conf_survey *survey, const char *name)
{
    const struct conf_entry *entry = conf_scan_find(&survey->auto_scan, name);
    if (entry == NULL)
        entry = conf_scan_find(&survey->ours, name);
    if (entry == NULL)
        entry = conf_scan_find(&survey->base, name);
    return entry != NULL ? entry->value : NULL;
}

bool conf_survey_uses_syncfs(const struct conf_survey *survey)
{
    const char *method = conf_survey_configured_value(survey, DATA_SYNC_PARAMETER);
    return method != NULL ? strcasecmp(method, "syncfs") == 0 : survey->syncfs_by_default;
}
