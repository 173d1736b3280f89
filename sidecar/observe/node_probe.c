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
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/sync/sync.h"

enum {
    OPEN_MAX = 10, /* the oldest connection is then given up, so an answer may take a second */
    /* Answered connections fill the queue of a sidecar that hangs, and its kernel then drops the next. */
    AFTER_ANSWER_MS = 1000,
    UNTIL_FIRST_ANSWER_MS = 10000,
};

struct node_probe {
    char address[LIMIT_NAME], api_url[LIMIT_URL];
    bool has_answered; /* so no firewall drops the probes */
    struct pollfd open[OPEN_MAX];
    size_t n_open;
    unsigned sent; /* since the last answer */
    struct mono sent_at, rests_until;
    lsn_t flush; /* of its WAL sender at the last update */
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

static bool is_in_vain(int error)
{
    return error == EHOSTUNREACH || error == ENETUNREACH || error == ETIMEDOUT;
}

/* Any other error is this node's own, and says nothing about the other. */
static void note_result(struct node_probe *probe, int error, struct mono now)
{
    if (is_in_vain(error))
        return;
    probe->has_answered |= error == 0 || error == ECONNREFUSED;
    probe->rests_until = mono_add(now, AFTER_ANSWER_MS);
    begin_again(probe);
}

static void collect_results(struct node_probe *probe, struct mono now)
{
    if (probe->n_open > 0 && poll(probe->open, probe->n_open, 0) < 0)
        begin_again(probe);
    for (size_t at = 0; at < probe->n_open;) {
        int error = EIO;
        socklen_t size = sizeof(error);
        if (probe->open[at].revents == 0) {
            at++;
            continue;
        }
        (void)getsockopt(probe->open[at].fd, SOL_SOCKET, SO_ERROR, &error, &size);
        close_at(probe, at);
        note_result(probe, error, now);
    }
}

/* Returns EINPROGRESS if the connection is under way, and otherwise its result. */
static int open_connection(struct node_probe *probe)
{
    static const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    struct url url;
    char port[LIMIT_NAME];
    if (!url_parse(probe->api_url, &url) || url.port == 0)
        return EINVAL;
    (void)snprintf(port, sizeof(port), "%d", url.port);
    if (getaddrinfo(probe->address, port, &hints, &found) != 0)
        return EINVAL;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    freeaddrinfo(found);
    if (error == EINPROGRESS && probe->n_open == OPEN_MAX)
        close_at(probe, 0);
    if (error == EINPROGRESS)
        probe->open[probe->n_open++] = (struct pollfd){ .fd = fd, .events = POLLOUT };
    else if (fd >= 0)
        (void)close(fd);
    return error;
}

static void send_probe(struct node_probe *probe, struct mono now)
{
    probe->sent++;
    probe->sent_at = now;
    int error = open_connection(probe);
    if (error != EINPROGRESS)
        note_result(probe, error, now);
}

static void aim_at(struct node_probe *probe, const char *address, const char *api_url)
{
    if (text_equal(probe->address, address) && text_equal(probe->api_url, api_url))
        return;
    begin_again(probe);
    *probe = (struct node_probe){ .has_answered = false };
    (void)text_copy(probe->address, sizeof(probe->address), address);
    (void)text_copy(probe->api_url, sizeof(probe->api_url), api_url);
}

/* Returns the number of successive probes that went unanswered. Until one is `due`, the address is only
 * probed for its first answer. */
static unsigned run_probes(struct node_probe *probe, bool due, struct mono now)
{
    collect_results(probe, now);
    int64_t age_ms = mono_diff(now, probe->sent_at);
    if (!probe->has_answered) {
        if (probe->sent_at.ms == 0 || age_ms >= UNTIL_FIRST_ANSWER_MS)
            send_probe(probe, now);
        return 0;
    }
    if (!due) {
        begin_again(probe);
        return 0;
    }
    unsigned unanswered = probe->sent - (probe->sent > 0 && age_ms < SYNC_PROBE_MS);
    if (age_ms >= SYNC_PROBE_MS && !mono_before(now, probe->rests_until))
        send_probe(probe, now);
    return unanswered;
}

static void update_probe(struct node_probe *probe, const struct view *view, struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    /* A lost node's WAL sender outlives its removal from /sync, and must not join again. */
    bool stays_lost = sender != NULL && probe->has_answered && probe->sent > SYNC_PROBES &&
                      sender->flush == probe->flush;
    peer->unanswered_probes = 0;
    if (short_grant_is_held_by(view, peer)) {
        aim_at(probe, view->memory.grant.address, peer->member.api_url);
        peer->unanswered_probes = run_probes(probe, short_grant_probe_is_due(view), view->now);
    } else if (sender != NULL && (stays_lost || sync_probes_apply(view, peer))) {
        aim_at(probe, sender->address, peer->member.api_url);
        probe->flush = sender->flush;
        peer->unanswered_probes =
            run_probes(probe, stays_lost || sync_probe_is_due(view, peer), view->now);
    } else {
        aim_at(probe, "", "");
    }
}

void node_probes_update(struct node_probes *probes, struct view *view)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (i < view->dcs.n_peers)
            update_probe(&probes->of_peer[i], view, &view->dcs.peers[i]);
        else
            aim_at(&probes->of_peer[i], "", "");
    }
}
