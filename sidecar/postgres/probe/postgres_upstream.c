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
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/probe/upstream.h"
#include "sidecar/postgres/probe/wal_check.h"
#include "sidecar/postgres/remote/remote_query.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { CHECK_INTERVAL_MS = 10000, CHECK_TIMEOUT_MS = 5000 };

static void set_wal_missing(struct upstream *upstream, bool missing)
{
    if (missing == upstream->wal_missing)
        return;
    upstream->wal_missing = missing;
    if (missing)
        log_error("%s no longer has the WAL that this standby needs to resume streaming",
                  conf_role(upstream->conf)->upstream);
    pg_server_changed(upstream->server);
}

bool upstream_must_recheck(const struct upstream *upstream, bool archive)
{
    return upstream->removed_lsn != LSN_NONE && !upstream->wal_missing && !archive;
}

static void set_check_result(struct upstream *upstream, enum upstream_check check,
                             const char *fault)
{
    upstream->check = check;
    upstream->checked_at = loop_now(upstream->server->loop);
    text_copy(upstream->fault, sizeof(upstream->fault), fault);
    pg_server_changed(upstream->server);
}

/* Returns the slot that this standby streams from; "" if there is none or its name is invalid. */
static void upstream_slot_name(const struct upstream *upstream, char ret_slot[LIMIT_NAME])
{
    const char *remote = upstream->server->settings->standby.primary_slot_name;
    ret_slot[0] = '\0';
    if (!is_remote_primary_name(conf_role(upstream->conf)->upstream)) {
        if (upstream->server->settings->use_slots)
            member_slot_name(upstream->server->config->name, ret_slot);
    } else if (remote != NULL &&
               remote[strspn(remote, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0') {
        text_copy(ret_slot, LIMIT_NAME, remote);
    }
}

/* Reports a missing or occupied slot. `answer` is its active_pid, 0 if inactive, empty if missing.
 * Each attempt of this standby has a new WAL sender, so the same PID twice is another client.
 * Without a session, however, this standby may be streaming unseen (V1). */
static void check_slot_result(struct upstream *upstream, const char *answer)
{
    char slot[LIMIT_NAME], fault[LIMIT_REASON] = "", *end;
    long pid = strtol(answer, &end, 10);
    upstream_slot_name(upstream, slot);
    if (slot[0] != '\0' && end == answer)
        (void)snprintf(fault, sizeof(fault), "replication slot \"%s\" does not exist there", slot);
    else if (pid != 0 && pid == upstream->slot_pid && upstream->server->state == PG_UP)
        (void)snprintf(fault, sizeof(fault), "replication slot \"%s\" is active for PID %ld there",
                       slot, pid);
    upstream->slot_pid = pid;
    set_check_result(upstream, fault[0] != '\0' ? UPSTREAM_REFUSES : UPSTREAM_SERVES, fault);
}

/* Handles psql's output for wal_check_sql: "<WAL was removed>|<the slot's active_pid>". */
static void on_wal_checked(void *arg, const struct tool_result *result)
{
    struct upstream *upstream = arg;
    struct err err = { .code = ERR_OK };
    const char *bar = strchr(result->output, '|');
    if (tool_check_result(result, "psql", &err) == ERR_OK && bar != NULL && bar > result->output) {
        upstream->removed_lsn = bar[-1] == 't' && upstream->needs_wal ? upstream->next : LSN_NONE;
        check_slot_result(upstream, bar + 1);
    } else if (result->code == ERR_TIMEOUT) {
        set_check_result(upstream, UPSTREAM_REFUSES, "it does not respond to a query");
    } else {
        log_debug("could not check the upstream's WAL: %s", err.text);
        set_check_result(upstream, UPSTREAM_SERVES, "");
    }
    upstream->tool = tool_call_free(upstream->tool);
    if (upstream->removed_lsn == LSN_NONE)
        set_wal_missing(upstream, false);
    if (upstream_must_recheck(upstream, conf_reads_archive(upstream->conf)))
        upstream->checked_at = (struct mono){ 0 };
}

static int64_t query_timeout_ms(const struct upstream *upstream)
{
    return CHECK_TIMEOUT_MS + conf_host_list_delay_ms(conf_role(upstream->conf)->upstream_host);
}

static void query_upstream(struct upstream *upstream, struct conf_target target, const char *sql,
                           tool_done_fn *done)
{
    const struct conf_role *role = conf_role(upstream->conf);
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    char hostaddr[CONF_HOSTADDR_MAX] = "";
    if (!is_remote_primary_name(role->upstream))
        conf_member_addresses(upstream->conf, role->upstream_host, hostaddr);
    target.hostaddr = hostaddr;
    target.host = role->upstream_host;
    target.port = role->upstream_port;
    target.application_name = "pgvigil_upstream";
    target.version = pg_server_version(upstream->server);
    pg_server_conninfo(upstream->server, role->upstream, &target, &conninfo);
    upstream->tool = pg_server_psql(upstream->server, text_str(&conninfo), sql,
                                    query_timeout_ms(upstream), done, upstream);
}

static void check_upstream_wal(struct upstream *upstream)
{
    char slot[LIMIT_NAME];
    auto_text struct text sql = text_new(WAL_CHECK_SQL_MAX);
    const struct conf_target target = pg_server_file_reader_target(upstream->server, NULL);
    upstream_slot_name(upstream, slot);
    wal_check_sql(upstream->next, slot, &sql);
    query_upstream(upstream, target, text_str(&sql), on_wal_checked);
}

/* True if `identity`, the upstream's IDENTIFY_SYSTEM row, is behind this standby on its
 * timeline. */
static bool is_upstream_behind(const struct upstream *upstream, const char *identity)
{
    const struct pg_view *own = &probe_state(upstream->server->probe)->view;
    struct remote_identity theirs;
    return upstream->server->state == PG_UP && remote_parse_identity(identity, &theirs) &&
           theirs.tli == own->timeline.tli && theirs.position < own->standby.replayed;
}

static void on_identified(void *arg, const struct tool_result *result)
{
    struct upstream *upstream = arg;
    struct err err = { .code = ERR_OK };
    bool connected = tool_check_result(result, "psql", &err) == ERR_OK;
    bool behind = connected && is_upstream_behind(upstream, result->output);
    bool ran = result->code == ERR_OK || result->code == ERR_TIMEOUT;
    if (result->code == ERR_TIMEOUT)
        err_set(&err, ERR_TIMEOUT, "%s port %d does not respond within %d s",
                conf_role(upstream->conf)->upstream_host, conf_role(upstream->conf)->upstream_port,
                (int)(query_timeout_ms(upstream) / 1000));
    upstream->tool = tool_call_free(upstream->tool);
    if (behind)
        set_check_result(upstream, UPSTREAM_BEHIND, "");
    else if (connected)
        check_upstream_wal(upstream);
    else if (ran)
        set_check_result(upstream, UPSTREAM_REFUSES, err.text);
}

static void check_upstream_from(struct upstream *upstream, lsn_t position, bool needs_wal)
{
    const struct conf_target target = { .login = &upstream->server->config->postgresql.replication,
                                        .walsender = true };
    upstream->next = position;
    upstream->needs_wal = needs_wal;
    set_wal_missing(upstream, needs_wal && upstream->removed_lsn != LSN_NONE &&
                                  upstream->removed_lsn == position);
    query_upstream(upstream, target, "IDENTIFY_SYSTEM", on_identified);
}

/* ---- a standby that is still starting ---- */

struct files_job {
    struct upstream *upstream;
    struct pg_paths paths;
    struct controldata control;
    struct wal_end end;
    bool has_label, backup_end_lost;
    enum err_code code;
    struct err err;
};

static void find_local_wal_end(void *arg)
{
    struct files_job *job = arg;
    lsn_t start;
    struct timeline history;
    uint32_t tli = controldata_timeline(&job->control);
    job->has_label = wal_read_backup_start_lsn(&job->paths, &start, NULL) == ERR_OK;
    job->backup_end_lost =
        datadir_history(&job->paths, tli, &history, NULL) == ERR_OK &&
        controldata_missed_backup_end(&job->control, timeline_span_of(&history, tli).begin);
    job->code = datadir_wal_end(&job->paths, &job->control, &job->end, &job->err);
}

/* True if the standby needs more WAL to become consistent (its last segment may be incomplete) and
 * is not fetching any. Otherwise it is merely slow (I2). */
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
    struct upstream *upstream = job->upstream;
    upstream->work = source_free(upstream->work);
    upstream->backup_end_lost = job->backup_end_lost;
    upstream->backup_finished = !job->has_label && !job->control.in_backup;
    if (job->code == ERR_OK) {
        check_upstream_from(upstream, job->end.position, lacks_wal_for_consistency(job, upstream));
        upstream->changed_s = job->end.changed_s;
    } else {
        log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    }
    free(job);
}

static void on_controldata(void *arg, const struct tool_result *result)
{
    struct upstream *upstream = arg;
    struct files_job *job = mem_struct(struct files_job);
    job->upstream = upstream;
    job->paths = upstream->server->paths;
    enum err_code code = tool_check_result(result, "pg_controldata", &job->err);
    if (code == ERR_OK)
        code = controldata_parse(result->output, &job->control, &job->err);
    upstream->tool = tool_call_free(upstream->tool);
    if (code == ERR_OK) {
        upstream->work =
            loop_work(upstream->server->loop, find_local_wal_end, on_wal_end_found, free, job);
        return;
    }
    log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    free(job);
}

static void run_controldata(struct upstream *upstream)
{
    const char *const args[] = { upstream->server->paths.data, NULL };
    upstream->tool = pg_server_run_program(upstream->server, "pg_controldata", args,
                                           CHECK_TIMEOUT_MS, on_controldata, upstream);
}

void upstream_reset(struct upstream *upstream)
{
    tool_call_free(upstream->tool);
    source_free(upstream->work);
    *upstream = (struct upstream){ .server = upstream->server, .conf = upstream->conf };
}

void upstream_check_if_stuck(struct upstream *upstream, bool stuck)
{
    struct mono now = loop_now(upstream->server->loop);
    if (!stuck) {
        upstream_reset(upstream);
        return;
    }
    bool recently =
        upstream->checked_at.ms != 0 && mono_diff(now, upstream->checked_at) < CHECK_INTERVAL_MS;
    bool busy =
        upstream->tool != NULL || upstream->work != NULL || tools_busy(upstream->server->tools);
    if (recently || busy || conf_role(upstream->conf)->upstream_host[0] == '\0')
        return;
    upstream->checked_at = now;
    if (upstream->server->state == PG_UP)
        check_upstream_from(upstream, probe_state(upstream->server->probe)->view.position, true);
    else
        run_controldata(upstream);
}
