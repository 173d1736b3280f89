#include "tests/sim/formation_world.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"

/* ---- who reaches whom ----------------------------------------------------------------- */

bool world_reach(const struct formation *f, int a, int b)
{
    if (!f->place[a].up || !f->place[b].up)
        return false;
    return a == b || (!f->place[a].cut && !f->place[b].cut);
}

const struct listed *world_listed_id(const struct quorum *quorum, uint64_t id)
{
    for (int i = 0; i < quorum->n; i++)
        if (quorum->list[i].id == id)
            return &quorum->list[i];
    return NULL;
}

/* Of the data on this node. */
const struct quorum *world_quorum_of(const struct formation *f, int node)
{
    return &f->quorum[f->place[node].disk.quorum];
}

bool world_serves(const struct formation *f, int node)
{
    const struct pg_paths *place = &f->place[node];
    return place->up && place->running && place->disk.data;
}

bool world_votes(const struct formation *f, int node)
{
    const struct listed *listed =
        world_listed_id(world_quorum_of(f, node), f->place[node].disk.member);
    return world_serves(f, node) && listed != NULL && !listed->learner;
}

int world_voters(const struct quorum *quorum)
{
    int n = 0;
    for (int i = 0; i < quorum->n; i++)
        n += !quorum->list[i].learner;
    return n;
}

/* A voter with all that was committed and a majority around it; NODE_NONE: none. */
int world_raft_leader(const struct formation *f, const struct quorum *quorum)
{
    for (int leader = 0; leader < NODES; leader++) {
        int with = 0;
        for (int other = 0; other < NODES; other++)
            with += world_quorum_of(f, other) == quorum && world_votes(f, other) &&
                    world_reach(f, leader, other);
        if (world_quorum_of(f, leader) == quorum && world_votes(f, leader) &&
            f->place[leader].disk.log == quorum->log && 2 * with > world_voters(quorum))
            return leader;
    }
    return NODE_NONE;
}

/* That of its own etcd, else any that answers. */
void world_look(struct formation *f, int node)
{
    f->seen = NULL;
    f->leader = NODE_NONE;
    for (int i = 0; i < f->n_quorums && f->seen == NULL; i++) {
        int leader = world_raft_leader(f, &f->quorum[i]);
        if (leader == NODE_NONE || !world_reach(f, node, leader) ||
            (world_serves(f, node) && world_quorum_of(f, node) != &f->quorum[i]))
            continue;
        f->seen = &f->quorum[i];
        f->leader = leader;
    }
}

/* ---- what each one says and sees ------------------------------------------------------- */

void world_speak(struct formation *f, int node)
{
    struct pg_paths *place = &f->place[node];
    const struct volume *disk = &place->disk;
    const struct quorum *quorum = world_quorum_of(f, node);
    struct member_peer_status *word = &place->word;
    bool wanted = word->wants_to_join;
    bool led = f->seen != NULL && world_serves(f, node);
    place->spoke = true;
    *word = (struct member_peer_status){
        .data = disk->data,
        .pgdata = disk->pgdata,
        .marker = disk->marked,
        .cluster_id = disk->mark.cluster_id,
        .member_id = disk->mark.member_id,
        .generation = disk->mark.generation,
        .requested = disk->mark.requested,
        .wants_to_join = wanted,
        .running = place->running,
        .voter = led && world_votes(f, node),
        .leader = led ? f->place[f->leader].disk.member : 0,
        .witness = node == NODES - 1,
    };
    for (int i = 0; i < quorum->n && world_serves(f, node); i++) {
        const struct listed *listed = &quorum->list[i];
        if (listed->node == node)
            continue;
        int64_t *heard_ms = &place->heard_ms[listed->id % IDS_MAX];
        if (*heard_ms == 0)
            *heard_ms = f->now_ms; /* never heard: from now on it counts */
        word->contacts[word->n_contacts++] =
            (struct member_contact){ listed->id, f->now_ms - *heard_ms };
    }
}

/* It learns that it was removed, and ends. */
static void retire(struct pg_paths *place)
{
    place->running = false;
    place->retired++;
}

/* Who was made a quorum of its own tells all the former members that it has removed them (measured, etcd
 * 3.5.16): both end, a majority though they are. */
bool world_was_removed(const struct formation *f, int node, int by)
{
    const struct quorum *ours = world_quorum_of(f, node), *its = world_quorum_of(f, by);
    return ours < its && ours->cluster == its->cluster &&
           world_listed_id(ours, f->place[by].disk.member) != NULL &&
           world_listed_id(its, f->place[node].disk.member) == NULL;
}

void world_hear(struct formation *f)
{
    for (int a = 0; a < NODES; a++)
        for (int b = 0; b < NODES; b++) {
            if (a == b || !world_reach(f, a, b) || !f->place[a].spoke || !f->place[b].spoke)
                continue;
            f->place[a].known[b].word = f->place[b].word;
            f->place[a].known[b].at_ms = f->now_ms;
            if (!world_serves(f, a) || !world_serves(f, b))
                continue;
            if (world_quorum_of(f, a) == world_quorum_of(f, b))
                f->place[a].heard_ms[f->place[b].disk.member % IDS_MAX] = f->now_ms;
            else if (world_was_removed(f, a, b))
                retire(&f->place[a]);
        }
}

void world_replicate(struct formation *f, const struct quorum *quorum, int leader)
{
    for (int node = 0; leader != NODE_NONE && node < NODES; node++) {
        struct pg_paths *place = &f->place[node];
        if (!world_serves(f, node) || world_quorum_of(f, node) != quorum ||
            !world_reach(f, leader, node))
            continue;
        if (world_listed_id(quorum, place->disk.member) != NULL)
            place->disk.log = quorum->log;
        else
            retire(place);
    }
}

void world_commit(struct formation *f, struct quorum *quorum, int leader)
{
    quorum->log++;
    world_replicate(f, quorum, leader);
}

static void name_peer(struct member_peer *peer, int node)
{
    (void)snprintf(peer->name, sizeof(peer->name), "m%d", node);
    (void)snprintf(peer->peer_url, sizeof(peer->peer_url), "http://m%d:2380", node);
    (void)snprintf(peer->api_url, sizeof(peer->api_url), "http://m%d:8008", node);
}

static void fill_list(const struct formation *f, struct member_view *view)
{
    view->list.current = true;
    view->list.cluster_id = f->seen->cluster;
    view->list.n = (size_t)f->seen->n;
    for (int i = 0; i < f->seen->n; i++) {
        struct member_listed *listed = &view->list.members[i];
        struct member_peer peer = { .name = "" };
        name_peer(&peer, f->seen->list[i].node);
        listed->id = f->seen->list[i].id;
        listed->learner = f->seen->list[i].learner;
        (void)text_copy(listed->name, LIMIT_NAME, f->seen->list[i].started ? peer.name : "");
        (void)text_copy(listed->peer_url, LIMIT_URL, peer.peer_url);
    }
}

static void fill_self(const struct formation *f, int node, struct member_view *view)
{
    const struct pg_paths *place = &f->place[node];
    const struct listed *listed = world_listed_id(world_quorum_of(f, node), place->disk.member);
    view->guard = (struct member_guard){ .connected = true,
                                         .program_known = true,
                                         .alive = place->running,
                                         .running = place->running,
                                         .clean_exits = place->retired };
    if (!place->running)
        return;
    view->me = (struct member_self){ .answers = true,
                                     .id = place->disk.member,
                                     .cluster_id = world_quorum_of(f, node)->cluster,
                                     .leader = place->word.leader,
                                     .learner = listed != NULL && listed->learner };
    view->me.leaderless_since = (struct mono){ f->now_ms - place->silent_ms };
}

void world_fill(const struct formation *f, int node, struct member_view *view)
{
    const struct pg_paths *place = &f->place[node];
    memset(view, 0, sizeof(*view));
    view->now = (struct mono){ f->now_ms };
    view->n = NODES;
    view->self = (size_t)node;
    view->disk_known = true;
    view->just_started = f->now_ms - place->up_ms < MEMBER_STARTUP_MS;
    view->markers_complete = place->disk.marked;
    view->max_learners = 2;
    view->tried_id = place->tried;
    view->quota_bytes = 256 << 20;
    view->request = place->order;
    view->new_generation = place->founding;
    for (int other = 0; other < NODES; other++) {
        struct member_peer *peer = &view->peers[other];
        name_peer(peer, other);
        view->awaits_peers = view->awaits_peers || (other != node && world_reach(f, node, other) &&
                                                    place->known[other].at_ms == 0);
        peer->status = other == node ? place->word : place->known[other].word;
        peer->answered =
            other == node || (place->known[other].at_ms != 0 &&
                              f->now_ms - place->known[other].at_ms < MEMBER_ANSWER_MS);
    }
    fill_self(f, node, view);
    if (f->seen != NULL)
        fill_list(f, view);
}
