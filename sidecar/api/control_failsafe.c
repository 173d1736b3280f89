#include "sidecar/api/control_failsafe.h"

#include <stdio.h>

#include "base/log.h"
#include "base/text.h"
#include "json/json.h"

static void parse_failsafe_request(const json_t *body, struct failsafe_request *ask)
{
    const json_t *ours = json_object_get(body, "pgvigil");
    (void)text_copy(ask->name, sizeof(ask->name), json_string_or_empty(body, "name"));
    (void)text_copy(ask->member, sizeof(ask->member), json_string_or_empty(ours, "member"));
    ask->create_revision = json_int_at(ours, "create_revision");
    ask->ttl_ms = json_int_at(ours, "ttl_ms");
}

static void reply_accepted(const struct view *view, struct api_pending *pending)
{
    char lsn[32];
    (void)snprintf(lsn, sizeof(lsn), "%llu", (unsigned long long)view->pg.position);
    if (view->pg.position == LSN_NONE)
        api_pending_reply(pending, 200, "Accepted");
    else
        api_pending_reply_header(pending, 200, "Accepted", "lsn", lsn);
}

void control_failsafe_answer(const struct machine *machine, machine_send_fn *send, void *arg,
                             const struct api_control_request *request, struct api_pending *pending)
{
    const struct view *view = machine->view;
    struct failsafe_request ask;
    char why[LIMIT_REASON];
    parse_failsafe_request(request->body, &ask);
    switch (failsafe_check_request(view, run_current_action(&machine->run), &ask, why)) {
    case FAILSAFE_ACCEPTED:
        if (!mono_before(view->now, view->memory.failsafe_ack_until))
            log_warn("failsafe: acknowledged %s as primary without etcd; not joining the leader "
                     "race for one ttl",
                     ask.name);
        send(arg, &(struct machine_event){ MACHINE_FAILSAFE_ACKED,
                                           .failsafe_acked = { view->now, &ask } });
        reply_accepted(view, pending);
        return;
    case FAILSAFE_OFF:
        api_pending_reply(pending, 502, why);
        return;
    case FAILSAFE_LEADING:
    case FAILSAFE_REFUSED:
        api_pending_reply(pending, 500, why);
        return;
    }
}
