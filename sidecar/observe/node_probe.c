#include "sidecar/observe/node_probe.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "sidecar/core/sync/sync.h"

/* The oldest connection is given up after this many later ones, so an answer may take a second. */
enum { OPEN_MAX = 10 };

struct node_probe {
    char name[LIMIT_NAME];
    struct pollfd open[OPEN_MAX];
    size_t n_open;
    unsigned sent; /* since the last answer */
    struct mono sent_at;
};

struct node_probes {
    struct node_probe of_peer[LIMIT_MEMBERS];
};

static void close_at(struct node_probe *probe, size_t at)
{
    (void)close(probe->open[at].fd);
    for (probe->n_open--; at < probe->n_open; at++)
        probe->open[at] = probe->open[at + 1];
}

static void begin_again(struct node_probe *probe)
{
    while (probe->n_open > 0)
        close_at(probe, 0);
    probe->sent = 0;
}

struct node_probes *node_probes_new(void)
{
    return mem_struct(struct node_probes);
}

struct node_probes *node_probes_free(struct node_probes *probes)
{
    for (size_t i = 0; probes != NULL && i < LIMIT_MEMBERS; i++)
        begin_again(&probes->of_peer[i]);
    free(probes);
    return NULL;
}

/* Any other error comes from that node, or is this one's own and says nothing about it. */
static bool is_in_vain(int error)
{
    return error == EHOSTUNREACH || error == ENETUNREACH || error == ETIMEDOUT;
}

static void collect_answers(struct node_probe *probe)
{
    bool answered = poll(probe->open, probe->n_open, 0) < 0;
    for (size_t at = probe->n_open; at-- > 0 && !answered;) {
        int error = 0;
        socklen_t size = sizeof(error);
        if (probe->open[at].revents == 0)
            continue;
        (void)getsockopt(probe->open[at].fd, SOL_SOCKET, SO_ERROR, &error, &size);
        answered = !is_in_vain(error);
        close_at(probe, at);
    }
    if (answered)
        begin_again(probe);
}

/* Returns false unless the connection is under way or was in vain. */
static bool send_probe(struct node_probe *probe, const char *address, const char *api_url)
{
    static const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    struct url url;
    char port[LIMIT_NAME];
    if (!url_parse(api_url, &url) || url.port == 0)
        return false;
    (void)snprintf(port, sizeof(port), "%d", url.port);
    if (getaddrinfo(address, port, &hints, &found) != 0)
        return false;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    freeaddrinfo(found);
    if (error == EINPROGRESS && probe->n_open == OPEN_MAX)
        close_at(probe, 0);
    if (error == EINPROGRESS)
        probe->open[probe->n_open++] = (struct pollfd){ .fd = fd, .events = POLLOUT };
    else if (fd >= 0)
        (void)close(fd);
    return error == EINPROGRESS || is_in_vain(error);
}

static void update_probe(struct node_probe *probe, const struct view *view, struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    bool due = sender != NULL && sync_probe_is_due(view, peer);
    if (!due || !text_equal(probe->name, peer->member.name))
        begin_again(probe);
    (void)text_copy(probe->name, sizeof(probe->name), peer->member.name);
    if (probe->n_open > 0)
        collect_answers(probe);
    bool last_is_young = mono_diff(view->now, probe->sent_at) < SYNC_PROBE_MS;
    peer->unanswered_probes = probe->sent - (probe->sent > 0 && last_is_young);
    if (!due || last_is_young)
        return;
    probe->sent_at = view->now;
    if (send_probe(probe, sender->address, peer->member.api_url))
        probe->sent++;
    else
        begin_again(probe);
}

void node_probes_update(struct node_probes *probes, struct view *view)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (i < view->dcs.n_peers)
            update_probe(&probes->of_peer[i], view, &view->dcs.peers[i]);
        else
            begin_again(&probes->of_peer[i]);
    }
}
