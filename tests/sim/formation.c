#include "tests/sim/formation.h"

#include <string.h>

#include "tests/sim/formation_world.h"

/* ---- what is done ----------------------------------------------------------------------- */

/* E1: "used once in a cluster's life": nothing of a cluster is left anywhere. */
static void check_founded(struct sim *sim, const struct formation *f, int node)
{
    for (int other = 0; other < NODES; other++) {
        const struct volume *disk = &f->place[other].disk;
        if (disk->data || disk->marked || disk->pgdata)
            check_broken(sim, "E1", "m%d founds a cluster while m%d has %s", node, other,
                         disk->data     ? "data of one"
                         : disk->marked ? "the mark of one"
                                        : "PGDATA");
    }
}

/* E4: what a person has made a quorum of its own ends the former one where that lives after all. */
static void check_started(struct sim *sim, const struct formation *f, int node)
{
    const struct pg_paths *place = &f->place[node];
    bool soon = place->cut && place->joined_ms - place->up_ms < MEMBER_STARTUP_MS - SEEN_MS;
    for (int other = 0; other < NODES; other++)
        if ((world_reach(f, node, other) || (soon && !f->place[other].cut)) &&
            world_votes(f, other) && world_was_removed(f, other, node) &&
            world_quorum_of(f, other)->led_ms != 0 &&
            f->now_ms - world_quorum_of(f, other)->led_ms >= SEEN_MS)
            check_broken(sim, "E4", "m%d starts and ends the quorum in which m%d votes", node,
                         other);
}

/* One with this node alone: out of its data if there are any. */
static void found(struct sim *sim, struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    struct volume *disk = &place->disk;
    struct quorum *quorum = &f->quorum[f->n_quorums];
    bool ordered = place->order != MEMBER_REQUEST_NONE;
    if (!ordered)
        check_founded(sim, f, node);
    sim->counters.formation.founded++;
    if (!disk->data)
        disk->member = ++f->ids;
    quorum->cluster = disk->data ? world_quorum_of(f, node)->cluster : f->ids;
    quorum->log = disk->log = disk->data ? disk->log + 1 : 1;
    quorum->n = 1;
    quorum->list[0] = (struct listed){ .id = disk->member, .node = node, .started = true };
    disk->data = true;
    disk->quorum = f->n_quorums++;
    place->running = true;
    place->order = MEMBER_REQUEST_NONE;
    if (ordered)
        check_started(sim, f, node);
}

static void join(struct sim *sim, struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    for (int i = 0; i < f->seen->n; i++) {
        struct listed *listed = &f->seen->list[i];
        if (listed->node != node || listed->started)
            continue;
        sim->counters.formation.joined++;
        listed->started = true;
        place->tried = listed->id;
        place->disk.data = true;
        place->disk.quorum = (int)(f->seen - f->quorum);
        place->disk.member = listed->id;
        place->disk.log = 0;
        place->running = true;
        return;
    }
}

static void start(struct sim *sim, struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    int leader = world_raft_leader(f, world_quorum_of(f, node));
    bool removed = world_listed_id(world_quorum_of(f, node), place->disk.member) == NULL &&
                   leader != NODE_NONE && world_reach(f, node, leader);
    check_started(sim, f, node);
    place->running = !removed;
    place->retired = removed ? place->retired + 1 : 0;
}

/* E3: "never on mere absence": what is removed has no data any more, and a quorum remains. */
static void check_removed(struct sim *sim, const struct formation *f, const struct listed *old)
{
    const struct volume *disk = &f->place[old->node].disk;
    /* A learner that has begun since it asked begins once more: nobody loses a vote. */
    if (old->started && !old->learner && disk->data && disk->member == old->id &&
        world_quorum_of(f, old->node) == f->seen)
        check_broken(sim, "E3", "m%d is removed although its data are there", old->node);
    int have = 0;
    for (int i = 0; i < f->seen->n; i++) {
        const struct listed *listed = &f->seen->list[i];
        const struct volume *its = &f->place[listed->node].disk;
        have += listed != old && !listed->learner && its->data && its->member == listed->id;
    }
    int left = world_voters(f->seen) - !old->learner;
    if (2 * have <= left)
        check_broken(sim, "E3", "the removal of m%d leaves %d voters, %d of them with data",
                     old->node, left, have);
}

static void remove_member(struct sim *sim, struct formation *f, uint64_t id)
{
    struct quorum *quorum = f->seen;
    for (int i = 0; i < quorum->n; i++) {
        if (quorum->list[i].id != id)
            continue;
        check_removed(sim, f, &quorum->list[i]);
        sim->counters.formation.removed++;
        quorum->list[i] = quorum->list[--quorum->n];
        world_commit(f, quorum, f->leader);
        return;
    }
}

/* etcd itself refuses one that has not caught up. */
static void promote(struct sim *sim, struct formation *f, uint64_t id)
{
    struct quorum *quorum = f->seen;
    for (int i = 0; i < quorum->n; i++) {
        struct listed *listed = &quorum->list[i];
        if (listed->id != id || !listed->learner || !world_serves(f, listed->node) ||
            world_quorum_of(f, listed->node) != quorum ||
            f->place[listed->node].disk.log != quorum->log)
            continue;
        sim->counters.formation.promoted++;
        listed->learner = false;
        world_commit(f, quorum, f->leader);
    }
}

static void add(struct sim *sim, struct formation *f, int node)
{
    struct quorum *quorum = f->seen;
    if (quorum->n == LISTED_MAX)
        return;
    sim->counters.formation.added++;
    quorum->list[quorum->n++] = (struct listed){ .id = ++f->ids, .node = node, .learner = true };
    world_commit(f, quorum, f->leader);
}

static void act(struct sim *sim, struct formation *f, int node,
                const struct member_decision *decision)
{
    struct pg_paths *place = &f->place[node];
    switch (decision->action) {
    case MEMBER_BOOTSTRAP:
    case MEMBER_FORCE:
        found(sim, f, node);
        break;
    case MEMBER_JOIN:
        join(sim, f, node);
        break;
    case MEMBER_START:
        start(sim, f, node);
        break;
    case MEMBER_SET_ASIDE:
        sim->counters.formation.set_aside++;
        place->disk.data = false;
        place->retired = 0;
        break;
    case MEMBER_WRITE_MARKER:
    case MEMBER_WRITE_JOIN_MARKER:
    case MEMBER_RECORD_REQUEST:
        place->disk.marked = true;
        place->disk.mark = member_marker(&f->view, decision->action);
        break;
    case MEMBER_REMOVE_MARKER:
        place->disk.marked = false;
        place->disk.mark = (struct member_marker){ .cluster_id = 0 };
        break;
    case MEMBER_ADD:
        add(sim, f, (int)decision->peer);
        break;
    case MEMBER_REMOVE:
        remove_member(sim, f, decision->target);
        break;
    case MEMBER_PROMOTE:
        promote(sim, f, decision->target);
        break;
    case MEMBER_END:
        place->running = false;
        break;
    case MEMBER_WAIT:
    case MEMBER_UPDATE:
    case MEMBER_SECURE:
    case MEMBER_MOVE:
    case MEMBER_COMPACT:
    case MEMBER_DEFRAG:
    case MEMBER_DISARM:
    case MEMBER_ACTION_MAX:
        break;
    }
}

static void turn(struct sim *sim, struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    struct member_view *view = &f->view;
    world_look(f, node);
    place->silent_ms = f->seen != NULL && world_serves(f, node) ? 0 : place->silent_ms + TICK_MS;
    world_speak(f, node);
    if (place->order == MEMBER_REQUEST_JOIN && !place->running && !place->disk.data &&
        !place->disk.marked)
        place->order = MEMBER_REQUEST_NONE;
    world_fill(f, node, view);
    place->word.wants_to_join = member_wants_to_join(view);
    view->peers[node].status.wants_to_join = place->word.wants_to_join;
    if (view->request == MEMBER_REQUEST_REBUILD && !view->awaits_peers &&
        member_others_have_quorum(view))
        place->order = view->request = MEMBER_REQUEST_NONE; /* as membership_check_rebuild() does */
    struct member_decision decision = member_decide(view);
    bool news = place->rule != decision.rule || decision.action != MEMBER_WAIT;
    if (place->rule != decision.rule)
        place->says_ms = f->now_ms;
    place->rule = decision.rule;
    if (news)
        say_line(sim, -1, "m%d at %lld s: %s -> %s: %s", node, (long long)f->now_ms / 1000,
                 decision.rule, member_action_name(decision.action), decision.reason);
    act(sim, f, node, &decision);
}

/* ---- faults ------------------------------------------------------------------------------ */

/* All three are voters with everything. */
static bool whole(const struct formation *f)
{
    int n = 0;
    for (int node = 0; node < NODES; node++)
        n += world_votes(f, node) && world_quorum_of(f, node) == world_quorum_of(f, 0) &&
             f->place[node].disk.log == world_quorum_of(f, 0)->log && f->place[node].disk.marked;
    return n == NODES && world_quorum_of(f, 0)->n == NODES;
}

static int64_t for_a_while(struct formation *f)
{
    int64_t ends = f->now_ms + rng_tail(&f->rng, 1000, 45000);
    return ends < HEALED_S * 1000 ? ends : HEALED_S * 1000;
}

/* Is there a quorum to be had without this node's data, whoever is up? The newest: what is of one before is
 * given up. */
static bool is_spare(const struct formation *f, int node)
{
    for (int i = f->n_quorums - 1; i >= 0; i--) {
        const struct quorum *quorum = &f->quorum[i];
        int have = 0, had = 0;
        for (int k = 0; k < quorum->n; k++) {
            const struct listed *listed = &quorum->list[k];
            const struct volume *disk = &f->place[listed->node].disk;
            bool holds =
                !listed->learner && disk->data && disk->quorum == i && disk->member == listed->id;
            had += holds;
            have += holds && listed->node != node;
        }
        if (had > 0)
            return 2 * have > world_voters(quorum);
    }
    return false;
}

/* The volume of one node: etcd's data, or all of it. */
static void lose(struct sim *sim, struct formation *f, int node)
{
    if (!is_spare(f, node))
        return;
    struct volume *disk = &f->place[node].disk;
    sim->counters.formation.lost++;
    say_line(sim, -1, "m%d FAULT: its volume is lost", node);
    if (node == NODES - 1 || rng_chance(&f->rng, 500))
        *disk = (struct volume){ .data = false };
    else
        disk->data = false;
}

static void stop_node(struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    if (!place->up)
        return;
    place->up = place->running = place->spoke = false;
    place->order = MEMBER_REQUEST_NONE;
    place->up_ms = for_a_while(f);
    if (!place->cut && rng_chance(&f->rng, 200)) { /* its network comes up after it */
        place->cut = true;
        place->joined_ms = place->up_ms + rng_range(&f->rng, TICK_MS, MEMBER_STARTUP_MS / 2);
    }
    memset(place->known, 0, sizeof(place->known));
    memset(place->heard_ms, 0, sizeof(place->heard_ms));
    memset(&place->word, 0, sizeof(place->word));
}

static void maybe_fault(struct sim *sim, struct formation *f)
{
    if (f->now_ms > (HEALED_S - 1) * 1000 || !rng_chance(&f->rng, 18))
        return;
    int node = (int)rng_range(&f->rng, 0, NODES - 1);
    struct pg_paths *place = &f->place[node];
    switch (rng_range(&f->rng, 0, 4)) {
    case 0:
        say_line(sim, -1, "m%d FAULT: cut off", node);
        place->cut = true;
        place->joined_ms = for_a_while(f);
        break;
    case 1:
        place->running = false; /* etcd alone */
        break;
    case 2:
        say_line(sim, -1, "m%d FAULT: down", node);
        stop_node(f, node);
        break;
    case 3:
        lose(sim, f, node);
        stop_node(f, node);
        break;
    case 4:
        say_line(sim, -1, "m%d FAULT: down with all the others", node);
        if (rng_chance(&f->rng, 500))
            lose(sim, f, node);
        for (int other = 0; other < NODES; other++)
            stop_node(f, other);
        break;
    }
}

static void come_back(struct formation *f)
{
    for (int node = 0; node < NODES; node++) {
        struct pg_paths *place = &f->place[node];
        if (!place->up && f->now_ms >= place->up_ms)
            place->up = true;
        if (place->cut && f->now_ms >= place->joined_ms)
            place->cut = false;
    }
}

/* ---- a person (E4) ------------------------------------------------------------------------ */

/* Another that answers this node and votes; NODE_NONE: nobody. */
static int heard_voter(const struct formation *f, int node)
{
    for (int other = 0; other < NODES; other++)
        if (other != node && world_reach(f, node, other) && f->place[other].word.voter)
            return other;
    return NODE_NONE;
}

static void order(struct sim *sim, struct formation *f, int node, enum member_request order)
{
    struct pg_paths *place = &f->place[node];
    say_line(sim, -1, "m%d ORDER: %s", node,
             order == MEMBER_REQUEST_JOIN ? "join the others" : "a new quorum");
    sim->counters.formation.ordered++;
    f->ordered_ms = f->now_ms;
    place->order = order;
    place->founding = f->now_ms;
    memset(place->known, 0, sizeof(place->known));
}

/* Does what the nodes ask for, and now and then gives up who is away, at last whoever has no quorum with all of
 * them there. What recover-quorum refuses is not ordered. */
static void maybe_order(struct sim *sim, struct formation *f)
{
    for (int node = 0; node < NODES && f->now_ms - f->ordered_ms >= LOOKED_MS; node++) {
        const struct pg_paths *place = &f->place[node];
        if (!place->up || place->rule == NULL || f->now_ms - place->says_ms < LOOKED_MS)
            continue;
        bool disputed = strcmp(place->rule, "disputed") == 0;
        bool foreign = strcmp(place->rule, "other-cluster") == 0;
        bool lost = strcmp(place->rule, "no-quorum") == 0;
        bool given_up = f->now_ms >= HEALED_S * 1000 || rng_chance(&f->rng, 50);
        int voter = heard_voter(f, node);
        bool apart = voter != NODE_NONE && world_quorum_of(f, voter) != world_quorum_of(f, node);
        if (((disputed || foreign) && voter != NODE_NONE) ||
            (apart && (lost || strcmp(place->rule, "beside") == 0)))
            order(sim, f, node, MEMBER_REQUEST_JOIN);
        else if (voter == NODE_NONE && (disputed || (lost && given_up)) &&
                 f->n_quorums < QUORUMS_MAX)
            order(sim, f, node, MEMBER_REQUEST_REBUILD);
    }
}

/* ---- a life ------------------------------------------------------------------------------ */

static void step(struct sim *sim, struct formation *f)
{
    come_back(f);
    maybe_fault(sim, f);
    maybe_order(sim, f);
    world_hear(f);
    for (int i = 0; i < f->n_quorums; i++) {
        struct quorum *quorum = &f->quorum[i];
        int leader = world_raft_leader(f, quorum);
        if (leader == NODE_NONE)
            quorum->led_ms = 0;
        else if (quorum->led_ms == 0)
            quorum->led_ms = f->now_ms;
        world_replicate(f, quorum, leader);
    }
    int first = (int)rng_range(&f->rng, 0, NODES - 1);
    for (int i = 0; i < NODES && sim->broken == NULL; i++) {
        int node = (first + i) % NODES;
        if (f->place[node].up && !rng_chance(&f->rng, 100))
            turn(sim, f, node);
    }
    for (int i = 0; i < f->n_quorums; i++) {
        int leader = world_raft_leader(f, &f->quorum[i]);
        if (leader != NODE_NONE && rng_chance(&f->rng, 300))
            world_commit(f, &f->quorum[i], leader);
    }
    for (int node = 0; node < NODES - 1; node++) /* the cluster's own data follow */
        if (world_votes(f, node) && rng_chance(&f->rng, 100))
            f->place[node].disk.pgdata = true;
}

void formation_run(struct sim *sim)
{
    struct formation f = { .rng = rng_seed(sim->seed ^ 0x9e3779b9u) };
    sim->counters.formation.runs++;
    for (int node = 0; node < NODES; node++) /* in any order, one perhaps late */
        f.place[node].up_ms = rng_tail(&f.rng, TICK_MS, 30000);
    f.now_ms = TICK_MS;
    while (sim->broken == NULL && f.now_ms < (int64_t)END_S * 1000) {
        step(sim, &f);
        f.now_ms += TICK_MS;
    }
    if (sim->broken == NULL && !whole(&f))
        check_broken(sim, "liveness", "no three voters again after healing");
}
