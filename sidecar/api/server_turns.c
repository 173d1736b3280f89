/* Bounds the REST work in one turn of the loop, because a renewal needs several turns. Requests wait
 * here in their order of arrival, and are answered after the turn's other descriptors and timers. */
#include <string.h>

#include "base/clock.h"
#include "cluster/rest.h"
#include "server_internal.h"

/* Elapsed time, so that a sidecar which gets little CPU time answers fewer requests in a turn. */
enum { TURN_MS = 2 };

static void answer_waiting(void *arg)
{
    struct api_server *server = arg;
    struct mono until = mono_add(clock_mono(), TURN_MS);
    while (!TAILQ_EMPTY(&server->waiting)) {
        server_stream_resume(TAILQ_FIRST(&server->waiting));
        if (!mono_before(clock_mono(), until))
            break;
    }
    if (!TAILQ_EMPTY(&server->waiting))
        source_trigger(server->turn);
}

void turns_start(struct api_server *server)
{
    TAILQ_INIT(&server->waiting);
    server->turn = loop_defer(server->spec.loop, answer_waiting, server);
}

bool request_extends_lease(const struct request_head *head)
{
    return strcmp(head->method, "POST") == 0 &&
           (strcmp(head->path, REST_SHORT_LEASE) == 0 || strcmp(head->path, REST_FAILSAFE) == 0);
}

void turns_add(struct connection *connection)
{
    connection->state = CONNECTION_WAITING;
    TAILQ_INSERT_TAIL(&connection->server->waiting, connection, in_waiting);
    if (connection->server->turn != NULL) /* otherwise the server is being freed */
        source_trigger(connection->server->turn);
}

void turns_remove(struct connection *connection)
{
    TAILQ_REMOVE(&connection->server->waiting, connection, in_waiting);
    connection->state = CONNECTION_RECEIVING;
}
