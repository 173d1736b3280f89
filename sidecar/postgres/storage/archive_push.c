/* The phases of a push. None is repeated, and each can end it with finish_push.
 *
 * 1. archive_push reads the server's commands, and on_settings_queried chooses where to begin.
 * 2. For a skipped timeline, begin_reservation fetches the current history file to see that the
 *    archive responds, and on_current_history then the one that is to be reserved.
 * 3. Unless the file is in the spool, locate_file looks for it in pg_wal, or writes the
 *    reservation. A file that is marked .ready is left to PostgreSQL's archiver.
 * 4. run_archive_command archives it.
 * 5. If that fails, look_for_archived_copy checks whether the archive has it already. */
#include "sidecar/postgres/storage/archive_push.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_files.h"
#include "sidecar/postgres/storage/wal_padding.h"

struct archive_push {
    const struct pg_server *server;
    struct session *session;
    struct source *work;
    struct archive_fetch *fetch;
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
    bool library;         /* archive_library is set */
    bool present, queued; /* queued: PostgreSQL's archiver will archive the file */
};

static void finish_push(struct archive_push *push, enum push_result result)
{
    push->fetch = archive_fetch_free(push->fetch);
    session_close(push->session);
    free(take(push->archive_command));
    free(take(push->restore_command));
    push->done(push->arg, result);
}

static void fail_push(struct archive_push *push)
{
    if (push->server->state != PG_UP)
        finish_push(push, PUSH_INTERRUPTED);
    else
        finish_push(push, push->present ? PUSH_FAILED : PUSH_MISSING);
}

static void fetch_file(struct archive_push *push, const char *name,
                       void (*done)(void *arg, const struct fetch *fetch))
{
    archive_fetch_free(push->fetch);
    push->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = push->server,
        .session = push->session,
        .purpose = "push",
        .command = push->restore_command,
        .name = name,
        .spooled = push->source == PUSH_FROM_SPOOL,
        .done = done,
        .arg = push,
    });
}

static void on_archived_copy(void *arg, const struct fetch *fetch)
{
    struct archive_push *push = arg;
    bool compares = push->present && push->source != PUSH_RESERVATION;
    if (compares ? fetch->outcome == FETCH_SAME : fetch_has_data(fetch))
        finish_push(push, PUSH_DONE);
    else
        fail_push(push);
}

/* The previous primary may have archived the file after its last report. */
static void look_for_archived_copy(struct archive_push *push)
{
    if (push->restore_command[0] != '\0')
        fetch_file(push, push->name, on_archived_copy);
    else
        fail_push(push);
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
        look_for_archived_copy(push);
}

static void run_archive_command(struct archive_push *push)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    auto_text struct text script = text_new(LIMIT_FILE);
    if (push->source == PUSH_FROM_SPOOL)
        spool_shell_path(&push->server->paths, push->name, &script, &path);
    else
        text_addf(&path, "pg_wal/%s", push->name);
    archive_shell_command(push->archive_command, text_str(&path), push->name, &script);
    text_add(&script, " || exit 1");
    if (push->present && push->archive_command[0] != '\0' && !script.overflow)
        archive_session_run(push->session, text_str(&script), on_command_done, push);
    else
        look_for_archived_copy(push);
}

/* A .done file proves nothing, even with archive_mode = always: clones and rewinds leave some. */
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
    job->queued =
        job->present && (wal_is_ready(job->wal, job->name) ||
                         (job->library && wal_mark_ready(job->wal, job->name, NULL) == ERR_OK));
    job->queued &= !(job->reservation && job->library); /* a later attempt finds it archived */
}

static void on_pg_wal_checked(void *arg)
{
    auto_free struct locate_job *job = arg;
    struct archive_push *push = job->push;
    push->work = source_free(push->work);
    push->present = job->present;
    if (job->queued)
        finish_push(push, job->reservation ? PUSH_DONE : PUSH_QUEUED);
    else
        run_archive_command(push);
}

static void locate_file(struct archive_push *push)
{
    struct locate_job *job = mem_struct(struct locate_job);
    job->push = push;
    job->library = push->library;
    job->reservation = push->source == PUSH_RESERVATION;
    job->segment_size = push->segment_size;
    memcpy(job->data, push->server->paths.data, sizeof(job->data));
    path_join(job->wal, push->server->paths.data, "pg_wal");
    memcpy(job->name, push->name, sizeof(job->name));
    push->work = loop_work(push->server->loop, check_file_in_pg_wal, on_pg_wal_checked, free, job);
}

static void on_skipped_history(void *arg, const struct fetch *fetch)
{
    if (fetch_has_data(fetch))
        finish_push(arg, PUSH_DONE);
    else if (fetch->outcome == FETCH_BROKEN)
        fail_push(arg);
    else
        locate_file(arg);
}

/* archive_command may overwrite a real history file. A failed fetch shows that there is none only
 * if the current one can be fetched. */
static void on_current_history(void *arg, const struct fetch *fetch)
{
    struct archive_push *push = arg;
    if (fetch_has_data(fetch))
        fetch_file(push, push->name, on_skipped_history);
    else
        fail_push(push);
}

static void begin_reservation(struct archive_push *push)
{
    char current[WAL_NAME_MAX];
    const struct wal_file file = { probe_state(push->server->probe)->view.timeline.tli,
                                   WAL_HISTORY };
    bool reported = push->source == PUSH_REPORTED;
    push->source = PUSH_RESERVATION;
    if (push->restore_command[0] != '\0')
        fetch_file(push, wal_file_name(file, push->segment_size, current), on_current_history);
    else if (reported)
        finish_push(push, PUSH_DONE);
    else if (push->library)
        fail_push(push);
    else
        locate_file(push);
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
    push->library = PQgetvalue(answer->result, 0, 2)[0] != '\0';
    if (push->source == PUSH_FROM_SPOOL)
        run_archive_command(push);
    else if (push->source == PUSH_FROM_PG_WAL)
        locate_file(push);
    else
        begin_reservation(push);
}

void archive_push(struct archive_push *push, const char *name, enum push_source source,
                  uint64_t segment_size)
{
    (void)text_copy(push->name, sizeof(push->name), name);
    push->source = source;
    push->segment_size = segment_size;
    push->present = source != PUSH_FROM_PG_WAL;
    session_run(push->session,
                "SELECT nullif(current_setting('archive_command'), '(disabled)'),"
                " current_setting('restore_command'), current_setting('archive_library', true)",
                ARCHIVE_QUERY_MS, on_settings_queried, push);
}

struct archive_push *archive_push_new(const struct pg_server *server, push_done_fn *done, void *arg)
{
    struct archive_push *push = mem_struct(struct archive_push);
    *push = (struct archive_push){ .server = server, .done = done, .arg = arg };
    push->session = archive_session_new(server);
    return push;
}

void archive_push_free(struct archive_push *push)
{
    archive_fetch_free(push->fetch);
    session_free(push->session);
    source_free(push->work);
    free(push->archive_command);
    free(push->restore_command);
    free(push);
}
