#include "sidecar/core/record.h"

#include <string.h>

enum { RETRY_MS = 1000 };

void record_loaded(struct record *record, const struct store_memory *file)
{
    record->read = true;
    record->broken = file == NULL;
    if (file != NULL)
        record->known = *file;
}

void record_written(struct record *record, struct mono now, bool succeeded)
{
    record->busy = false;
    record->retry_at = succeeded ? (struct mono){ 0 } : mono_add(now, RETRY_MS);
    if (succeeded)
        record->known = record->writing;
}

bool record_is_failing(const struct record *record)
{
    return record->retry_at.ms != 0;
}

/* By its URL: there it is asked, whatever it calls itself. */
static bool is_known(const struct known_members *members, const struct member *member)
{
    bool moved = false;
    for (size_t i = 0; i < members->n; i++) {
        if (strcmp(members->member[i].api_url, member->api_url) == 0)
            return true;
        moved |= strcmp(members->member[i].name, member->name) == 0;
    }
    return !moved && members->n == LIMIT_MEMBERS; /* no room: nothing to write */
}

static bool is_present(const struct peer *peer)
{
    return peer->has_key && peer->member.api_url[0] != '\0';
}

void record_add_present(const struct store_view *store, struct known_members *list)
{
    for (size_t i = 0; i < store->n_peers; i++)
        if (is_present(&store->peers[i]))
            known_members_add(list, store->peers[i].member.name, store->peers[i].member.api_url);
}

/* Only a new member is worth a write of its own: the next /sync takes away who is gone. */
static bool has_new_member(const struct record *record, const struct store_view *store)
{
    for (size_t i = 0; i < store->n_peers; i++)
        if (is_present(&store->peers[i]) &&
            !is_known(&record->known.members, &store->peers[i].member))
            return true;
    return false;
}

/* Lists who has a key now, and of those known so far whoever may still lead: with another /sync
 * somebody else has led since, so that who has no key is gone. */
static bool begin_write(struct record *record, const struct view *view, struct store_identity store)
{
    const struct store_memory *known = &record->known;
    if (record->busy || mono_before(view->now, record->retry_at))
        return false;
    record->busy = true;
    record->writing = (struct store_memory){ .exists = true,
                                             .etcd_cluster_id = store.cluster_id,
                                             .sync_revision = store.sync_revision };
    record_add_present(&view->store, &record->writing.members);
    for (size_t i = 0; i < known->members.n; i++) {
        const struct known_member *member = &known->members.member[i];
        if (known->sync_revision == store.sync_revision ||
            sync_names(&view->store.sync, member->name) ||
            names_has(&view->store.failsafe, member->name))
            known_members_add(&record->writing.members, member->name, member->api_url);
    }
    return true;
}

bool record_judge(struct record *record, struct view *view, struct store_identity store)
{
    const struct store_memory *known = &record->known;
    view->store.same_cluster = view->store.recording = false;
    if (!view->store.loaded || record->broken)
        return false;
    bool other = known->exists && (known->etcd_cluster_id != store.cluster_id ||
                                   known->sync_revision > store.sync_revision);
    if (other && !view->accept_restored)
        return false;
    if (known->exists && !other && known->sync_revision == store.sync_revision) {
        view->accept_restored = false; /* it was this etcd that was accepted, not the next one */
        view->store.same_cluster = true;
        return has_new_member(record, &view->store) && begin_write(record, view, store);
    }
    /* The leader stays fit although it has just written /sync itself. */
    view->store.same_cluster =
        view->store.leader_exists && strcmp(view->store.leader, view->self) == 0;
    view->store.recording = !view->store.same_cluster;
    return record->read && begin_write(record, view, store);
}
