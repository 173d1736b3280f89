/* The operation half of the steps that concern Postgres and the guard: what each does to the models,
 * after the time that it takes. A reply may be lost although it was done. */
#include <string.h>

#include "postgres/last_run.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/remote/remote.h"
#include "tests/sim/archive.h"
#include "tests/sim/pg_internal.h"
#include "tests/sim/site_archive.h"

enum { FIRST_LSN = 10000000 }; /* leaves room for a lag of megabytes */

enum outcome { DONE, AGAIN, REFUSED, AWAY };

typedef enum outcome step_fn(struct sim *sim, int node, const struct step *step);

/* ---- frames to the guard ------------------------------------------------------------------ */

/* G3: nothing is done to files that another guard's Postgres runs on: the lock is not ours. */
static bool may_change(const struct sim *sim, int i)
{
    if (sim->guard[i].blind)
        return false;
    return !guard_has_child(sim, i);
}

/* What the sidecar does before it sends the frame. */
static enum outcome write_standby(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    if (!may_change(sim, i) || pg->torn || pg->dir != DATA_DIR_VALID)
        return REFUSED;
    if (pg->unmanaged) /* its lock file stops the new postmaster */
        return REFUSED;
    pg->sync_names_disk = (struct sync_names){ .kind = SYNC_NAMES_EMPTY };
    if (!pg->held)
        pg->held_primary = pg_starts_held(pg);
    pg->held = (pg_starts_held(pg) && !step->admits) || step->holds;
    pg->follows_remote = is_remote_primary_name(step->name);
    pg->upstream = pg->follows_remote ? NODE_NONE : node_index(step->name);
    return DONE;
}

static enum outcome write_primary(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    if (!may_change(sim, i) || pg->torn || pg->dir != DATA_DIR_VALID || pg->unmanaged ||
        !sim->node[i].keeper.lease.owns_key)
        return REFUSED;
    pg->held = false;
    pg->sync_names_disk = (struct sync_names){ .kind = step->sync_names,
                                               .names = set_of(&step->names),
                                               .any = step->any };
    return DONE;
}

static enum outcome guard_start(struct sim *sim, int i, bool primary, struct guard_cookie cookie)
{
    /* G3: the lock is the former guard's, and its child's. */
    if (sim->guard[i].blind)
        check_broken(sim, "G3", "two Postgres run on the data of %s", node_name(i));
    if (sim->pg[i].dir != DATA_DIR_VALID || pg_tree_alive(&sim->pg[i]))
        return REFUSED;
    enum deadline_verdict verdict =
        deadline_admit_start(&sim->guard[i].deadline, node_clock(sim, i), primary,
                             primary ? cookie : (struct guard_cookie){ 0 });
    if (verdict != DEADLINE_OK) {
        say_line(sim, i, "guard: refuses to start: %s", deadline_verdict_text(verdict));
        return REFUSED;
    }
    guard_arm(sim, i);
    upgrade_check_start(sim, i, false);
    pg_start(sim, i, primary);
    return DONE;
}

static enum outcome guard_does(struct sim *sim, int i, enum step_kind kind,
                               struct guard_cookie cookie)
{
    if (kind == STEP_START_STANDBY || kind == STEP_START_PRIMARY)
        return guard_start(sim, i, kind == STEP_START_PRIMARY, cookie);
    sim->counters.lifts += kind == STEP_SUSPEND_FENCING;
    if (kind == STEP_SUSPEND_FENCING) {
        enum deadline_verdict verdict =
            deadline_suspend(&sim->guard[i].deadline, node_clock(sim, i), cookie);
        (void)guard_enforce_halt(sim, i);
        return verdict == DEADLINE_OK ? DONE : REFUSED;
    }
    bool child = guard_has_child(sim, i);
    if (kind == STEP_STOP_FAST && child)
        pg_stop_fast(sim, i);
    else if (kind == STEP_KILL_TREE && child)
        pg_kill_tree(sim, i);
    else if (kind == STEP_HANDED_OVER)
        sim->guard[i].stop.handed_over = sim->guard[i].etcd_stop.handed_over = true;
    return DONE;
}

static void on_guard_reply(struct sim *sim, const struct event *event)
{
    struct runner *runner = &sim->node[event->host].runner;
    if (runner->frame == (uint32_t)event->arg[0])
        runner->frame = 0;
    guard_heard(sim, event->host);
    runner_op_done(sim, event->host, (uint32_t)event->arg[0],
                   event->arg[1] == DONE ? ERR_OK : ERR_REFUSED);
}

/* The guard reads a frame: whatever became of the plan that sent it. */
static void on_frame(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct guard_cookie cookie = { event->arg[1], event->arg[2] };
    enum step_kind kind = (enum step_kind)(event->arg[3] & 0xff);
    if (!sim->guard[i].alive || sim->guard[i].conn != (uint32_t)(event->arg[3] >> 8))
        return;
    enum outcome outcome = guard_does(sim, i, kind, cookie);
    guard_tell(sim, i);
    struct event reply = {
        .fn = on_guard_reply, .host = i, .proc = PROC_SIDECAR, .arg = { event->arg[0], outcome }
    };
    sim_at(sim, rng_range(&sim->rng, 50, 400), &reply);
}

/* A guard that is not there does nothing; the sidecar itself kills then. */
static void send_frame(struct sim *sim, int i, enum step_kind kind, uint32_t op)
{
    const struct lease *lease = &sim->node[i].keeper.lease;
    if (sim->guard[i].apart) {
        runner_op_done(sim, i, op, ERR_UNREACHABLE);
        return;
    }
    if (!sim->guard[i].alive && kind == STEP_KILL_TREE) {
        pg_kill_tree(sim, i);
        runner_op_done(sim, i, op, ERR_OK);
        return;
    }
    sim->node[i].runner.frame = op;
    struct event frame = { .fn = on_frame,
                           .host = i,
                           .proc = PROC_GUARD,
                           .arg = { op, lease->id, lease->create_revision,
                                    (int64_t)sim->guard[i].conn << 8 | kind } };
    sim_at(sim, rng_range(&sim->rng, 50, 400), &frame);
}

void step_postgres_cut(struct sim *sim, int i)
{
    uint32_t frame = sim->node[i].runner.frame;
    struct event reply = {
        .fn = on_guard_reply, .host = i, .proc = PROC_SIDECAR, .arg = { frame, AWAY }
    };
    if (frame != 0)
        sim_at(sim, MS(1), &reply);
}

/* ---- data ------------------------------------------------------------------------------ */

static enum outcome initdb(struct sim *sim, int i, const struct step *)
{
    if (sim->pg[i].fresh)
        return DONE; /* made before: the same again would only give another system id */
    sim->pg[i].fresh = true;
    sim->pg[i].dir = DATA_DIR_STAGED;
    sim->pg[i].system_id = rng_next(&sim->rng) | 1;
    return DONE;
}

static void whole(struct pg *pg, int branch, lsn_t flush)
{
    pg->dir = DATA_DIR_VALID;
    pg->fresh = false;
    pg->branch = branch;
    pg->flush = pg->control = flush;
    pg->min_recovery = flush;
    pg->torn = false;
    pg->lost = pg->own_record = false;
    pg->start_failures = 0;
    pg->held = false;
    pg->refused_us = 0;
    pg->sync_names_disk = (struct sync_names){ .kind = SYNC_NAMES_EMPTY };
}

static enum outcome adopt_new(struct sim *sim, int i, const struct step *)
{
    struct pg *pg = &sim->pg[i];
    if (pg->dir == DATA_DIR_VALID)
        return DONE;
    if (!pg->fresh)
        return REFUSED;
    evidence_for_initdb(sim, i);
    whole(pg, branch_new(sim, -1, LSN_NONE, pg->system_id), FIRST_LSN);
    pg->was_primary = true;
    pg->clean_stop = true;
    return DONE;
}

/* Data of before this cluster, every commit of which counts. */
void steps_make_data(struct sim *sim, int i)
{
    (void)initdb(sim, i, NULL);
    (void)adopt_new(sim, i, NULL);
    sim->branch[sim->pg[i].branch].acked = sim->pg[i].flush;
}

/* Those of its standby, which was stopped first. */
void steps_make_standby(struct sim *sim, int i, int primary)
{
    struct pg *pg = &sim->pg[i];
    whole(pg, sim->pg[primary].branch, sim->pg[primary].flush - RECORD);
    pg->system_id = sim->pg[primary].system_id;
    pg->clean_stop = true;
}

/* The server at the other end answers. */
static struct pg *server(struct sim *sim, int i, const char *name)
{
    int from = node_index(name);
    if (from == NODE_NONE || from == i || !repl_up(sim, i, from) || !repl_up(sim, from, i) ||
        !sim_lives(sim, from, PROC_POSTGRES))
        return NULL;
    struct pg *pg = &sim->pg[from];
    return pg->state == PG_UP && pg->postmaster ? pg : NULL;
}

/* It does so as a primary. */
static struct pg *source(struct sim *sim, int i, const char *name)
{
    struct pg *pg = server(sim, i, name);
    return pg != NULL && !pg->in_recovery ? pg : NULL;
}

static enum outcome reach_leader(struct sim *sim, int i, const struct step *step)
{
    const struct pg *leader = source(sim, i, step->name);
    if (leader == NULL || sim->pg[i].repair_fails ||
        (sim->upgraded && leader->system_id != sim->node[i].view.dcs.initialize) ||
        (step->timeline != 0 && sim->branch[leader->branch].timeline.tli != step->timeline))
        return AWAY;
    evidence_note_leader(sim, i, node_index(step->name));
    return DONE;
}

static enum outcome base_backup(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    const struct pg *from = server(sim, i, step->name); /* a standby serves as well */
    if (from == NULL || !may_change(sim, i))
        return REFUSED;
    /* After a revert, /sync names a member for its kept data, which displaces this clone (U6). */
    if (dcs_now(sim)->upgrade.phase != UPGRADE_REVERTED || pg->upgrade.files.stage != STAGE_KEPT ||
        pg->upgrade.files.system_id != dcs_now(sim)->upgrade.old_id ||
        from->system_id == pg->upgrade.files.system_id)
        check_replaced(sim, i);
    evidence_for_clone(sim, i);
    whole(pg, from->branch, pg_replayed(from));
    pg->system_id = from->system_id;
    pg->was_primary = false;
    pg->clean_stop = false;
    check_sync(sim);
    return DONE;
}

static enum outcome remove_data(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    if (!may_change(sim, i))
        return REFUSED;
    check_replaced(sim, i);
    check_leader_lived(sim, i);
    evidence_for_removal(sim, i, step->kind == STEP_REMOVE_DATA);
    pg->dir = DATA_DIR_EMPTY;
    pg->system_id = 0;
    pg->branch = -1;
    pg->flush = pg->control = LSN_NONE;
    pg->torn = false;
    check_sync(sim);
    return DONE;
}

static enum outcome rewind_to(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    const struct pg *from = source(sim, i, step->name);
    if (from == NULL)
        return AWAY;
    if (!may_change(sim, i) || rng_chance(&sim->rng, 20) || from->system_id != pg->system_id)
        return REFUSED;
    if (!pg->clean_stop) { /* --no-ensure-shutdown */
        pg->torn = false;
        return REFUSED;
    }
    bool needed = !wal_contains(sim, from->branch, from->flush, pg->branch, pg->flush);
    pg->torn = false;
    if (!needed)
        return DONE;
    evidence_for_rewind(sim, i, node_index(step->name));
    lsn_t common = wal_common(sim, pg->branch, pg->flush, from->branch, from->flush);
    say_line(sim, i, "pg_rewind: from %llu back to %llu", (unsigned long long)pg->flush,
             (unsigned long long)common);
    pg->branch = from->branch;
    pg->flush = pg->control = common;
    pg->min_recovery = from->flush;
    pg->was_primary = pg->held = pg->own_record = false;
    pg->clean_stop = true;
    pg->refused_us = 0;
    check_sync(sim);
    return DONE;
}

static enum outcome read_wal(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    struct node *node = &sim->node[i];
    if (pg_tree_alive(pg))
        return REFUSED;
    enum reading reading = source_read(sim, i, SOURCE_WAL_FILES);
    if (reading == READING_LATE)
        return AGAIN;
    node->wal_read = true;
    node->wal_read_of_us = pg->since_us;
    node->wal_whole = reading == READING_FRESH && pg->flush >= step->lsn ? step->lsn : LSN_NONE;
    return DONE;
}

static enum outcome seek_end(struct sim *sim, int i, const struct step *step)
{
    const struct pg *pg = &sim->pg[i];
    if (pg_tree_alive(pg))
        return REFUSED;
    enum reading reading = source_read(sim, i, SOURCE_WAL_FILES);
    if (reading == READING_LATE)
        return AGAIN;
    bool read = reading == READING_FRESH;
    sim->node[i].end_sought_of_us = pg->since_us;
    sim->node[i].ends_by = read && pg->flush <= step->lsn ? step->lsn : LSN_NONE;
    sim->node[i].continues_at = read && pg->flush > step->lsn ? step->lsn : LSN_NONE;
    return DONE;
}

/* It ends with a shutdown checkpoint on the old timeline, which nobody else has. */
static enum outcome recover(struct sim *sim, int i, const struct step *)
{
    struct pg *pg = &sim->pg[i];
    if (!may_change(sim, i) || pg->torn || pg->dir != DATA_DIR_VALID)
        return REFUSED;
    if (!last_run_needs_recovery((struct last_run){ pg->was_primary, pg->clean_stop, pg->held }))
        return DONE;
    evidence_for_recovery(sim, i);
    pg->control = pg->flush;
    pg->flush += RECORD;
    pg->clean_stop = pg->was_primary = pg->held = pg->own_record = true;
    sim->node[i].end_sought_of_us = 0;
    return DONE;
}

static enum outcome stop_fast(struct sim *sim, int i, const struct step *step)
{
    sim->node[i].watches_shutdown |= step->until_no_commits;
    return DONE;
}

/* A fast shutdown, and an immediate one after 20 s. */
static enum outcome stop_unmanaged(struct sim *sim, int i, const struct step *)
{
    const struct pg *pg = &sim->pg[i];
    if (!may_change(sim, i) || source_read(sim, i, SOURCE_UNMANAGED) == READING_UNKNOWN)
        return REFUSED;
    if (!pg->unmanaged) {
        observe_no_unmanaged(sim, i);
        return DONE;
    }
    sim->counters.situation[SITUATION_UNMANAGED_STOPPED] += !pg->stop_told;
    if (sim->now_us - sim->node[i].runner.began_us > SECONDS(20))
        pg_kill_tree(sim, i);
    else if (!sim->host[i].frozen[PROC_POSTGRES])
        pg_stop_fast(sim, i);
    return AGAIN;
}

/* ---- a running server ------------------------------------------------------------------ */

/* Often it fails, or delivers only a part. */
static enum outcome fetch_wal(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    int former = node_index(step->name);
    const struct pg *from = &sim->pg[former];
    if (!sim->host[former].alive || from->postmaster || rng_chance(&sim->rng, 300))
        return AWAY;
    if (!pg->postmaster || !pg->in_recovery || from->branch != pg->branch ||
        from->flush < pg->flush)
        return REFUSED;
    bool partial = from->flush > pg->flush + RECORD && rng_chance(&sim->rng, 300);
    pg->flush = partial ? pg->flush + RECORD : from->flush;
    replay_check_limits(sim, i);
    return partial ? AWAY : DONE;
}

static enum outcome follow(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    pg->follows_remote = is_remote_primary_name(step->name);
    pg->upstream = pg->follows_remote ? NODE_NONE : node_index(step->name);
    pg->refused_us = 0;
    return pg->state == PG_UP || pg->state == PG_STARTING ? DONE : REFUSED;
}

static enum outcome catch_up(struct sim *sim, int i, const struct step *step)
{
    bool needed = sim->node[i].machine.run.memory.catching_up;
    sim->counters.situation[SITUATION_CATCH_UP] += needed;
    return needed ? follow(sim, i, step) : DONE;
}

static enum outcome end_blockers(struct sim *sim, int i, const struct step *)
{
    sim->pg[i].blockers_ended = true;
    return DONE;
}

static enum outcome bypass_archive(struct sim *sim, int i, const struct step *)
{
    archive_use_bypass(&sim->node[i].archive, node_clock(sim, i));
    return DONE;
}

static enum outcome read_archive(struct sim *sim, int i, const struct step *step)
{
    const struct pg *pg = &sim->pg[i];
    if (pg->state != PG_UP || !pg->postmaster)
        return REFUSED;
    if (!archive_is_read_by(sim, i))
        return DONE;
    if (pg->backlog > 0 &&
        pg->replay != REPLAY_KEEPS_UP) /* the model's slow replay takes minutes */
        return step->more_wal && pg->replay == REPLAY_IS_PAUSED ? AGAIN : DONE;
    return !pg->connected && archive_restore(sim, i) && pg->backlog == 0 ? DONE : AGAIN;
}

static enum outcome promote(struct sim *sim, int i, const struct step *step)
{
    struct pg *pg = &sim->pg[i];
    if (!pg->in_recovery && pg->state == PG_UP)
        return DONE;
    if ((pg->state != PG_UP && !step->sessionless) || !pg->postmaster)
        return REFUSED;
    pg->reserved_tli = gate_used_timeline(&sim->node[i].view, &sim->node[i].machine.run.memory);
    pg_promote(sim, i);
    return DONE;
}

static enum outcome checkpoint(struct sim *sim, int i, const struct step *)
{
    struct pg *pg = &sim->pg[i];
    if (pg->state != PG_UP || !pg->postmaster)
        return REFUSED;
    pg->control = pg_replayed(pg);
    if (!pg->in_recovery)
        pg_write_record(sim, i);
    pg->checkpointed = true;
    return DONE;
}

static enum outcome needs_primary(struct sim *sim, int i, const struct step *)
{
    return pg_writable(&sim->pg[i]) && sim->pg[i].postmaster ? DONE : REFUSED;
}

static enum outcome probe_free(struct sim *sim, int i, const struct step *)
{
    struct pg *pg = &sim->pg[i];
    if (!pg_writable(pg) || !pg->postmaster)
        return REFUSED;
    (void)pg_commit(sim, i);
    return pg->flag ? AGAIN : DONE;
}

static enum outcome set_sync_names(struct sim *sim, int i, const struct step *step)
{
    const struct pg *pg = &sim->pg[i];
    bool before_promotion = pg->in_recovery && step->sync_names == SYNC_NAMES_PLACEHOLDER;
    if (!(pg_writable(pg) || before_promotion) || !pg->postmaster)
        return REFUSED;
    pg_set_sync_names(sim, i,
                      (struct sync_names){ .kind = step->sync_names,
                                           .names = set_of(&step->names),
                                           .any = step->any });
    return DONE;
}

/* S2: it waits, and every walsender is at sync_priority 0. */
static enum outcome probe_waits(struct sim *sim, int i, const struct step *)
{
    struct pg *pg = &sim->pg[i];
    if (!pg_writable(pg) || !pg->postmaster)
        return REFUSED;
    for (int s = 0; s < sim->n; s++)
        if (repl_priority(&pg->sender[s], s) != 0)
            return AGAIN;
    if (pg->n_waiters > 0)
        return DONE;
    (void)pg_commit(sim, i);
    return AGAIN;
}

/* A record, so that the standbys answer: where everybody waits nothing else is written. */
static enum outcome wake_waiters(struct sim *sim, int i, const struct step *step)
{
    enum outcome outcome = needs_primary(sim, i, step);
    if (outcome == DONE && sim->pg[i].n_waiters > 0)
        (void)pg_commit(sim, i);
    return outcome;
}

static enum outcome read_flush(struct sim *sim, int i, const struct step *step)
{
    enum outcome outcome = needs_primary(sim, i, step);
    if (outcome == DONE)
        sim->node[i].machine.run.memory.flush = sim->pg[i].flush;
    return outcome;
}

static enum outcome reload(struct sim *sim, int i, const struct step *)
{
    sim->node[i].pending_reload = sim->node[i].archive_due = false;
    sim->pg[i].reads_repository = sim->node[i].archive.access.from_repository;
    sim->pg[i].without_archive &= sim->node[i].archive.access.bypassed;
    if (sim->pg[i].state == PG_UP || sim->pg[i].state == PG_STARTING)
        pg_reload(sim, i);
    return DONE;
}

static enum outcome change_histories(struct sim *sim, int i, const struct step *step)
{
    if (step->kind == STEP_FETCH_HISTORIES)
        site_archive_fetch_histories(sim, i);
    else
        sim->node[i].copy_forks_at = LSN_NONE;
    return DONE;
}

static enum outcome slots(struct sim *sim, int i, const struct step *step)
{
    sim->node[i].slots_known = sim->n;
    return sim->node[i].view.policy.standby_cluster ? DONE : needs_primary(sim, i, step);
}

static enum outcome upgrade(struct sim *sim, int i, const struct step *step)
{
    enum err_code code = upgrade_step(sim, i, step->kind);
    return code == ERR_OK ? DONE : code == ERR_TIMEOUT ? AGAIN : REFUSED;
}

static enum outcome nothing(struct sim *, int, const struct step *)
{
    return DONE;
}

static enum outcome script(struct sim *sim, int, const struct step *)
{
    return sim->healed_us == 0 && !sim->quiet && rng_chance(&sim->rng, 200) ? REFUSED : DONE;
}

/* ---- which, and how long ---------------------------------------------------------------- */

static const struct {
    step_fn *fn;
    int low_ms, high_ms;
} table[STEP_MAX] = {
    [STEP_STOP_FAST] = { stop_fast, 0, 1 },
    [STEP_KILL_TREE] = { nothing, 0, 1 },
    [STEP_STOP_UNMANAGED] = { stop_unmanaged, 2, 20 },
    [STEP_HANDED_OVER] = { nothing, 0, 1 },
    [STEP_SUSPEND_FENCING] = { nothing, 0, 1 },
    [STEP_START_STANDBY] = { write_standby, 3, 60 },
    [STEP_START_PRIMARY] = { write_primary, 3, 60 },
    [STEP_INITDB] = { initdb, 800, 3000 },
    [STEP_INSTALL_NEW_CLUSTER] = { adopt_new, 1, 10 },
    [STEP_CREATE_ROLES] = { needs_primary, 5, 50 },
    [STEP_POST_BOOTSTRAP] = { needs_primary, 0, 3000 },
    [STEP_REACH_LEADER] = { reach_leader, 20, 200 },
    [STEP_BASE_BACKUP] = { base_backup, 800, 9000 },
    [STEP_REMOVE_DATA] = { remove_data, 10, 500 },
    [STEP_CHECK_DISK_SPACE] = { reach_leader, 20, 200 },
    [STEP_SET_ASIDE] = { remove_data, 10, 500 },
    [STEP_REWIND] = { rewind_to, 200, 4000 },
    [STEP_READ_WAL] = { read_wal, 20, 2000 },
    [STEP_CHECK_WAL_PAST_FORK] = { seek_end, 5, 100 },
    [STEP_FETCH_HISTORIES] = { change_histories, 5, 2000 },
    [STEP_REJECT_HISTORY] = { change_histories, 2, 20 },
    [STEP_RECOVER] = { recover, 100, 2000 },
    [STEP_CHECK_ARCHIVE] = { nothing, 1, 500 },
    [STEP_READ_ARCHIVE] = { read_archive, 300, 3000 },
    [STEP_LIST_TIMELINES] = { nothing, 1, 4000 },
    [STEP_SEAL_WAL] = { nothing, 1, 20 },
    [STEP_BYPASS_ARCHIVE] = { bypass_archive, 0, 1 },
    [STEP_FOLLOW] = { follow, 2, 20 },
    [STEP_END_REPLAY_BLOCKERS] = { end_blockers, 1, 10 },
    [STEP_FETCH_WAL] = { fetch_wal, 2, 40 },
    [STEP_CATCH_UP] = { catch_up, 2, 20 },
    [STEP_PROMOTE] = { promote, 1, 5 },
    [STEP_CHECKPOINT] = { checkpoint, 5, 2500 },
    [STEP_WAKE_WAITERS] = { wake_waiters, 2, 20 },
    [STEP_VERIFY_COMMIT_COMPLETES] = { probe_free, 1, 5 },
    [STEP_SET_SYNC_NAMES] = { set_sync_names, 1, 10 },
    [STEP_VERIFY_COMMIT_WAITS] = { probe_waits, 3, 15 },
    [STEP_READ_FLUSH] = { read_flush, 1, 3 },
    [STEP_WRITE_CONF] = { nothing, 2, 10 },
    [STEP_RELOAD] = { reload, 1, 5 },
    [STEP_SLOTS] = { slots, 2, 20 },
    [STEP_PREPARE_UPGRADE] = { upgrade, 500, 3000 },
    [STEP_PG_UPGRADE] = { upgrade, 5, 100 },
    [STEP_RESTORE] = { upgrade, 5, 100 },
    [STEP_INSTALL_UPGRADE] = { upgrade, 5, 100 },
    [STEP_UNDO_UPGRADE] = { upgrade, 5, 100 },
    [STEP_KEEP_OLD_DATA] = { upgrade, 5, 100 },
    [STEP_RETURN_OLD_DATA] = { upgrade, 5, 100 },
    [STEP_PRE_PROMOTE] = { script, 5, 6000 },
    [STEP_BEFORE_STOP] = { script, 5, 15000 },
};

static bool by_guard(enum step_kind kind)
{
    return kind == STEP_STOP_FAST || kind == STEP_KILL_TREE || kind == STEP_HANDED_OVER ||
           kind == STEP_SUSPEND_FENCING || kind == STEP_START_STANDBY || kind == STEP_START_PRIMARY;
}

static bool by_tool(enum step_kind kind)
{
    return kind == STEP_BASE_BACKUP || kind == STEP_REWIND || kind == STEP_INITDB ||
           kind == STEP_READ_WAL || kind == STEP_REACH_LEADER || kind == STEP_CHECK_WAL_PAST_FORK ||
           kind == STEP_RECOVER || kind == STEP_STOP_UNMANAGED;
}

static void on_op(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct runner *runner = &sim->node[i].runner;
    const struct step *step = run_current_step(&sim->node[i].machine.run);
    if (step == NULL || runner->op != (uint32_t)event->arg[0])
        return;
    /* The guard runs the tools, in the order in which it was asked. */
    bool waits = by_tool(step->kind) && sim->host[i].frozen[PROC_GUARD];
    enum outcome outcome = waits ? AGAIN : table[step->kind].fn(sim, i, step);
    if (outcome == AGAIN) {
        sim_at(sim, MS(10), event);
        return;
    }
    bool exits_by_itself = step->kind == STEP_KILL_TREE && step->until_no_commits &&
                           sim->node[i].view.pg.primary.shutdown_at != LSN_NONE;
    if (outcome == DONE && by_guard(step->kind) && !exits_by_itself) {
        send_frame(sim, i, step->kind, runner->op);
        return;
    }
    if (outcome == DONE && rng_chance(&sim->rng, 3))
        outcome = REFUSED; /* done, but the answer is lost */
    enum err_code failure = outcome == AWAY ? ERR_UNREACHABLE : ERR_TIMEOUT;
    runner_op_done(sim, i, runner->op, outcome == DONE ? ERR_OK : failure);
}

static void on_torn(struct sim *sim, const struct event *event)
{
    const struct runner *runner = &sim->node[event->host].runner;
    const struct step *step = run_current_step(&sim->node[event->host].machine.run);
    if (step != NULL && runner->op == (uint32_t)event->arg[0] &&
        !pg_tree_alive(&sim->pg[event->host]) && source(sim, event->host, step->name) != NULL)
        sim->pg[event->host].torn = true;
}

bool step_postgres(struct sim *sim, int i, const struct step *step)
{
    struct node *node = &sim->node[i];
    if (table[step->kind].fn == NULL)
        return false;
    int64_t takes =
        rng_tail(&sim->rng, MS(table[step->kind].low_ms), MS(table[step->kind].high_ms));
    if (rng_chance(&sim->rng, 10))
        takes += rng_tail(&sim->rng, 0, SECONDS(4)); /* a slow step */
    struct event event = {
        .fn = on_op, .host = i, .proc = PROC_SIDECAR, .arg = { node->runner.op }
    };
    sim_at(sim, takes, &event);
    if (step->kind == STEP_START_STANDBY)
        node->archive_due = step->defers_archive && node->view.policy.remote_archive;
    if (step->kind == STEP_BASE_BACKUP || step->kind == STEP_INITDB)
        node->tool = node->runner.op;
    if (step->kind == STEP_REWIND) {
        event.fn = on_torn;
        sim_at(sim, takes / 3, &event);
    }
    return true;
}
