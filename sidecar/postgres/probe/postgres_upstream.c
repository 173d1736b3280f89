/* Checks the upstream of a standby that does not stream although their histories match, or that
 * does not reach consistency. The standby's server only logs a refusal, so the upstream is queried
 * directly. psql does that, so that name resolution does not block the loop. A standby that is
 * still starting does not report its position, which is then read from pg_controldata and
 * pg_wal. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/probe/wal_check.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { CHECK_INTERVAL_MS = 10000, CHECK_TIMEOUT_MS = 5000 };

static void set_wal_missing(struct postgres *postgres, bool missing)
{
    struct upstream *upstream = &postgres->upstream;
    if (missing == upstream->wal_missing)
        return;
    upstream->wal_missing = missing;
    if (missing)
        log_error("%s no longer has the WAL that this standby needs to resume streaming",
                  postgres->role.upstream);
    postgres_notify_changed(postgres);
}

bool upstream_must_recheck(const struct upstream *upstream, bool archive)
{
    return upstream->removed_lsn != LSN_NONE && !upstream->wal_missing && !archive;
}

static void set_check_result(struct postgres *postgres, enum upstream_check check,
                             const char *fault)
{
    postgres->upstream.check = check;
    text_copy(postgres->upstream.fault, sizeof(postgres->upstream.fault), fault);
    postgres_notify_changed(postgres);
}

/* Returns the slot that this standby streams from; "" if there is none or its name is invalid. */
static void upstream_slot_name(const struct postgres *postgres, char ret_slot[LIMIT_NAME])
{
    const char *remote = postgres->parts.settings->standby.primary_slot_name;
    ret_slot[0] = '\0';
    if (!remote_is_remote_name(postgres->role.upstream)) {
        if (postgres->parts.settings->use_slots)
            member_slot_name(postgres->parts.config->name, ret_slot);
    } else if (remote != NULL &&
               remote[strspn(remote, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0') {
        text_copy(ret_slot, LIMIT_NAME, remote);
    }
}

/* `answer` is the slot's active_pid, 0 if it is inactive, or empty if it does not exist. Each
 * refused attempt of this standby has a new WAL sender, so the same PID twice is another client. */
static void check_slot_result(struct postgres *postgres, const char *answer)
{
    struct upstream *upstream = &postgres->upstream;
    char slot[LIMIT_NAME], fault[LIMIT_REASON] = "", *end;
    long pid = strtol(answer, &end, 10);
    upstream_slot_name(postgres, slot);
    if (slot[0] != '\0' && end == answer)
        (void)snprintf(fault, sizeof(fault), "replication slot \"%s\" does not exist there", slot);
    else if (pid != 0 && pid == upstream->slot_pid)
        (void)snprintf(fault, sizeof(fault), "replication slot \"%s\" is active for PID %ld there",
                       slot, pid);
    upstream->slot_pid = pid;
    set_check_result(postgres, fault[0] != '\0' ? UPSTREAM_REFUSES : UPSTREAM_SERVES, fault);
}

/* The output is that of wal_check_sql. */
static void on_wal_checked(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct upstream *upstream = &postgres->upstream;
    struct err err = { .code = ERR_OK };
    const char *bar = strchr(result->output, '|');
    if (tool_check_result(result, "psql", &err) == ERR_OK && bar != NULL && bar > result->output) {
        upstream->removed_lsn = bar[-1] == 't' && upstream->needs_wal ? upstream->next : LSN_NONE;
        check_slot_result(postgres, bar + 1);
    } else if (result->code == ERR_TIMEOUT) {
        set_check_result(postgres, UPSTREAM_REFUSES, "it does not respond to a query");
    } else {
        log_debug("could not check the upstream's WAL: %s", err.text);
        set_check_result(postgres, UPSTREAM_SERVES, "");
    }
    upstream->tool = tool_call_free(upstream->tool);
    if (upstream->removed_lsn == LSN_NONE)
        set_wal_missing(postgres, false);
    if (upstream_must_recheck(upstream, postgres_reads_archive(postgres)))
        upstream->checked_at = (struct mono){ 0 };
}

static void query_upstream(struct postgres *postgres, struct conf_target target, const char *sql,
                           tool_done_fn *done)
{
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    target.host = postgres->role.upstream_host;
    target.port = postgres->role.upstream_port;
    target.application_name = "pgvigil_upstream";
    target.version = postgres_version(postgres);
    postgres_conninfo(postgres, postgres->role.upstream, &target, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), sql);
    const struct tool_spec spec = {
        .program = "psql",
        .args = (const char *const *)arguments.item,
        .deadline = mono_add(loop_now(postgres->parts.loop), CHECK_TIMEOUT_MS),
        .done = done,
        .arg = postgres,
    };
    postgres->upstream.tool = tools_run(postgres->tools, &spec);
    arguments_done(&arguments);
}

static void check_upstream_wal(struct postgres *postgres)
{
    const struct config_postgresql *pg = &postgres->parts.config->postgresql;
    char slot[LIMIT_NAME];
    auto_text struct text sql = text_new(WAL_CHECK_SQL_MAX);
    const struct conf_target target = {
        .login = pg->rewind.username != NULL ? &pg->rewind : &pg->superuser,
        .superuser = pg->rewind.username == NULL,
        .database = pg->database,
    };
    upstream_slot_name(postgres, slot);
    wal_check_sql(postgres->upstream.next, slot, &sql);
    query_upstream(postgres, target, text_str(&sql), on_wal_checked);
}

/* `identity`: "<system identifier>|<timeline>|<position>|" */
static bool is_upstream_behind(const struct postgres *postgres, const char *identity)
{
    const struct pg_view *own = &probe_state(postgres->probe)->view;
    char timeline[LSN_TEXT_MAX], text[LSN_TEXT_MAX];
    lsn_t position;
    return postgres->state == PG_UP &&
           sscanf(identity, "%*[0-9]|%19[0-9]|%19[^|]", timeline, text) == 2 &&
           strtoul(timeline, NULL, 10) == own->timeline.tli && lsn_parse(text, &position) &&
           position < own->replayed;
}

static void on_identified(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct err err = { .code = ERR_OK };
    bool connected = tool_check_result(result, "psql", &err) == ERR_OK;
    bool behind = connected && is_upstream_behind(postgres, result->output);
    bool ran = result->code == ERR_OK || result->code == ERR_TIMEOUT;
    if (result->code == ERR_TIMEOUT)
        err_set(&err, ERR_TIMEOUT, "%s port %d does not respond within %d s",
                postgres->role.upstream_host, postgres->role.upstream_port,
                CHECK_TIMEOUT_MS / 1000);
    postgres->upstream.tool = tool_call_free(postgres->upstream.tool);
    if (behind)
        set_check_result(postgres, UPSTREAM_BEHIND, "");
    else if (connected)
        check_upstream_wal(postgres);
    else if (ran)
        set_check_result(postgres, UPSTREAM_REFUSES, err.text);
}

static void check_upstream_from(struct postgres *postgres, lsn_t position, bool needs_wal)
{
    struct upstream *upstream = &postgres->upstream;
    const struct conf_target target = { .login = &postgres->parts.config->postgresql.replication,
                                        .walsender = true };
    upstream->next = position;
    upstream->needs_wal = needs_wal;
    set_wal_missing(postgres, needs_wal && upstream->removed_lsn != LSN_NONE &&
                                  upstream->removed_lsn == position);
    query_upstream(postgres, target, "IDENTIFY_SYSTEM", on_identified);
}

/* ---- a standby that is still starting ---- */

struct files_job {
    struct postgres *postgres;
    struct pg_paths paths;
    struct controldata control;
    struct wal_end end;
    bool has_label;
    enum err_code code;
    struct err err;
};

static void find_local_wal_end(void *arg)
{
    struct files_job *job = arg;
    lsn_t start;
    job->has_label = wal_backup_start(&job->paths, &start, NULL) == ERR_OK;
    job->code = datadir_wal_end(&job->paths, &job->control, &job->end, &job->err);
}

/* I2: a standby that has the WAL to become consistent, or is still fetching files, is merely slow.
 * The last segment may be incomplete. */
static bool lacks_wal_for_consistency(const struct files_job *job, const struct upstream *upstream)
{
    const struct controldata *control = &job->control;
    bool incomplete = job->has_label || control->in_backup ||
                      control->minimum_recovery_end + control->segment_size > job->end.position;
    return incomplete && (upstream->changed_s == 0 || upstream->changed_s == job->end.changed_s);
}

static void on_wal_end_found(void *arg)
{
    struct files_job *job = arg;
    struct upstream *upstream = &job->postgres->upstream;
    upstream->work = source_free(upstream->work);
    if (job->code == ERR_OK) {
        check_upstream_from(job->postgres, job->end.position,
                            lacks_wal_for_consistency(job, upstream));
        upstream->changed_s = job->end.changed_s;
    } else {
        log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    }
    free(job);
}

static void on_controldata(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct upstream *upstream = &postgres->upstream;
    struct files_job *job = mem_struct(struct files_job);
    job->postgres = postgres;
    job->paths = postgres->paths;
    enum err_code code = tool_check_result(result, "pg_controldata", &job->err);
    if (code == ERR_OK)
        code = controldata_parse(result->output, &job->control, &job->err);
    upstream->tool = tool_call_free(upstream->tool);
    if (code == ERR_OK) {
        upstream->work =
            loop_work(postgres->parts.loop, find_local_wal_end, on_wal_end_found, free, job);
        return;
    }
    log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    free(job);
}

static void run_controldata(struct postgres *postgres)
{
    const char *const args[] = { postgres->paths.data, NULL };
    const struct tool_spec spec = {
        .program = "pg_controldata",
        .args = args,
        .deadline = mono_add(loop_now(postgres->parts.loop), CHECK_TIMEOUT_MS),
        .done = on_controldata,
        .arg = postgres,
    };
    postgres->upstream.tool = tools_run(postgres->tools, &spec);
}

/* ---- scheduling ---- */

void upstream_reset(struct postgres *postgres)
{
    tool_call_free(postgres->upstream.tool);
    source_free(postgres->upstream.work);
    postgres->upstream = (struct upstream){ .wal_missing = false };
}

void upstream_check_if_stuck(struct postgres *postgres, bool stuck)
{
    struct upstream *upstream = &postgres->upstream;
    struct mono now = loop_now(postgres->parts.loop);
    if (!stuck) {
        upstream_reset(postgres);
        return;
    }
    bool recently =
        upstream->checked_at.ms != 0 && mono_diff(now, upstream->checked_at) < CHECK_INTERVAL_MS;
    bool busy = upstream->tool != NULL || upstream->work != NULL || tools_busy(postgres->tools);
    if (recently || busy || postgres->role.upstream_host[0] == '\0')
        return;
    upstream->checked_at = now;
    if (postgres->state == PG_UP)
        check_upstream_from(postgres, probe_state(postgres->probe)->view.position, true);
    else
        run_controldata(postgres);
}
