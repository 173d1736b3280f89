#include "sidecar/postgres/steps/steps_postgres.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/op_ticket.h"

/* ---- end of an operation ---- */

static void on_finish(void *arg)
{
    struct pg_op *op = arg;
    if (op->code == ERR_OK)
        postgres_set_last_error(op->pg, "");
    else if (!op->step.optional)
        postgres_set_last_error(op->pg, op->err.text);
    op->done(op->arg, op->code, &op->err);
}

static void free_op(struct step_op *base)
{
    struct pg_op *op = (struct pg_op *)base;
    if (op->cleanup != NULL)
        op->cleanup(op);
    if (op->ticket != NULL)
        op->ticket->op = NULL;
    if (op->pg->writing) {
        op->pg->writing = false;
        /* The step timed out while still writing, so it is not known what the files will
         * contain. */
        bool unfinished = op->work != NULL;
        if (unfinished)
            op->pg->role = op->previous_role;
        /* A scan that finished during the write was not applied, so scan again. */
        if (unfinished || op->code != ERR_OK)
            postgres_data_changed(op->pg);
        conf_compare(op->pg);
    }
    source_free(op->finish);
    source_free(op->timer);
    source_free(op->work);
    tool_call_free(op->tool);
    if (session_busy(op->steps->admin))
        session_close(op->steps->admin);
    session_close(op->steps->probe);
    postgres_set_activity(op->pg, MEMBER_STATE_UNKNOWN);
    if (op->steps->op == op)
        op->steps->op = NULL;
    free(op);
}

/* ---- steps_postgres ---- */

enum { ADMIN_CHECK_MS = 2000, ADMIN_SLACK_MS = 1000, ADMIN_CONNECT_MS = 3000 };

static void on_admin_connected(void *arg, const struct session_answer *answer)
{
    (void)arg;
    (void)answer; /* a failure is retried by the next keep_connected */
}

/* The admin session is kept open while PostgreSQL is up, so that a failover does not wait for a new
 * backend and its authentication. */
static void keep_connected(void *arg)
{
    struct steps_postgres *steps = arg;
    struct session *admin = steps->admin;
    source_arm_with_slack(steps->keepalive, ADMIN_CHECK_MS, ADMIN_SLACK_MS);
    if (steps->op != NULL || session_busy(admin))
        return;
    if (steps->postgres->state != PG_UP) {
        session_close(admin);
        return;
    }
    if (session_backend_pid(admin) != 0)
        return;
    const struct session_query query = {
        .sql = "SELECT 1",
        .deadline = mono_add(loop_now(steps->postgres->parts.loop), ADMIN_CONNECT_MS),
        .done = on_admin_connected,
        .arg = steps,
    };
    session_query(admin, &query);
}

struct steps_postgres *steps_postgres_new(struct postgres *postgres)
{
    struct steps_postgres *steps = mem_struct(struct steps_postgres);
    struct session_options options = {
        .host = postgres->paths.local_host,
        .port = &postgres->paths.port,
        .config = &postgres->parts.config,
        .application_name = "pgvigil_steps",
        .settings = "-c lock_timeout=5000",
    };
    steps->postgres = postgres;
    steps->admin = session_new(postgres->parts.loop, &options, NULL, NULL);
    options.application_name = "pgvigil_probe";
    options.settings = "-c synchronous_commit=on";
    steps->probe = session_new(postgres->parts.loop, &options, NULL, NULL);
    steps->keepalive = loop_timer(postgres->parts.loop, keep_connected, steps);
    source_arm_with_slack(steps->keepalive, ADMIN_CHECK_MS, ADMIN_SLACK_MS);
    return steps;
}

struct steps_postgres *steps_postgres_free(struct steps_postgres *steps)
{
    if (steps == NULL)
        return NULL;
    if (steps->op != NULL)
        free_op(&steps->op->base);
    session_free(steps->admin);
    session_free(steps->probe);
    source_free(steps->keepalive);
    free(steps);
    return NULL;
}

static void copy_from_view(struct pg_op *op, const struct view *view)
{
    const struct peer *peer = view_peer(view, op->step.name);
    if (peer != NULL && conf_parse_url(peer->member.conn_url, op->host, &op->port))
        op->source_position = peer->member.role == MEMBER_ROLE_REPLICA ? peer->member.receive_lsn
                                                                       : peer->member.xlog_location;
    else
        op->host[0] = '\0';
    op->nostream = view->tags.nostream;
    op->remote = remote_is_remote_name(op->step.name);
    op->source_recovers = peer != NULL && peer->member.role == MEMBER_ROLE_STANDBY_LEADER;
    if (op->remote) {
        const struct standby_cluster *standby = &op->pg->parts.settings->standby;
        memcpy(op->host, standby->host, sizeof(op->host));
        op->port = (int)standby->port;
        op->source_recovers = true; /* remote_watch has seen a primary before a rewind */
    }
    op->system_id = view->dcs.initialize;
    op->confirmed = view->dcs.confirmed_lsn;
    op->reinit = view->requests.reinit;
    op->from_leader = view->requests.reinit && view->requests.from_leader;
    op->cookie = (struct guard_cookie){ view->lease.id, view->lease.create_revision };
    if (op->step.kind == STEP_SLOTS)
        slots_plan(op->pg->slots, view->now, &probe_state(op->pg->probe)->facts,
                   op->pg->parts.settings->member_slots_ttl_s, &op->slots);
}

/* `writes` means that the step modifies PGDATA or the staging directory, and so needs the lock
 * (G3). */
static const struct {
    op_fn *begin;
    bool writes;
} step_handlers[STEP_MAX] = {
    [STEP_START_STANDBY] = { .begin = pg_start_standby, .writes = true },
    [STEP_START_PRIMARY] = { .begin = pg_start_primary, .writes = true },
    [STEP_STOP_FAST] = { .begin = pg_stop_fast },
    [STEP_KILL_TREE] = { .begin = pg_kill_tree },
    [STEP_STOP_UNMANAGED] = { .begin = pg_stop_unmanaged },
    [STEP_HANDED_OVER] = { .begin = pg_hand_over },
    [STEP_SUSPEND_FENCING] = { .begin = pg_suspend_fencing },
    [STEP_INITDB] = { .begin = pg_initdb, .writes = true },
    [STEP_INSTALL_NEW_CLUSTER] = { .begin = pg_install_new_cluster, .writes = true },
    [STEP_CREATE_ROLES] = { .begin = pg_create_roles, .writes = true },
    [STEP_POST_BOOTSTRAP] = { .begin = pg_post_bootstrap, .writes = true }, /* its marker file */
    [STEP_REACH_LEADER] = { .begin = pg_reach_leader, .writes = true },     /* the password file */
    [STEP_BASE_BACKUP] = { .begin = pg_base_backup, .writes = true },
    [STEP_REMOVE_DATA] = { .begin = pg_remove_data, .writes = true },
    [STEP_CHECK_DISK_SPACE] = { .begin = pg_check_disk_space },
    [STEP_SET_ASIDE] = { .begin = pg_set_aside, .writes = true },
    [STEP_ARCHIVE_WAL] = { .begin = pg_archive_wal, .writes = true },
    [STEP_BYPASS_ARCHIVE] = { .begin = pg_bypass_archive },
    [STEP_SEAL_WAL] = { .begin = pg_seal_wal, .writes = true },
    [STEP_RECOVER] = { .begin = pg_recover, .writes = true },
    [STEP_REWIND] = { .begin = pg_rewind, .writes = true },
    [STEP_FOLLOW] = { .begin = pg_follow, .writes = true },
    [STEP_END_REPLAY_BLOCKERS] = { .begin = pg_end_replay_blockers, .writes = true },
    [STEP_PROMOTE] = { .begin = pg_promote },
    [STEP_CHECKPOINT] = { .begin = pg_checkpoint },
    [STEP_WAKE_WAITERS] = { .begin = pg_wake_waiters },
    [STEP_VERIFY_COMMIT_COMPLETES] = { .begin = pg_verify_commit_completes },
    [STEP_SET_SYNC_NAMES] = { .begin = pg_set_sync_names, .writes = true },
    [STEP_VERIFY_COMMIT_WAITS] = { .begin = pg_verify_commit_waits },
    [STEP_READ_FLUSH] = { .begin = pg_read_flush },
    [STEP_WRITE_CONF] = { .begin = pg_write_conf, .writes = true },
    [STEP_RELOAD] = { .begin = pg_reload },
    [STEP_SLOTS] = { .begin = pg_slots },
    [STEP_READ_WAL] = { .begin = pg_read_wal, .writes = true },
    [STEP_CHECK_WAL_PAST_FORK] = { .begin = pg_check_wal_past_fork, .writes = true },
    [STEP_TRIM_WAL] = { .begin = pg_trim_wal, .writes = true },
};

bool steps_postgres_has(enum step_kind kind)
{
    return kind < STEP_MAX && step_handlers[kind].begin != NULL;
}

/* The guard's status decides, not `code`. The status arrives before the response, and an older
 * guard responds with the result of a program. */
static void after_lock(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (lock_is_ours(op))
        step_handlers[op->step.kind].begin(op);
    else
        op_fail(op, code != ERR_OK ? code : ERR_REFUSED, "cannot modify %s: %s", op->pg->paths.data,
                err->text[0] != '\0' ? err->text : "the guard does not hold its lock");
}

/* Runs from the loop, like the rest of the operation, because the operation may finish at once. */
static void begin_operation(struct pg_op *op)
{
    op->writes = step_handlers[op->step.kind].writes;
    if (op->writes && !lock_is_ours(op))
        guard_hold_lock(op->pg->parts.guard, on_guard, new_ticket(op, after_lock));
    else
        step_handlers[op->step.kind].begin(op);
}

struct step_op *steps_postgres_start(struct steps_postgres *steps, const struct step_call *call)
{
    struct pg_op *op = mem_struct(struct pg_op);
    op->base.free = free_op;
    op->steps = steps;
    op->pg = steps->postgres;
    op->step = *call->step;
    op->memory = call->memory;
    op->began = loop_now(op->pg->parts.loop);
    op->deadline = call->deadline;
    op->done = call->done;
    op->arg = call->arg;
    op->finish = loop_defer(op->pg->parts.loop, on_finish, op);
    steps->op = op;
    copy_from_view(op, call->view);
    if (session_busy(steps->admin)) /* only keep_connected can be using it */
        session_close(steps->admin);
    op_run_after(op, 0, begin_operation);
    return &op->base;
}
