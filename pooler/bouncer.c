#include "pooler/bouncer.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "pooler/child.h"
#include "pooler/console.h"
#include "pooler/core/drive.h"
#include "pooler/files.h"
#include "pooler/trial.h"

enum {
    RECONNECT_MS = 10,
    RESIZE_MS = 1000,
    TOTALS_MS = 2000,
    PLAINTEXT_MS = 10000,
    RESTART_MS = 1000,       /* minimum time between two starts */
    UNRESPONSIVE_MS = 10000, /* PgBouncer is killed after this long without a response */
    EVICT_MAX = 4096,        /* most clients disconnected in one pass */
};

/* What the command connection is doing. */
enum task {
    TASK_POOLS,
    TASK_TOTALS,
    TASK_CLIENTS,
    TASK_KILL,
    TASK_RELOAD,
    TASK_SET,
    TASK_RECONNECT,
    TASK_RESUME,
    TASK_REMAINING,
    TASK_PLAINTEXT,
};

/* The clients of a departing pooler. */
struct remaining {
    int64_t clients, oldest_statement_s;
};

struct bouncer {
    struct bouncer_spec spec;
    struct child *child;
    struct console *commands, *pauses;
    struct drive drive;
    enum task task;
    struct pool_counts counting;
    struct pool_demand demand;
    char database[LIMIT_NAME]; /* the last that `demand` has counted */
    struct remaining remaining;
    struct plaintext_clients plaintext;
    struct adapted adapted;
    int64_t reconnecting; /* the request behind the last RECONNECT */
    size_t n_evictions;
    int64_t evictions[EVICT_MAX];
    struct bouncer_status status;
    struct trial trial;
    bool trial_due; /* with the next RELOAD */
    bool releasing, stopping;
    bool other_mode;   /* of an adopted PgBouncer, whose clients must not change over */
    unsigned restores; /* as in struct follow, when this PgBouncer was started */
    struct mono start_at, connect_at, totals_at, resize_at, remaining_at, close_idle_at;
    struct mono plaintext_at;
    struct source *timer;      /* runs reconcile_pgbouncer() */
    struct source *kill_timer; /* fires if PgBouncer hangs or stop_timeout passes */
    struct source *changed;    /* calls spec.changed */
};

static void reconcile_pgbouncer(void *arg);

static const struct pooler_config *config_of(const struct bouncer *bouncer)
{
    return *bouncer->spec.config;
}

static struct mono now_of(const struct bouncer *bouncer)
{
    return loop_now(bouncer->spec.loop);
}

/* ---- responses ------------------------------------------------------------------------------- */

static int64_t column_int(const PGresult *row, const char *column)
{
    return strtoll(console_value(row, column), NULL, 10);
}

static void add_pool_counts(struct pool_counts *counts, const PGresult *row)
{
    int64_t wait_us = column_int(row, "maxwait") * 1000000 + column_int(row, "maxwait_us");
    counts->clients_active += column_int(row, "cl_active");
    counts->clients_waiting += column_int(row, "cl_waiting");
    counts->servers_active += column_int(row, "sv_active");
    counts->servers_idle += column_int(row, "sv_idle") + column_int(row, "sv_used");
    counts->servers_login += column_int(row, "sv_login");
    if (wait_us > counts->longest_wait_us)
        counts->longest_wait_us = wait_us;
}

/* When a hold ends, every client of a busy pool may want a server connection at once. The rows are
 * sorted by database. */
static void add_pool_demand(struct bouncer *bouncer, const PGresult *row)
{
    const char *database = console_value(row, "database");
    int64_t waiting = column_int(row, "cl_waiting"), active = column_int(row, "sv_active");
    int64_t idle = column_int(row, "sv_idle") + column_int(row, "sv_used");
    struct pool_demand *demand = &bouncer->demand;
    if (strcmp(console_value(row, "user"), POOLER_ROLE) == 0)
        return;
    if (bouncer->drive.intent == INTENT_HOLD && active + waiting > 0)
        adapt_count_pool(demand, 0, 0, waiting + column_int(row, "cl_active"));
    else
        adapt_count_pool(demand, active, idle, waiting);
    if (active + idle > 0 && (demand->databases == 0 || !text_equal(database, bouncer->database))) {
        demand->databases++;
        (void)text_copy(bouncer->database, sizeof(bouncer->database), database);
    }
}

/* The column "wait" counts from the start of a statement until its result. */
static void add_remaining_client(struct remaining *remaining, const PGresult *row)
{
    remaining->clients++;
    if (column_int(row, "wait") > remaining->oldest_statement_s)
        remaining->oldest_statement_s = column_int(row, "wait");
}

static void read_totals_row(struct bouncer_status *status, const PGresult *row)
{
    const char *name = console_value(row, "name");
    if (strcmp(name, "total_xact_count") == 0)
        status->transactions = column_int(row, "value");
    if (strcmp(name, "total_query_count") == 0)
        status->queries = column_int(row, "value");
    if (strcmp(name, "total_wait_time") == 0)
        status->wait_us = column_int(row, "value");
}

static void on_row(void *arg, const PGresult *row)
{
    struct bouncer *bouncer = arg;
    const char *database = console_value(row, "database");
    bool is_test_login = text_equal(database, FILES_TEST_DATABASE) &&
                         text_equal(console_value(row, "user"), POOLER_ROLE);
    if (text_equal(database, "pgbouncer") || is_test_login)
        return;
    if (bouncer->task == TASK_POOLS) {
        add_pool_counts(&bouncer->counting, row);
        add_pool_demand(bouncer, row);
    }
    if (bouncer->task == TASK_REMAINING)
        add_remaining_client(&bouncer->remaining, row);
    if (bouncer->task == TASK_PLAINTEXT)
        plaintext_count(&bouncer->plaintext, console_value(row, "user"), console_value(row, "addr"),
                        console_value(row, "tls"));
    if (bouncer->task == TASK_TOTALS)
        read_totals_row(&bouncer->status, row);
    if (bouncer->task != TASK_CLIENTS || console_value(row, "link")[0] == '\0')
        return;
    if (bouncer->n_evictions < EVICT_MAX)
        bouncer->evictions[bouncer->n_evictions++] = column_int(row, "id");
    else
        bouncer->drive.evict = true;
}

static void resend_adapted(struct bouncer *bouncer)
{
    bouncer->drive.unsent = files_count_adapted(config_of(bouncer), bouncer->spec.build);
}

/* Returns 0 if the user has chosen the pool sizes. */
static int64_t share_to_divide(const struct bouncer *bouncer)
{
    bool fixed = pooler_config_setting(config_of(bouncer), "default_pool_size") != NULL ||
                 pooler_config_setting(config_of(bouncer), "reserve_pool_size") != NULL;
    return fixed ? 0 : bouncer->spec.follow->share;
}

static void resize_pools(struct bouncer *bouncer)
{
    enum intent intent = bouncer->drive.intent;
    if (intent == INTENT_UNDECIDED || config_of(bouncer)->mode == POOL_MODE_SESSION)
        return;
    int64_t share = share_to_divide(bouncer);
    if (adapt_idle_limits(&bouncer->adapted, &bouncer->demand, share))
        resend_adapted(bouncer);
    if (intent == INTENT_SERVE && mono_before(now_of(bouncer), bouncer->resize_at))
        return;
    bouncer->resize_at = mono_add(now_of(bouncer), RESIZE_MS);
    if (adapt_pool_size(&bouncer->adapted, &bouncer->demand, share))
        resend_adapted(bouncer);
}

static void review_remaining_clients(struct bouncer *bouncer)
{
    bool close_idle = adapt_may_close_idle(&bouncer->close_idle_at,
                                           bouncer->remaining.oldest_statement_s, now_of(bouncer));
    if (close_idle != bouncer->adapted.close_idle)
        resend_adapted(bouncer);
    bouncer->adapted.close_idle = close_idle;
    bouncer->status.deserted = bouncer->remaining.clients == 0;
    source_trigger(bouncer->changed);
}

static void finish_command(struct bouncer *bouncer, bool succeeded, const char *error)
{
    const struct pool_counts *counts = &bouncer->counting;
    if (bouncer->task == TASK_POOLS && succeeded) {
        bouncer->status.pools = *counts;
        drive_on_pool_counts(&bouncer->drive, counts->servers_active, counts->servers_login,
                             now_of(bouncer));
        resize_pools(bouncer);
    }
    if (bouncer->task == TASK_REMAINING && succeeded)
        review_remaining_clients(bouncer);
    if (bouncer->task == TASK_PLAINTEXT && succeeded)
        bouncer->status.plaintext = bouncer->plaintext;
    if (bouncer->task == TASK_RECONNECT && succeeded) {
        bouncer->status.reconnected = bouncer->reconnecting;
        source_trigger(bouncer->changed);
    }
    if (bouncer->task == TASK_CLIENTS && bouncer->n_evictions > 0)
        log_warn("pgbouncer: disconnecting %zu clients whose sessions or transactions were on "
                 "the former primary",
                 bouncer->n_evictions);
    if (bouncer->task == TASK_KILL && succeeded)
        bouncer->status.evicted++;
    /* KILL_CLIENT fails if the client has left, and RESUME if PgBouncer was not paused. */
    if (!succeeded && bouncer->task != TASK_KILL && bouncer->task != TASK_RESUME)
        log_warn("pgbouncer: a console command failed: %s", error);
}

static void close_consoles(struct bouncer *bouncer)
{
    if (bouncer->status.responding)
        drive_on_connection_lost(&bouncer->drive);
    bouncer->commands = console_free(bouncer->commands);
    bouncer->pauses = console_free(bouncer->pauses);
    bouncer->drive.evict |= bouncer->n_evictions > 0;
    bouncer->n_evictions = 0;
    bouncer->status.responding = false;
    bouncer->connect_at = mono_add(now_of(bouncer), RECONNECT_MS);
}

static void on_command_event(void *arg, enum console_event event, const char *error)
{
    struct bouncer *bouncer = arg;
    if (event == CONSOLE_LOST) {
        log_debug("pgbouncer: no console connection: %s", error);
        close_consoles(bouncer);
    } else {
        bouncer->status.responding = true;
        source_disarm(bouncer->kill_timer);
    }
    if (event == CONSOLE_DONE || event == CONSOLE_REFUSED)
        finish_command(bouncer, event == CONSOLE_DONE, error);
    reconcile_pgbouncer(bouncer);
}

static void on_pause_event(void *arg, enum console_event event, const char *)
{
    struct bouncer *bouncer = arg;
    if (event == CONSOLE_LOST)
        close_consoles(bouncer);
    else if (event != CONSOLE_CONNECTED)
        drive_on_pause_result(&bouncer->drive, event == CONSOLE_DONE);
    bouncer->drive.pause_in_flight = false;
    reconcile_pgbouncer(bouncer);
}

/* ---- commands -------------------------------------------------------------------------------- */

static struct console *connect_console(struct bouncer *bouncer,
                                       void (*event)(void *, enum console_event, const char *))
{
    return console_new(&(struct console_spec){ .loop = bouncer->spec.loop,
                                               .dir = config_of(bouncer)->run_dir,
                                               .port = config_of(bouncer)->clients.port,
                                               .row = on_row,
                                               .event = event,
                                               .arg = bouncer });
}

static void send_command(struct bouncer *bouncer, enum task task, const char *command)
{
    bouncer->task = task;
    source_arm_in(bouncer->kill_timer, UNRESPONSIVE_MS);
    console_send(bouncer->commands, command);
}

static bool write_pgbouncer_files(const struct bouncer *bouncer)
{
    struct err err;
    if (files_write(config_of(bouncer), &bouncer->spec.follow->target, &bouncer->adapted,
                    bouncer->spec.build, &err) == ERR_OK)
        return true;
    log_error("pgbouncer: %s; retrying", err.text);
    return false;
}

static void send_reload(struct bouncer *bouncer)
{
    if (write_pgbouncer_files(bouncer)) {
        send_command(bouncer, TASK_RELOAD, "RELOAD");
        if (bouncer->trial_due)
            trial_start(&bouncer->trial, bouncer->spec.loop, config_of(bouncer));
        bouncer->trial_due = false;
        return;
    }
    /* Resume (SIGUSR2) even though the files cannot be written: every pause must end (P2). */
    if (bouncer->drive.intent != INTENT_HOLD)
        pooler_child_signal(bouncer->child, SIGUSR2);
    close_consoles(bouncer);
    bouncer->connect_at = mono_add(now_of(bouncer), RESTART_MS);
    source_arm_at(bouncer->timer, bouncer->connect_at);
}

/* Not by RELOAD, which can crash an unpatched PgBouncer (deploy/pgbouncer). */
static void send_setting(struct bouncer *bouncer)
{
    auto_text struct text command = text_newf(LIMIT_FILE, "SET ");
    files_add_adapted_setting(config_of(bouncer), &bouncer->adapted, bouncer->drive.unsent, "'",
                              &command);
    send_command(bouncer, TASK_SET, text_str(&command));
}

static void send_resume(struct bouncer *bouncer)
{
    send_command(bouncer, TASK_RESUME, "RESUME");
    if (!bouncer->drive.pause_in_flight)
        return;
    /* Reconnect, because the reply to the cancelled PAUSE would arrive only with the next PAUSE. */
    bouncer->drive.pause_in_flight = false;
    console_free(bouncer->pauses);
    bouncer->pauses = connect_console(bouncer, on_pause_event);
}

/* Sessions from before TLS was required stay open. */
static bool may_have_plaintext_clients(const struct bouncer *bouncer)
{
    const struct pooler_config *config = config_of(bouncer);
    const struct target *target = &bouncer->spec.follow->target;
    return target->verified_tls &&
           (bouncer->status.plaintext.n > 0 || !target->require_client_tls ||
            !files_follow_client_tls(config));
}

static void idle_and_poll(struct bouncer *bouncer, struct mono at)
{
    if (bouncer->releasing && !mono_before(now_of(bouncer), bouncer->remaining_at)) {
        bouncer->remaining_at = mono_add(now_of(bouncer), ADAPT_CLIENTS_POLL_MS);
        bouncer->remaining = (struct remaining){ 0 };
        send_command(bouncer, TASK_REMAINING, "SHOW CLIENTS");
        return;
    }
    if (bouncer->releasing && mono_before(bouncer->remaining_at, at))
        at = bouncer->remaining_at;
    source_arm_at(bouncer->timer, at);
    if (bouncer->drive.intent != INTENT_SERVE || mono_before(now_of(bouncer), bouncer->totals_at))
        return;
    if (may_have_plaintext_clients(bouncer) &&
        !mono_before(now_of(bouncer), bouncer->plaintext_at)) {
        bouncer->plaintext_at = mono_add(now_of(bouncer), PLAINTEXT_MS);
        bouncer->plaintext = (struct plaintext_clients){ 0 };
        send_command(bouncer, TASK_PLAINTEXT, "SHOW CLIENTS");
        return;
    }
    bouncer->totals_at = mono_add(now_of(bouncer), TOTALS_MS);
    send_command(bouncer, TASK_TOTALS, "SHOW TOTALS");
}

/* Sends the next command. Returns false if that was a PAUSE, which leaves the command connection
 * free for another command. */
static bool send_next_command(struct bouncer *bouncer)
{
    struct mono next_call_at;
    switch (drive_next_command(&bouncer->drive, now_of(bouncer), &next_call_at)) {
    case COMMAND_NONE:
        idle_and_poll(bouncer, next_call_at);
        break;
    case COMMAND_COUNT:
        bouncer->counting = (struct pool_counts){ 0 };
        bouncer->demand = (struct pool_demand){ 0 };
        send_command(bouncer, TASK_POOLS, "SHOW POOLS");
        break;
    case COMMAND_PAUSE:
        bouncer->drive.pause_in_flight = true;
        console_send(bouncer->pauses, "PAUSE");
        return false;
    case COMMAND_EVICT:
        send_command(bouncer, TASK_CLIENTS, "SHOW CLIENTS");
        break;
    case COMMAND_RELOAD:
        send_reload(bouncer);
        break;
    case COMMAND_SET:
        send_setting(bouncer);
        break;
    case COMMAND_RECONNECT:
        bouncer->reconnecting = bouncer->spec.follow->reconnect;
        send_command(bouncer, TASK_RECONNECT, "RECONNECT");
        break;
    case COMMAND_RESUME:
        send_resume(bouncer);
        break;
    }
    return true;
}

static void send_pending_commands(struct bouncer *bouncer)
{
    if (!console_idle(bouncer->commands) ||
        !(console_idle(bouncer->pauses) || bouncer->drive.pause_in_flight))
        return;
    if (bouncer->n_evictions > 0) {
        char text[LIMIT_NAME];
        (void)snprintf(text, sizeof(text), "KILL_CLIENT %" PRId64,
                       bouncer->evictions[--bouncer->n_evictions]);
        send_command(bouncer, TASK_KILL, text);
    } else if (!send_next_command(bouncer)) {
        (void)send_next_command(bouncer);
    }
}

/* ---- the process ----------------------------------------------------------------------------- */

static void on_exited(void *arg)
{
    struct bouncer *bouncer = arg;
    if (bouncer->restores != bouncer->spec.follow->restores)
        log_warn("pgbouncer: disconnected all clients, because the database is being restored");
    else if (bouncer->other_mode)
        log_warn("pgbouncer: disconnected all clients, because the mode has changed");
    else if (!bouncer->stopping)
        log_error("pgbouncer: exited, which disconnects its clients; its own log lines give the "
                  "cause; starting it again");
    close_consoles(bouncer);
    source_disarm(bouncer->kill_timer);
    bouncer->child = pooler_child_free(bouncer->child);
    bouncer->other_mode = false;
    bouncer->status.pools = (struct pool_counts){ 0 };
    source_trigger(bouncer->changed);
    reconcile_pgbouncer(bouncer);
}

static void on_kill_timer(void *arg)
{
    struct bouncer *bouncer = arg;
    if (bouncer->stopping)
        log_warn("pgbouncer: transactions are still running after stop_timeout; killing it");
    else
        log_error("pgbouncer: its console has not responded for %d s; killing it",
                  UNRESPONSIVE_MS / 1000);
    pooler_child_signal(bouncer->child, SIGKILL);
}

static bool adopt_pgbouncer(struct bouncer *bouncer)
{
    bouncer->child = pooler_child_adopt(bouncer->spec.loop, config_of(bouncer), on_exited, bouncer);
    if (bouncer->child == NULL)
        return false;
    bouncer->trial_due = true;
    bouncer->other_mode = files_have_other_mode(config_of(bouncer));
    log_info("pgbouncer: adopted the running process %d", pooler_child_pid(bouncer->child));
    drive_on_connection_lost(&bouncer->drive);
    return true;
}

static void start_pgbouncer(struct bouncer *bouncer)
{
    struct err err;
    if (bouncer->spec.follow->confirmed_at.ms == 0)
        return;
    if (!mono_before(now_of(bouncer), bouncer->start_at)) {
        bouncer->start_at = mono_add(now_of(bouncer), RESTART_MS);
        if (!adopt_pgbouncer(bouncer) && write_pgbouncer_files(bouncer)) {
            bouncer->drive = (struct drive){ .pause = PAUSE_OFF };
            bouncer->status.starts++;
            bouncer->restores = bouncer->spec.follow->restores;
            bouncer->trial.rejected = bouncer->trial_due = false;
            if (pooler_child_start(bouncer->spec.loop, config_of(bouncer), on_exited, bouncer,
                                   &bouncer->child, &err) != ERR_OK)
                log_error("pgbouncer: %s; retrying", err.text);
        }
    }
    source_arm_at(bouncer->timer, bouncer->start_at);
}

static void reconcile_pgbouncer(void *arg)
{
    struct bouncer *bouncer = arg;
    if (bouncer->stopping)
        return;
    if (bouncer->child == NULL)
        start_pgbouncer(bouncer);
    if (bouncer->child == NULL)
        return;
    if (bouncer->other_mode || bouncer->restores != bouncer->spec.follow->restores) {
        pooler_child_signal(bouncer->child, SIGKILL);
        return;
    }
    bouncer->drive.intent = bouncer->spec.follow->intent;
    bouncer->drive.planned = follow_pause_to_acknowledge(bouncer->spec.follow) != 0;
    if (config_of(bouncer)->mode == POOL_MODE_SESSION &&
        adapt_sessions(&bouncer->adapted, share_to_divide(bouncer), bouncer->drive.planned))
        resend_adapted(bouncer);
    int64_t reconnect = bouncer->spec.follow->reconnect;
    bouncer->drive.reconnect = reconnect != 0 && reconnect != bouncer->reconnecting;
    if (bouncer->commands != NULL) {
        send_pending_commands(bouncer);
    } else if (mono_before(now_of(bouncer), bouncer->connect_at)) {
        source_arm_at(bouncer->timer, bouncer->connect_at);
    } else {
        if (!source_armed(bouncer->kill_timer))
            source_arm_in(bouncer->kill_timer, UNRESPONSIVE_MS);
        bouncer->drive.pause_in_flight = false;
        bouncer->commands = connect_console(bouncer, on_command_event);
        bouncer->pauses = connect_console(bouncer, on_pause_event);
    }
    bool drained = bouncer->drive.pause == PAUSE_DRAINED;
    if (drained != bouncer->status.drained)
        source_trigger(bouncer->changed);
    bouncer->status.drained = drained;
}

struct bouncer *bouncer_new(const struct bouncer_spec *spec)
{
    struct bouncer *bouncer = mem_struct(struct bouncer);
    bouncer->spec = *spec;
    bouncer->timer = loop_timer(spec->loop, reconcile_pgbouncer, bouncer);
    bouncer->kill_timer = loop_timer(spec->loop, on_kill_timer, bouncer);
    bouncer->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    (void)adopt_pgbouncer(bouncer);
    source_arm_in(bouncer->timer, 0);
    return bouncer;
}

void bouncer_free(struct bouncer *bouncer)
{
    if (bouncer == NULL)
        return;
    close_consoles(bouncer);
    pooler_child_free(bouncer->child);
    trial_done(&bouncer->trial);
    source_free(bouncer->timer);
    source_free(bouncer->kill_timer);
    source_free(bouncer->changed);
    free(bouncer);
}

void bouncer_update(struct bouncer *bouncer, enum target_change change)
{
    bouncer->drive.reload |= change != TARGET_SAME;
    bouncer->trial_due |= change == TARGET_READDRESSED;
    bouncer->drive.evict |= change == TARGET_REPLACED;
    reconcile_pgbouncer(bouncer);
}

void bouncer_release_clients(struct bouncer *bouncer)
{
    bouncer->releasing = true;
    reconcile_pgbouncer(bouncer);
}

/* Stops PgBouncer with SIGINT. SIGTERM would wait for clients to disconnect, refusing RESUME. */
void bouncer_stop(struct bouncer *bouncer)
{
    bouncer->stopping = true;
    close_consoles(bouncer);
    source_trigger(bouncer->changed);
    if (bouncer->child == NULL)
        return;
    pooler_child_signal(bouncer->child, SIGINT);
    source_arm_in(bouncer->kill_timer, config_of(bouncer)->stop_timeout_s * 1000);
}

struct bouncer_status bouncer_status(const struct bouncer *bouncer)
{
    struct bouncer_status status = bouncer->status;
    status.sessions = bouncer->adapted.sessions;
    status.rejected = bouncer->trial.rejected;
    status.running = bouncer->child != NULL;
    status.drained |= !status.running;
    return status;
}
