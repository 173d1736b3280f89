/* Bounds the REST work in one turn of the loop, because a renewal needs several turns. Requests wait
 * here in their order of arrival, and are answered after the turn's other descriptors and timers. */
#include "base/clock.h"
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

bool turns_make_room(struct api_server *server)
{
    if (server->n_connections < LIMIT_API_CONNECTIONS)
        return true;
    struct connection *victim = connections_find_victim(server);
    if (victim == NULL)
        return false;
    if (victim->state == CONNECTION_WAITING) {
        server_stream_resume(victim);
        if (server->n_connections < LIMIT_API_CONNECTIONS)
            return true;
        if (victim->exchange != NULL && victim->exchange->pending != NULL)
            return false;
    }
    connection_evict(victim);
    return true;
}
