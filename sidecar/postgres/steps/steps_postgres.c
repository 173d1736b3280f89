#include "sidecar/postgres/steps/steps_postgres.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "postgres/session_settings.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/steps/step_list.h"

struct steps_postgres {
    struct postgres *postgres;
    struct session *admin, *commit; /* lent to each operation; see struct pg_op */
    struct source *keepalive;       /* timer that keeps the admin session connected */
    struct pg_op *op;               /* the running operation; a plan runs one step at a time */
    bool clear_orphans;             /* see pg_remove_data */
    bool import_was_long;           /* see pg_initdb */
};

static void free_op(struct step_op *base)
{
    struct pg_op *op = (struct pg_op *)base;
    if (op->steps->op == op)
        op->steps->op = NULL;
    op_free(op);
}

enum { ADMIN_CHECK_MS = 2000, ADMIN_SLACK_MS = 1000, ADMIN_CONNECT_MS = 3000 };

static void on_admin_connected(void *, const struct session_answer *answer)
{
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
    if (steps->postgres->server.state != PG_UP) {
        session_close(admin);
        return;
    }
    if (session_backend_pid(admin) == 0)
        session_run(admin, SESSION_UNAUDITED "SELECT 1", ADMIN_CONNECT_MS, on_admin_connected,
                    steps);
}

struct steps_postgres *steps_postgres_new(struct postgres *postgres)
{
    struct steps_postgres *steps = mem_struct(struct steps_postgres);
    struct session_options options = {
        .application_name = "pgvigil_steps",
        .settings = "-c lock_timeout=5000",
        .audited = true,
    };
    steps->postgres = postgres;
    steps->admin = pg_server_session_with_options(&postgres->server, options);
    options.application_name = "pgvigil_probe";
    options.settings = "-c synchronous_commit=on -c " HOLD_COMMITS "=off"; /* it is terminated */
    options.audited = false;
    steps->commit = pg_server_session_with_options(&postgres->server, options);
    steps->keepalive = loop_timer(postgres->server.loop, keep_connected, steps);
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
    session_free(steps->commit);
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
    text_copy(op->api_url, sizeof(op->api_url), peer != NULL ? peer->member.api_url : "");
    op->takes_https = peer != NULL && peer->member.takes_https;
    text_copy(op->source_lost, sizeof(op->source_lost), peer != NULL ? peer->member.lost : "");
    op->nostream = view->tags.nostream;
    op->remote = is_remote_primary_name(op->step.name);
    op->source_recovers = peer != NULL && peer->member.role == MEMBER_ROLE_STANDBY_LEADER;
    if (op->remote) {
        const struct standby_cluster *standby = &op->server->settings->standby;
        memcpy(op->host, standby->host, sizeof(op->host));
        if (view->remote.foreign &&
            (op->step.kind == STEP_START_STANDBY || op->step.kind == STEP_FOLLOW))
            op->host[0] = '\0'; /* its stream would overwrite the local WAL */
        op->port = (int)standby->port;
        op->source_recovers = true; /* a rewind follows only once remote_watch saw a primary */
    }
    op->system_id = view->dcs.initialize;
    op->timeline = view->pg.timeline.tli;
    op->position = view->pg.position;
    op->repository = view->pg.repository;
    op->reinit = view->requests.reinit;
    op->from_leader = view->requests.reinit && view->requests.from_leader;
    op->cookie = (struct guard_cookie){ view->lease.id, view->lease.create_revision };
    op->from_leader |= upgrade_clones_from_leader(view);
    op->predecessor = upgrade_predecessor(&view->dcs.upgrade);
    op->superseded = restore_has_abandoned_data(view);
    if (op->step.kind == STEP_PREPARE_UPGRADE || op->step.kind == STEP_RESTORE ||
        op->step.kind == STEP_PG_UPGRADE)
        pg_plan_upgrade(op, &op->steps->postgres->survey, view);
    if (op->step.kind == STEP_CHECK_WAL_PAST_FORK)
        pg_plan_fork_search(op, admission_history(view));
    if (op->step.kind == STEP_FETCH_HISTORIES)
        pg_plan_histories(op, remote_watch_survey(op->steps->postgres->remote), view);
    if (op->step.kind == STEP_SLOTS)
        pg_plan_slots(op, op->steps->postgres->slots, view->now);
}

/* ---- the steps that need more than struct pg_op offers ---- */

static void start_standby(struct pg_op *op)
{
    pg_start_standby(op, op->steps->postgres->slot_upkeep, &op->steps->postgres->commit_library);
}

static void start_primary(struct pg_op *op)
{
    pg_start_primary(op, &op->steps->postgres->commit_library);
}

static void archive_wal(struct pg_op *op)
{
    pg_archive_wal(op, op->steps->postgres->archiver);
}

static void stop_fast(struct pg_op *op)
{
    pg_stop_fast(op, op->steps->postgres->postmaster);
}

static void kill_tree(struct pg_op *op)
{
    pg_kill_tree(op, op->steps->postgres->postmaster);
}

static void stop_unmanaged(struct pg_op *op)
{
    pg_stop_unmanaged(op, op->steps->postgres->unmanaged);
}

static void post_bootstrap(struct pg_op *op)
{
    upgrade_warnings_read_again(&op->steps->postgres->warnings); /* see STEP_CREATE_ROLES */
    pg_post_bootstrap(op, op->steps->postgres->declared, &op->steps->postgres->created_data);
}

static void initdb(struct pg_op *op)
{
    pg_initdb(op, &op->steps->import_was_long);
}

static void base_backup(struct pg_op *op)
{
    pg_base_backup(op, &op->steps->clear_orphans);
}

static void remove_data(struct pg_op *op)
{
    pg_remove_data(op, &op->steps->clear_orphans);
}

static void follow(struct pg_op *op)
{
    pg_follow_upstream(op, &op->steps->postgres->upstream);
}

static void catch_up(struct pg_op *op)
{
    if (!op->memory->catching_up) {
        op_done(op);
        return;
    }
    log_info("WAL: streaming from %s, which is ahead, to catch up before the promotion",
             op->step.name);
    op->memory->wal_appended = true; /* more can arrive after this step */
    follow(op);
}

static void fetch_wal(struct pg_op *op)
{
    pg_fetch_wal(op, op->steps->postgres->http, op->steps->postgres->peer_tls);
}

static void bypass_archive(struct pg_op *op)
{
    restore_watch_bypass(op->steps->postgres->restore);
    op_done(op);
}

/* `writes` means that the step modifies PGDATA or the staging directory, and so needs the lock
 * (G3). */
static const struct {
    op_fn *begin;
    bool writes;
} step_handlers[STEP_MAX] = {
    [STEP_START_STANDBY] = { .begin = start_standby, .writes = true },
    [STEP_START_PRIMARY] = { .begin = start_primary, .writes = true },
    [STEP_STOP_FAST] = { .begin = stop_fast },
    [STEP_KILL_TREE] = { .begin = kill_tree },
    [STEP_STOP_UNMANAGED] = { .begin = stop_unmanaged },
    [STEP_HANDED_OVER] = { .begin = op_report_handed_over },
    [STEP_SUSPEND_FENCING] = { .begin = op_suspend_fencing },
    [STEP_INITDB] = { .begin = initdb, .writes = true },
    [STEP_INSTALL_NEW_CLUSTER] = { .begin = pg_install_new_cluster, .writes = true },
    [STEP_CREATE_ROLES] = { .begin = pg_create_roles, .writes = true },
    [STEP_POST_BOOTSTRAP] = { .begin = post_bootstrap, .writes = true }, /* removes a marker */
    [STEP_REACH_LEADER] = { .begin = pg_check_leader_reachable,
                            .writes = true }, /* writes pgpass */
    [STEP_BASE_BACKUP] = { .begin = base_backup, .writes = true },
    [STEP_REMOVE_DATA] = { .begin = remove_data, .writes = true },
    [STEP_CHECK_DISK_SPACE] = { .begin = pg_check_disk_space },
    [STEP_SET_ASIDE] = { .begin = pg_move_data_aside, .writes = true },
    [STEP_ARCHIVE_WAL] = { .begin = archive_wal, .writes = true },
    [STEP_BYPASS_ARCHIVE] = { .begin = bypass_archive },
    [STEP_SEAL_WAL] = { .begin = pg_mark_last_segment_ready, .writes = true },
    [STEP_RECOVER] = { .begin = pg_recover, .writes = true },
    [STEP_REWIND] = { .begin = pg_rewind, .writes = true },
    [STEP_FOLLOW] = { .begin = follow, .writes = true },
    [STEP_END_REPLAY_BLOCKERS] = { .begin = pg_end_replay_blockers, .writes = true },
    [STEP_FETCH_WAL] = { .begin = fetch_wal, .writes = true },
    [STEP_CATCH_UP] = { .begin = catch_up, .writes = true },
    [STEP_PROMOTE] = { .begin = pg_promote },
    [STEP_READ_ARCHIVE] = { .begin = pg_read_archive },
    [STEP_LIST_TIMELINES] = { .begin = pg_list_timelines },
    [STEP_CHECKPOINT] = { .begin = pg_checkpoint },
    [STEP_WAKE_WAITERS] = { .begin = pg_wake_waiting_commits },
    [STEP_VERIFY_COMMIT_COMPLETES] = { .begin = pg_verify_commit_completes },
    [STEP_SET_SYNC_NAMES] = { .begin = pg_set_sync_names, .writes = true },
    [STEP_VERIFY_COMMIT_WAITS] = { .begin = pg_verify_commit_waits },
    [STEP_READ_FLUSH] = { .begin = pg_query_flush_lsn },
    [STEP_WRITE_CONF] = { .begin = pg_write_conf, .writes = true },
    [STEP_RELOAD] = { .begin = pg_reload },
    [STEP_SLOTS] = { .begin = pg_apply_slot_plan },
    [STEP_READ_WAL] = { .begin = pg_verify_local_wal, .writes = true },
    [STEP_CHECK_ARCHIVE] = { .begin = pg_check_archive, .writes = true },
    [STEP_CHECK_WAL_PAST_FORK] = { .begin = pg_check_wal_past_fork, .writes = true },
    [STEP_FETCH_HISTORIES] = { .begin = pg_fetch_histories, .writes = true },
    [STEP_REJECT_HISTORY] = { .begin = pg_reject_history, .writes = true },
    [STEP_PREPARE_UPGRADE] = { .begin = pg_prepare_upgrade, .writes = true },
    [STEP_PG_UPGRADE] = { .begin = pg_run_upgrade, .writes = true },
    [STEP_RESTORE] = { .begin = pg_run_upgrade, .writes = true },
    [STEP_INSTALL_UPGRADE] = { .begin = pg_move_upgrade_files, .writes = true },
    [STEP_UNDO_UPGRADE] = { .begin = pg_move_upgrade_files, .writes = true },
    [STEP_KEEP_OLD_DATA] = { .begin = pg_move_upgrade_files, .writes = true },
    [STEP_RETURN_OLD_DATA] = { .begin = pg_move_upgrade_files, .writes = true },
};

/* A server that is promoted or follows another member recycles segments, and an unfinished append
 * would then write into live WAL (W1). */
static void begin_step(struct pg_op *op)
{
    enum { APPEND_POLL_MS = 5 };
    if (pg_is_appending_wal() && (op->writes || op->step.kind == STEP_PROMOTE))
        op_run_after(op, APPEND_POLL_MS, begin_step);
    else
        step_handlers[op->step.kind].begin(op);
}

bool steps_postgres_handles(enum step_kind kind)
{
    return kind < STEP_MAX && step_handlers[kind].begin != NULL;
}

struct step_op *steps_postgres_start(struct steps_postgres *steps, const struct step_call *call)
{
    struct postgres *postgres = steps->postgres;
    struct pg_op *op = steps->op = mem_struct(struct pg_op);
    *op = (struct pg_op){
        .base.free = free_op,
        .steps = steps,
        .server = &postgres->server,
        .conf = postgres->conf,
        .scan = postgres->scan,
        .found = &datadir_scan_state(postgres->scan)->result,
        .passwords = postgres->passwords,
        .activity = &postgres->activity,
        .admin = steps->admin,
        .commit = steps->commit,
        .step = *call->step,
        .writes = step_handlers[call->step->kind].writes,
    };
    copy_from_view(op, call->view);
    if (op->step.kind == STEP_PROMOTE)
        op->used_timeline = gate_used_timeline(call->view, call->memory);
    if (session_busy(steps->admin)) /* only keep_connected can be using it */
        session_close(steps->admin);
    op_begin(op, call, begin_step);
    return &op->base;
}
