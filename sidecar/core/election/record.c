#include "sidecar/core/election/record.h"

#include <string.h>

enum { RETRY_MS = 1000 };

void state_record_loaded(struct record *record, const struct dcs_memory *file)
{
    record->read = true;
    record->broken = file == NULL;
    if (file != NULL)
        record->known = *file;
}

void state_record_recall_refusals(const struct record *record, struct view *view)
{
    view->memory.pause.leaderless |= record->known.leaderless;
    if (record->known.stalled_at != LSN_NONE)
        view->memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NO_WAL,
                                                      .stalled_at = record->known.stalled_at,
                                                      .left_behind = true };
}

static lsn_t later(lsn_t a, lsn_t b)
{
    return a > b ? a : b;
}

/* A diverged standby can go on replaying all the WAL that it has, of which a stopped one shows less. */
static lsn_t lasting_stall(const struct dcs_memory *known, const struct view *view)
{
    const struct replay_memory *replay = &view->memory.replay;
    if (replay->stall == REPLAY_STALL_DIVERGED && !replay->disputed)
        return later(known->stalled_at, later(view->pg.position, replay->stalled_at));
    return replay->left_behind ? replay->stalled_at : LSN_NONE;
}

static bool has_other_refusals(const struct dcs_memory *known, const struct view *view)
{
    return lasting_stall(known, view) != known->stalled_at ||
           view->memory.pause.leaderless != known->leaderless;
}

void state_record_write_ended(struct record *record, struct mono now, bool succeeded)
{
    record->busy = false;
    record->retry_at = succeeded ? (struct mono){ 0 } : mono_add(now, RETRY_MS);
    if (succeeded)
        record->known = record->writing;
}

bool state_record_write_is_failing(const struct record *record)
{
    return record->retry_at.ms != 0;
}

/* Does the state file list this member? Matches by URL, where it is contacted whatever its name. */
static bool is_in_state_file(const struct known_members *members, const struct member *member)
{
    bool moved = false;
    for (size_t i = 0; i < members->n; i++) {
        if (strcmp(members->member[i].api_url, member->api_url) == 0)
            return true;
        moved |= strcmp(members->member[i].name, member->name) == 0;
    }
    /* The list is full, so a write would add nothing. */
    return !moved && members->n == LIMIT_MEMBERS;
}

static bool has_api_url(const struct peer *peer)
{
    return peer->has_key && peer->member.api_url[0] != '\0';
}

void known_members_add_live_peers(const struct dcs_view *dcs, struct known_members *list)
{
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (has_api_url(&dcs->peers[i]))
            known_members_add(list, dcs->peers[i].member.name, dcs->peers[i].member.api_url);
}

/* Is a peer missing from the state file? Departed members are dropped when /sync next changes. */
static bool has_new_member(const struct record *record, const struct dcs_view *dcs)
{
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (has_api_url(&dcs->peers[i]) &&
            !is_in_state_file(&record->known.members, &dcs->peers[i].member))
            return true;
    return false;
}

/*
 * Prepares a write of the state file. It lists the members that have a key now, and the recorded
 * members that may still lead. Once /sync has changed, a member without a key is dropped unless
 * /sync or /failsafe names it.
 */
static bool begin_state_file_write(struct record *record, const struct view *view,
                                   struct dcs_identity dcs)
{
    const struct dcs_memory *known = &record->known;
    if (record->busy || mono_before(view->now, record->retry_at))
        return false;
    record->busy = true;
    record->writing = (struct dcs_memory){ .exists = true,
                                           .etcd_cluster_id = dcs.cluster_id,
                                           .sync_revision = dcs.sync_revision,
                                           .stalled_at = lasting_stall(known, view),
                                           .leaderless = view->memory.pause.leaderless };
    known_members_add_live_peers(&view->dcs, &record->writing.members);
    for (size_t i = 0; i < known->members.n; i++) {
        const struct known_member *member = &known->members.member[i];
        if (known->sync_revision == dcs.sync_revision ||
            sync_lists_member(&view->dcs.sync, member->name) ||
            names_has(&view->dcs.failsafe, member->name))
            known_members_add(&record->writing.members, member->name, member->api_url);
    }
    return true;
}

bool state_record_check_etcd_identity(struct record *record, struct view *view,
                                      struct dcs_identity dcs)
{
    const struct dcs_memory *known = &record->known;
    view->dcs.same_cluster = view->dcs.recording = false;
    if (!view->dcs.loaded || record->broken)
        return false;
    bool other = known->exists && (known->etcd_cluster_id != dcs.cluster_id ||
                                   known->sync_revision > dcs.sync_revision);
    if (other && !view->accept_restored)
        return false;
    if (known->exists && !other && known->sync_revision == dcs.sync_revision) {
        view->accept_restored = false; /* "pgvigilctl accept" applies to this etcd only */
        view->dcs.same_cluster = true;
        return (has_new_member(record, &view->dcs) || has_other_refusals(known, view)) &&
               begin_state_file_write(record, view, dcs);
    }
    /* A leader that has just written /sync itself need not wait for the state file. */
    view->dcs.same_cluster = view->dcs.leader_exists && strcmp(view->dcs.leader, view->self) == 0;
    view->dcs.recording = !view->dcs.same_cluster;
    return record->read && begin_state_file_write(record, view, dcs);
}
