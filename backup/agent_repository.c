/* The pgBackRest commands that pgvigil-backup runs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/agent.h"
#include "backup/core/due.h"
#include "backup/output.h"
#include "backup/pgbackrest.h"
#include "backup/retention.h"
#include "backup/uncounted.h"
#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "cluster/backup.h"
#include "cluster/timeline.h"
#include "pgbackrest/command.h"
#include "pgbackrest/messages.h"
#include "pgbackrest/source.h"
#include "json/json.h"

enum { READ_MS = 120000, ROLE_CHANGE_WAIT_MS = 2000, WORDS_MAX = 6 };
/* With its retries, pgBackRest gives up on an unreachable repository after about 45 s. */
#define IO_TIMEOUT "--io-timeout=5"
#define MARK_DAMAGED "--annotation=" BACKUP_DAMAGED_ANNOTATION "=true"
#define MARK_EXTRA "--annotation=" BACKUP_EXTRA_ANNOTATION "=true"
#define MARK_OVERDUE "--annotation=" BACKUP_OVERDUE_ANNOTATION "=true"

/* Returns false if the program is stopping or the member's role has changed. The repository has no
 * lock, so a former primary must stop before its successor begins. */
static bool may_continue(void *arg)
{
    struct agent *agent = arg;
    auto_json json_t *instructions = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    agent_publish_status(agent);
    return !agent->stopping &&
           (instructions == NULL || json_equal(json_at_path(instructions, "role"),
                                               json_at_path(agent->instructions, "role")));
}

static enum err_code pgbackrest_query_text(struct agent *agent, const char *const *args,
                                           struct text *result, struct err *err)
{
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .timeout_ms = READ_MS,
                                                     .result = result,
                                                     .proceed = may_continue,
                                                     .arg = agent },
                          err);
}

static enum err_code pgbackrest_query_json(struct agent *agent, const char *const *args,
                                           json_t **ret_json, struct err *err)
{
    auto_text struct text result = text_new(PGBACKREST_RESULT_MAX);
    enum err_code code = pgbackrest_query_text(agent, args, &result, err);
    return code == ERR_OK ? json_parse(text_str(&result), result.len, args[0], ret_json, err)
                          : code;
}

static void on_log_line(void *arg, const char *line)
{
    struct agent *agent = arg;
    int percent = pgbackrest_parse_percent(line);
    const char *warning = strstr(line, "WARN: "), *info = strstr(line, "INFO: ");
    if (percent >= 0)
        json_object_set_new(json_at_path(agent->status, "running"), "percent",
                            json_integer(percent));
    else if (warning != NULL)
        log_warn("pgbackrest: %s", warning + strlen("WARN: "));
    else if (info != NULL && strstr(info, " command begin ") == NULL)
        log_info("pgbackrest: %s", info + strlen("INFO: "));
}

static void setenv_unless_null(const char *name, const char *value)
{
    if (value != NULL)
        (void)setenv(name, value, 1);
}

/* Runs a pgBackRest command that connects to the local server. `words` are the command and its
 * options, followed by NULLs. */
static enum err_code run_with_connection(struct agent *agent, const char *const words[WORDS_MAX],
                                         int64_t timeout_ms, struct err *err)
{
    const struct config_login *login = &agent->config->postgresql.superuser;
    char path[2 * LIMIT_PATH], port[LIMIT_NAME], user[2 * LIMIT_NAME];
    (void)snprintf(path, sizeof(path), "--pg1-path=%s",
                   json_text_at_path(agent->instructions, "data_dir"));
    (void)snprintf(port, sizeof(port), "--pg1-port=%d",
                   (int)json_int_at_path(agent->instructions, "port"));
    (void)snprintf(user, sizeof(user), "--pg1-user=%s",
                   json_text_at_path(agent->instructions, "user"));
    setenv_unless_null("PGHOST", json_text_at_path(agent->instructions, "host"));
    setenv_unless_null("PGPASSFILE", json_text_at_path(agent->instructions, "pgpass"));
    setenv_unless_null("PGSSLCERT", login->sslcert);
    setenv_unless_null("PGSSLKEY", login->sslkey);
    const char *const args[] = { words[0], path,     port,     user,     words[1],
                                 words[2], words[3], words[4], words[5], NULL };
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .timeout_ms = timeout_ms,
                                                     .line = on_log_line,
                                                     .proceed = may_continue,
                                                     .arg = agent },
                          err);
}

static bool has_only_backups_from_before_restore(const struct agent *agent, const json_t *catalog)
{
    int64_t timeline = strtoll(json_text_at_path(catalog, "latest.timeline"), NULL, 16);
    return timeline != 0 && timeline < json_int_at_path(agent->instructions, "restore.timeline");
}

static enum err_code store_backup(struct agent *agent, const char *type, struct err *err)
{
    char option[LIMIT_NAME];
    (void)snprintf(option, sizeof(option), "--type=%s", type);
    /* The last verification's result would expire with the backup that it is attached to. */
    json_t *verification = json_at_path(agent->status, "catalog.verification");
    auto_text struct text annotation = text_new(LIMIT_FILE);
    text_add(&annotation, "--annotation=" BACKUP_VERIFY_ANNOTATION "=");
    if (verification != NULL)
        json_write(&annotation, verification);
    const char *words[WORDS_MAX] = { "backup", option, "--no-expire-auto" };
    size_t n = 3;
    if (json_true_at(agent->instructions, "damaged"))
        words[n++] = MARK_DAMAGED;
    if (has_only_backups_from_before_restore(agent, json_object_get(agent->status, "catalog")))
        words[n++] = MARK_EXTRA;
    words[n] = verification != NULL ? text_str(&annotation) : NULL;
    enum err_code code = run_with_connection(agent, words, 0, err);
    if (code == ERR_OK || code == ERR_CANCELLED)
        return code;
    /* pgBackRest can notice a lost server before the sidecar has reported it. Wait briefly for a
     * role change, which makes the error an interruption instead of a failure. */
    if (may_continue(agent))
        loop_run_for(agent->loop, ROLE_CHANGE_WAIT_MS);
    return may_continue(agent) ? code : ERR_CANCELLED;
}

static enum err_code read_source(const struct agent *agent, struct restore_source *ret_source,
                                 struct err *err)
{
    return restore_source_read(json_text_at_path(agent->instructions, "data_dir"), ret_source, err);
}

static enum err_code read_info(struct agent *agent, json_t **ret_info, struct err *err)
{
    static const char *const args[] = { "info", "--output=json", IO_TIMEOUT, NULL };
    return pgbackrest_query_json(agent, args, ret_info, err);
}

/* Every write to a repository follows this check of their owners. `owner` is the path of a system identifier in the instructions. */
static enum err_code read_catalog_of(struct agent *agent, const char *owner, json_t **ret_catalog,
                                     struct err *err)
{
    auto_json json_t *info = NULL;
    enum err_code code = read_info(agent, &info, err);
    const struct stanza stanza = stanza_from_info(info);
    struct restore_source source;
    if (code != ERR_OK || (code = read_source(agent, &source, err)) != ERR_OK ||
        (code = restore_source_check(&source, &stanza, err)) != ERR_OK)
        return code;
    return output_parse_catalog(info,
                                strtoull(json_text_at_path(agent->instructions, owner), NULL, 10),
                                (lsn_t)json_int_at_path(agent->instructions, "archived_since"),
                                json_at_path(agent->instructions, "history"), ret_catalog, err);
}

/* After a restore in place, no backup builds on an earlier one, so a full one is due. */
static enum err_code read_catalog(struct agent *agent, json_t **ret_catalog, struct err *err)
{
    enum err_code code = read_catalog_of(agent, "role.system_id", ret_catalog, err);
    if (code == ERR_OK && has_only_backups_from_before_restore(agent, *ret_catalog))
        json_object_clear(json_object_get(*ret_catalog, "newest"));
    return code;
}

/* A restored copy had the system identifier of its source. */
static enum err_code check_own_repository(struct agent *agent, const json_t *catalog,
                                          struct err *err)
{
    struct restore_source source;
    auto_text struct text found = text_new(LIMIT_FILE);
    enum err_code code = read_source(agent, &source, err);
    if (code == ERR_OK && source.manifest[0] != '\0') {
        auto_text struct text manifest = text_newf(2 * LIMIT_PATH, "backup/%s/%s",
                                                   agent->config->backup.stanza, source.manifest);
        const char *const args[] = { "repo-ls", IO_TIMEOUT, text_str(&manifest), NULL };
        code = pgbackrest_query_text(agent, args, &found, err);
    }
    if (code != ERR_OK)
        return code;
    if (found.len == 0 &&
        !output_is_of_other_cluster(catalog, json_string_at(agent->instructions, "cluster")))
        return ERR_OK;
    return err_set(
        err, ERR_CONFLICT,
        "its stanza was not upgraded, because it may belong to a cluster that this one "
        "was copied from. Choose another path (the chart's backup.path, or repo1-path and "
        "that of any other repository). "
        "If no other cluster uses it, you can run \"pgbackrest stanza-upgrade\" on the primary instead");
}

/* After stanza-upgrade, the repository refuses its former owner's WAL. So that owner must be this
 * cluster, before an upgrade that etcd has recorded. Otherwise `err` keeps the conflict. */
static enum err_code follow_major_upgrade(struct agent *agent, bool primary, json_t **ret_catalog,
                                          struct err *err)
{
    static const char *const words[WORDS_MAX] = { "stanza-upgrade", IO_TIMEOUT };
    auto_json json_t *former = NULL;
    struct err why;
    enum err_code code = read_catalog_of(agent, "predecessor", &former, &why);
    if (code != ERR_OK && code != ERR_CONFLICT)
        *err = why;
    if (code != ERR_OK)
        return code;
    if ((code = check_own_repository(agent, former, err)) != ERR_OK)
        return code;
    if (!primary) {
        *ret_catalog = take(former);
        return ERR_OK;
    }
    log_info("backup: upgrading the stanza, because the cluster's major version has changed");
    code = run_with_connection(agent, words, READ_MS, err);
    return code == ERR_OK ? read_catalog(agent, ret_catalog, err) : code;
}

/* Reads the help of backup and expire for one option, or for all if `option` is NULL. */
static enum err_code read_help(struct agent *agent, const char *option, struct text *of_backup,
                               struct text *of_expire, struct err *err)
{
    const char *const backup[] = { "help", "backup", option, NULL };
    const char *const expire[] = { "help", "expire", option, NULL };
    enum err_code code = pgbackrest_query_text(agent, backup, of_backup, err);
    return code == ERR_OK ? pgbackrest_query_text(agent, expire, of_expire, err) : code;
}

static enum err_code add_retention(struct agent *agent, int repo, struct command_line *expire,
                                   struct err *err)
{
    static const char *const options[] = { "retention-full",         "retention-full-type",
                                           "retention-diff",         "retention-archive",
                                           "retention-archive-type", "retention-history" };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        auto_text struct text name = text_newf(LIMIT_NAME, "repo-%s", options[i]);
        auto_text struct text of_backup = text_new(LIMIT_FILE), of_expire = text_new(LIMIT_FILE);
        enum err_code code = read_help(agent, text_str(&name), &of_backup, &of_expire, err);
        if (code != ERR_OK)
            return code;
        retention_add_argument(expire, options[i], repo, text_str(&of_backup),
                               text_str(&of_expire));
    }
    return ERR_OK;
}

static enum err_code read_limits(struct agent *agent, int repo, struct retention_limits *ret_limits,
                                 struct err *err)
{
    enum { FULL, DIFF, ARCHIVE, FULL_TYPE, ARCHIVE_TYPE, OPTIONS };
    static const char *const options[OPTIONS] = { "full", "diff", "archive", "full-type",
                                                  "archive-type" };
    char values[OPTIONS][LIMIT_NAME];
    for (size_t i = 0; i < OPTIONS; i++) {
        auto_text struct text name = text_newf(LIMIT_NAME, "repo-retention-%s", options[i]);
        auto_text struct text help = text_new(LIMIT_FILE);
        const char *const args[] = { "help", "backup", text_str(&name), NULL };
        enum err_code code = pgbackrest_query_text(agent, args, &help, err);
        if (code != ERR_OK)
            return code;
        auto_text struct text value = retention_current_value(text_str(&help), repo);
        (void)text_copy(values[i], LIMIT_NAME, text_str(&value));
    }
    enum backup_type type = backup_type_parse(values[ARCHIVE_TYPE]);
    *ret_limits =
        (struct retention_limits){ .full = strtol(values[FULL], NULL, 10),
                                   .diff = strtol(values[DIFF], NULL, 10),
                                   .archive = strtol(values[ARCHIVE], NULL, 10),
                                   .full_in_days = text_equal(values[FULL_TYPE], "time"),
                                   .archive_type = type != BACKUP_NONE ? type : BACKUP_FULL };
    return ERR_OK;
}

static enum err_code allow_for_uncounted(struct agent *agent, struct command_line *expire,
                                         struct err *err)
{
    json_t *history = json_object_get(agent->instructions, "history");
    auto_json json_t *info = NULL;
    struct retention_limits limits;
    enum err_code code = read_info(agent, &info, err);
    const struct stanza stanza = stanza_from_info(info);
    if (code == ERR_OK && stanza.first_unreadable)
        return pgbackrest_parse_error(stanza.unreadable, err);
    if (code != ERR_OK || !uncounted_backups_exist(&stanza, history))
        return code;
    code = read_limits(agent, stanza.first_repo, &limits, err);
    if (code == ERR_OK)
        uncounted_raise_limits(&stanza, history, &limits, agent_now_s(), expire);
    return code;
}

/* After a major upgrade, it can be that of the old version. NULL: there is none. */
static json_t *last_verification(const struct agent *agent, const json_t *catalog)
{
    json_t *result = json_object_get(agent->status, "verification");
    return result != NULL ? result : json_object_get(catalog, "earlier_verification");
}

static enum err_code annotate_backup(struct agent *agent, int number, const char *label,
                                     const char *annotation, struct err *err)
{
    auto_text struct text set = text_newf(LIMIT_PATH, "--set=%s", label);
    auto_text struct text output = text_new(LIMIT_FILE);
    /* Without --repo, pgBackRest saves the backup.info of each repository that has this label over
     * the first one's. */
    auto_text struct text repo = text_newf(LIMIT_NAME, "--repo=%d", number);
    const char *const args[] = { "annotate",     IO_TIMEOUT, text_str(&repo),
                                 text_str(&set), annotation, NULL };
    return pgbackrest_query_text(agent, args, &output, err);
}

struct dry_run {
    struct agent *agent;
    json_t *overdue;
};

static void on_dry_run_line(void *arg, const char *line)
{
    retention_note_overdue(((struct dry_run *)arg)->overdue, line);
}

static bool dry_run_may_continue(void *arg)
{
    return may_continue(((struct dry_run *)arg)->agent);
}

static enum err_code find_overdue(struct agent *agent, const struct command_line *expire,
                                  json_t *overdue, struct err *err)
{
    struct dry_run run = { agent, overdue };
    auto_command struct command_line command = { .n = 0 };
    for (size_t i = 0; i < expire->n; i++)
        command_add(&command, "%s", expire->args[i]);
    command_add(&command, "--dry-run");
    const struct pgbackrest_call call = { .loop = agent->loop,
                                          .config = &agent->config->backup,
                                          .args = (const char *const *)command.args,
                                          .line = on_dry_run_line,
                                          .proceed = dry_run_may_continue,
                                          .arg = &run };
    return pgbackrest_run(&call, err);
}

static enum err_code run_expire(struct agent *agent, const struct command_line *expire,
                                struct err *err)
{
    const char *const *args = (const char *const *)expire->args;
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .line = on_log_line,
                                                     .proceed = may_continue,
                                                     .arg = agent },
                          err);
}

/* With --set, pgBackRest applies only the retention of WAL, and cannot derive that from one by time.
 * It always keeps the WAL that a remaining backup needs to become consistent. */
static enum err_code expire_all_but(struct agent *agent, const struct command_line *expire,
                                    const json_t *overdue, const char *spared, struct err *err)
{
    auto_json json_t *info = NULL;
    enum err_code code = read_info(agent, &info, err);
    if (code != ERR_OK)
        return code;
    const struct stanza stanza = stanza_from_info(info);
    const struct partial_expiry plan = retention_spare(&stanza, overdue, spared);
    if (plan.cuts_wal)
        code = annotate_backup(agent, stanza.first_repo, spared, MARK_OVERDUE, err);
    for (size_t set = 0; code == ERR_OK && set < json_array_size(plan.sets); set++) {
        auto_command struct command_line command = { .n = 0 };
        for (size_t i = 0; i < expire->n; i++)
            if (strstr(expire->args[i], "-retention-archive") == NULL)
                command_add(&command, "%s", expire->args[i]);
        command_add(&command, "--repo%d-retention-archive-type=full", stanza.first_repo);
        command_add(&command, "--repo%d-retention-archive=%d", stanza.first_repo,
                    plan.wal_of_fulls);
        command_add(&command, "--set=%s", json_string_value(json_array_get(plan.sets, set)));
        code = run_expire(agent, &command, err);
    }
    json_decref(plan.sets);
    return code;
}

/* Applies the backup command's retention. A new backup replaces none in another repository. */
static enum err_code expire_backups(struct agent *agent, const json_t *catalog, struct err *err)
{
    int repo = (int)json_int_at(catalog, "repo");
    json_object_del(agent->status, "expiry_held");
    auto_json json_t *latest = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    if (output_must_keep_backups(catalog) ||
        json_true_at_path(latest != NULL ? latest : agent->instructions, "restore.unfinished") ||
        json_is_false(json_at_path(agent->status, "verification.ok")))
        return ERR_OK;
    auto_text struct text of_backup = text_new(LIMIT_FILE), of_expire = text_new(LIMIT_FILE);
    auto_command struct command_line expire = { .n = 0 };
    command_add(&expire, "expire");
    command_add(&expire, "--repo=%d", repo);
    enum err_code code = read_help(agent, NULL, &of_backup, &of_expire, err);
    if (code != ERR_OK || !retention_is_automatic(text_str(&of_backup)))
        return code;
    if (!retention_is_same(text_str(&of_backup), text_str(&of_expire)) &&
        (code = add_retention(agent, repo, &expire, err)) != ERR_OK)
        return code;
    if ((code = allow_for_uncounted(agent, &expire, err)) != ERR_OK)
        return code;
    json_t *verification = last_verification(agent, catalog);
    const char *verified = json_string_or_empty(verification, "backup");
    auto_json json_t *overdue = json_object();
    if (verified[0] != '\0' && (code = find_overdue(agent, &expire, overdue, err)) != ERR_OK)
        return code;
    if (!json_true_at(overdue, verified))
        return run_expire(agent, &expire, err);
    log_info("backup: keeping %s until a later one passes verification", verified);
    json_object_set_new(agent->status, "expiry_held",
                        json_pack("{s:O}", "verification", verification));
    return expire_all_but(agent, &expire, overdue, verified, err);
}

static enum err_code annotate_latest_backup(struct agent *agent, const json_t *catalog,
                                            const char *annotation, struct err *err)
{
    return annotate_backup(agent, (int)json_int_at(catalog, "repo"),
                           json_text_at_path(catalog, "latest.label"), annotation, err);
}

/* pgBackRest does not notice a missing file, so only earlier backups may have it. The sidecar can
 * find the damage while a backup runs. */
static bool primary_is_damaged(struct agent *agent)
{
    auto_json json_t *latest = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    return json_true_at(agent->instructions, "damaged") || json_true_at(latest, "damaged");
}

enum err_code agent_take_backup(struct agent *agent, const char *type, struct err *err)
{
    enum err_code code = store_backup(agent, type, err);
    auto_json json_t *catalog = NULL;
    if (code != ERR_OK || (code = read_catalog(agent, &catalog, err)) != ERR_OK)
        return code;
    if (primary_is_damaged(agent))
        return annotate_latest_backup(agent, catalog, MARK_DAMAGED, err);
    if (agent_read_verification(agent, catalog))
        return expire_backups(agent, catalog, err);
    return err_set(
        err, ERR_REFUSED,
        "it is stored, but none has expired, because %s.verify.json in the repository could not be read",
        agent->config->backup.stanza);
}

void agent_resume_expiry(struct agent *agent)
{
    const json_t *catalog = json_object_get(agent->status, "catalog");
    const json_t *held = json_at_path(agent->status, "expiry_held.verification");
    struct err err;
    if (held == NULL || json_equal(held, last_verification(agent, catalog)) ||
        primary_is_damaged(agent))
        return;
    if (expire_backups(agent, catalog, &err) != ERR_OK)
        log_warn("backup: could not expire backups: %s; the next backup tries again", err.text);
    json_object_del(agent->status, "read");
}

/* Sets "interrupted" in the status to the type of a backup that was begun but not finished. Such a
 * backup has a directory in the repository, but is not in the catalog. */
static enum err_code find_interrupted_backup(struct agent *agent, json_t *catalog, struct err *err)
{
    char path[2 * LIMIT_NAME];
    (void)snprintf(path, sizeof(path), "backup/%s", agent->config->backup.stanza);
    const char *const args[] = { "repo-ls", "--output=json", IO_TIMEOUT, path, NULL };
    const json_t *backups = json_at_path(catalog, "backups");
    const char *newest =
        json_text_at_path(json_array_get(backups, json_array_size(backups) - 1), "label");
    enum backup_type found = BACKUP_NONE;
    auto_json json_t *listing = NULL;
    enum err_code code = pgbackrest_query_json(agent, args, &listing, err);
    if (code != ERR_OK)
        return code;
    const char *name;
    json_t *entry;
    json_object_foreach (listing, name, entry) {
        enum backup_type type = unfinished_backup_type(name, newest);
        found = type > found ? type : found;
    }
    json_object_set_new(agent->status, "interrupted", json_string(backup_type_name(found)));
    return ERR_OK;
}

bool agent_read_verification(struct agent *agent, const json_t *catalog)
{
    char name[2 * LIMIT_NAME];
    struct err err;
    (void)snprintf(name, sizeof(name), "%s.verify.json", agent->config->backup.stanza);
    const char *const args[] = { "repo-get", "--raw", "--ignore-missing", IO_TIMEOUT, name, NULL };
    auto_json json_t *file = NULL;
    enum err_code code = pgbackrest_query_json(agent, args, &file, &err);
    auto_json json_t *parsed = output_parse_verification(file);
    if (parsed != NULL)
        json_object_set(agent->status, "verification_file", parsed);
    else if (code == ERR_OK || code == ERR_NOT_FOUND)
        json_object_del(agent->status, "verification_file");
    json_t *from_file = json_object_get(agent->status, "verification_file");
    json_t *result = json_object_get(catalog, "verification");
    /* Release 0.2.0 stored the result in a file instead of an annotation. Use the newer one. */
    if (from_file != NULL &&
        json_int_at_path(from_file, "time") >= json_int_at_path(result, "time"))
        result = from_file;
    if (result != NULL)
        json_object_set(agent->status, "verification", result);
    else if (catalog != NULL)
        json_object_del(agent->status, "verification");
    return result != NULL || code == ERR_OK || code == ERR_NOT_FOUND || code == ERR_PROTOCOL;
}

/* Detects timelines that another server, such as a restored copy, has archived: one above the
 * primary's, or one with the primary's ID but a different history file. */
static enum err_code find_foreign_timeline(struct agent *agent, json_t *catalog, struct err *err)
{
    char directory[4 * LIMIT_NAME], file[5 * LIMIT_NAME];
    uint32_t own = (uint32_t)json_int_at_path(agent->instructions, "role.timeline");
    (void)snprintf(directory, sizeof(directory), "archive/%s/%s", agent->config->backup.stanza,
                   json_text_at_path(catalog, "archive_id"));
    (void)snprintf(file, sizeof(file), "%s/%08X.history", directory, own);
    const char *const list[] = { "repo-ls", "--output=json", IO_TIMEOUT, directory, NULL };
    const char *const get[] = { "repo-get", IO_TIMEOUT, file, NULL };
    auto_json json_t *listing = NULL;
    auto_text struct text history = text_new(TIMELINE_FILE_MAX);
    enum err_code code = pgbackrest_query_json(agent, list, &listing, err);
    if (code == ERR_OK && json_object_get(listing, file + strlen(directory) + 1) != NULL)
        code = pgbackrest_query_text(agent, get, &history, err);
    if (code != ERR_OK)
        return code;
    uint32_t newest = output_newest_timeline(listing);
    bool clash = output_history_differs(own, text_str(&history),
                                        json_at_path(agent->instructions, "history"));
    json_object_set_new(agent->status, "foreign_timeline",
                        json_integer(newest > own || clash ? newest : 0));
    json_object_set_new(agent->status, "timeline_clash", json_boolean(clash));
    return ERR_OK;
}

/* Records the cluster's promotions in the repository, so that a restore can tell them from those of
 * a copy. After a failure, the next read of the repository tries again. */
static void record_promotions(struct agent *agent, const json_t *catalog)
{
    auto_json json_t *record =
        output_updated_promotions(catalog, json_string_at(agent->instructions, "cluster"),
                                  json_at_path(agent->instructions, "history"));
    if (record == NULL)
        return;
    auto_text struct text annotation = text_new(LIMIT_FILE);
    text_add(&annotation, "--annotation=" BACKUP_PROMOTIONS_ANNOTATION "=");
    json_write(&annotation, record);
    struct err err;
    enum err_code code = annotate_latest_backup(agent, catalog, text_str(&annotation), &err);
    if (code != ERR_OK && code != ERR_CANCELLED)
        log_warn("backup: could not record the cluster's timeline in the repository: %s", err.text);
}

static int64_t last_backup_stop_time(json_t *catalog)
{
    const json_t *backups = json_at_path(catalog, "backups");
    return json_int_at_path(json_array_get(backups, json_array_size(backups) - 1), "stop");
}

enum err_code agent_read_repository(struct agent *agent, struct err *err)
{
    bool primary = json_true_at_path(agent->instructions, "role.primary");
    int64_t known_stop = last_backup_stop_time(json_at_path(agent->status, "catalog"));
    auto_json json_t *catalog = NULL;
    enum err_code code = read_catalog(agent, &catalog, err);
    if (code == ERR_CONFLICT && json_object_get(agent->instructions, "predecessor") != NULL)
        code = follow_major_upgrade(agent, primary, &catalog, err);
    if (code == ERR_NOT_FOUND || code == ERR_CONFLICT)
        json_object_del(agent->status, "catalog");
    if (code == ERR_NOT_FOUND && primary) {
        static const char *const words[WORDS_MAX] = { "stanza-create", IO_TIMEOUT };
        code = run_with_connection(agent, words, READ_MS, err);
        if (code == ERR_OK)
            code = read_catalog(agent, &catalog, err);
    }
    if (code == ERR_OK && primary)
        record_promotions(agent, catalog);
    /* A backup is stored even if its expiry fails. Repeating it would displace older ones. */
    if (code == ERR_OK && last_backup_stop_time(catalog) > known_stop &&
        backup_type_parse(json_text_at_path(agent->status, "interrupted")) != BACKUP_NONE)
        json_object_del(agent->status, "interrupted");
    if (code == ERR_OK && primary && json_at_path(agent->status, "interrupted") == NULL)
        code = find_interrupted_backup(agent, catalog, err);
    /* A failed timeline check does not stop backups; its previous result is kept. */
    if (code == ERR_OK && primary && find_foreign_timeline(agent, catalog, err) == ERR_CANCELLED)
        code = ERR_CANCELLED;
    if (code != ERR_OK)
        return code;
    /* The configuration has returned to an earlier repository, which lacks the WAL written since
     * then. Make a new backup due. */
    if (primary &&
        last_backup_stop_time(catalog) <
            last_backup_stop_time(json_at_path(agent->status, "catalog")) &&
        backup_type_parse(json_text_at_path(agent->status, "interrupted")) == BACKUP_NONE)
        json_object_set_new(agent->status, "interrupted", json_string("incr"));
    json_object_set_new(catalog, "time", json_integer(agent_now_s()));
    json_object_set(agent->status, "catalog", catalog);
    return ERR_OK;
}
