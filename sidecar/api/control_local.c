/* Restart, reload and reinitialize requests: passes them to the cycle, and polls for a restart's
 * outcome. */
#include "sidecar/api/control_local.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/failover.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

enum {
    LOCAL_POLL_MS = 50,
    CHECK_MS = 5000,             /* longest wait for spec.check_restart */
    RESTART_TIMEOUT_MS = 300000, /* used if primary_start_timeout is not positive */
    SCHEDULE_CHECK_MS = 1000,    /* how often to check the schedule and the wall clock */
    SCHEDULE_LATE_MS = 15000     /* skip a restart later than this (1.5 × Patroni's loop_wait) */
};

struct control_local {
    struct control_local_spec spec;
    /* The restart in progress. `pending` is NULL if no client waits for it. */
    struct api_pending *pending;
    int64_t old_start_us;
    int64_t restart_timeout_ms;
    struct mono until;
    struct source *poll;
    /* The check that precedes it. */
    struct source *check;
    struct mono requested_at;
    int64_t requested_timeout_ms;
    /* The scheduled restart. */
    json_t *schedule; /* NULL: none */
    char *schedule_text;
    struct wall due;
    int64_t schedule_timeout_ms;
    int64_t schedule_start_us; /* start time of the postmaster to be restarted */
    struct source *schedule_timer;
};

static const struct api_state *get_api_state(const struct control_local *local)
{
    return local->spec.state(local->spec.arg);
}

static void request_cycle(const struct control_local *local)
{
    if (local->spec.changed != NULL)
        local->spec.changed(local->spec.arg);
}

/* ---- restart --------------------------------------------------------------------------------- */

static void end_restart(struct control_local *local, int status, const char *text)
{
    struct api_pending *pending = take(local->pending);
    source_disarm(local->poll);
    if (pending != NULL)
        api_pending_reply(pending, status, text);
}

static bool is_failed_state(enum member_state state)
{
    return state == MEMBER_START_FAILED || state == MEMBER_RESTART_FAILED ||
           state == MEMBER_STOP_FAILED;
}

/* True during a restart's checkpoint and shutdown, which the timeout excludes, as in Patroni. */
static bool is_shutting_down(const struct api_state *state)
{
    enum member_state postgres = state->postgres.state;
    return postgres == MEMBER_STOPPING || (postgres == MEMBER_RUNNING && state->running != NULL);
}

static void poll_restart_outcome(void *arg)
{
    struct control_local *local = arg;
    const struct api_state *state = get_api_state(local);
    const struct api_postgres *pg = &state->postgres;
    bool new_postmaster =
        pg->postmaster_start_us != 0 && pg->postmaster_start_us != local->old_start_us;
    if (!new_postmaster && is_shutting_down(state))
        local->until = mono_add(loop_now(local->spec.loop), local->restart_timeout_ms);
    bool up = new_postmaster && pg->queryable && pg->state == MEMBER_RUNNING;
    if (up && alarm_active(&state->alarms, ALARM_CONFIG_REJECTED))
        end_restart(local, 503, "restart failed: running with the last working configuration");
    else if (up)
        end_restart(local, 200, "restarted successfully");
    else if (!local->spec.requests->restart && is_failed_state(pg->state))
        end_restart(local, 503, "restart failed");
    else if (!mono_before(loop_now(local->spec.loop), local->until))
        end_restart(local, 503,
                    pg->state == MEMBER_STARTING ? "postgres is still starting" : "restart failed");
    else
        source_arm_in(local->poll, LOCAL_POLL_MS);
}

/* Requests a restart. `timeout_ms` limits both the client's wait and the time before a slowly
 * starting primary is replaced; 0 selects the default. */
static void start_restart(struct control_local *local, int64_t timeout_ms)
{
    const struct api_state *state = get_api_state(local);
    local->old_start_us = state->postgres.postmaster_start_us;
    int64_t limit_ms = timeout_ms;
    if (limit_ms <= 0 && state->view != NULL)
        limit_ms = state->view->policy.primary_start_timeout_ms;
    local->restart_timeout_ms = limit_ms > 0 ? limit_ms : RESTART_TIMEOUT_MS;
    local->until = mono_add(loop_now(local->spec.loop), local->restart_timeout_ms);
    source_arm_in(local->poll, LOCAL_POLL_MS);
    local->spec.send(local->spec.arg,
                     &(struct machine_event){ MACHINE_RESTART, .restart = { timeout_ms } });
}

static void restart_when_checked(void *arg)
{
    struct control_local *local = arg;
    const char *error = local->spec.check_restart != NULL
                            ? local->spec.check_restart(local->spec.arg, local->requested_at)
                            : "";
    if (error == NULL && mono_diff(loop_now(local->spec.loop), local->requested_at) < CHECK_MS) {
        source_arm_in(local->check, LOCAL_POLL_MS);
        return;
    }
    source_disarm(local->check);
    if (error == NULL)
        error = get_api_state(local)->postgres.ssl_error;
    if (error == NULL || error[0] == '\0') {
        start_restart(local, local->requested_timeout_ms);
        return;
    }
    auto_text struct text refusal = text_newf(
        LIMIT_LOG_LINE,
        "restart refused, because PostgreSQL could not start again: %s. Correct the ssl parameters or the file",
        error);
    log_warn("rest: %s", text_str(&refusal));
    end_restart(local, 503, text_str(&refusal));
    request_cycle(local);
}

static void check_and_restart(struct control_local *local, int64_t timeout_ms)
{
    source_disarm(local->poll);
    local->requested_at = loop_now(local->spec.loop);
    local->requested_timeout_ms = timeout_ms;
    restart_when_checked(local);
}

static void run_restart(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct control_local *local = arg;
    if (local->pending != NULL || local->spec.requests->restart) {
        api_pending_reply(pending, 503, "restart already in progress");
        return;
    }
    local->pending = pending;
    check_and_restart(local, request->timeout_ms);
}

/* ---- scheduled restart ----------------------------------------------------------------------- */

static void clear_schedule(struct control_local *local)
{
    json_decref(take(local->schedule));
    free(take(local->schedule_text));
    source_disarm(local->schedule_timer);
}

/* True if PostgreSQL has restarted since the restart was scheduled. An unknown start time does not
 * count as a change. */
static bool schedule_is_outdated(const struct control_local *local, const struct api_state *state)
{
    int64_t start_us = state->postgres.postmaster_start_us;
    return start_us != 0 && local->schedule_start_us != 0 && start_us != local->schedule_start_us;
}

/* Returns why the scheduled restart must be skipped, or NULL if it should run. */
static const char *reason_to_skip_restart(const struct control_local *local,
                                          const struct api_state *state)
{
    if (schedule_is_outdated(local, state))
        return "PostgreSQL was restarted after it was scheduled";
    if (clock_wall().ms - local->due.ms > SCHEDULE_LATE_MS)
        return "the scheduled time was missed";
    if (api_paused(state))
        return "the cluster is paused";
    return api_restart_mismatch(state, local->schedule);
}

static void on_schedule_timer(void *arg)
{
    struct control_local *local = arg;
    const struct api_state *state = get_api_state(local);
    int64_t left_ms = local->due.ms - clock_wall().ms;
    if (left_ms > 0 && !schedule_is_outdated(local, state)) {
        source_arm_in(local->schedule_timer,
                      left_ms < SCHEDULE_CHECK_MS ? left_ms : SCHEDULE_CHECK_MS);
        return;
    }
    const char *reason = reason_to_skip_restart(local, state);
    clear_schedule(local);
    if (reason != NULL) {
        log_info("rest: scheduled restart canceled: %s", reason);
        request_cycle(local); /* removes the schedule from the member key */
        return;
    }
    log_info("rest: scheduled restart is due; restarting PostgreSQL");
    check_and_restart(local, local->schedule_timeout_ms);
}

static void run_schedule_restart(void *arg, const struct api_control_request *request,
                                 struct api_pending *pending)
{
    struct control_local *local = arg;
    if (local->schedule != NULL) {
        api_pending_reply(pending, 409, "Another restart is already scheduled");
        return;
    }
    const struct api_state *state = get_api_state(local);
    char started[STATUS_TIME_MAX];
    local->schedule = json_deep_copy(request->body);
    json_object_set_new(local->schedule, "schedule", json_string(request->schedule));
    if (request->timeout_ms > 0)
        json_object_set_new(local->schedule, "timeout", json_integer(request->timeout_ms / 1000));
    local->schedule_timeout_ms = request->timeout_ms;
    local->schedule_start_us = state->postgres.postmaster_start_us;
    json_object_set_new(local->schedule, "postmaster_start_time",
                        json_string(status_format_time(local->schedule_start_us, started)));
    struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, local->schedule);
    local->schedule_text = text_take(&text);
    (void)iso_parse(request->schedule, &local->due);
    source_arm_in(local->schedule_timer, 1);
    request_cycle(local);
    api_pending_reply(pending, 202, "Restart scheduled");
}

static void run_cancel_scheduled_restart(void *arg, const struct api_control_request *request,
                                         struct api_pending *pending)
{
    struct control_local *local = arg;
    (void)request;
    if (local->schedule == NULL) {
        api_pending_reply(pending, 404, "no restarts are scheduled");
        return;
    }
    clear_schedule(local);
    request_cycle(local);
    api_pending_reply(pending, 200, "scheduled restart deleted");
}

const char *control_local_scheduled_restart(const struct control_local *local)
{
    return local->schedule_text;
}

/* ---- reload, reinitialize -------------------------------------------------------------------- */

static void run_reload(void *arg, const struct api_control_request *request,
                       struct api_pending *pending)
{
    struct control_local *local = arg;
    (void)request;
    local->spec.send(local->spec.arg, &(struct machine_event){ .kind = MACHINE_RELOAD });
    if (local->spec.reload != NULL)
        local->spec.reload(local->spec.arg);
    api_pending_reply(pending, 202, "reload scheduled");
}

static void run_reinitialize(void *arg, const struct api_control_request *request,
                             struct api_pending *pending)
{
    struct control_local *local = arg;
    (void)request;
    if (local->spec.requests->reinit && !request->force) {
        api_pending_reply(pending, 503, "reinitialize already in progress");
        return;
    }
    local->spec.send(local->spec.arg,
                     &(struct machine_event){ MACHINE_REINIT, .reinit = { request->from_leader } });
    api_pending_reply(pending, 200, "reinitialize started");
}

static void run_accept_loss(void *arg, const struct api_control_request *request,
                            struct api_pending *pending)
{
    struct control_local *local = arg;
    (void)request;
    if (!local->spec.requests->accept_loss)
        log_warn("promotion: an administrator accepted the loss of WAL that has not arrived");
    local->spec.send(local->spec.arg, &(struct machine_event){ .kind = MACHINE_ACCEPT_LOSS });
    api_pending_reply(pending, 200, "the promotion waits for no further WAL");
}

/* ---- construction ---------------------------------------------------------------------------- */

struct control_local *control_local_new(const struct control_local_spec *spec,
                                        struct api_control *control)
{
    struct control_local *local = mem_struct(struct control_local);
    local->spec = *spec;
    local->poll = loop_timer(spec->loop, poll_restart_outcome, local);
    local->check = loop_timer(spec->loop, restart_when_checked, local);
    local->schedule_timer = loop_timer(spec->loop, on_schedule_timer, local);
    control->ops[API_RESTART] = (struct api_op){ .run = run_restart, .arg = local };
    control->ops[API_RESTART_SCHEDULE] =
        (struct api_op){ .run = run_schedule_restart, .arg = local };
    control->ops[API_RESTART_CANCEL] =
        (struct api_op){ .run = run_cancel_scheduled_restart, .arg = local };
    control->ops[API_ACCEPT_LOSS] = (struct api_op){ .run = run_accept_loss, .arg = local };
    control->ops[API_RELOAD] = (struct api_op){ .run = run_reload, .arg = local };
    control->ops[API_REINITIALIZE] = (struct api_op){ .run = run_reinitialize, .arg = local };
    return local;
}

struct control_local *control_local_free(struct control_local *local)
{
    if (local == NULL)
        return NULL;
    clear_schedule(local);
    source_free(local->poll);
    source_free(local->check);
    source_free(local->schedule_timer);
    free(local);
    return NULL;
}
