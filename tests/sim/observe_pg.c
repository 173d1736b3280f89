/* The local PostgreSQL in the view, from readings that may be late or missing (sources.h). */
#include "base/text.h"
#include "sidecar/core/election/wal_end.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/sync/senders.h"
#include "sidecar/core/sync/shown.h"
#include "sidecar/core/sync/sync.h"
#include "tests/sim/archive.h"
#include "tests/sim/sim.h"
#include "tests/sim/site_archive.h"

enum { SEARCH_EVERY_MS = 1000, FIRST_SEARCH_MS = 200 };

/* ---- readings ------------------------------------------------------------------------- */

/* Another guard's server: its socket is not ours, and pg_controldata is not run without the lock (G3). */
static void see_the_volume(struct pg *seen)
{
    seen->clean_stop = seen->was_primary = false;
    seen->branch = -1;
    seen->flush = seen->control = LSN_NONE;
    seen->system_id = 0;
    seen->connected = false;
    seen->torn = false;
}

static bool is_running(enum pg_state state)
{
    return state == PG_STARTING || state == PG_UP;
}

/* The guard reports that its child has ended or was replaced. Only a session shows anything else. */
static bool guard_has_news(const struct sim *sim, int i)
{
    const struct pg *pg = &sim->pg[i], *seen = &sim->node[i].seen;
    return !is_running(pg->state) || !is_running(seen->state) || pg->starts != seen->starts;
}

static void take_reading(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct pg *pg = &sim->pg[i];
    int64_t down_since_us = node->seen.state == PG_DOWN ? node->seen.since_us : sim->now_us;
    if (node->seen.n_waiters == 0 || pg->n_waiters == 0 || pg->flush != node->seen.flush)
        node->moving_at = node->view.now;
    node->view.pg.primary.stalled_ms = mono_diff(node->view.now, node->moving_at);
    node->seen = *pg;
    node->seen_us = sim->now_us;
    node->seen_at = node->view.now;
    if (!pg_tree_alive(pg) || guard_has_child(sim, i))
        return;
    node->seen.state = PG_DOWN;
    node->seen.n_waiters = 0;
    if (sim->guard[i].blind)
        see_the_volume(&node->seen);
    else
        node->seen.since_us = down_since_us;
}

static void probe(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    enum reading reading = source_read(sim, i, SOURCE_SQL);
    /* The server's state changes only together with the guard's report. */
    if (node->guard_seen.tree_alive != guard_has_child(sim, i) && node->guard_seen.connected &&
        source_is_impaired(sim, i, SOURCE_GUARD) && sim->guard[i].alive)
        return;
    if (reading == READING_FRESH || guard_has_news(sim, i))
        take_reading(sim, i);
    else if (reading == READING_LATE)
        return;
    if (reading != READING_FRESH && node->seen.state == PG_UP) {
        node->seen.state = PG_STARTING;
        node->seen.since_us = sim->now_us;
    }
}

void observe_no_unmanaged(struct sim *sim, int i)
{
    sim->node[i].unmanaged = FACT_FALSE;
}

/* As postgres/unmanaged.c: a server that was found counts as running until a search finds none. */
static void search_unmanaged(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->seen.state != PG_DOWN) {
        node->unmanaged = FACT_UNKNOWN;
        node->search_at_us = sim->now_us + MS(FIRST_SEARCH_MS);
    }
    if (sim->now_us < node->search_at_us)
        return;
    node->search_at_us = sim->now_us + MS(SEARCH_EVERY_MS);
    enum reading reading = source_read(sim, i, SOURCE_UNMANAGED);
    if (reading == READING_FRESH)
        node->unmanaged = fact_of(sim->pg[i].unmanaged);
    else if (reading == READING_UNKNOWN && node->unmanaged == FACT_FALSE)
        node->unmanaged = FACT_UNKNOWN;
}

/* A stopped server's directory is read once after each change. */
static bool directory_is_read(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->seen.state != PG_DOWN)
        return true;
    if (node->tool != 0 || sim->now_us - node->seen.since_us <= MS(25))
        return false;
    if (node->read_of_us != node->seen.since_us + 1 &&
        source_read(sim, i, SOURCE_DATA_DIR) == READING_FRESH)
        node->read_of_us = node->seen.since_us + 1;
    return node->read_of_us == node->seen.since_us + 1;
}

/* ---- the view ------------------------------------------------------------------------- */

static void fill_senders(struct sim *sim, int i, struct pg_view *view)
{
    const struct pg *pg = &sim->node[i].seen;
    node_set chosen = pg->state == PG_UP ? repl_chosen(sim, i, &pg->sync_names) : 0;
    view->n_walsenders = 0;
    for (int s = 0; s < sim->n; s++) {
        const struct sender *sender = &pg->sender[s];
        if (!sender->connected || pg->state != PG_UP)
            continue;
        struct walsender *row = &view->walsenders[view->n_walsenders++];
        *row = (struct walsender){ .only_one = true };
        put_name(row->name, s);
        row->streaming = sender->flush != LSN_NONE;
        row->holds_slot = true;
        row->sync = chosen >> s & 1;
        row->flush = row->replay = sender->flush;
        /* On some connections the standby has also flushed a part of the next record. */
        if (sender->conn % 3 == 0 && sender->flush != LSN_NONE && sender->flush < pg->flush)
            row->flush += RECORD / 2;
        row->sent = sender->historic_end != LSN_NONE ? sender->historic_end : pg->flush;
    }
    senders_apply_timeline(view);
    /* Any backlog stands for megabytes. Commits that wait for replay are not modelled. */
    for (size_t s = 0; s < view->n_walsenders; s++)
        if (pg->sender[node_index(view->walsenders[s].name)].has_backlog)
            view->walsenders[s].replay = RECORD;
}

/* The sidecar forgets it as soon as it begins to set an upstream. */
static lsn_t final_position(const struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    const struct pg *seen = &node->seen;
    bool follows = seen->upstream != NODE_NONE || sim->pg[i].upstream != NODE_NONE ||
                   run_current_action(&node->machine.run) == ACT_FOLLOW;
    bool detached = seen->state == PG_UP && seen->in_recovery && !follows && !seen->connected;
    return detached && seen->backlog == 0 ? seen->flush : LSN_NONE;
}

static enum replay_wait replay_wait(const struct pg *pg)
{
    if (pg->backlog == 0)
        return pg->restore_hung_us != 0 ? REPLAY_RESTORING : REPLAY_AWAITS_WAL;
    if (pg->awaits_limits || (pg->replay == REPLAY_IS_PAUSED && !pg->promoting))
        return REPLAY_PAUSED;
    return pg->replay == REPLAY_IS_DELAYED && !pg->promoting ? REPLAY_DELAYED : REPLAY_UNKNOWN;
}

/* A late result stays as it is in the view. */
static void fill_replay(struct sim *sim, int i, struct pg_view *view)
{
    const struct pg *pg = &sim->node[i].seen;
    bool standby = pg->state == PG_UP && pg->in_recovery;
    view->standby.streaming = pg->connected;
    view->standby.follow_stuck =
        standby && pg->refused_us != 0 && sim->now_us - pg->refused_us > SECONDS(1);
    view->standby.needs_higher_limits = standby && pg->awaits_limits;
    view->standby.replayed = standby ? pg_replayed(pg) : LSN_NONE;
    view->standby.replay_wait = standby ? replay_wait(pg) : REPLAY_UNKNOWN;
    bool replays = standby && view->standby.replay_wait == REPLAY_UNKNOWN;
    view->standby.replay_ms =
        replays ? (int64_t)(pg->backlog / RECORD) * 1000 : 0; /* any figure must be safe */
    view->standby.wal_exhausted = view->standby.replay_wait == REPLAY_AWAITS_WAL;
    view->standby.starved = view->standby.follow_stuck && view->standby.wal_exhausted;
    enum reading reading =
        view->standby.starved ? source_read(sim, i, SOURCE_UPSTREAM) : READING_UNKNOWN;
    if (reading != READING_LATE)
        view->standby.upstream_check =
            reading == READING_FRESH ? UPSTREAM_SERVES : UPSTREAM_UNASKED;
    bool hung = is_running(pg->state) && pg->in_recovery && pg->restore_hung_us != 0;
    reading = hung ? source_read(sim, i, SOURCE_RESTORE) : READING_UNKNOWN;
    if (reading != READING_LATE)
        view->standby.restore_stalled_ms =
            reading == READING_FRESH ? (sim->now_us - pg->restore_hung_us) / 1000 : 0;
}

static void fill_data(struct sim *sim, int i, struct pg_view *view)
{
    static const struct pg unread = { .dir = DATA_DIR_UNKNOWN, .branch = -1 };
    const struct node *node = &sim->node[i];
    const struct pg *pg = directory_is_read(sim, i) ? &node->seen : &unread;
    view->repository = archive_is_repository(sim);
    view->dir = pg->dir;
    view->system_id = pg->system_id;
    put_timeline(sim, &view->timeline, pg->branch);
    view->position = pg->state == PG_UP ? pg_position(pg) : pg->control;
    view->down.clean_stop = pg->clean_stop;
    view->down.was_primary = pg->was_primary;
    view->held = node->seen.state == PG_DOWN ? pg_starts_held(pg) : pg->held && pg->in_recovery;
    view->down.rewinding = pg->torn;
    bool down = pg->state == PG_DOWN && pg != &unread;
    view->down.wal_read = down && node->wal_read && node->wal_read_of_us == pg->since_us;
    view->down.wal_verified_to = view->down.wal_read ? node->wal_whole : LSN_NONE;
    view->down.fork_checked = down && node->end_sought_of_us == pg->since_us;
    view->down.ends_by = view->down.fork_checked ? node->ends_by : LSN_NONE;
    view->down.files_match = view->down.ends_by != LSN_NONE &&
                             !(pg->flush == node->ends_by && evidence_has_leftovers(sim, i));
    view->down.delayed =
        !pg->was_primary && !(pg->held && pg->held_primary) && pg->replay == REPLAY_IS_DELAYED;
    view->down.continues_at = view->down.fork_checked ? node->continues_at : LSN_NONE;
}

static void fill_unmanaged(struct sim *sim, int i, struct pg_view *view)
{
    const struct pg *pg = &sim->pg[i];
    search_unmanaged(sim, i);
    view->down.unmanaged = sim->node[i].unmanaged;
    bool answers = view->down.unmanaged == FACT_TRUE && pg->state == PG_UP &&
                   !source_is_impaired(sim, i, SOURCE_SQL);
    view->down.unmanaged_primary = answers ? fact_of(!pg->in_recovery) : FACT_UNKNOWN;
    if (view->state == PG_DOWN)
        view->standby.streaming = answers && pg->connected;
}

static void fill_sync(const struct pg *pg, struct pg_view *view, const struct sync_names *on_disk)
{
    view->primary.sync_names = pg->sync_names.kind;
    put_set(&view->primary.sync_names_list,
            pg->sync_names.kind == SYNC_NAMES_LIST ? pg->sync_names.names : 0);
    view->primary.sync_names_any = pg->sync_names.any;
    view->sync_names_disk = on_disk->kind;
    put_set(&view->sync_names_disk_list, on_disk->kind == SYNC_NAMES_LIST ? on_disk->names : 0);
    view->sync_names_disk_any = on_disk->any;
    view->primary.waiters = (unsigned)pg->n_waiters;
}

/* As postgres/wal_end_watch.c. */
static void fill_wal_end(struct sim *sim, int i, struct pg_view *view)
{
    struct node *node = &sim->node[i];
    const struct pg *pg = &sim->pg[i];
    view->no_session = NO_SESSION_UNKNOWN;
    if (view->state == PG_STARTING && !source_is_impaired(sim, i, SOURCE_SQL))
        view->no_session = NO_SESSION_RECOVERING;
    view->standby.commits_wait = true;
    view->standby.read_from_files = false;
    bool wanted = wal_end_is_wanted(&node->view) && node->wal_end_of == pg->starts &&
                  node->wal_end_follows == view_other_leads(&node->view);
    node->wal_end_follows = view_other_leads(&node->view);
    node->wal_end_of = pg->starts;
    if (!wanted) {
        node->wal_end.position = LSN_NONE;
        node->wal_end_us = sim->now_us;
        return;
    }
    bool rests =
        pg->postmaster && pg->in_recovery && pg->recovered && pg->flush >= pg->min_recovery;
    if (rests && sim->now_us - node->wal_end_us >= MS(wal_end_delay_ms(&node->view)) &&
        source_read(sim, i, SOURCE_WAL_FILES) == READING_FRESH) {
        put_timeline(sim, &node->wal_end.timeline, pg->branch);
        node->wal_end.position = pg->flush;
        node->wal_end.streaming = pg->connected;
        node->wal_end.final = !pg->connected;
        node->wal_end_us = sim->now_us;
    }
    node->wal_end.final &=
        pg->upstream == NODE_NONE && run_current_action(&node->machine.run) != ACT_FOLLOW;
    wal_end_fill_view(&node->wal_end, &node->view);
}

/* As observe/node_probe.c, but a node counts as silent from the moment of its loss (N6). */
static void probe_nodes(struct sim *sim, int i)
{
    struct view *view = &sim->node[i].view;
    for (struct peer *peer = view->dcs.peers; peer < view->dcs.peers + view->dcs.n_peers; peer++) {
        int other = node_index(peer->member.name);
        bool lost = sync_probe_is_due(view, peer) &&
                    (!sim->host[other].alive || !link_up(sim, i, other) || !link_up(sim, other, i));
        peer->unanswered_probes = lost ? SYNC_PROBES : 0;
        sim->counters.situation[SITUATION_PROBED_IN_VAIN] += lost;
        if (short_grant_is_held_by(view, peer))
            peer->unanswered_probes = short_lease_probe(sim, i, other);
    }
}

/* The search of the WAL takes no time. */
static void fill_shown(const struct pg *pg, struct node *node)
{
    for (size_t peer = 0; peer < node->view.dcs.n_peers; peer++)
        for (int i = 0; i < DATA_MAX; i++)
            if (text_equal(node->followers[peer].name, node_name(i)))
                node->followers[peer].slot = pg->slot[i];
    shown_fill_view(pg->shown, node->followers, node->seen_at, &node->view);
}

void observe_pg(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct pg_view *view = &node->view.pg;
    /* A probe takes its time: now and then the view is a little behind. */
    if (node->seen_us == 0 || sim->now_us - node->seen_us > MS(150) || !rng_chance(&sim->rng, 150))
        probe(sim, i);
    const struct pg *pg = &node->seen;
    const struct pg *files = &sim->pg[i]; /* the sidecar knows what it has written */
    view->state = pg->state;
    view->in_recovery = pg->in_recovery;
    view->followed = pg->state == PG_UP && pg->in_recovery && pg->has_streamed;
    fill_data(sim, i, view);
    bool watched = pg->state == PG_STOPPING && node->watches_shutdown;
    view->primary.shutdown_at = watched && pg->shut_down ? pg->control : LSN_NONE;
    if (pg->state == PG_DOWN)
        node->watches_shutdown = false;
    view->start_failures = pg->start_failures;
    view->state_since = (struct mono){ node->view.now.ms - (sim->now_us - pg->since_us) / 1000 };
    put_name(view->standby.upstream, pg->in_recovery ? files->upstream : NODE_NONE);
    if (pg->in_recovery && files->follows_remote)
        (void)text_copy(view->standby.upstream, sizeof(view->standby.upstream), REMOTE_NAME);
    fill_replay(sim, i, view);
    fill_unmanaged(sim, i, view);
    fill_sync(pg, view, &files->sync_names_disk);
    view->standby.final_position = final_position(sim, i);
    fill_wal_end(sim, i, view);
    fill_senders(sim, i, view);
    if (node->seen_us == sim->now_us)
        followers_update(node->followers, view, node->seen_at);
    followers_fill_view(node->followers, view, node->seen_at, &node->view);
    fill_shown(pg, node);
    probe_nodes(sim, i);
    view->primary.checkpointed = pg->checkpointed;
    bool skips_archive = pg->state != PG_DOWN && pg->without_archive && pg->in_recovery;
    bool other_source = is_running(files->state) && files->in_recovery && !files->unmanaged &&
                        files->reads_repository != node->archive.access.from_repository;
    view->pending_reload =
        node->pending_reload || other_source || (skips_archive && !node->archive.access.bypassed);
    site_archive_fill_view(sim, i, view);
    view->slots_differ = node->slots_known != sim->n && pg->state == PG_UP && !pg->in_recovery;
}
