#include "sidecar/postgres/storage/archive_push.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_files.h"
#include "sidecar/postgres/storage/wal_padding.h"

enum { QUERY_MS = 65000 }; /* a little more than the session's statement_timeout */

struct archive_push {
    const struct pg_server *server;
    struct session *session;
    struct source *work;
    push_done_fn *done;
    void *arg;
    char name[WAL_NAME_MAX];
    enum push_source source;
    uint64_t segment_size;
    bool present, library;
    char *archive_command, *restore_command;
};

struct locate_job {
    struct archive_push *push;
    char data[LIMIT_PATH], wal[LIMIT_PATH], name[WAL_NAME_MAX];
    uint64_t segment_size;
    bool reservation;
    bool library, always; /* archive_library is set; archive_mode is "always" */
    bool present, queued; /* queued: PostgreSQL's archiver will archive the file */
};

static void finish_push(struct archive_push *push, enum push_result result)
{
    session_close(push->session);
    free(take(push->archive_command));
    free(take(push->restore_command));
    push->done(push->arg, result);
}

static void query(struct archive_push *push, const char *sql, int columns, session_done_fn *done)
{
    session_query(push->session, &(struct session_query){
                                     .sql = sql,
                                     .columns = columns,
                                     .deadline = mono_add(loop_now(push->server->loop), QUERY_MS),
                                     .done = done,
                                     .arg = push });
}

/* Reports the command's result, without the server's error text, which may quote a secret. */
static void on_command_done(void *arg, const struct session_answer *answer)
{
    struct archive_push *push = arg;
    if (answer->code == ERR_OK)
        finish_push(push, PUSH_DONE);
    else if (answer->code == ERR_UNREACHABLE || text_starts_with(answer->sqlstate, "57P"))
        finish_push(push, PUSH_INTERRUPTED);
    else
        finish_push(push, push->present ? PUSH_FAILED : PUSH_MISSING);
}

/* Appends shell code that checks with restore_command whether the file is already archived. The
 * previous primary may have archived it after its last report. */
static void add_archive_check(const struct archive_push *push, const char *name, const char *path,
                              struct text *script)
{
    static const char copy[] = "pg_wal/pgvigil_check";
    text_addf(script, "rm -f %s\n", copy);
    archive_shell_command(push->restore_command, copy, name, script);
    if (push->present && push->source != PUSH_RESERVATION)
        text_addf(script, " && cmp -s %s %s", copy, path);
    else
        text_addf(script, " && test -s %s", copy);
    text_addf(script, " && status=0\nrm -f %s\n", copy);
}

/* Appends shell code that goes on only if the archive lacks the file, because archive_command may
 * overwrite it. A failed fetch shows that only if the current history file can be fetched. */
static void add_absence_check(const struct archive_push *push, struct text *script)
{
    char current[WAL_NAME_MAX];
    const struct wal_file file = { probe_state(push->server->probe)->view.timeline.tli,
                                   WAL_HISTORY };
    add_archive_check(push, wal_file_name(file, push->segment_size, current), "", script);
    text_add(script, "[ $status = 0 ] || exit 1\nstatus=1\n");
    add_archive_check(push, push->name, "", script);
    text_add(script, "[ $status = 1 ] || exit 0\n");
    if (push->library && push->present) /* a later attempt finds it in the archive */
        text_addf(script, ": >pg_wal/archive_status/%s.ready\n", push->name);
}

static void run_archive_command(struct archive_push *push)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    auto_text struct text script = text_new(LIMIT_FILE);
    if (push->source == PUSH_FROM_SPOOL)
        spool_shell_path(&push->server->paths, push->name, &script, &path);
    else
        text_addf(&path, "pg_wal/%s", push->name);
    if (push->source == PUSH_RESERVATION && push->restore_command[0] != '\0')
        add_absence_check(push, &script);
    if (push->present && push->archive_command[0] != '\0') {
        archive_shell_command(push->archive_command, text_str(&path), push->name, &script);
        text_add(&script, " && exit 0\n");
    }
    if (push->restore_command[0] != '\0')
        add_archive_check(push, push->name, text_str(&path), &script);
    if (script.len == 0 || script.overflow) {
        finish_push(push, push->present ? PUSH_FAILED : PUSH_MISSING);
        return;
    }
    auto_text struct text sql =
        text_newf(LIMIT_HTTP_BODY, "status=1\n%sexit $status", text_str(&script));
    auto_free char *literal = session_quote_literal(text_str(&sql));
    text_clear(&sql);
    text_addf(&sql, "COPY (SELECT WHERE false) TO PROGRAM %s", literal);
    query(push, text_str(&sql), 0, on_command_done);
}

static void check_file_in_pg_wal(void *arg)
{
    struct locate_job *job = arg;
    char path[LIMIT_PATH];
    struct wal_file file;
    if (job->reservation && wal_file_parse(job->name, job->segment_size, &file))
        (void)timelines_reserve(job->data, file.tli - 1, file.tli, NULL);
    if (wal_clear_padding(job->wal, job->name, job->segment_size, NULL) != ERR_OK)
        return;
    job->present = file_exists(path_join(path, job->wal, job->name));
    job->queued = job->present && !(job->reservation && job->library) &&
                  ((job->always && !job->reservation && wal_is_marked(job->wal, job->name)) ||
                   wal_is_ready(job->wal, job->name) ||
                   (job->library && wal_mark_ready(job->wal, job->name, NULL) == ERR_OK));
}

static void on_pg_wal_checked(void *arg)
{
    auto_free struct locate_job *job = arg;
    struct archive_push *push = job->push;
    push->work = source_free(push->work);
    push->present = job->present;
    if (job->queued)
        finish_push(push, PUSH_DONE);
    else
        run_archive_command(push);
}

static void on_settings_queried(void *arg, const struct session_answer *answer)
{
    struct archive_push *push = arg;
    if (answer->code != ERR_OK) {
        finish_push(push, PUSH_INTERRUPTED);
        return;
    }
    push->archive_command = mem_strdup(PQgetvalue(answer->result, 0, 0));
    push->restore_command = mem_strdup(PQgetvalue(answer->result, 0, 1));
    if (push->source == PUSH_FROM_SPOOL) {
        run_archive_command(push);
        return;
    }
    struct locate_job *job = mem_struct(struct locate_job);
    job->push = push;
    push->library = job->library = PQgetvalue(answer->result, 0, 2)[0] != '\0';
    job->always = probe_state(push->server->probe)->facts.archive_mode == ARCHIVE_ALWAYS;
    job->reservation = push->source == PUSH_RESERVATION;
    job->segment_size = push->segment_size;
    memcpy(job->data, push->server->paths.data, sizeof(job->data));
    path_join(job->wal, push->server->paths.data, "pg_wal");
    memcpy(job->name, push->name, sizeof(job->name));
    push->work = loop_work(push->server->loop, check_file_in_pg_wal, on_pg_wal_checked, free, job);
}

void archive_push(struct archive_push *push, const char *name, enum push_source source,
                  uint64_t segment_size)
{
    (void)text_copy(push->name, sizeof(push->name), name);
    push->source = source;
    push->segment_size = segment_size;
    push->present = source == PUSH_FROM_SPOOL;
    query(push,
          "SELECT nullif(current_setting('archive_command'), '(disabled)'),"
          " current_setting('restore_command'), current_setting('archive_library', true)",
          3, on_settings_queried);
}

struct archive_push *archive_push_new(const struct pg_server *server, push_done_fn *done, void *arg)
{
    struct archive_push *push = mem_struct(struct archive_push);
    *push = (struct archive_push){ .server = server, .done = done, .arg = arg };
    push->session = pg_server_session(server, "-c statement_timeout=60000 -c log_min_messages=log");
    return push;
}

void archive_push_free(struct archive_push *push)
{
    session_free(push->session);
    source_free(push->work);
    free(push->archive_command);
    free(push->restore_command);
    free(push);
}
