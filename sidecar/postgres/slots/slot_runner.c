#include "sidecar/postgres/slots/slot_runner.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/slots/slot_fetch.h"
#include "sidecar/postgres/slots/slot_sql.h"
#include "sidecar/postgres/upkeep.h"

enum {
    QUICK_MS = 3000,
    SLOW_MS = 600000,   /* a new logical slot waits for all running transactions */
    INTERVAL_MS = 2000, /* minimum time between two tasks of one kind for one slot */
    RETRY_MS = 1000,
    RETRY_MAX_MS = 10000,
    WAKE_AFTER_MS = 3000,
    ALARM_AFTER_MS = 5000,
    IDLE_MS = 15000,      /* idle time until the connection for physical slots is closed */
    COLLECT_MS = 30000,   /* longest wait for more slot copies to share one restart */
    FILES_MS = 60000,     /* a copied state file is discarded unless installed in this time */
    RESTART_MS = 300000,  /* minimum time between two restarts for one slot */
    PHYSICAL_BATCH = 512, /* slots that one statement advances; a query is limited to 64 kB */
    LOGICAL_BATCH = 32,
    BATCH_BYTES = 1024 + PHYSICAL_BATCH * (LIMIT_NAME + 48),
};

/* Retry and error state of one slot's task. */
struct task_state {
    char name[LIMIT_NAME];
    enum slot_action act;
    bool planned; /* the task was planned in this cycle */
    bool permanent;
    bool unbatched; /* its batch failed, possibly because of this slot, so it runs unbatched */
    lsn_t stuck_at; /* SLOT_WAKE_SYNC: the position at which synchronization is stuck */
    int64_t retry_ms;
    struct mono not_before;
    struct mono restart_not_before;
    struct mono error_since; /* 0: none */
    char error[ERR_TEXT_MAX];
};

struct task_states {
    size_t n, room;
    struct task_state *item; /* sorted by name */
};

struct lane {
    struct upkeep upkeep; /* connection and job; never delays, as each slot has its own schedule */
    struct slot_runner *runner;
    struct slot_tasks batch; /* the batch last started: tasks of one kind, in one database */
    bool backlog;            /* more tasks are due */
    struct mono used_at;
};

struct slot_runner {
    const struct pg_server *server;
    struct status *announced;
    struct lane physical, logical;
    struct slot_fetch *fetch; /* running transfer of logical slots, or NULL */
    struct slot_files files;
    struct mono files_at; /* when the first file was staged */
    bool collecting;      /* the restart is delayed, so that more slot copies can share it */
    /* Two lists, because a slot may be advanced while another task for it is retried. */
    struct task_states advances, others;
};

static struct mono runner_now(const struct slot_runner *runner)
{
    return loop_now(runner->server->loop);
}

/* ---- task states ---- */

static const struct slot_task *first_task(const struct lane *lane)
{
    return &lane->batch.item[0];
}

/* Finds or adds the task's state. The pointer is valid until the next call. */
static struct task_state *get_task_state(struct slot_runner *runner, const struct slot_task *task)
{
    struct task_states *states = task->action == SLOT_ADVANCE ? &runner->advances : &runner->others;
    size_t before = states->n;
    struct task_state *state = named_add(states->item, states->n, states->room, task->slot.name);
    if (states->n != before)
        state->act = SLOT_RAISE_ALARM; /* so that any other action is seen as a new task */
    return state;
}

static void set_error(struct task_state *state, const char *error, struct mono now)
{
    mono_track_since(&state->error_since, true, now);
    text_copy(state->error, sizeof(state->error), error);
}

static void back_off(struct task_state *state, struct mono now)
{
    state->retry_ms = state->retry_ms == 0 ? RETRY_MS : 2 * state->retry_ms;
    if (state->retry_ms > RETRY_MAX_MS)
        state->retry_ms = RETRY_MAX_MS;
    state->not_before = mono_add(now, state->retry_ms);
}

/* Updates a task's retry state; `error` is NULL on success. The advances of a failed batch are
 * retried one by one, so that an error is attributed to its slot. */
static void end_task(struct lane *lane, size_t index, const char *error, bool logs)
{
    struct slot_runner *runner = lane->runner;
    const struct slot_task *task = &lane->batch.item[index];
    struct task_state *state = get_task_state(runner, task);
    state->unbatched = task->action == SLOT_ADVANCE && error != NULL;
    if (error == NULL) {
        state->error_since = (struct mono){ 0 };
        state->error[0] = '\0';
    } else if (!state->unbatched || lane->batch.n == 1) {
        if (logs && !text_equal_ignoring_numbers(state->error, error))
            log_warn("replication slot %s: %s", state->name, error);
        set_error(state, error, runner_now(runner));
        back_off(state, runner_now(runner));
    }
    if (error == NULL && task->trial) {
        status_add_slot(runner->announced, task->slot.name, SLOT_ANNOUNCED);
        state->not_before = runner_now(runner);
    }
}

static void end_batch(struct lane *lane)
{
    bool advances = first_task(lane)->action == SLOT_ADVANCE;
    if (!advances)
        probe_run_now(lane->runner->server->probe);
    if (!advances || lane->backlog)
        pg_server_changed(lane->runner->server);
}

static void prune_task_states(struct task_states *states, struct mono now)
{
    size_t kept = 0;
    for (size_t i = 0; i < states->n; i++) {
        struct task_state *state = &states->item[i];
        if (!state->planned &&
            !mono_before(now, mono_max(state->not_before, state->restart_not_before)))
            continue;
        state->planned = false;
        if (kept != i)
            states->item[kept] = *state;
        kept++;
    }
    states->n = kept;
}

/* Counts the permanent slots whose task keeps failing; sets *first, if NULL, to the first. */
static size_t count_failing_slots(const struct task_states *states, struct mono now,
                                  const struct task_state **first)
{
    size_t n = 0;
    for (size_t i = 0; i < states->n; i++) {
        const struct task_state *state = &states->item[i];
        if (!state->planned || !state->permanent ||
            !mono_true_for(state->error_since, now, ALARM_AFTER_MS))
            continue;
        if (*first == NULL)
            *first = state;
        n++;
    }
    return n;
}

static void update_alarm_and_prune(struct slot_runner *runner, struct mono now)
{
    struct alarms *alarms = runner->server->alarms;
    const struct task_state *first = NULL;
    size_t n = count_failing_slots(&runner->others, now, &first);
    n += count_failing_slots(&runner->advances, now, &first);
    if (first == NULL)
        alarm_clear(alarms, ALARM_SLOT_FAILING);
    else if (n == 1)
        alarm_raise(alarms, ALARM_SLOT_FAILING, "replication slot %s: %s", first->name,
                    first->error);
    else
        alarm_raise(alarms, ALARM_SLOT_FAILING, "replication slot %s (and %zu more): %s",
                    first->name, n - 1, first->error);
    prune_task_states(&runner->others, now);
    prune_task_states(&runner->advances, now);
}

static void reset_backoff(struct task_states *states)
{
    for (size_t i = 0; i < states->n; i++) {
        states->item[i].retry_ms = 0;
        states->item[i].not_before = (struct mono){ 0 };
    }
}

void slot_runner_reset_backoff(struct slot_runner *runner)
{
    reset_backoff(&runner->others);
    reset_backoff(&runner->advances);
}

/* ---- statements ---- */

static bool needs_decoding(const struct slot_task *task)
{
    return task->slot.logical && (task->action == SLOT_CREATE || task->action == SLOT_ADVANCE ||
                                  task->action == SLOT_SETTLE_SPARE);
}

static void send_sql(struct lane *lane, const char *sql, session_done_fn *done)
{
    bool slow = lane == &lane->runner->logical && needs_decoding(first_task(lane));
    lane->used_at = runner_now(lane->runner);
    session_run(lane->upkeep.session, sql, slow ? SLOW_MS + QUICK_MS : QUICK_MS, done, lane);
}

static void on_batch_result(void *arg, const struct session_answer *answer)
{
    struct lane *lane = arg;
    for (size_t i = 0; i < lane->batch.n; i++)
        end_task(lane, i, answer->code == ERR_OK ? NULL : answer->err->text, i == 0);
    if (first_task(lane)->action == SLOT_CREATE && answer->code == ERR_REFUSED)
        status_remove_slot(lane->runner->announced, first_task(lane)->slot.name);
    end_batch(lane);
    /* Disconnect, because a connection to the slot's database would block DROP DATABASE. */
    if (lane == &lane->runner->logical)
        lane->upkeep.session = session_free(lane->upkeep.session);
}

static void on_consumer_terminated(void *arg, const struct session_answer *answer)
{
    struct lane *lane = arg;
    auto_text struct text sql = text_new(256);
    slot_sql_enable_failover(&sql, first_task(lane)->slot.name);
    if (answer->code != ERR_OK || PQntuples(answer->result) == 0) {
        on_batch_result(lane, answer);
        return;
    }
    send_sql(lane, text_str(&sql), on_batch_result);
}

static void log_task(const struct slot_task *task)
{
    if (task->action == SLOT_CREATE && !task->trial)
        log_info("creating replication slot %s", task->slot.name);
    else if (task->action == SLOT_DROP)
        log_info("dropping replication slot %s: %s", task->slot.name, task->why);
    else if (task->action == SLOT_ENABLE_FAILOVER)
        log_info("enabling failover for replication slot %s; a streaming consumer has to reconnect",
                 task->slot.name);
}

static void run_sql(struct lane *lane, const struct pg_facts *facts)
{
    auto_text struct text sql = text_new(BATCH_BYTES);
    const struct slot_task *task = first_task(lane);
    bool slow = needs_decoding(task);
    slot_sql_add_batch(&sql, &lane->batch, facts);
    const struct session_options options = {
        .database = slow ? task->slot.database : NULL,
        .audited = task->action != SLOT_ADVANCE && task->action != SLOT_WAKE_SYNC,
        .replication = task->action == SLOT_ENABLE_FAILOVER,
        .settings = slow ? "-c statement_timeout=600000" : "-c statement_timeout=2500",
    };
    if (task->slot.logical)
        lane->upkeep.session = pg_server_session_with_options(lane->runner->server, options);
    send_sql(lane, text_str(&sql),
             task->action == SLOT_ENABLE_FAILOVER ? on_consumer_terminated : on_batch_result);
}

static void on_sync_ended(void *, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        log_debug("could not end slot synchronization: %s", answer->err->text);
}

void slot_runner_stop_sync(struct slot_runner *runner)
{
    if (!session_busy(runner->physical.upkeep.session))
        send_sql(&runner->physical, slot_sql_stop_sync, on_sync_ended);
}

/* ---- files ---- */

static void stage_slot_file(struct slot_runner *runner, const struct slot_task *task,
                            const struct slot_file *file)
{
    struct slot_files *files = &runner->files;
    log_info("replication slot %s is %s at the next start of PostgreSQL", file->name,
             file->len > 0 ? "copied from the primary" : "removed");
    if (files->n == 0)
        runner->files_at = runner_now(runner);
    *list_append(files->item, files->n, files->capacity) = *file;
    get_task_state(runner, task)->restart_not_before = mono_add(runner_now(runner), RESTART_MS);
}

static void stage_removals(struct slot_runner *runner, const struct slot_tasks *batch)
{
    for (size_t i = 0; i < batch->n; i++) {
        struct slot_file removal = { .len = 0 };
        text_copy(removal.name, sizeof(removal.name), batch->item[i].slot.name);
        stage_slot_file(runner, &batch->item[i], &removal);
    }
}

static void on_slots_fetched(void *arg, const struct slot_file *file)
{
    struct slot_runner *runner = arg;
    struct lane *lane = &runner->logical;
    const char *logged = NULL;
    if (file != NULL)
        stage_slot_file(runner, first_task(lane), file);
    for (size_t i = 0; i < lane->batch.n; i++) {
        const char *error = slot_fetch_error(runner->fetch, i);
        if (error == NULL && file == NULL)
            log_info("replication slot %s is synchronized", lane->batch.item[i].slot.name);
        end_task(lane, i, error, !text_equal(error, logged));
        logged = error != NULL ? error : logged;
    }
    end_batch(lane);
    runner->fetch = slot_fetch_free(runner->fetch);
}

static void begin_fetch(struct slot_runner *runner, const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    const struct slot_fetch_spec spec = {
        .tasks = &runner->logical.batch,
        .conn_url = leader != NULL ? leader->member.conn_url : "",
        .reserved = runner->files.n,
        .done = on_slots_fetched,
        .arg = runner,
    };
    runner->fetch = slot_fetch_start(runner->server, &spec);
}

bool slot_runner_wants_restart(const struct slot_runner *runner)
{
    return runner->files.n > 0 && runner->fetch == NULL && !runner->collecting;
}

void slot_runner_take_files(struct slot_runner *runner, struct slot_files *ret_files)
{
    *ret_files = runner->files;
    runner->files = (struct slot_files){ .n = 0 };
}

/* ---- dispatch ---- */

static bool needs_restart(const struct slot_task *task)
{
    return task->action == SLOT_COPY || task->action == SLOT_REMOVE_FILES;
}

static void set_alarm(struct task_state *state, const struct slot_task *task, struct mono now)
{
    auto_text struct text text = text_newf(sizeof(state->error), "%s", task->why);
    if (task->keeper != NULL)
        text_addf(&text, ". %s has it: run \"pgvigilctl switchover --candidate %s\"", task->keeper,
                  task->keeper);
    set_error(state, text_str(&text), now);
}

static void update_task_state(struct task_state *state, const struct slot_task *task,
                              struct mono now, bool restart_due)
{
    bool is_new = state->act != task->action ||
                  (task->action == SLOT_WAKE_SYNC && state->stuck_at != task->lsn);
    state->planned = true;
    state->permanent = task->permanent;
    if (is_new) {
        state->act = task->action;
        state->stuck_at = task->lsn;
        state->retry_ms = 0;
        state->error_since = (struct mono){ 0 };
        state->not_before = mono_add(now, task->action == SLOT_WAKE_SYNC ? WAKE_AFTER_MS : 0);
    }
    if (task->action == SLOT_RAISE_ALARM)
        set_alarm(state, task, now);
    else if (needs_restart(task) && !restart_due && mono_before(now, state->restart_not_before))
        set_error(state, "its files are replaced at a restart, at most once in 5 minutes", now);
}

static bool is_due(const struct task_state *state, const struct slot_task *task, struct mono now)
{
    return task->action != SLOT_RAISE_ALARM && !mono_before(now, state->not_before) &&
           !(needs_restart(task) && mono_before(now, state->restart_not_before));
}

static bool uses_connection_of(const struct lane *lane, const struct slot_task *task)
{
    return task->slot.logical == (lane == &lane->runner->logical);
}

/* Returns the task that has been due for longest, so that none starves. While files wait for a
 * restart, only tasks that can share that restart are started. */
static const struct slot_task *next_task(struct lane *lane, const struct slot_tasks *tasks,
                                         struct mono now)
{
    struct slot_runner *runner = lane->runner;
    const struct slot_task *next = NULL;
    struct mono since = MONO_NEVER;
    for (size_t i = 0; i < tasks->n; i++) {
        const struct slot_task *task = &tasks->item[i];
        if (!uses_connection_of(lane, task) || (runner->collecting && !needs_restart(task)))
            continue;
        const struct task_state *state = get_task_state(runner, task);
        if (is_due(state, task, now) && mono_before(state->not_before, since)) {
            next = task;
            since = state->not_before;
        }
    }
    return next;
}

/* True if the task can run with the current batch. Tasks whose error could not be attributed to its
 * slot run alone. */
static bool can_join_batch(struct lane *lane, const struct slot_task *task)
{
    const struct slot_task *first = first_task(lane);
    if (task->action != first->action)
        return false;
    if (task->action == SLOT_CREATE)
        return first->trial && task->trial && text_equal(task->slot.plugin, first->slot.plugin) &&
               text_equal(task->slot.database, first->slot.database);
    if (task->action != SLOT_ADVANCE)
        return task->action == SLOT_WAKE_SYNC || task->action == SLOT_REMOVE_FILES ||
               task->action == SLOT_SEED;
    return lane->batch.n < (task->slot.logical ? LOGICAL_BATCH : PHYSICAL_BATCH) &&
           strcmp(task->slot.database, first->slot.database) == 0 &&
           !get_task_state(lane->runner, first)->unbatched &&
           !get_task_state(lane->runner, task)->unbatched;
}

static void add_to_batch(struct lane *lane, const struct slot_task *task, struct mono now)
{
    struct task_state *state = get_task_state(lane->runner, task);
    state->not_before = mono_add(now, task->action == SLOT_WAKE_SYNC ? RETRY_MAX_MS : INTERVAL_MS);
    if (state->error_since.ms == 0)
        log_task(task);
    *list_append(lane->batch.item, lane->batch.n, lane->batch.capacity) = *task;
}

static void begin_batch(struct lane *lane, const struct slot_input *input,
                        const struct slot_tasks *tasks)
{
    struct slot_runner *runner = lane->runner;
    struct mono now = input->view->now;
    const struct slot_task *first = next_task(lane, tasks, now);
    if (first == NULL)
        return;
    lane->batch.n = 0;
    lane->backlog = false;
    add_to_batch(lane, first, now);
    for (size_t i = 0; i < tasks->n; i++) {
        const struct slot_task *task = &tasks->item[i];
        /* One slot can block the synchronization of all, so none of those waits for its turn. */
        bool joins_early = first->action == SLOT_SEED && task->action == SLOT_SEED;
        if (task == first || !uses_connection_of(lane, task) ||
            (!joins_early && !is_due(get_task_state(runner, task), task, now)))
            continue;
        if (can_join_batch(lane, task))
            add_to_batch(lane, task, now);
        else
            lane->backlog = true;
    }
    if (first->action == SLOT_REMOVE_FILES)
        stage_removals(runner, &lane->batch);
    else if (first->action == SLOT_SEED || first->action == SLOT_COPY)
        begin_fetch(runner, input->view);
    else
        run_sql(lane, input->facts);
}

static void drop_outdated_work(struct slot_runner *runner, const struct slot_input *input)
{
    struct mono now = input->view->now;
    struct lane *lane = &runner->physical;
    if (slots_task_role(input) != TASK_ROLE_FOLLOW || !input->facts->streaming)
        runner->fetch = slot_fetch_free(runner->fetch);
    if (mono_diff(now, runner->files_at) > FILES_MS || view_self_leads(input->view))
        runner->files.n = 0;
    if (!session_busy(lane->upkeep.session) && session_backend_pid(lane->upkeep.session) != 0 &&
        mono_diff(now, lane->used_at) > IDLE_MS)
        session_close(lane->upkeep.session);
}

void slot_runner_run(struct slot_runner *runner, const struct slot_input *input,
                     const struct slot_tasks *tasks)
{
    struct mono now = input->view->now;
    bool file_due = false;
    drop_outdated_work(runner, input);
    for (size_t i = 0; i < tasks->n; i++) {
        const struct slot_task *task = &tasks->item[i];
        struct task_state *state = get_task_state(runner, task);
        update_task_state(state, task, now, runner->files.n > 0);
        file_due |= needs_restart(task) && is_due(state, task, now);
    }
    bool staged = runner->files.n > 0;
    runner->collecting = staged && file_due && mono_diff(now, runner->files_at) < COLLECT_MS;
    /* Copied logical slots that await a restart need the unused max_replication_slots. */
    if (upkeep_is_due(&runner->physical.upkeep, now) && !staged)
        begin_batch(&runner->physical, input, tasks);
    if (upkeep_is_due(&runner->logical.upkeep, now) && runner->fetch == NULL &&
        (!staged || runner->collecting))
        begin_batch(&runner->logical, input, tasks);
    update_alarm_and_prune(runner, now);
}

struct slot_runner *slot_runner_new(const struct pg_server *server, struct status *announced)
{
    struct slot_runner *runner = mem_struct(struct slot_runner);
    runner->server = server;
    runner->announced = announced;
    runner->physical = runner->logical = (struct lane){ .upkeep.server = server, .runner = runner };
    runner->physical.upkeep.session =
        pg_server_audited_session(server, "-c statement_timeout=2500");
    return runner;
}

struct slot_runner *slot_runner_free(struct slot_runner *runner)
{
    if (runner == NULL)
        return NULL;
    slot_fetch_free(runner->fetch);
    upkeep_done(&runner->physical.upkeep);
    upkeep_done(&runner->logical.upkeep);
    slot_files_done(&runner->files);
    free(runner->physical.batch.item);
    free(runner->logical.batch.item);
    free(runner->advances.item);
    free(runner->others.item);
    free(runner);
    return NULL;
}
