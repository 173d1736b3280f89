#include "view_stub.h"
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/operations/unmanaged.h"

#include "sidecar/core/election/basis.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/view/cluster_kind.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cluster/tested.h"

static void put(char to[LIMIT_NAME], const char *name)
{
    ck_assert(text_copy(to, LIMIT_NAME, name));
}

static void common(struct view *view)
{
    *view = (struct view){
        .now = { VIEW_NOW_MS },
        .no_time_jump = true,
        .self = "a",
        .tags = tags_default(),
        .pg = { .system_id = 42,
                .timeline = { .tli = 1 },
                .position = VIEW_LSN,
                .state_since = { VIEW_NOW_MS - 60000 } },
        .guard = { .connected = true },
        .lease = { .id = VIEW_LEASE, .ttl_ms = VIEW_TTL_MS },
        .dcs = { .reachable = true,
                 .loaded = true,
                 .same_cluster = true,
                 .initialize_create_revision = 2,
                 .initialize = 42,
                 .config_mod_revision = 3,
                 .optime = VIEW_LSN },
        .policy = { .ttl_ms = VIEW_TTL_MS,
                    .sync_on = true,
                    .sync_count = 1,
                    .max_lag_on_failover = 1 << 20,
                    .use_rewind = true,
                    .primary_start_timeout_ms = 300000,
                    .may_bootstrap = true },
    };
}

static void running(struct view *view, bool in_recovery)
{
    view->guard.tree_alive = true;
    view->pg.state = PG_UP;
    view->pg.dir = DATA_DIR_VALID;
    view->pg.in_recovery = in_recovery;
}

static void down(struct view *view)
{
    view->pg.down.unmanaged = FACT_FALSE;
    view->guard.tree_alive = false;
    view->guard.has_deadline = false;
    view->guard.lease_id = view->guard.create_revision = 0;
    view->pg.state = PG_DOWN;
    view->pg.dir = DATA_DIR_VALID;
    view->pg.down.clean_stop = true;
    view->pg.n_walsenders = 0;
    view->pg.standby.streaming = false;
    view->pg.standby.upstream[0] = '\0';
}

static void key(struct view *view, const char *leader, int64_t lease)
{
    view->dcs.leader_exists = true;
    put(view->dcs.leader, leader);
    view->dcs.leader_lease = lease;
    view->dcs.leader_create_revision = VIEW_KEY_REVISION;
    view->dcs.leader_mod_revision = VIEW_KEY_REVISION + 1;
    view->dcs.holder = (struct lease_holder){ .exists = true, .lease_id = lease };
}

static void sync_is(struct view *view, const char *leader, const char *standby)
{
    view->dcs.sync = (struct sync_state){ .exists = true, .mod_revision = 90 };
    put(view->dcs.sync.leader, leader);
    view->dcs.sync.standbys = view_names(standby, NULL);
}

void view_of_leader(struct view *view)
{
    common(view);
    running(view, false);
    key(view, "a", VIEW_LEASE);
    sync_is(view, "a", "b");
    view->lease.owns_key = view->lease.held_once = true;
    view->lease.create_revision = VIEW_KEY_REVISION;
    view->lease.mod_revision = VIEW_KEY_REVISION + 1;
    view->lease.held_until = mono_add(view->now, VIEW_TTL_MS - 500);
    view->guard.has_deadline = true;
    view->guard.deadline = mono_add(view->now, VIEW_TTL_MS - 750);
    view->guard.lease_id = VIEW_LEASE;
    view->guard.create_revision = VIEW_KEY_REVISION;
    view->pg.primary.sync_names = view->pg.sync_names_disk = SYNC_NAMES_LIST;
    view->pg.primary.sync_names_list = view->pg.sync_names_disk_list = view_names("b", NULL);
    view->pg.primary.checkpointed = true;
    view_add_peer(view, "b");
    view_add_walsender(view, "b");
}

void view_of_standby(struct view *view)
{
    common(view);
    running(view, true);
    key(view, "b", VIEW_OTHER_LEASE);
    sync_is(view, "b", "a");
    put(view->pg.standby.upstream, "b");
    view->pg.standby.streaming = true;
    struct peer *leader = view_add_peer(view, "b");
    leader->member.role = MEMBER_ROLE_PRIMARY;
    leader->in_recovery = false;
    view->dcs.confirmed_exists = true;
    view->dcs.confirmed = view->pg.timeline;
    view->dcs.confirmed_lsn = VIEW_LSN - 100;
}

void view_of_leaderless(struct view *view)
{
    view_of_standby(view);
    view->dcs.leader_exists = false;
    view->dcs.leader[0] = '\0';
    view->dcs.leader_lease = 0;
    view->dcs.leader_create_revision = view->dcs.leader_mod_revision = 0;
    view->dcs.holder.released = true;
    view->pg.standby.streaming = false;
    view_edit_peer(view, "b")->member.state = MEMBER_STOPPED;
}

void view_of_lost_postmaster(struct view *view)
{
    view_of_leader(view);
    down(view);
    view->pg.down.clean_stop = false;
    view->pg.down.was_primary = true;
}

void view_of_stopped(struct view *view)
{
    view_of_standby(view);
    down(view);
    view->pg.in_recovery = true;
    view->dcs.sync.standbys.n = 0;
}

void view_of_site_leader(struct view *view)
{
    view_of_leaderless(view);
    view->policy.standby_cluster = view->policy.remote_streams = true;
    view->dcs.sync = (struct sync_state){ .exists = false };
    view->dcs.confirmed_exists = false;
    view_acquire(view);
    put(view->pg.standby.upstream, REMOTE_NAME);
    view->pg.standby.streaming = true;
    view->dcs.n_peers = 0;
    view_add_peer(view, "b")->member.streaming = true;
}

void view_of_nothing(struct view *view)
{
    common(view);
    down(view);
    view->pg = (struct pg_view){ .dir = DATA_DIR_EMPTY };
    view->dcs.initialize_create_revision = 0;
    view->dcs.initialize = 0;
    view->dcs.config_mod_revision = 0;
    view->dcs.optime = LSN_NONE;
}

struct peer *view_add_peer(struct view *view, const char *name)
{
    struct peer *peer = &view->dcs.peers[view->dcs.n_peers++];
    *peer = (struct peer){ .has_key = true,
                           .walsender_gone = MONO_NEVER,
                           .progress_at = view->now,
                           .in_recovery = true,
                           .position = VIEW_LSN,
                           .timeline = { .tli = 1 } };
    put(peer->member.name, name);
    peer->member.state = MEMBER_RUNNING;
    peer->member.role = MEMBER_ROLE_REPLICA;
    peer->member.receive_lsn = VIEW_LSN;
    peer->member.timeline = 1;
    peer->member.tags = tags_default();
    peer->member.upgrade.newest_major = POSTGRES_NEWEST_TESTED;
    return peer;
}

struct peer *view_edit_peer(struct view *view, const char *name)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (strcmp(view->dcs.peers[i].member.name, name) == 0)
            return &view->dcs.peers[i];
    ck_abort_msg("no peer %s", name);
    return NULL;
}

struct walsender *view_add_walsender(struct view *view, const char *name)
{
    struct walsender *sender = &view->pg.walsenders[view->pg.n_walsenders++];
    *sender = (struct walsender){
        .streaming = true, .only_one = true, .holds_slot = true, .sync = true, .flush = VIEW_LSN
    };
    put(sender->name, name);
    if (view_peer(view, name) != NULL)
        view_edit_peer(view, name)->member.streaming = true;
    return sender;
}

struct walsender *view_edit_walsender(struct view *view, const char *name)
{
    for (size_t i = 0; i < view->pg.n_walsenders; i++)
        if (strcmp(view->pg.walsenders[i].name, name) == 0)
            return &view->pg.walsenders[i];
    ck_abort_msg("no walsender %s", name);
    return NULL;
}

void view_ask_failover(struct view *view, const char *leader, const char *candidate)
{
    view->dcs.failover = (struct failover_request){
        .exists = true, .due = true, .mod_revision = 200, .after_leader_loss = true
    };
    put(view->dcs.failover.leader, leader);
    put(view->dcs.failover.candidate, candidate);
}

void view_fork_leader(struct view *view, lsn_t fork)
{
    struct peer *leader = view_edit_peer(view, "b");
    leader->timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, fork } } };
    leader->member.timeline = 2;
}

struct names view_names(const char *a, const char *b)
{
    struct names names = { .n = 0 };
    if (a != NULL)
        names_add(&names, a);
    if (b != NULL)
        names_add(&names, b);
    return names;
}

/* ---- in words ------------------------------------------------------------------------ */

struct decision view_decides(const char *file, int line, const struct view *view, const char *rule,
                             enum action action)
{
    struct decision decision = decide(view);
    if (strcmp(decision.rule, rule) != 0 || decision.action != action)
        ck_abort_msg("%s:%d: expected %s -> %s, got %s: %s -> %s", file, line, rule,
                     action_name(action), decision.rule, decision.reason,
                     action_name(decision.action));
    if (decision.reason[0] == '\0')
        ck_abort_msg("%s:%d: %s gives no reason", file, line, rule);
    return decision;
}

void view_says(const char *file, int line, const struct decision *decision, const char *words)
{
    if (strstr(decision->reason, words) == NULL)
        ck_abort_msg("%s:%d: \"%s\" does not say \"%s\"", file, line, decision->reason, words);
}

const char *view_alarm(const struct view *view, const struct decision *decision,
                       enum alarm_code code)
{
    static struct alarms alarms;
    memset(&alarms, 0, sizeof(alarms));
    alarms_from_view(&alarms, view, decision);
    return alarms.message[code];
}

static const char *sync_names_word(enum sync_names_kind kind)
{
    static const char *const words[] = { [SYNC_NAMES_EMPTY] = "=empty",
                                         [SYNC_NAMES_PLACEHOLDER] = "=nobody",
                                         [SYNC_NAMES_LIST] = "=names",
                                         [SYNC_NAMES_FOREIGN] = "=foreign" };
    return words[kind];
}

static bool has_sync_names(enum step_kind kind)
{
    return kind == STEP_SET_SYNC_NAMES || kind == STEP_AWAIT_SYNC_NAMES ||
           kind == STEP_START_PRIMARY;
}

static bool has_set(enum step_kind kind)
{
    return kind == STEP_WRITE_SYNC;
}

const char *plan_words(const struct plan *plan, char buffer[VIEW_PLAN_TEXT])
{
    size_t used = 0;
    buffer[0] = '\0';
    for (size_t i = 0; i < plan->n; i++) {
        const struct step *step = &plan->steps[i];
        char list[LIMIT_REASON];
        bool braces = step->names.n > 0 || has_set(step->kind);
        names_join(&step->names, list, sizeof(list));
        char any[32] = "";
        if (step->any > 0)
            (void)snprintf(any, sizeof(any), " any %d", step->any);
        used += (size_t)snprintf(
            buffer + used, VIEW_PLAN_TEXT - used, "%s%s%s%s%s%s%s%s%s%s", i > 0 ? ", " : "",
            step_name(step->kind), step->name[0] != '\0' ? ":" : "", step->name,
            has_sync_names(step->kind) ? sync_names_word(step->sync_names) : "", any,
            braces ? " {" : "", list, braces ? "}" : "", step->optional ? "?" : "");
        ck_assert_uint_lt(used, VIEW_PLAN_TEXT);
    }
    return buffer;
}

void view_plans(const char *file, int line, const struct view *view, enum action action,
                const char *words)
{
    char text[VIEW_PLAN_TEXT];
    struct decision decision = decide(view);
    if (decision.action != action)
        ck_abort_msg("%s:%d: expected %s, got %s: %s -> %s", file, line, action_name(action),
                     decision.rule, decision.reason, action_name(decision.action));
    struct plan plan = plan_for_decision(view, &decision);
    plan_words(&plan, text);
    if (plan.action != action || strcmp(text, words) != 0)
        ck_abort_msg("%s:%d: %s:\nexpected %s\n     got %s", file, line, action_name(action), words,
                     text);
}

void view_acquire(struct view *view)
{
    const struct race race = basis_of_race(view);
    key(view, "a", VIEW_LEASE);
    put(view->dcs.holder.name, "a");
    view->dcs.holder.race = race;
    view->lease.create_revision = view->dcs.leader_create_revision = view->dcs.holder.mod_revision =
        VIEW_RACE_REVISION;
    view->lease.mod_revision = view->dcs.leader_mod_revision = VIEW_RACE_REVISION;
    view->lease.owns_key = view->lease.held_once = true;
    view->lease.held_until = mono_add(view->now, VIEW_TTL_MS - 500);
    view->dcs.failover.after_leader_loss = false;
}

void view_reserve(struct view *view)
{
    view->dcs.reserved_basis = basis_of_promotion(view);
    view->dcs.reserved_timeline = view->pg.timeline.tli + 1;
    put(view->dcs.reserved_by, "a");
    if (view->dcs.sync.exists)
        sync_is(view, "a", NULL);
}

void view_update_pause(struct view *view)
{
    unmanaged_update_memory(view);
    pause_update_memory(view);
}
