#include "sidecar/api/control_short.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "cluster/short_request_json.h"
#include "sidecar/core/lease/short_grant.h"

void control_short_answer(const struct view *view, int64_t seed, machine_send_fn *send, void *arg,
                          const struct api_control_request *request, struct api_pending *pending)
{
    struct short_request asked;
    char body[64];
    if (!short_request_from_json(request->body, &asked)) {
        api_pending_reply(pending, 400, "this route is only for the leader's sidecar");
        return;
    }
    if (!short_grant_agrees(view, seed, &asked)) {
        api_pending_reply(pending, 409,
                          "this sidecar was restarted, distrusts etcd or has ended that lease");
        return;
    }
    /* The loop's cached time may predate the request, and would end the lease too early. */
    send(arg,
         &(struct machine_event){ MACHINE_SHORT_GRANTED,
                                  .short_granted = { clock_mono(), &asked, request->address } });
    (void)snprintf(body, sizeof(body), "{\"process\":%" PRId64 "}",
                   short_grant_process(view, seed));
    api_pending_reply(pending, 200, body);
}
