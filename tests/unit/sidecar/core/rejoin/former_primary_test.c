/* W3, by enumeration: files that are ahead of the fork never replay a later timeline. From every
 * directory that a primary or a standby can leave, this visits every state that the real rules and plans reach,
 * with a kill, a fast shutdown, a restart of the sidecar, a pause or a change of the leader after
 * any step. Each state must also lead back into the cluster. */
#include <check.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "postgres/last_run.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"
#include "tests/unit/sidecar/core/rejoin/recovery_model.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { STATES_MAX = 1 << 17, PLANS_TO_REJOIN = 20 };
/* In a standby cluster, the leader can be this member, or still be on timeline 2. */
enum { NO_LEADER, OTHER_LEADS, SELF_LEADS, LEADER_LAGS };

static struct {
    bool standby_cluster, archive, use_rewind, waldump_works, standby, delayed;
} setting;

/* What the sidecar loses when it restarts. */
struct knowledge {
    bool searched, rewind_checked, rewind_failed;
    uint8_t rewinds, verdict;
};

struct state {
    struct server server;
    struct knowledge known;
    bool has_upstream, pause;
    uint8_t leader;
};

static struct visit {
    struct state state;
    const struct visit *from;
    const char *by;
} visits[STATES_MAX];
static size_t n_visits;
static void *visited;
static struct view view;

static struct timeline timeline_number(uint32_t tli)
{
    return (struct timeline){ tli, tli - 1, { { 1, 0x4000000 }, { 2, lsn_at(FORK) } } };
}

/* --- the sidecar's reading and writing of the directory --- */

static struct last_run read_directory(const struct server *server)
{
    static const enum standby_signal signals[] = { STANDBY_SIGNAL_ABSENT, STANDBY_SIGNAL_EMPTY,
                                                   STANDBY_SIGNAL_HELD };
    const struct controldata control = server_control(server);
    const struct timeline own = timeline_number(2);
    return last_run_of(&control, &own, signals[server->signal], server->label);
}

static void observe_directory(struct state *state)
{
    const struct server *server = &state->server;
    struct pg_down_view *down = &view.pg.down;
    view.pg.held = server->signal == FILE_HELD;
    if (server->process == STOPPED) {
        const struct last_run last = read_directory(server);
        down->was_primary = last.was_primary;
        down->clean_stop = last.clean_stop;
        down->at_checkpoint = view.pg.position == lsn_at(server->checkpoint);
        view.pg.held = last.held;
    }
    if (down->ends_by != LSN_NONE) {
        down->files_match = !server->leftover && !server->forged;
        down->ends_early = !down->files_match && server->wal_end < FORK;
        down->just_promoted = server->checkpoint == OLD_CHECKPOINT;
    }
    view.memory.admission = (enum admission)state->known.verdict;
    view.memory.admission_fork = lsn_at(FORK);
    admission_update_memory(&view);
    state->known.verdict = (uint8_t)view.memory.admission;
}

static void write_signal(struct server *server, const struct step *step)
{
    server->signal =
        (read_directory(server).held && !step->admits) || step->holds ? FILE_HELD : FILE_EMPTY;
}

static bool prepare_recovery(struct server *server)
{
    if (!last_run_needs_recovery(read_directory(server)))
        return false;
    server->signal = FILE_HELD;
    return true;
}

/* --- the view --- */

static void observe_cluster(const struct state *state)
{
    if (state->leader == SELF_LEADS)
        view_of_leader(&view);
    else if (state->leader == NO_LEADER)
        view_of_leaderless(&view);
    else
        view_of_standby(&view);
    struct peer *other = view_edit_peer(&view, "b");
    other->timeline = timeline_number(state->leader == LEADER_LAGS ? 2 : 3);
    other->member.timeline = other->timeline.tli;
    other->member.tags.nofailover = view.tags.nofailover = true;
    if (setting.standby_cluster && view_other_leads(&view))
        other->member.role = MEMBER_ROLE_STANDBY_LEADER;
    if (setting.standby_cluster && state->leader != NO_LEADER)
        view.remote = (struct remote_view){ view.pg.system_id, timeline_number(3) };
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = view.guard.has_deadline = view.policy.sync_on = false;
    view.dcs.history_end = timeline_number(2).entries[0];
    view.policy.standby_cluster = view.policy.remote_streams = setting.standby_cluster;
    view.policy.use_rewind = setting.use_rewind;
    view.policy.clone_on_divergence = view.policy.clone_on_rewind_failure = true;
    view.policy.pause = state->pause;
}

static void observe(struct state *state)
{
    const struct server *server = &state->server;
    const struct controldata control = server_control(server);
    struct pg_view *pg = &view.pg;
    observe_cluster(state);
    view.guard.tree_alive = server->process != STOPPED;
    view.requests.restart = state->pause && server->process == STOPPED;
    pg->state = server->process == WAITS ? PG_UP : view.guard.tree_alive ? PG_STARTING : PG_DOWN;
    pg->no_session = pg->state == PG_STARTING ? NO_SESSION_RECOVERING : NO_SESSION_UNKNOWN;
    pg->in_recovery = server->signal != FILE_ABSENT;
    pg->in_backup = server->label;
    pg->timeline = timeline_number(2);
    pg->position =
        pg->state == PG_UP ? lsn_at(server->wal_end) : controldata_wal_position(&control);
    pg->standby = (struct pg_standby_view){ .replayed = pg->position, .follow_stuck = true };
    if (state->has_upstream)
        copy_member_name(pg->standby.upstream, view_other_leads(&view) ? "b" : REMOTE_NAME);
    pg->down.delayed = setting.delayed;
    pg->down.unmanaged = FACT_FALSE;
    pg->down.fork_checked = state->known.searched;
    if (state->known.searched && setting.waldump_works)
        *(server->wal_end > FORK ? &pg->down.continues_at : &pg->down.ends_by) = lsn_at(FORK);
    view.memory.rewinds = state->known.rewinds;
    view.memory.rewind_checked = state->known.rewind_checked;
    view.memory.rewind_failed = state->known.rewind_failed;
    observe_directory(state);
}

/* --- transitions --- */

static void require(bool holds, const struct visit *at, const char *what)
{
    for (; !holds && at != NULL; at = at->from) {
        const struct server *s = &at->state.server;
        fprintf(stderr,
                "after %s: control %d %d %d, WAL %d, pages %d, leftover %d, signal %d, process %d, "
                "leader %d, pause %d\n",
                at->by, s->state, s->checkpoint, s->minimum_recovery, s->wal_end, s->pages,
                s->leftover, s->signal, s->process, at->state.leader, at->state.pause);
    }
    if (!holds)
        ck_abort_msg("%s; the steps are printed, the last one first", what);
}

static int compare_states(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct state));
}

static void reach(struct state state, const struct visit *from, const char *by)
{
    struct visit *visit = &visits[n_visits];
    *visit = (struct visit){ state, from, by };
    if (state.server.process == FOLLOWS)
        require(!server_is_ahead(&state.server, FORK), visit,
                "files that are ahead of the fork have replayed a later timeline");
    else if (*(struct visit **)tsearch(visit, &visited, compare_states) == visit)
        require(++n_visits < STATES_MAX, NULL, "too many states");
}

static void replay(struct state *state)
{
    bool streams = state->has_upstream && state->leader != NO_LEADER;
    bool later = setting.archive || (streams && state->leader != LEADER_LAGS);
    server_replay(&state->server, streams ? FORK : NOWHERE, later ? FORK : NOWHERE);
}

/* Returns false if the step fails. The states inside it are reached too. */
static bool run_step(struct state *state, const struct step *step, const struct visit *from)
{
    struct server *server = &state->server;
    enum step_kind kind = step->kind;
    if (kind == STEP_START_STANDBY || kind == STEP_RECOVER || kind == STEP_REWIND)
        state->known.searched = false;
    state->known.searched |= kind == STEP_CHECK_WAL_PAST_FORK;
    if (kind == STEP_START_STANDBY || kind == STEP_FOLLOW)
        state->has_upstream = step->name[0] != '\0';
    if (kind == STEP_START_STANDBY) {
        write_signal(server, step);
        reach(*state, from, "writing standby.signal");
        server_start_standby(server, server->signal != FILE_HELD);
        server->own_wal_first = !server->label && (step->defers_archive || !setting.archive);
    } else if (kind == STEP_STOP_FAST && server->process != STOPPED) {
        server_shut_down(server);
    } else if (kind == STEP_RECOVER && prepare_recovery(server)) {
        reach(*state, from, "preparing crash recovery");
        server->state = CONTROL_IN_CRASH_RECOVERY;
        reach(*state, from, "interrupted crash recovery");
        server_recover(server);
    } else if (kind == STEP_KILL_TREE) {
        server->process = STOPPED;
    } else if (kind == STEP_BASE_BACKUP) {
        require(server->wal_end > FORK || server->forged, from, "a suspicion has deleted a copy");
        server_become_copy(server, FORK);
    } else if (kind == STEP_REWIND) {
        state->known.rewind_checked = server_rewind(server, FORK);
        state->known.rewind_failed = !state->known.rewind_checked;
        state->known.rewinds++;
        return state->known.rewind_checked;
    }
    return true;
}

static struct decision run_plan(struct state *state, const struct visit *from)
{
    observe(state);
    const struct decision decision = decide(&view);
    const struct plan plan = plan_for_decision(&view, &decision);
    for (size_t i = 0; i < plan.n && run_step(state, &plan.steps[i], from); i++)
        reach(*state, from, step_name(plan.steps[i].kind));
    return decision;
}

/* With no further fault, the member becomes a standby. It may raise reinit-required instead only if
 * pg_waldump fails, or if its files are ahead of the fork and use_pg_rewind is off. */
static void require_rejoin(const struct visit *from)
{
    struct state state = from->state;
    bool may_give_up =
        !setting.waldump_works || (!setting.use_rewind && server_is_ahead(&state.server, FORK));
    for (int i = 0; i < PLANS_TO_REJOIN && state.server.process != FOLLOWS; i++) {
        if (run_plan(&state, from).needs_reinit && may_give_up)
            return;
        if (state.server.process != STOPPED)
            replay(&state);
    }
    require(state.server.process == FOLLOWS, from, "the member does not rejoin");
}

static void explore(const struct visit *from)
{
    const struct state state = from->state;
    struct state next = state;
    (void)run_plan(&next, from);
    if (state.server.process != STOPPED) {
        next = state;
        replay(&next);
        reach(next, from, "replay");
        next = state;
        server_shut_down(&next.server);
        reach(next, from, "a fast shutdown");
        next = state;
        next.server.process = STOPPED;
        reach(next, from, "a kill");
    }
    next = state;
    next.known = (struct knowledge){ .searched = false };
    reach(next, from, "a restart of the sidecar");
    next = state;
    next.pause = !state.pause;
    reach(next, from, "pause or resume");
    next = state;
    next.known = (struct knowledge){ state.known.searched, .verdict = state.known.verdict };
    uint8_t last = setting.standby_cluster ? LEADER_LAGS : OTHER_LEADS;
    for (next.leader = 0; next.leader <= last; next.leader++)
        reach(next, from, "a change of the leader");
    if (!state.pause && (state.leader == OTHER_LEADS || state.leader == SELF_LEADS))
        require_rejoin(from);
}

/* The last state is that of a fast shutdown during crash recovery. WAL that ends early is a
 * snapshot's, and the signal file a user's or Patroni's. */
static void reach_lost_primaries(void)
{
    static const uint8_t states[] = { CONTROL_IN_PRODUCTION, CONTROL_SHUTTING_DOWN,
                                      CONTROL_IN_CRASH_RECOVERY, CONTROL_SHUT_DOWN_IN_RECOVERY };
    for (unsigned i = 0; i < 32 * 3; i++) {
        uint8_t end = (uint8_t)(EARLY + i / 32);
        struct server server = { states[i & 3], CHECKPOINT, NOWHERE, end, end, (i & 4) != 0 };
        server.signal = (i & 8) != 0 ? FILE_EMPTY : FILE_ABSENT;
        if ((i & 16) != 0) {
            server.checkpoint = OLD_CHECKPOINT;
            server.minimum_recovery = PROMOTION;
        }
        reach((struct state){ server }, NULL, "the crash");
    }
    for (uint8_t end = FORK; end <= (uint8_t)LATE; end++)
        reach((struct state){ { CONTROL_SHUT_DOWN, (uint8_t)(end - 1), NOWHERE, end, end } }, NULL,
              "a clean shutdown");
}

/* Replay can change files without advancing the minimum recovery point, also before a clean stop. */
static void reach_stopped_standbys(void)
{
    for (unsigned i = 0; i < 2 * 3; i++) {
        uint8_t end = (uint8_t)(EARLY + i / 2);
        uint8_t state = (i & 1) != 0 ? CONTROL_SHUT_DOWN_IN_RECOVERY : CONTROL_IN_ARCHIVE_RECOVERY;
        for (uint8_t minimum = EARLY; minimum <= end; minimum++)
            reach((struct state){ { state, CHECKPOINT, minimum, end, end, .signal = FILE_EMPTY } },
                  NULL, "the standby's stop");
    }
}

static void keep(void *)
{
}

START_TEST(files_ahead_of_the_fork_never_replay_a_later_timeline)
{
    setting.standby_cluster = (_i & 1) != 0;
    setting.archive = (_i & 2) != 0;
    setting.use_rewind = (_i & 4) == 0;
    setting.waldump_works = (_i & 8) == 0;
    n_visits = 0;
    visited = NULL;
    setting.standby = _i >= 16;
    setting.delayed = _i >= 32;
    if (setting.standby)
        reach_stopped_standbys();
    else
        reach_lost_primaries();
    for (size_t i = 0; i < n_visits; i++)
        explore(&visits[i]);
    tdestroy(visited, keep);
    ck_assert_uint_gt(n_visits, setting.standby ? 100 : 500);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("former primary");
    TCase *tests = tcase_create("enumeration");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, files_ahead_of_the_fork_never_replay_a_later_timeline, 0, 48);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
