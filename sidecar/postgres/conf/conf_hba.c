#include "sidecar/postgres/conf/conf_hba.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "sidecar/postgres/conf/conf_in_use.h"
#include "sidecar/postgres/context.h"

enum { CHECK_MS = 3000, RETRY_MS = 2000 };

/* A rule that has both a type and an error is only a warning (hostssl while SSL is off). The
 * message is cut before the offending token, which may be part of an LDAP or RADIUS secret. */
static const char check_sql[] =
    "SELECT format('%s line %s: %s', file, line_number,"
    " coalesce(rtrim(substring(error FROM '^[^:\"]*')), 'invalid entry'))"
    " FROM (SELECT 'pg_hba.conf' AS file, line_number, error FROM pg_hba_file_rules"
    "  WHERE type IS NULL"
    " UNION ALL SELECT 'pg_hba.conf', 1, 'the file has no entries'"
    "  WHERE NOT EXISTS (SELECT FROM pg_hba_file_rules)"
    " UNION ALL SELECT 'pg_ident.conf', line_number, error FROM pg_ident_file_mappings"
    "  WHERE map_name IS NULL) AS errors LIMIT 1";

static bool differs_from_saved(const struct postgres *postgres, const char *name,
                               const char *content)
{
    const char *saved = fallback_saved_file(postgres, name);
    return content != NULL && saved != NULL && strcmp(content, saved) != 0;
}

static void mark_unverified(struct postgres *postgres, const char *name, const char *content)
{
    if (!differs_from_saved(postgres, name, content))
        return;
    auto_json json_t *flag = json_pack("{s:{s:b}}", "hba_unverified", name, true);
    json_object_update_recursive(postgres->fallback.saved, flag);
}

void hba_writing(struct postgres *postgres, const struct conf_files *files)
{
    postgres->hba.untried = false;
    mark_unverified(postgres, "pg_hba.conf", files->hba);
    mark_unverified(postgres, "pg_ident.conf", files->ident);
}

void hba_retry(struct postgres *postgres)
{
    session_close(postgres->hba.session);
    postgres->hba = (struct hba_check){ .session = postgres->hba.session, .untried = true };
}

static bool can_restore(const struct postgres *postgres)
{
    struct conf_files files;
    postgres_render_conf(postgres, &files);
    bool differs = differs_from_saved(postgres, "pg_hba.conf", files.hba) ||
                   differs_from_saved(postgres, "pg_ident.conf", files.ident);
    conf_files_done(&files);
    return differs;
}

static void reject(struct postgres *postgres, const char *reason)
{
    postgres->hba.rejected = can_restore(postgres);
    alarm_raise(&postgres->alarms, ALARM_HBA_REJECTED, "%s. %s", reason,
                postgres->hba.rejected
                    ? "Keeping the last valid pg_hba.conf and pg_ident.conf; correct or revert "
                      "postgresql.pg_hba or postgresql.pg_ident (line 2 is the first entry)"
                    : "Correct it before PostgreSQL is restarted");
    conf_compare(postgres);
}

bool hba_start_failed(struct postgres *postgres, const char *reason)
{
    bool named = strstr(reason, "pg_hba.conf") != NULL;
    /* With logging_collector, or an older guard, the FATAL line does not reach us. */
    bool unknown = strstr(reason, "FATAL") == NULL && strstr(reason, "PANIC") == NULL &&
                   strstr(reason, "by signal") == NULL;
    if (postgres->hba.untried || !(named || unknown) || !can_restore(postgres))
        return false;
    if (named)
        reject(postgres, reason);
    else
        postgres->hba.rejected = postgres->hba.suspected = true;
    return true;
}

static void accept_files(struct postgres *postgres)
{
    struct conf_files files;
    json_t *saved = postgres->fallback.saved;
    postgres_render_conf(postgres, &files);
    if (files.hba != NULL)
        json_object_set_new(saved, "pg_hba.conf", json_string(files.hba));
    if (files.ident != NULL)
        json_object_set_new(saved, "pg_ident.conf", json_string(files.ident));
    conf_files_done(&files);
    json_object_del(saved, "hba_unverified");
    postgres->hba.verified = true;
    alarm_clear(&postgres->alarms, ALARM_HBA_REJECTED);
    postgres_probe_now(postgres); /* saves the accepted files */
}

static void on_checked(void *arg, const struct session_answer *answer)
{
    struct postgres *postgres = arg;
    postgres->hba.not_before = mono_add(loop_now(postgres->parts.loop), RETRY_MS);
    if (answer->code == ERR_OK && PQntuples(answer->result) == 0)
        accept_files(postgres);
    else if (answer->code == ERR_OK)
        reject(postgres, PQgetvalue(answer->result, 0, 0));
    else if (strcmp(answer->sqlstate, "28000") == 0)
        alarm_raise(&postgres->alarms, ALARM_HBA_REJECTED,
                    "PostgreSQL refuses new connections from pgvigil: %s. Allow its roles in "
                    "postgresql.pg_hba; no restart is needed",
                    answer->err->text);
    session_close(postgres->hba.session);
    postgres_notify_changed(postgres);
}

static bool files_are_loaded(const struct postgres *postgres)
{
    return postgres->fallback.saved != NULL && postgres->role_known &&
           postgres->scan.result.control_known && !postgres->writing && postgres->compare == NULL &&
           !postgres->files_differ && !postgres->reload_due;
}

void hba_probed(struct postgres *postgres)
{
    struct hba_check *hba = &postgres->hba;
    const struct probe_state *probe = probe_state(postgres->probe);
    struct mono now = loop_now(postgres->parts.loop);
    if (hba->suspected && probe->queryable) { /* a running server can validate the files */
        hba_retry(postgres);
        conf_compare(postgres);
    }
    if (hba->verified || hba->rejected || !(probe->queryable || probe->stale) ||
        !files_are_loaded(postgres) || session_busy(hba->session) ||
        mono_before(now, hba->not_before))
        return;
    const struct session_query query = {
        .sql = check_sql, .deadline = mono_add(now, CHECK_MS), .done = on_checked, .arg = postgres
    };
    session_query(hba->session, &query);
}

void hba_begin(struct postgres *postgres)
{
    const struct session_options options = {
        .host = postgres->paths.local_host,
        .port = &postgres->paths.port,
        .config = &postgres->parts.config,
        .application_name = "pgvigil",
        .settings = "-c statement_timeout=2500",
    };
    postgres->hba.session = session_new(postgres->parts.loop, &options, NULL, NULL);
}

void hba_end(struct postgres *postgres)
{
    session_free(postgres->hba.session);
}
