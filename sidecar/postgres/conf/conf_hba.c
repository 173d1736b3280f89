#include "sidecar/postgres/conf/conf_hba.h"

#include <string.h>

#include "sidecar/postgres/conf/conf_internal.h"
#include "sidecar/postgres/routine.h"

enum { CHECK_MS = 3000, RETRY_MS = 2000, RECHECK_MS = 30000 };

/* Finds the first error in pg_hba.conf or pg_ident.conf. A rule with both a type and an error is
 * only a warning (hostssl while SSL is off). The message is cut before the offending token, which
 * may be part of an LDAP or RADIUS secret. */
static const char check_sql[] =
    "SELECT format('%s line %s: %s', file, line_number,"
    " coalesce(rtrim(substring(error FROM '^[^:\"]*')), 'invalid entry'))"
    " FROM (SELECT 'pg_hba.conf' AS file, line_number, error FROM pg_hba_file_rules"
    "  WHERE type IS NULL"
    " UNION ALL SELECT 'pg_hba.conf', 1, 'the file has no entries'"
    "  WHERE NOT EXISTS (SELECT FROM pg_hba_file_rules)"
    " UNION ALL SELECT 'pg_ident.conf', line_number, error FROM pg_ident_file_mappings"
    "  WHERE map_name IS NULL) AS errors LIMIT 1";

static bool differs_from_saved(const struct pg_conf *conf, const char *name, const char *content)
{
    const char *saved = fallback_saved_file(conf, name);
    return content != NULL && saved != NULL && strcmp(content, saved) != 0;
}

static void mark_unverified(struct pg_conf *conf, const char *name, const char *content)
{
    if (!differs_from_saved(conf, name, content))
        return;
    auto_json json_t *flag = json_pack("{s:{s:b}}", "hba_unverified", name, true);
    json_object_update_recursive(conf->fallback.saved, flag);
}

void hba_before_write(struct pg_conf *conf, const struct conf_files *files)
{
    conf->hba.untried = false;
    mark_unverified(conf, "pg_hba.conf", files->hba);
    mark_unverified(conf, "pg_ident.conf", files->ident);
}

void hba_retry_configured_files(struct pg_conf *conf)
{
    session_close(conf->hba.session);
    conf->hba = (struct hba_check){ .session = conf->hba.session, .untried = true };
}

static bool can_restore_saved_files(const struct pg_conf *conf)
{
    struct conf_files files;
    conf_generate(conf, &files);
    bool differs = differs_from_saved(conf, "pg_hba.conf", files.hba) ||
                   differs_from_saved(conf, "pg_ident.conf", files.ident);
    conf_files_done(&files);
    return differs;
}

static void reject_hba_files(struct pg_conf *conf, const char *reason)
{
    conf->hba.rejected = can_restore_saved_files(conf);
    alarm_raise(conf->server->alarms, ALARM_HBA_REJECTED, "%s. %s", reason,
                conf->hba.rejected
                    ? "Keeping the last valid pg_hba.conf and pg_ident.conf; correct or revert "
                      "postgresql.pg_hba or postgresql.pg_ident (line 2 is the first entry)"
                    : "Correct it before PostgreSQL is restarted");
    conf_compare_with_disk(conf);
}

bool hba_start_failed(struct pg_conf *conf, const char *reason)
{
    bool named = strstr(reason, "pg_hba.conf") != NULL;
    /* With logging_collector, the FATAL line does not reach us. */
    bool unknown = strstr(reason, "FATAL") == NULL && strstr(reason, "PANIC") == NULL &&
                   strstr(reason, "by signal") == NULL;
    if (conf->hba.untried || !(named || unknown) || !can_restore_saved_files(conf))
        return false;
    if (named)
        reject_hba_files(conf, reason);
    else
        conf->hba.rejected = conf->hba.suspected = true;
    return true;
}

static void record_valid_files(struct pg_conf *conf)
{
    struct conf_files files;
    json_t *saved = conf->fallback.saved;
    conf_generate(conf, &files);
    if (files.hba != NULL)
        json_object_set_new(saved, "pg_hba.conf", json_string(files.hba));
    if (files.ident != NULL)
        json_object_set_new(saved, "pg_ident.conf", json_string(files.ident));
    conf_files_done(&files);
    json_object_del(saved, "hba_unverified");
    conf->hba.verified = true;
    /* A file may be edited by hand, and PostgreSQL only logs that it did not reload it. */
    conf->hba.not_before = mono_add(loop_now(conf->server->loop), RECHECK_MS);
    alarm_clear(conf->server->alarms, ALARM_HBA_REJECTED);
    probe_run_now(conf->server->probe); /* the next probe round saves the valid files */
}

static void on_hba_validated(void *arg, const struct session_answer *answer)
{
    struct pg_conf *conf = arg;
    conf->hba.not_before = mono_add(loop_now(conf->server->loop), RETRY_MS);
    if (answer->code == ERR_OK && PQntuples(answer->result) == 0)
        record_valid_files(conf);
    else if (answer->code == ERR_OK)
        reject_hba_files(conf, PQgetvalue(answer->result, 0, 0));
    else if (conf->hba.verified)
        conf->hba.not_before = mono_add(loop_now(conf->server->loop), RECHECK_MS);
    else if (strcmp(answer->sqlstate, "28000") == 0)
        alarm_raise(conf->server->alarms, ALARM_HBA_REJECTED,
                    "PostgreSQL refuses new connections from pgvigil: %s. Allow its roles in "
                    "postgresql.pg_hba; no restart is needed",
                    answer->err->text);
    session_close(conf->hba.session);
    pg_server_changed(conf->server);
}

static bool files_are_loaded(const struct pg_conf *conf)
{
    return conf->fallback.saved != NULL && conf->role_known && conf->found->control_known &&
           !conf->writing && conf->compare == NULL && !conf->files_differ && !conf->reload_due;
}

static void on_hba_rechecked(void *arg, const struct session_answer *answer)
{
    struct pg_conf *conf = arg;
    if (conf->hba.verified && files_are_loaded(conf)) /* else the files have changed meanwhile */
        on_hba_validated(conf, answer);
}

/* New files need a new session, which shows that they admit pgvigil. So does PostgreSQL 15, whose
 * sessions never free the regular expressions of pg_ident.conf. */
void hba_on_probe_result(struct pg_conf *conf)
{
    struct hba_check *hba = &conf->hba;
    const struct probe_state *probe = probe_state(conf->server->probe);
    struct mono now = loop_now(conf->server->loop);
    if (hba->suspected && probe->queryable) { /* a running server can validate the files */
        hba_retry_configured_files(conf);
        conf_compare_with_disk(conf);
    }
    if (hba->rejected || !(probe->queryable || probe->stale) || !files_are_loaded(conf) ||
        session_busy(hba->session) || mono_before(now, hba->not_before))
        return;
    if (!hba->verified || conf->server->state != PG_UP || pg_server_version(conf->server) < 160000)
        session_run(hba->session, check_sql, CHECK_MS, on_hba_validated, conf);
    else if (routine_is_free(conf->server))
        routine_run(conf->server, check_sql, on_hba_rechecked, conf);
}

void hba_check_init(struct pg_conf *conf)
{
    const struct session_options options = {
        .application_name = "pgvigil",
        .settings = "-c statement_timeout=2500",
    };
    conf->hba.session = pg_server_session_with_options(conf->server, options);
}

void hba_check_done(struct pg_conf *conf)
{
    session_free(conf->hba.session);
}
