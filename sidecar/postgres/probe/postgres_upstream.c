/* A standby that does not stream although its history is its upstream's, or does not become consistent:
 * has the upstream still the WAL that comes next? Its own server only logs the refusal, so the other one is
 * asked, by a tool: names are resolved there, and nothing of the loop waits. While it starts it does not
 * tell its position either; then that is looked for on the disk (pg_controldata, then the files). */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/steps/options.h"

enum { ASK_EVERY_MS = 10000, ASK_MS = 5000 };

static void set_missing(struct postgres *postgres, bool missing)
{
    struct upstream *upstream = &postgres->upstream;
    if (missing == upstream->wal_missing)
        return;
    upstream->wal_missing = missing;
    if (missing)
        log_error("%s no longer has the WAL that this standby needs to resume streaming",
                  postgres->role.upstream);
    postgres_changed(postgres);
}

bool upstream_must_ask_again(const struct upstream *upstream, bool archive)
{
    return upstream->gone != LSN_NONE && !upstream->wal_missing && !archive;
}

static void on_told(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct upstream *upstream = &postgres->upstream;
    struct err err = { .code = ERR_OK };
    if (tool_verdict(result, "psql", &err) == ERR_OK)
        upstream->gone = result->output[0] == 't' ? upstream->next : LSN_NONE;
    else
        log_debug("could not check the upstream's WAL: %s", err.text);
    upstream->tool = tool_call_free(upstream->tool);
    if (upstream->gone == LSN_NONE)
        set_missing(postgres, false);
    if (upstream_must_ask_again(upstream, postgres_reads_archive(postgres)))
        upstream->asked_at = (struct mono){ 0 };
}

/* Removed: the segment of our position is not there, and not because it is still to come. The upstream
 * may be a standby, which refuses pg_walfile_name. */
static void write_question(lsn_t position, struct text *sql)
{
    char at[LSN_TEXT_MAX];
    lsn_format(position, at);
    text_addf(sql,
              "SELECT CASE WHEN pg_catalog.pg_is_in_recovery()"
              " THEN pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_flush_lsn()"
              " END > '%s'::pg_lsn AND NOT EXISTS (SELECT"
              " FROM pg_catalog.pg_ls_dir('pg_wal', true, false) AS name WHERE length(name) = 24"
              " AND substr(name, 9) = '%08X' || upper(lpad(to_hex(%u /"
              " pg_size_bytes(current_setting('wal_segment_size'))), 8, '0')))",
              at, (unsigned)(position >> 32), (unsigned)position);
}

static void ask(struct postgres *postgres)
{
    const struct config_postgresql *pg = &postgres->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text sql = text_new(1024);
    const struct conf_target target = {
        .login = pg->rewind.username != NULL ? &pg->rewind : &pg->superuser,
        .superuser = pg->rewind.username == NULL,
        .host = postgres->role.upstream_host,
        .port = postgres->role.upstream_port,
        .database = pg->database,
        .application_name = "pgvigil_upstream",
        .version = postgres_version(postgres),
    };
    postgres_conninfo(postgres, postgres->role.upstream, &target, &conninfo);
    write_question(postgres->upstream.next, &sql);
    arguments_add_question(&arguments, text_str(&conninfo), text_str(&sql));
    const struct tool_spec spec = {
        .program = "psql",
        .args = (const char *const *)arguments.item,
        .deadline = mono_add(loop_now(postgres->parts.loop), ASK_MS),
        .done = on_told,
        .arg = postgres,
    };
    postgres->upstream.tool = tools_run(postgres->tools, &spec);
    arguments_done(&arguments);
}

static void goes_on_at(struct postgres *postgres, lsn_t position)
{
    struct upstream *upstream = &postgres->upstream;
    upstream->next = position;
    set_missing(postgres, upstream->gone != LSN_NONE && upstream->gone == position);
    ask(postgres);
}

/* ---- while it starts ---- */

struct files_job {
    struct postgres *postgres;
    struct place place;
    struct controldata control;
    lsn_t end;
    enum err_code code;
    struct err err;
};

static void look_at_files(void *arg)
{
    struct files_job *job = arg;
    job->code = datadir_wal_end(&job->place, &job->control, &job->end, &job->err);
}

static void on_files(void *arg)
{
    struct files_job *job = arg;
    struct upstream *upstream = &job->postgres->upstream;
    upstream->work = source_free(upstream->work);
    if (job->code == ERR_OK)
        goes_on_at(job->postgres, job->end);
    else
        log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    free(job);
}

static void on_control(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct upstream *upstream = &postgres->upstream;
    struct files_job *job = mem_struct(struct files_job);
    job->postgres = postgres;
    job->place = postgres->place;
    enum err_code code = tool_verdict(result, "pg_controldata", &job->err);
    if (code == ERR_OK)
        code = controldata_parse(result->output, &job->control, &job->err);
    upstream->tool = tool_call_free(upstream->tool);
    if (code == ERR_OK) {
        upstream->work = loop_work(postgres->parts.loop, look_at_files, on_files, free, job);
        return;
    }
    log_debug("could not find the end of this standby's WAL: %s", job->err.text);
    free(job);
}

static void ask_control(struct postgres *postgres)
{
    const char *const args[] = { postgres->place.data, NULL };
    const struct tool_spec spec = {
        .program = "pg_controldata",
        .args = args,
        .deadline = mono_add(loop_now(postgres->parts.loop), ASK_MS),
        .done = on_control,
        .arg = postgres,
    };
    postgres->upstream.tool = tools_run(postgres->tools, &spec);
}

/* ---- when it is asked ---- */

void upstream_forget(struct postgres *postgres)
{
    tool_call_free(postgres->upstream.tool);
    source_free(postgres->upstream.work);
    postgres->upstream = (struct upstream){ .wal_missing = false };
}

void upstream_look(struct postgres *postgres, bool stuck)
{
    struct upstream *upstream = &postgres->upstream;
    struct mono now = loop_now(postgres->parts.loop);
    if (!stuck) {
        upstream_forget(postgres);
        return;
    }
    bool recently = upstream->asked_at.ms != 0 && mono_diff(now, upstream->asked_at) < ASK_EVERY_MS;
    bool asks = upstream->tool != NULL || upstream->work != NULL || tools_busy(postgres->tools);
    if (recently || asks || postgres->role.upstream_host[0] == '\0')
        return;
    upstream->asked_at = now;
    if (postgres->state == PG_UP)
        goes_on_at(postgres, probe_state(postgres->probe)->view.position);
    else
        ask_control(postgres);
}
