#include "sidecar/api/control_local.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "sidecar/api/routes.h"
#include "sidecar/core/operations/reinit.h"
#include "json/json.h"

enum { POLL_MS = 20, SAVE_MS = 2000 };

/* A client that waits for its reply. */
struct waiter {
    struct waiter *next;
    struct api_pending *pending;
    char id[OPERATION_ID_MAX];
    bool async;
    int status; /* with `text`, sent once the record is saved; 0: wait for a restart's outcome */
    const char *text;
    struct mono since;
};

struct control_local {
    struct control_local_spec spec;
    struct waiter *waiters;
    struct source *poll;
    struct text schedule;
};

static const struct journal_entry *pending_restart(const struct control_local *local,
                                                   bool scheduled)
{
    return journal_pending(&local->spec.machine->journal, OPERATION_RESTART, scheduled);
}

/* Patroni's reply for a restart that has ended. */
static const char *restart_reply(const struct api_state *state, const struct journal_entry *entry)
{
    enum operation_outcome outcome = entry->record.outcome;
    if (outcome == OPERATION_SUCCEEDED || entry->stage == ENTRY_CHECKING)
        return entry->record.reason;
    if (outcome == OPERATION_EXPIRED && state->postgres.state == MEMBER_STARTING)
        return "postgres is still starting";
    if (state->postgres.state == MEMBER_RUNNING &&
        alarm_active(&state->alarms, ALARM_CONFIG_REJECTED))
        return "restart failed: running with the last working configuration";
    return "restart failed";
}

static bool try_reply(const struct control_local_spec *spec, const struct waiter *waiter)
{
    const struct journal_entry *entry = journal_find(&spec->machine->journal, waiter->id);
    if (entry == NULL) {
        api_pending_reply(waiter->pending, 503, "status unknown");
    } else if (waiter->async || waiter->status != 0) {
        if (!spec->save(spec->arg) && mono_diff(loop_now(spec->loop), waiter->since) < SAVE_MS)
            return false;
        api_pending_reply_operation(waiter->pending, &entry->record, waiter->async, waiter->status,
                                    waiter->text);
    } else {
        if (entry->record.outcome == OPERATION_PENDING)
            return false;
        api_pending_reply_operation(waiter->pending, &entry->record, false,
                                    entry->record.outcome == OPERATION_SUCCEEDED ? 200 : 503,
                                    restart_reply(spec->state(spec->arg), entry));
    }
    return true;
}

static void reply_to_waiters(void *arg)
{
    struct control_local *local = arg;
    for (struct waiter **link = &local->waiters; *link != NULL;) {
        struct waiter *waiter = *link;
        if (try_reply(&local->spec, waiter)) {
            *link = waiter->next;
            free(waiter);
        } else {
            link = &waiter->next;
        }
    }
    if (local->waiters != NULL)
        source_arm_in(local->poll, POLL_MS);
}

/* Passes a request to the machine, and replies as `reply` says. */
static void submit(struct control_local *local, struct machine_event event, struct waiter reply)
{
    event.at = loop_now(local->spec.loop);
    local->spec.send(local->spec.arg, &event);
    struct waiter *waiter = mem_struct(struct waiter);
    *waiter = reply;
    (void)text_copy(waiter->id, sizeof(waiter->id), machine_last_request(local->spec.machine)->id);
    waiter->since = event.at;
    waiter->next = local->waiters;
    local->waiters = waiter;
    source_arm_in(local->poll, 1);
}

static void run_restart(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct control_local *local = arg;
    bool scheduled = request->kind == API_RESTART_SCHEDULE;
    if (!scheduled && pending_restart(local, false) != NULL) {
        api_pending_reply(pending, 503, "restart already in progress");
        return;
    }
    submit(local, (struct machine_event){ MACHINE_RESTART, .restart = request->restart },
           (struct waiter){ .pending = pending,
                            .async = request->async,
                            .status = scheduled ? 202 : 0,
                            .text = "Restart scheduled" });
}

static void run_cancel_scheduled_restart(void *arg, const struct api_control_request *,
                                         struct api_pending *pending)
{
    submit(
        arg, (struct machine_event){ .kind = MACHINE_CANCEL_RESTART },
        (struct waiter){ .pending = pending, .status = 200, .text = "scheduled restart deleted" });
}

const char *control_local_scheduled_restart(struct control_local *local)
{
    const struct journal_entry *entry = pending_restart(local, true);
    if (entry == NULL)
        return NULL;
    const struct restart_options *restart = &entry->restart;
    char started[STATUS_TIME_MAX];
    auto_json json_t *json = json_pack("{s:s}", "schedule", restart->schedule);
    json_set_nonempty(json, "role", restart->role);
    json_set_nonempty(json, "postgres_version", restart->below_version);
    if (restart->if_pending)
        json_object_set_new(json, "restart_pending", json_true());
    if (restart->timeout_ms > 0)
        json_object_set_new(json, "timeout", json_integer(restart->timeout_ms / 1000));
    json_set_nonempty(json, "postmaster_start_time",
                      status_format_time(restart->postmaster_start_us, started));
    text_clear(&local->schedule);
    json_write(&local->schedule, json);
    return text_str(&local->schedule);
}

static void run_reload(void *arg, const struct api_control_request *, struct api_pending *pending)
{
    struct control_local *local = arg;
    local->spec.send(local->spec.arg, &(struct machine_event){ .kind = MACHINE_RELOAD });
    auto_text struct text report = text_new(LIMIT_LOG_LINE);
    if (local->spec.reload != NULL && !local->spec.reload(local->spec.arg, &report)) {
        api_pending_reply(pending, 409, text_str(&report));
        return;
    }
    auto_text struct text reply = text_newf(LIMIT_LOG_LINE, RELOAD_REPLY "%s%s",
                                            report.len > 0 ? "; " : "", text_str(&report));
    api_pending_reply(pending, 202, text_str(&reply));
}

static void run_reinitialize(void *arg, const struct api_control_request *request,
                             struct api_pending *pending)
{
    struct control_local *local = arg;
    const struct machine *machine = local->spec.machine;
    if (machine->view->requests.reinit && !request->force) {
        api_pending_reply(pending, 503, "reinitialize already in progress");
        return;
    }
    if (request->from_leader &&
        reinit_source_is_chosen(machine->view, run_current_action(&machine->run))) {
        api_pending_reply(
            pending, 503,
            "a copy is in progress, possibly from another source; repeat the request when it has ended");
        return;
    }
    submit(local, (struct machine_event){ MACHINE_REINIT, .reinit = { request->from_leader } },
           (struct waiter){ .pending = pending,
                            .async = request->async,
                            .status = 200,
                            .text = "reinitialize started" });
}

static void run_accept_loss(void *arg, const struct api_control_request *request,
                            struct api_pending *pending)
{
    struct control_local *local = arg;
    if (!local->spec.machine->view->requests.accept_loss)
        log_warn("promotion: an administrator accepted the loss of WAL that has not arrived");
    submit(local, (struct machine_event){ .kind = MACHINE_ACCEPT_LOSS },
           (struct waiter){ .pending = pending,
                            .async = request->async,
                            .status = 200,
                            .text = "the promotion waits for no further WAL" });
}

struct control_local *control_local_new(const struct control_local_spec *spec,
                                        struct api_control *control)
{
    struct control_local *local = mem_struct(struct control_local);
    local->spec = *spec;
    local->poll = loop_timer(spec->loop, reply_to_waiters, local);
    local->schedule = text_new(LIMIT_LOG_LINE);
    control->ops[API_RESTART] = (struct api_op){ .run = run_restart, .arg = local };
    control->ops[API_RESTART_SCHEDULE] = control->ops[API_RESTART];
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
    while (local->waiters != NULL) {
        struct waiter *next = local->waiters->next;
        free(local->waiters);
        local->waiters = next;
    }
    source_free(local->poll);
    text_done(&local->schedule);
    free(local);
    return NULL;
}
