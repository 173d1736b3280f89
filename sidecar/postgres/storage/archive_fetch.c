#include "sidecar/postgres/storage/archive_fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "cluster/restore_mark.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_times.h"

/* PostgreSQL empties this directory at each start, and backups omit it. */
#define DIRECTORY "base/pgsql_tmp"
#define DELIVERED DIRECTORY "/pgsql_tmp.pgvigil_%s_%s"

enum { FATAL_STATUS = 126 }; /* as in recovery: the command was killed, or not executed */

struct job {
    struct archive_fetch *owner; /* only for the loop's thread */
    char directory[LIMIT_PATH], delivered[LIMIT_PATH], status[LIMIT_PATH], local[LIMIT_PATH];
    bool keeps_history, reads_times;
    uint64_t times_from;
    bool clean; /* the files of an earlier run are gone */
    struct fetch result;
};

struct archive_fetch {
    struct archive_fetch_spec spec;
    struct job job;
    struct text script;
    struct source *work;
    struct tool_call *tool;
};

struct session *archive_session_new(const struct pg_server *server)
{
    return pg_server_session(server, "-c statement_timeout=60000 -c log_min_messages=log");
}

void archive_session_run(struct session *session, const char *command, session_done_fn *done,
                         void *arg)
{
    auto_free char *literal = session_quote_literal(command);
    auto_text struct text sql =
        text_newf(LIMIT_HTTP_BODY, "COPY (SELECT WHERE false) TO PROGRAM %s", literal);
    session_run(session, text_str(&sql), ARCHIVE_QUERY_MS, done, arg);
}

/* ---- in the thread pool ---- */

static struct fetch compare_files(int delivered, int local)
{
    struct fetch fetch = { .outcome = local >= 0 ? FETCH_SAME : FETCH_NEW,
                           .only_archived = local < 0 };
    char theirs[8192], ours[sizeof(theirs)];
    for (off_t at = 0, got = 1; got > 0; at += got) {
        ssize_t have = local >= 0 ? pread(local, ours, sizeof(ours), at) : 0;
        got = pread(delivered, theirs, sizeof(theirs), at);
        if (got < 0 || have < 0)
            return (struct fetch){ .outcome = FETCH_BROKEN };
        if (got != have || memcmp(theirs, ours, (size_t)got) != 0)
            fetch.outcome = FETCH_NEW;
        for (off_t i = 0; i < got; i++)
            if (theirs[i] != 0) {
                fetch.data_end = (uint64_t)(at + i + 1);
                fetch.contradicts |= local >= 0 && (i >= have || ours[i] != theirs[i]);
            }
    }
    return fetch;
}

struct fetch archive_examine(const char *delivered, const char *local)
{
    auto_close int theirs = open(delivered, O_RDONLY | O_CLOEXEC);
    if (theirs < 0)
        return (struct fetch){ .outcome = errno == ENOENT ? FETCH_NOTHING : FETCH_BROKEN };
    auto_close int ours = open(local, O_RDONLY | O_CLOEXEC);
    if (ours < 0 && errno != ENOENT)
        return (struct fetch){ .outcome = FETCH_BROKEN };
    struct fetch fetch = compare_files(theirs, ours);
    if (fetch.outcome == FETCH_BROKEN || !text_equal(strrchr(local, '.'), ".history"))
        return fetch;
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    const char *slash = strrchr(local, '/');
    uint32_t tli = (uint32_t)strtoul(slash != NULL ? slash + 1 : local, NULL, 16);
    if (file_read(delivered, &text, NULL) != ERR_OK)
        return (struct fetch){ .outcome = FETCH_BROKEN };
    (void)timeline_parse(tli, text_str(&text), &fetch.history, NULL);
    fetch.restored = restore_mark_find(text_str(&text)).timeline;
    if (fetch.history.n == 0 && text_starts_with(text_str(&text), "# Reserved"))
        fetch.outcome = FETCH_SKIPPED;
    else if (fetch.history.n == 0)
        fetch.history.tli = 0;
    return fetch;
}

static enum err_code keep_history(const struct job *job)
{
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    enum err_code code = file_read(job->delivered, &text, NULL);
    return code == ERR_OK
               ? file_replace(job->local, text_str(&text), text.len, MODE_OF_PGDATA, NULL)
               : code;
}

static void remove_files(void *arg)
{
    struct job *job = arg;
    (void)unlink(job->delivered);
    (void)unlink(job->status);
    job->clean = dir_make(job->directory, MODE_OF_PGDATA, NULL) == ERR_OK &&
                 file_is_absent(job->delivered) && file_is_absent(job->status);
}

static void examine_files(void *arg)
{
    struct job *job = arg;
    auto_text struct text text = text_new(LIMIT_NAME);
    bool ended = file_read(job->status, &text, NULL) == ERR_OK && text.len > 0;
    int status = ended ? (int)strtol(text_str(&text), NULL, 10) : FATAL_STATUS;
    if (status == 0)
        job->result = archive_examine(job->delivered, job->local);
    else if (status < FATAL_STATUS)
        job->result = (struct fetch){ .outcome = FETCH_NOTHING, .status = status };
    if (job->reads_times && fetch_has_data(&job->result))
        job->result.times = wal_times_read(job->delivered, job->times_from);
    else if (job->reads_times) /* a member that streams can be ahead of the archive */
        job->result.times.promoted_ms = wal_times_read(job->local, job->times_from).promoted_ms;
    if (job->keeps_history && job->result.history.tli != 0 && keep_history(job) != ERR_OK)
        job->result = (struct fetch){ .outcome = FETCH_BROKEN };
    remove_files(job);
}

/* ---- on the loop ---- */

static void start_job(struct archive_fetch *fetch, loop_fn *work, loop_fn *done)
{
    struct job *job = mem_struct(struct job);
    *job = fetch->job;
    source_free(fetch->work);
    fetch->work = loop_work(fetch->spec.server->loop, work, done, free, job);
}

static void report(void *arg)
{
    auto_free struct job *job = arg;
    job->owner->spec.done(job->owner->spec.arg, &job->result);
}

static void on_tool_done(void *arg, const struct tool_result *)
{
    start_job(arg, examine_files, report);
}

static void on_query_done(void *arg, const struct session_answer *)
{
    start_job(arg, examine_files, report);
}

/* The guard gets the command in the environment, because it may contain a secret. */
static void run_command(void *arg)
{
    auto_free struct job *job = arg;
    struct archive_fetch *fetch = job->owner;
    const struct pg_server *server = fetch->spec.server;
    auto_text struct text variable =
        text_newf(2 * LIMIT_FILE, "PGVIGIL_FETCH=%s", text_str(&fetch->script));
    const char *const args[] = { "-c", "cd \"$0\" && eval \"$PGVIGIL_FETCH\"", server->paths.data,
                                 NULL };
    const char *const env[] = { text_str(&variable), NULL };
    const struct tool_spec tool = { .program = "/bin/sh",
                                    .args = args,
                                    .env = env,
                                    .inherits = true,
                                    .deadline = fetch->spec.deadline,
                                    .done = on_tool_done,
                                    .arg = fetch };
    if (!job->clean || fetch->script.overflow)
        report(take(job));
    else if (fetch->spec.session != NULL)
        archive_session_run(fetch->spec.session, text_str(&fetch->script), on_query_done, fetch);
    else
        fetch->tool = tools_run(server->tools, &tool);
}

/* The exit status goes through a file, because COPY reports it only in a translated message. */
struct archive_fetch *archive_fetch_start(const struct archive_fetch_spec *spec)
{
    const struct pg_paths *paths = &spec->server->paths;
    char directory[LIMIT_PATH];
    auto_text struct text delivered = text_newf(LIMIT_PATH, DELIVERED, spec->purpose, spec->name);
    auto_text struct text status =
        text_newf(LIMIT_PATH, DELIVERED ".status", spec->purpose, spec->name);
    struct archive_fetch *fetch = mem_struct(struct archive_fetch);
    *fetch = (struct archive_fetch){ *spec,
                                     { .owner = fetch,
                                       .keeps_history = spec->keeps_history,
                                       .reads_times = spec->reads_times,
                                       .times_from = spec->times_from },
                                     text_new(LIMIT_FILE) };
    path_join(fetch->job.directory, paths->data, DIRECTORY);
    path_join(fetch->job.delivered, paths->data, text_str(&delivered));
    path_join(fetch->job.status, paths->data, text_str(&status));
    path_join(fetch->job.local,
              spec->spooled ? spool_path(directory, paths)
                            : path_join(directory, paths->data, "pg_wal"),
              spec->name);
    archive_shell_command(spec->command, text_str(&delivered), spec->name, &fetch->script);
    text_addf(&fetch->script, " </dev/null >/dev/null 2>&1; echo $? >%s", text_str(&status));
    start_job(fetch, remove_files, run_command);
    return fetch;
}

struct archive_fetch *archive_fetch_free(struct archive_fetch *fetch)
{
    if (fetch == NULL)
        return NULL;
    if (fetch->spec.session != NULL && session_busy(fetch->spec.session))
        session_close(fetch->spec.session);
    source_free(fetch->work);
    tool_call_free(fetch->tool);
    text_done(&fetch->script);
    free(fetch);
    return NULL;
}
