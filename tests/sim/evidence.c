#include "tests/sim/evidence.h"

#include "tests/sim/archive.h"
#include "tests/sim/restore.h"
#include "tests/sim/sim.h"

#define WAL_END UINT64_MAX

const char *irreversible_name(enum irreversible action)
{
#define IRREVERSIBLE_TEXT(name, text) [IRREVERSIBLE_##name] = (text),
    static const char *const texts[] = { IRREVERSIBLE_ACTIONS(IRREVERSIBLE_TEXT) };
    return texts[action];
}

/* `objection`: NULL if the action is justified. */
static void judge(struct sim *sim, int node, enum irreversible action, const char *objection)
{
    sim->counters.irreversible[action]++;
    if (objection != NULL)
        check_broken(sim, "I2", "%s must not %s: %s", node_name(node), irreversible_name(action),
                     objection);
}

void evidence_note_event(struct sim *sim, int node, const struct machine_event *event)
{
    sim->evidence[node].reinit |= event->kind == MACHINE_REINIT;
    if (event->kind == MACHINE_REINIT && !sim->node[node].machine.run.running)
        sim->evidence[node].cloned = false;
    sim->evidence[node].loss_accepted |= event->kind == MACHINE_ACCEPT_LOSS;
}

void evidence_note_leader(struct sim *sim, int node, int leader)
{
    sim->evidence[node].reached = true;
    sim->evidence[node].leader_branch = sim->pg[leader].branch;
}

/* ---- the archive ------------------------------------------------------------------------ */

static lsn_t earlier(lsn_t a, lsn_t b)
{
    return a < b ? a : b;
}

/* Of the latest timeline, and up to `end`. Recovery in the model reads no later one than its own. */
static bool lacks_archived_commits(const struct sim *sim, int node, lsn_t end)
{
    const struct pg *pg = &sim->pg[node];
    const struct branch *branch = &sim->branch[pg->branch];
    return pg->branch == sim->n_branches - 1 && !sim->restored &&
           pg->flush < earlier(earlier(branch->acked, branch->archived), end);
}

/* Only the confirmed position (S7) shows that a standby's volume was set back. */
static bool any_data_was_lost(const struct sim *sim, int except)
{
    for (int i = 0; i < sim->n; i++)
        if (i != except && sim->pg[i].lost)
            return true;
    return false;
}

/* A failover gives up only an archive whose command is fatal. */
static bool loss_is_accepted(const struct sim *sim, int node)
{
    const struct evidence *evidence = &sim->evidence[node];
    return evidence->loss_accepted || (evidence->by_failover && sim->pg[node].restore_exits > 0);
}

/* What a primary has published, it must have itself; so its own lost WAL is no excuse. */
static const char *objection_to_loss(const struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    lsn_t published = kv->status.branch == sim->pg[node].branch ? kv->optime : LSN_NONE;
    bool unnoticed = sim->pg[node].lost ? node != kv->status.primary
                                        : any_data_was_lost(sim, kv->status.primary);
    return lacks_archived_commits(sim, node, published) && !unnoticed &&
                   !loss_is_accepted(sim, node)
               ? "it lacks commits that were acknowledged, published and archived, and no loss was accepted"
               : NULL;
}

/* A server that cannot be asked, or whose replay stands, reads the archive only in its promotion. */
static void on_reserved(struct sim *sim, int node, const struct kv *before)
{
    const struct pg *pg = &sim->pg[node];
    bool has_read =
        pg->state == PG_UP && pg->in_recovery && pg->replay == REPLAY_KEEPS_UP && pg->backlog == 0;
    bool resets = before->sync.exists && before->sync.leader != node;
    bool requested = before->failover.exists && before->failover.candidate == node;
    const char *objection = has_read ? objection_to_loss(sim, node) : NULL;
    if (resets && sim->evidence[node].outside_sync && !requested)
        objection = "the failover to it is no longer requested";
    judge(sim, node, IRREVERSIBLE_RESERVE, objection);
}

/* ---- etcd ------------------------------------------------------------------------------- */

static void on_take(struct sim *sim, const struct request *request, const struct kv *before)
{
    int node = request->node;
    struct evidence *evidence = &sim->evidence[node];
    bool in_sync =
        before->sync.exists && (before->sync.leader == node || (before->sync.standbys >> node & 1));
    evidence->outside_sync = before->sync.exists && !in_sync;
    evidence->by_failover = evidence->failover_rev > before->leader.deleted;
    if (request->given.accepts_loss)
        judge(sim, node, IRREVERSIBLE_ACCEPT_LOSS,
              evidence->failover_rev <= before->leader.deleted
                  ? "no failover to it was requested after the leader was lost"
                  : NULL);
}

/* It accepts writes or will after its recovery, and no guard has a deadline for it. */
static bool runs_unfenced(const struct sim *sim, int node)
{
    const struct pg *pg = &sim->pg[node];
    const struct guard *guard = &sim->guard[node];
    return pg_tree_alive(pg) && !pg->in_recovery && !pg->exiting &&
           (pg->unmanaged || guard->deadline.fencing_suspended || guard->former.fencing_suspended);
}

static bool is_marked(const struct kv *kv)
{
    return kv->holder.exists && kv->holder.lifted && !kv->holder.released;
}

static void on_holder(struct sim *sim, int node, const struct kv *before)
{
    const struct kv *kv = dcs_now(sim);
    if (is_marked(before) && !is_marked(kv))
        judge(sim, node, IRREVERSIBLE_CLEAR_MARK,
              runs_unfenced(sim, before->holder.owner) ? "a primary runs without a deadline"
                                                       : NULL);
    if (kv->holder.released && before->leader.exists && !kv->leader.exists)
        judge(sim, node, IRREVERSIBLE_RELEASE,
              pg_writable(&sim->pg[node]) ? "its server accepts writes" : NULL);
}

/* Without /sync the position is not kept up to date, and says nothing. */
static void on_confirmed_deleted(struct sim *sim, int node, const struct kv *before)
{
    const struct pg *pg = &sim->pg[node];
    bool lacks =
        before->sync.exists && !before->leader.loss_accepted &&
        sim->evidence[node].failover_rev <= before->leader.deleted &&
        !wal_contains(sim, pg->branch, pg->flush, before->confirmed.branch, before->confirmed.lsn);
    judge(sim, node, IRREVERSIBLE_DROP_CONFIRMED,
          lacks && check_keeps_commits(sim) ? "it lacks that position, and no loss was accepted"
                                            : NULL);
}

void evidence_for_txn(struct sim *sim, const struct request *request, const struct kv *before)
{
    const struct kv *kv = dcs_now(sim);
    int node = node_index(request->txn->self);
    if (kv->leader.exists && kv->leader.owner != NODE_NONE)
        sim->evidence[kv->leader.owner].led_rev = kv->rev > sim->lost_rev ? kv->rev : sim->lost_rev;
    if (request->node == NODE_NONE) { /* an operator */
        if (kv->failover.mod == kv->rev && node == NODE_NONE && kv->failover.candidate != NODE_NONE)
            sim->evidence[kv->failover.candidate].failover_rev = kv->rev;
        return;
    }
    if (request->purpose == FOR_STEP(STEP_ACQUIRE_KEY))
        on_take(sim, request, before);
    if (kv->reserved.mod == kv->rev && kv->upgrade.mod != kv->rev)
        on_reserved(sim, node, before);
    if (kv->holder.mod == kv->rev)
        on_holder(sim, node, before);
    if (before->confirmed.exists && !kv->confirmed.exists && kv->upgrade.mod != kv->rev)
        on_confirmed_deleted(sim, node, before);
}

void evidence_for_promotion(struct sim *sim, int node)
{
    /* I1, L4, S1, S4 and S7 are checked when the server begins to accept writes (check.c). */
    bool other = sim->last_leader != node && !sim->restored && !check_is_thawing(sim, node);
    judge(sim, node, IRREVERSIBLE_PROMOTE,
          other ? "another member has acquired the key" : objection_to_loss(sim, node));
    if (sim->pg[node].without_archive && archive_is_own(sim))
        judge(sim, node, IRREVERSIBLE_SKIP_ARCHIVE,
              lacks_archived_commits(sim, node, WAL_END) && !any_data_was_lost(sim, NODE_NONE) &&
                      !loss_is_accepted(sim, node)
                  ? "it lacks acknowledged commits that are there, and no loss was accepted"
                  : NULL);
    sim->evidence[node].loss_accepted = false;
}

/* A failover can pass over S7 or S9, and the member then needs the archive. */
void evidence_for_fetching(struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim), *seen = &sim->node[node].cache;
    bool synchronous =
        kv->sync.exists && seen->sync.mod == kv->sync.mod && (kv->sync.standbys >> node & 1);
    if (synchronous && !seen->failover.exists && !any_data_was_lost(sim, NODE_NONE) &&
        !sim->restored)
        check_broken(sim, "V5", "%s is a synchronous standby, and turns to the repository",
                     node_name(node));
}

/* ---- data ------------------------------------------------------------------------------- */

bool evidence_has_leftovers(const struct sim *sim, int node)
{
    const struct pg *pg = &sim->pg[node];
    return pg_starts_held(pg) && pg->flush % 3 == 0;
}

static bool has_diverged(const struct sim *sim, int node)
{
    const struct pg *pg = &sim->pg[node];
    return pg->own_record ||
           !wal_contains(sim, sim->evidence[node].leader_branch, WAL_END, pg->branch, pg->flush);
}

/* What applies to every action that gives up WAL in order to follow the leader on `kept`. */
static const char *objection_to_discard(const struct sim *sim, int node, int kept)
{
    const struct pg *pg = &sim->pg[node];
    if (pg->unmanaged)
        return "a server that was started by hand runs on the data";
    if (!sim->evidence[node].reached)
        return "the leader has not responded as a primary";
    for (int b = 0; check_keeps_commits(sim) && b < sim->n_branches; b++) {
        lsn_t acked = sim->branch[b].acked;
        if (acked != LSN_NONE && wal_contains(sim, pg->branch, pg->flush, b, acked) &&
            !wal_contains(sim, kept, WAL_END, b, acked))
            return "it has an acknowledged commit that the leader lacks";
    }
    return NULL;
}

void evidence_for_rewind(struct sim *sim, int node, int source)
{
    judge(sim, node, IRREVERSIBLE_REWIND, objection_to_discard(sim, node, sim->pg[source].branch));
}

void evidence_for_recovery(struct sim *sim, int node)
{
    const char *objection = objection_to_discard(sim, node, sim->evidence[node].leader_branch);
    if (objection == NULL && !sim->pg[node].was_primary && !sim->pg[node].held &&
        !has_diverged(sim, node))
        objection = "it is a standby that has not diverged";
    judge(sim, node, IRREVERSIBLE_RECOVER, objection);
}

static const char *objection_to_removal(const struct sim *sim, int node, bool deletes)
{
    const struct pg *pg = &sim->pg[node];
    const char *objection = objection_to_discard(sim, node, sim->evidence[node].leader_branch);
    if (objection != NULL || sim->evidence[node].reinit || restore_has_abandoned(sim, node))
        return objection;
    if (pg->dir != DATA_DIR_VALID || !(pg->torn || has_diverged(sim, node)))
        return "it has not diverged, and no reinit was requested";
    if (deletes && sim->rewind && !sim_deletes_after_failed_rewind(sim))
        return "no setting allows it";
    return NULL;
}

void evidence_for_removal(struct sim *sim, int node, bool deletes)
{
    if (sim->pg[node].dir != DATA_DIR_EMPTY)
        judge(sim, node, deletes ? IRREVERSIBLE_DELETE : IRREVERSIBLE_SET_ASIDE,
              objection_to_removal(sim, node, deletes));
}

void evidence_for_clone(struct sim *sim, int node)
{
    enum data_dir dir = sim->pg[node].dir;
    sim->evidence[node].cloned = true;
    judge(sim, node, IRREVERSIBLE_CLONE,
          dir != DATA_DIR_EMPTY && dir != DATA_DIR_STAGED ? "its directory is not empty" : NULL);
}

void evidence_for_initdb(struct sim *sim, int node)
{
    bool data = false;
    for (int i = 0; i < sim->n; i++)
        data |= sim->pg[i].dir == DATA_DIR_VALID;
    judge(sim, node, IRREVERSIBLE_INITDB, data ? "a member has data" : NULL);
}
