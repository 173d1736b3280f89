#include "sidecar/postgres/slots/slot_runner.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/slots/slot_fetch.h"
#include "sidecar/postgres/slots/slot_sql.h"

enum {
    QUICK_MS = 3000,
    SLOW_MS = 600000, /* a new logical slot waits for all running transactions */
    PACE_MS = 2000,   /* between two tasks of one kind for one slot */
    RETRY_MS = 1000,
    RETRY_MAX_MS = 10000,
    WAKE_AFTER_MS = 3000,
    ALARM_AFTER_MS = 5000,
    IDLE_MS = 15000,     /* until the physical lane closes its connection */
    FILES_MS = 60000,    /* a state file is loaded within this time or discarded */
    RESTART_MS = 300000, /* between two restarts for one slot */
};

/* How a slot's task has gone so far. */
struct note {
    char name[LIMIT_NAME];
    enum slot_act act;
    bool planned; /* in this cycle */
    bool permanent;
    lsn_t stuck_at; /* WAKE */
    int64_t retry_ms;
    struct mono not_before;
    struct mono restart_not_before;
    struct mono trouble_since; /* 0: none */
    char trouble[ERR_TEXT_MAX];
};

struct lane {
    struct slot_runner *runner;
    struct session *session;
    struct slot_task task; /* the last one that began; its database is the session's */
    struct mono used_at;
};

struct slot_runner {
    struct postgres *pg;
    struct lane physical, logical;
    struct slot_fetch *fetch; /* in the logical lane */
    struct slot_files files;
    struct mono files_at;
    size_t n_notes;
    struct note notes[LIMIT_SLOTS];
};

static struct mono now_of(const struct slot_runner *runner)
{
    return loop_now(runner->pg->parts.loop);
}

/* ---- notes ---- */

/* A slot may be advanced while another task for it is retried. NULL: one too many. */
static struct note *note_of(struct slot_runner *runner, const struct slot_task *task)
{
    const char *name = task->slot.name;
    bool advances = task->act == SLOT_ADVANCE;
    for (size_t i = 0; i < runner->n_notes; i++)
        if (strcmp(runner->notes[i].name, name) == 0 &&
            (runner->notes[i].act == SLOT_ADVANCE) == advances)
            return &runner->notes[i];
    if (runner->n_notes == LIMIT_SLOTS)
        return NULL;
    struct note *note = &runner->notes[runner->n_notes++];
    *note = (struct note){ .act = advances ? SLOT_ADVANCE : SLOT_COMPLAIN };
    text_copy(note->name, sizeof(note->name), name);
    return note;
}

static void set_trouble(struct note *note, const char *trouble, struct mono now)
{
    mono_keep_since(&note->trouble_since, true, now);
    text_copy(note->trouble, sizeof(note->trouble), trouble);
}

static void back_off(struct note *note, struct mono now)
{
    note->retry_ms = note->retry_ms == 0 ? RETRY_MS : 2 * note->retry_ms;
    if (note->retry_ms > RETRY_MAX_MS)
        note->retry_ms = RETRY_MAX_MS;
    note->not_before = mono_add(now, note->retry_ms);
}

/* `trouble` NULL: it has succeeded. */
static void end_task(struct lane *lane, const char *trouble)
{
    struct slot_runner *runner = lane->runner;
    struct note *note = note_of(runner, &lane->task);
    if (note != NULL && trouble != NULL) {
        if (!text_equal_ignoring_numbers(note->trouble, trouble))
            log_warn("replication slot %s: %s", note->name, trouble);
        set_trouble(note, trouble, now_of(runner));
        back_off(note, now_of(runner));
    } else if (note != NULL) {
        note->trouble_since = (struct mono){ 0 };
        note->trouble[0] = '\0';
    }
    if (lane->task.act != SLOT_ADVANCE) {
        probe_look(runner->pg->probe);
        postgres_changed(runner->pg);
    }
}

static void review_notes(struct slot_runner *runner, struct mono now)
{
    alarm_clear(&runner->pg->alarms, ALARM_SLOT_FAILING);
    for (size_t i = runner->n_notes; i-- > 0;) {
        struct note *note = &runner->notes[i];
        if (note->planned && note->permanent &&
            mono_is_so_for(note->trouble_since, now, ALARM_AFTER_MS))
            alarm_raise(&runner->pg->alarms, ALARM_SLOT_FAILING, "replication slot %s: %s",
                        note->name, note->trouble);
        if (!note->planned &&
            !mono_before(now, mono_max(note->not_before, note->restart_not_before)))
            *note = runner->notes[--runner->n_notes];
        else
            note->planned = false;
    }
}

void slot_runner_retry(struct slot_runner *runner)
{
    for (size_t i = 0; i < runner->n_notes; i++) {
        runner->notes[i].retry_ms = 0;
        runner->notes[i].not_before = (struct mono){ 0 };
    }
}

/* ---- statements ---- */

static bool decodes(const struct slot_task *task)
{
    return task->slot.logical && (task->act == SLOT_CREATE || task->act == SLOT_ADVANCE);
}

static void send_sql(struct lane *lane, const char *sql, session_done_fn *done)
{
    bool slow = decodes(&lane->task);
    lane->used_at = now_of(lane->runner);
    const struct session_query query = {
        .sql = sql,
        .deadline = mono_add(lane->used_at, slow ? SLOW_MS + QUICK_MS : QUICK_MS),
        .done = done,
        .arg = lane,
    };
    session_query(lane->session, &query);
}

/* A connection that stays in a slot's database would block DROP DATABASE. */
static void on_answered(void *arg, const struct session_answer *answer)
{
    struct lane *lane = arg;
    end_task(lane, answer->code == ERR_OK ? NULL : answer->err->text);
    if (lane == &lane->runner->logical)
        lane->session = session_free(lane->session);
}

static void on_disconnected(void *arg, const struct session_answer *answer)
{
    struct lane *lane = arg;
    auto_text struct text sql = text_new(256);
    slot_sql_adopt(&sql, lane->task.slot.name);
    if (answer->code != ERR_OK || PQntuples(answer->result) == 0) {
        on_answered(lane, answer);
        return;
    }
    send_sql(lane, text_str(&sql), on_answered);
}

static void log_task(const struct slot_task *task)
{
    if (task->act == SLOT_CREATE)
        log_info("creating replication slot %s", task->slot.name);
    else if (task->act == SLOT_DROP)
        log_info("dropping replication slot %s: %s", task->slot.name, task->why);
    else if (task->act == SLOT_ADOPT)
        log_info("enabling failover for replication slot %s; a streaming consumer has to reconnect",
                 task->slot.name);
}

static void run_logical(struct lane *lane, const struct pg_facts *facts)
{
    auto_text struct text sql = text_new(1024);
    enum slot_act act = lane->task.act;
    bool slow = decodes(&lane->task);
    slot_sql_add(&sql, &lane->task, facts);
    lane->session = upkeep_session_to(
        lane->runner->pg, slow ? lane->task.slot.database : NULL, act == SLOT_ADOPT,
        slow ? "-c statement_timeout=600000" : "-c statement_timeout=2500");
    send_sql(lane, text_str(&sql), act == SLOT_ADOPT ? on_disconnected : on_answered);
}

static void on_sync_ended(void *arg, const struct session_answer *answer)
{
    (void)arg;
    if (answer->code != ERR_OK)
        log_debug("could not end slot synchronization: %s", answer->err->text);
}

void slot_runner_end_sync(struct slot_runner *runner)
{
    if (!session_busy(runner->physical.session))
        send_sql(&runner->physical, slot_sql_end_sync, on_sync_ended);
}

/* ---- files ---- */

static void stage(struct slot_runner *runner, const struct slot_file *file)
{
    struct note *note = note_of(runner, &runner->logical.task);
    if (note == NULL || runner->files.n == LIMIT_PERMANENT_SLOTS)
        return;
    log_info("replication slot %s is %s at the next start of PostgreSQL", file->name,
             file->len > 0 ? "copied from the primary" : "removed");
    runner->files.item[runner->files.n++] = *file;
    runner->files_at = now_of(runner);
    note->restart_not_before = mono_add(runner->files_at, RESTART_MS);
}

static void on_fetched(void *arg, const struct err *err, const struct slot_file *file)
{
    struct slot_runner *runner = arg;
    if (file != NULL)
        stage(runner, file);
    else if (err == NULL)
        log_info("replication slot %s is synchronized", runner->logical.task.slot.name);
    end_task(&runner->logical, err != NULL ? err->text : NULL);
    runner->fetch = slot_fetch_free(runner->fetch);
}

static void begin_fetch(struct slot_runner *runner, const struct view *view)
{
    const struct peer *leader = view_peer(view, view->store.leader);
    const struct slot_fetch_spec spec = {
        .slot = runner->logical.task.slot,
        .seed = runner->logical.task.act == SLOT_SEED,
        .conn_url = leader != NULL ? leader->member.conn_url : "",
        .reserved = runner->files.n,
        .done = on_fetched,
        .arg = runner,
    };
    runner->fetch = slot_fetch_start(runner->pg, &spec);
}

bool slot_runner_wants_restart(const struct slot_runner *runner)
{
    return runner->files.n > 0 && runner->fetch == NULL;
}

void slot_runner_take_files(struct slot_runner *runner, struct slot_files *ret_files)
{
    *ret_files = runner->files;
    runner->files.n = 0;
}

/* ---- dispatch ---- */

static bool needs_restart(const struct slot_task *task)
{
    return task->act == SLOT_COPY || task->act == SLOT_UNLOAD;
}

static bool is_due(struct note *note, const struct slot_task *task, struct mono now)
{
    bool fresh = note->act != task->act || (task->act == SLOT_WAKE && note->stuck_at != task->lsn);
    note->planned = true;
    note->permanent = task->permanent;
    if (fresh) {
        note->act = task->act;
        note->stuck_at = task->lsn;
        note->retry_ms = 0;
        note->trouble_since = (struct mono){ 0 };
        note->not_before = mono_add(now, task->act == SLOT_WAKE ? WAKE_AFTER_MS : 0);
    }
    if (task->act == SLOT_COMPLAIN) {
        set_trouble(note, task->why, now);
        return false;
    }
    if (needs_restart(task) && mono_before(now, note->restart_not_before)) {
        set_trouble(note, "its files are replaced at a restart, at most once in 5 minutes", now);
        return false;
    }
    return !mono_before(now, note->not_before);
}

static void begin_logical(struct slot_runner *runner, const struct slot_scene *scene,
                          const struct slot_task *task)
{
    struct slot_file removal = { .len = 0 };
    text_copy(removal.name, sizeof(removal.name), task->slot.name);
    runner->logical.task = *task;
    if (task->act == SLOT_UNLOAD)
        stage(runner, &removal);
    else if (task->act == SLOT_SEED || task->act == SLOT_COPY)
        begin_fetch(runner, scene->view);
    else
        run_logical(&runner->logical, scene->facts);
}

/* Advances share a query. Anything else runs alone, so that an error belongs to its slot. */
static bool joins(const struct slot_runner *runner, const struct text *batch,
                  const struct slot_task *task)
{
    const struct lane *lane = &runner->physical;
    if (session_busy(lane->session) || runner->files.n > 0) /* a copy needs its free slot */
        return false;
    return batch->len == 0 || (task->act == SLOT_ADVANCE && lane->task.act == SLOT_ADVANCE);
}

static void drop_outdated_work(struct slot_runner *runner, const struct slot_scene *scene)
{
    struct mono now = scene->view->now;
    struct lane *lane = &runner->physical;
    if (slot_role_of(scene) != SLOT_ROLE_STANDBY || !scene->facts->streaming)
        runner->fetch = slot_fetch_free(runner->fetch);
    if (mono_diff(now, runner->files_at) > FILES_MS || view_self_leads(scene->view))
        runner->files.n = 0;
    if (!session_busy(lane->session) && session_backend_pid(lane->session) != 0 &&
        mono_diff(now, lane->used_at) > IDLE_MS)
        session_close(lane->session);
}

void slot_runner_run(struct slot_runner *runner, const struct slot_scene *scene,
                     const struct slot_tasks *tasks)
{
    auto_text struct text batch = text_new(1 << 15);
    struct mono now = scene->view->now;
    drop_outdated_work(runner, scene);
    for (size_t i = 0; i < tasks->n; i++) {
        const struct slot_task *task = &tasks->item[i];
        struct note *note = note_of(runner, task);
        if (note == NULL || !is_due(note, task, now))
            continue;
        if (task->slot.logical ? runner->logical.session != NULL || runner->fetch != NULL
                               : !joins(runner, &batch, task))
            continue;
        note->not_before = mono_add(now, task->act == SLOT_WAKE ? RETRY_MAX_MS : PACE_MS);
        if (note->trouble_since.ms == 0)
            log_task(task);
        if (task->slot.logical) {
            begin_logical(runner, scene, task);
        } else {
            runner->physical.task = *task;
            slot_sql_add(&batch, task, scene->facts);
        }
    }
    if (batch.len > 0)
        send_sql(&runner->physical, text_str(&batch), on_answered);
    review_notes(runner, now);
}

struct slot_runner *slot_runner_new(struct postgres *postgres)
{
    struct slot_runner *runner = mem_struct(struct slot_runner);
    runner->pg = postgres;
    runner->physical.runner = runner->logical.runner = runner;
    runner->physical.session = upkeep_session(postgres, "-c statement_timeout=2500");
    return runner;
}

struct slot_runner *slot_runner_free(struct slot_runner *runner)
{
    if (runner == NULL)
        return NULL;
    slot_fetch_free(runner->fetch);
    session_free(runner->physical.session);
    session_free(runner->logical.session);
    free(runner);
    return NULL;
}
