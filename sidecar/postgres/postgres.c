#include "sidecar/postgres/postgres.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/context.h"

enum {
    FOLLOW_STUCK_MS = 5000, /* a standby that does not stream may have diverged (design part 6) */
    READ_ROLE_MS = 2000,    /* until then the files of a server that we take over are read */
};

static void on_stale(void *arg)
{
    struct postgres *postgres = arg;
    postgres->parts.stale(postgres->parts.arg);
}

static void on_probed(void *arg);

struct postgres *postgres_new(const struct postgres_parts *parts)
{
    struct postgres *postgres = mem_struct(struct postgres);
    struct err err = { .code = ERR_OK };
    postgres->parts = *parts;
    postgres->warned = mem_struct(struct text);
    *postgres->warned = text_new(LIMIT_FILE);
    postgres->activity = MEMBER_STATE_UNKNOWN;
    postgres->clone_percent = -1;
    postgres->state = PG_STARTING; /* until the guard has said that nothing runs */
    postgres->state_since = loop_now(parts->loop);
    postgres->began = postgres->state_since;
    postgres->usable = place_init(parts->config, &postgres->place, &err) == ERR_OK;
    if (!postgres->usable)
        log_error("configuration: %s", err.text);
    postgres->stale = loop_defer(parts->loop, on_stale, postgres);
    postgres->tools = tools_new(parts->loop, parts->guard, parts->config->postgresql.bin_dir);
    tools_set_names(postgres->tools, &parts->config->postgresql);
    listen_name_resolve(postgres, false);
    postgres->probe =
        probe_new(parts->loop, &postgres->parts.config, &postgres->place, on_probed, postgres);
    postgres->stall = stall_watch_new(postgres);
    remote_watch_settings(postgres);
    fallback_begin(postgres);
    hba_begin(postgres);
    reject_begin(&postgres->rejects);
    watch_begin(postgres);
    postgres->passwords = passwords_new(postgres);
    postgres->slots = slots_new(parts->loop, postgres->place.slots);
    postgres->slot_upkeep = slot_upkeep_new(postgres);
    postgres->archiver = archiver_new(postgres);
    postgres->retention = retention_new(postgres);
    postgres->declared = declared_new(postgres);
    if (postgres->usable)
        look_begin(postgres);
    postgres_guard_changed(postgres);
    return postgres;
}

struct postgres *postgres_free(struct postgres *postgres)
{
    if (postgres == NULL)
        return NULL;
    look_end(postgres);
    listen_name_end(postgres);
    upstream_forget(postgres);
    remote_watch_end(postgres);
    wal_pins_end(&postgres->pins);
    source_free(postgres->compare);
    fallback_end(postgres);
    hba_end(postgres);
    watch_end(postgres);
    reject_end(&postgres->rejects);
    passwords_free(postgres->passwords);
    stall_watch_free(postgres->stall);
    probe_free(postgres->probe);
    free(postgres->pending);
    slots_free(postgres->slots);
    slot_upkeep_free(postgres->slot_upkeep);
    declared_free(postgres->declared);
    retention_free(postgres->retention);
    archiver_free(postgres->archiver);
    tool_call_free(postgres->restore.tool);
    tool_call_free(postgres->unmanaged.tool);
    tools_free(postgres->tools);
    source_free(postgres->stale);
    text_done(postgres->warned);
    free(postgres->warned);
    conf_files_done(&postgres->wanted);
    free(postgres);
    return NULL;
}

/* ---- what others tell ---- */

static void reconfigure(struct postgres *postgres)
{
    hba_try_again(postgres);
    fallback_update_alarm(postgres);
    reject_forget(postgres, false);
    postgres->pending_for = 0;
    conf_compare(postgres);
    probe_look_at_settings(postgres->probe);
}

void postgres_settings_changed(struct postgres *postgres, const struct settings *settings)
{
    postgres->parts.settings = settings;
    slot_upkeep_settings_changed(postgres->slot_upkeep);
    remote_watch_settings(postgres);
    reconfigure(postgres);
}

void postgres_config_changed(struct postgres *postgres, const struct config *config)
{
    postgres->parts.config = config;
    declared_reload(postgres->declared);
    reject_forget(postgres, true);
    /* A file that was edited by hand may be what lets us connect again. */
    if (postgres->state == PG_STARTING)
        postgres->reload_due = true;
    reconfigure(postgres);
}

/* A postmaster that was started and has gone. */
static void count_end(struct postgres *postgres, const struct guard_status *guard)
{
    struct lives *lives = &postgres->lives;
    bool wanted = lives->told_to_stop || guard->killed_by_deadline || guard->stop_requested;
    lives->told_to_stop = false;
    if (lives->answered && wanted)
        fallback_stopped(postgres);
    if (lives->answered || wanted)
        return;
    lives->failures++;
    fallback_start_failed(postgres);
    snprintf(postgres->trouble, sizeof(postgres->trouble),
             "PostgreSQL exited during startup (%s %d), %u times in a row; see the "
             "server log",
             WIFSIGNALED(guard->exit_status) ? "signal" : "exit status",
             WIFSIGNALED(guard->exit_status) ? WTERMSIG(guard->exit_status)
                                             : WEXITSTATUS(guard->exit_status),
             lives->failures);
    log_warn("%s", postgres->trouble);
}

/* Another child than the one that we knew, or another guard. */
static void begin_life(struct postgres *postgres, const struct guard_status *guard)
{
    struct lives *lives = &postgres->lives;
    bool same_guard = lives->guard_since.ms == guard->guard_since.ms;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (lives->running)
        count_end(postgres, guard);
    lives->answered = false;
    postgres->shutdown_at = LSN_NONE;
    lives->told_to_stop = false;
    upstream_forget(postgres); /* perhaps of other data, and another upstream */
    postgres->pending_for = 0;
    if (!same_guard)
        postgres->binary_version = 0; /* perhaps of another image */
    if (!same_guard && postgres->usable && postgres->state == PG_DOWN)
        look_again(postgres);
    if (!running && same_guard)
        count_end(postgres, guard); /* it came and went between two words of the guard */
    /* Taken over from a former sidecar: a change of the files may not have reached it. */
    if (running && !same_guard)
        postgres->reload_due = true;
}

static void follow_guard(struct postgres *postgres, const struct guard_status *guard)
{
    struct lives *lives = &postgres->lives;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (lives->child != guard->children || lives->guard_since.ms != guard->guard_since.ms)
        begin_life(postgres, guard);
    else if (lives->running && guard->child == GUARD_CHILD_NONE)
        count_end(postgres, guard);
    /* DYING still counts as running here, until the word that nothing is left (G1). */
    if (running || guard->child == GUARD_CHILD_NONE)
        lives->running = running;
    lives->child = guard->children;
    lives->guard_since = guard->guard_since;
    probe_set_running(postgres->probe, running || postgres->unmanaged.running, guard->children);
    fallback_guard_changed(postgres);
}

static enum pg_state state_now(const struct postgres *postgres)
{
    const struct guard_status *guard = guard_client_status(postgres->parts.guard);
    const struct probe_state *probe = probe_state(postgres->probe);
    bool known = guard->connected || guard->guard_since.ms != 0;
    if (known && guard->child == GUARD_CHILD_NONE)
        return PG_DOWN;
    if (guard->child == GUARD_CHILD_DYING || postgres->lives.told_to_stop)
        return PG_STOPPING;
    if (!probe->queryable)
        return PG_STARTING;
    /* Taken over: who its upstream and its names are is read from the disk, in a moment. */
    int64_t for_ms = mono_diff(loop_now(postgres->parts.loop), postgres->began);
    return postgres->role_known || for_ms > READ_ROLE_MS ? PG_UP : PG_STARTING;
}

/* A postmaster loads its libraries and allocates its shared memory before it listens. */
static bool may_not_listen_yet(const struct postgres *postgres, const struct probe_state *probe)
{
    enum { LISTEN_MS = 30000 };
    return !probe->answered && probe->answered_at.ms == MONO_NEVER.ms &&
           mono_diff(loop_now(postgres->parts.loop), postgres->state_since) < LISTEN_MS;
}

static void update_probe_alarm(struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    if (probe->stale && !may_not_listen_yet(postgres, probe))
        alarm_raise(&postgres->alarms, ALARM_PROBE_FAILING,
                    "cannot query PostgreSQL: %s. This member is not ready and cannot be promoted; "
                    "see the server log",
                    probe->trouble);
    else
        alarm_clear(&postgres->alarms, ALARM_PROBE_FAILING);
}

static void follow_state(struct postgres *postgres)
{
    update_probe_alarm(postgres);
    enum pg_state state = state_now(postgres);
    if (state == postgres->state)
        return;
    postgres->state = state;
    postgres->wal_read = postgres->end_sought = false;
    postgres->shutdown_at = LSN_NONE;
    postgres->state_since = loop_now(postgres->parts.loop);
    if (state == PG_DOWN && postgres->usable)
        look_again(postgres);
    if (state == PG_UP)
        postgres->trouble[0] = '\0';
    postgres_changed(postgres);
}

static void follow(struct postgres *postgres)
{
    const struct guard_status *guard = guard_client_status(postgres->parts.guard);
    if (guard->connected || guard->guard_since.ms != 0)
        follow_guard(postgres, guard);
    follow_state(postgres);
}

void postgres_guard_changed(struct postgres *postgres)
{
    follow(postgres);
    postgres_changed(postgres);
}

void postgres_told_to_stop(struct postgres *postgres)
{
    if (!postgres->lives.running)
        return;
    postgres->lives.told_to_stop = true;
    follow_state(postgres);
}

/* A round that has failed brings nothing new of them. */
static void follow_members(struct postgres *postgres, const struct probe_state *probe)
{
    if (postgres->followed_at.ms == probe->viewed_at.ms)
        return;
    postgres->followed_at = probe->viewed_at;
    followers_see(postgres->followers, &probe->view, probe->viewed_at);
}

/* Positions move all the time; the cycle that comes anyway sees them soon enough. */
static struct gist gist_of(const struct probe_state *probe)
{
    const struct pg_view *view = &probe->view;
    struct gist gist = { .n_senders = (unsigned)view->n_walsenders };
    gist.flags = (probe->queryable ? 1u : 0) | (view->in_recovery ? 2u : 0) |
                 (view->streaming ? 4u : 0) | (view->waiters > 0 ? 8u : 0) |
                 (view->checkpointed ? 16u : 0) | (view->final_position != LSN_NONE ? 32u : 0) |
                 (unsigned)view->ssn << 8;
    gist.timeline = view->timeline.tli;
    gist.n_slots = (unsigned)probe->facts.n_slots;
    gist.settings_round = probe->settings_round;
    for (size_t i = 0; i < view->n_walsenders; i++) {
        const struct walsender *sender = &view->walsenders[i];
        gist.senders[i] = (sender->streaming ? 1u : 0) | (sender->only_one ? 2u : 0) |
                          (sender->holds_slot ? 4u : 0) | (sender->sync ? 8u : 0) |
                          (unsigned)sender->sync_priority << 8;
    }
    return gist;
}

static bool is_stuck(const struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    struct mono now = loop_now(postgres->parts.loop);
    return postgres->state == PG_UP && probe->view.in_recovery &&
           mono_diff(now, probe->not_streaming_since) > FOLLOW_STUCK_MS;
}

/* I2: a standby that is still replaying its own WAL has not asked for a stream yet. */
static bool is_starved(const struct postgres *postgres)
{
    return is_stuck(postgres) && probe_state(postgres->probe)->view.wal_exhausted;
}

/* It reads WAL, or waits for some that does not come: its server does not tell which. */
static bool starts_for_long(const struct postgres *postgres)
{
    struct mono now = loop_now(postgres->parts.loop);
    return postgres->state == PG_STARTING && postgres->role.standby &&
           mono_diff(now, postgres->state_since) > FOLLOW_STUCK_MS;
}

/* The server pauses it for good at WAL of a primary with higher settings than its own, which may be lower
 * again by now. The control file has them: a look makes them the floors of our parameters, and what is below
 * waits for a restart (postgres_replay_held). */
static void look_at_pause(struct postgres *postgres, const struct pg_facts *facts)
{
    lsn_t paused_at = facts->paused ? facts->replayed : LSN_NONE;
    if (paused_at != LSN_NONE && paused_at != postgres->paused_at)
        look_again(postgres);
    postgres->paused_at = paused_at;
}

static void on_probed(void *arg)
{
    struct postgres *postgres = arg;
    const struct probe_state *probe = probe_state(postgres->probe);
    struct gist gist = gist_of(probe);
    bool news = memcmp(&gist, &postgres->gist, sizeof(gist)) != 0;
    postgres->gist = gist;
    if (probe->answered && !postgres->lives.answered) {
        postgres->lives.answered = true;
        postgres->lives.failures = 0;
    }
    if (probe->queryable)
        follow_members(postgres, probe);
    follow_state(postgres);
    conf_follow_role(postgres);
    fallback_probed(postgres);
    hba_probed(postgres);
    stall_watch_probed(postgres->stall);
    if (upstream_address_probed(postgres))
        conf_compare(postgres);
    look_at_pause(postgres, &probe->facts);
    upstream_look(postgres, is_starved(postgres) || starts_for_long(postgres));
    if (news || postgres->busy || (gist.flags & 8u) != 0)
        postgres_changed(postgres);
}

void postgres_set_busy(struct postgres *postgres, bool busy)
{
    postgres->busy = busy;
    probe_set_busy(postgres->probe, busy);
}

/* ---- the view ---- */

static void fill_down(const struct postgres *postgres, struct pg_view *pg)
{
    const struct look *look = &postgres->look;
    pg->dir = look->dir_known ? look->found.dir.dir : DATA_DIR_UNKNOWN;
    if (!postgres->usable)
        pg->dir = DATA_DIR_BROKEN;
    pg->wrong_version = look->dir_known && look->found.wrong_version;
    pg->in_recovery = look->found.dir.standby_signal;
    if (!look->dir_known || !look->found.control_known)
        return;
    pg->system_id = look->found.control.system_id;
    pg->timeline = look->found.timeline;
    pg->position = controldata_position(&look->found.control);
    pg->clean_stop = controldata_clean(&look->found.control);
    pg->was_primary = findings_was_primary(&look->found);
    pg->rewinding = look->found.dir.rewinding;
    pg->restoring = look->found.dir.restoring;
    pg->wal_read = postgres->wal_read;
    pg->wal_whole = postgres->wal_read ? postgres->wal_whole : LSN_NONE;
    pg->end_sought = postgres->end_sought;
    pg->ends_by = postgres->end_sought ? postgres->ends_by : LSN_NONE;
    pg->continues_at = postgres->end_sought ? postgres->continues_at : LSN_NONE;
    pg->in_backup = findings_in_backup(&look->found);
}

/* A standby that does not answer yet has at least the WAL that its control file names. */
static void fill_unanswered(const struct postgres *postgres, struct pg_view *pg)
{
    const struct look *look = &postgres->look;
    pg->in_recovery = postgres->role.standby;
    if (!pg->in_recovery || !look->dir_known || !look->found.control_known)
        return;
    pg->timeline = look->found.timeline;
    pg->position = controldata_position(&look->found.control);
    pg->in_backup = findings_in_backup(&look->found);
}

static void fill_running(const struct postgres *postgres, struct pg_view *pg)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    const struct look *look = &postgres->look;
    if (probe->answered)
        *pg = probe->view;
    else
        fill_unanswered(postgres, pg);
    pg->dir = DATA_DIR_VALID;
    pg->system_id = probe->system_id != 0       ? probe->system_id
                    : look->found.control_known ? look->found.control.system_id
                                                : 0;
    pg->shutdown_at = postgres->shutdown_at;
    pg->replay_held = postgres_replay_held(postgres);
    pg->follow_stuck = is_stuck(postgres) && !pg->streaming;
    pg->starved = is_starved(postgres);
    pg->upstream_check = postgres->upstream.check;
    text_copy(pg->upstream_fault, sizeof(pg->upstream_fault), postgres->upstream.fault);
    pg->wal_missing = postgres->upstream.wal_missing;
    pg->archive = (probe->answered || pg->wal_missing) && postgres_reads_archive(postgres);
}

static bool slots_differ(struct postgres *postgres, const struct view *view)
{
    struct slot_plan plan;
    const struct settings *settings = postgres->parts.settings;
    const struct probe_state *probe = probe_state(postgres->probe);
    if (!settings->use_slots || view->pg.state != PG_UP ||
        (view->pg.in_recovery && !remote_self_leads(view)) || !probe->queryable)
        return false;
    slots_plan(postgres->slots, view->now, &probe->facts, settings->member_slots_ttl_s, &plan);
    return plan.n_create > 0 || plan.n_drop > 0;
}

const char *postgres_kept_config(const struct postgres *postgres)
{
    return postgres->look.config;
}

bool postgres_drop_slot(struct postgres *postgres, const char *member)
{
    char slot[LIMIT_NAME];
    member_slot_name(member, slot);
    return slots_drop_soon(postgres->slots, slot);
}

/* A reload needs no session. Any reply shows that the postmaster has installed its SIGHUP handler. */
static bool can_reload(const struct postgres *postgres)
{
    bool replied = probe_state(postgres->probe)->answered_at.ms != MONO_NEVER.ms;
    return postgres->state == PG_UP ||
           (postgres->state == PG_STARTING && postgres->role_known && replied);
}

void postgres_fill(struct postgres *postgres, struct view *view)
{
    /* The view has the guard's newest word, which may not have been told here yet. */
    follow(postgres);
    struct pg_view pg = { .state = postgres->state };
    enum pg_state state = postgres->state;
    if (state == PG_DOWN) {
        fill_down(postgres, &pg);
    } else {
        fill_running(postgres, &pg);
        pg.state = state;
    }
    pg.state_since = postgres->state_since;
    pg.start_failures = postgres->lives.failures;
    pg.fallback_due = postgres->fallback.due;
    pg.ssn_disk = postgres->ssn_disk;
    pg.ssn_disk_names = postgres->ssn_disk_names;
    pg.ssn_disk_any = postgres->ssn_disk_any;
    pg.pending_reload = can_reload(postgres) && (postgres->files_differ || postgres->reload_due);
    if (pg.in_recovery)
        text_copy(pg.upstream, sizeof(pg.upstream), postgres->role.upstream);
    pg.no_room = mono_before(view->now, postgres->no_room_until);
    view->pg = pg;
    unmanaged_update(postgres, view);
    remote_watch_update(postgres, view);
    restore_watch_update(postgres, view);
    stall_watch_update(postgres->stall, view);
    wal_pins_update(&postgres->pins, postgres->parts.loop, &postgres->place, view);
    upstream_address_see_members(postgres, view);
    declared_see(postgres->declared, view);
    probe_see_members(postgres->probe, &view->store);
    slots_see_members(postgres->slots, view, postgres->parts.settings->member_slots_ttl_s);
    slots_adopt(postgres->slots, &probe_state(postgres->probe)->facts);
    slot_upkeep_run(postgres->slot_upkeep, view);
    view->pg.slots_differ = slots_differ(postgres, view);
    const struct probe_state *probe = probe_state(postgres->probe);
    followers_fill(postgres->followers, &probe->view, probe->viewed_at, view);
    passwords_observe(postgres->passwords, view);
}

const struct pg_facts *postgres_facts(const struct postgres *postgres)
{
    /* Made when asked for; what it is made of does not change within a turn of the loop. */
    facts_fill((struct postgres *)(uintptr_t)postgres);
    return &postgres->facts;
}

const struct alarms *postgres_alarms(const struct postgres *postgres)
{
    return &postgres->alarms;
}

struct archiver *postgres_archiver(const struct postgres *postgres)
{
    return postgres->archiver;
}

struct slot_upkeep *postgres_slot_upkeep(const struct postgres *postgres)
{
    return postgres->slot_upkeep;
}

void postgres_storage(const struct postgres *postgres, struct storage_usage *ret_usage)
{
    *ret_usage = *retention_usage(postgres->retention);
    ret_usage->archive_pending = archiver_backlog(postgres->archiver);
    ret_usage->archive_lag_s = archiver_lag_s(postgres->archiver);
}
