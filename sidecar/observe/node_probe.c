#include "sidecar/observe/node_probe.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/sync/sync.h"

enum {
    OPEN_MAX = 10, /* the oldest connection is then given up, so an answer may take a second */
    AFTER_ANSWER_MS = 1000,
    UNTIL_FIRST_ANSWER_MS = 10000,
    /* The server closes a silent connection after 10 s, so its successor is opened before that. */
    KEPT_MAX = 2,
    KEPT_RENEWAL_MS = 7000,
};

/* The connection of an answered probe. */
struct kept {
    int fd;
    int unacknowledged; /* bytes */
};

struct node_probe {
    char address[LIMIT_NAME], api_url[LIMIT_URL];
    bool has_answered; /* so no firewall drops the probes */
    struct pollfd open[OPEN_MAX];
    size_t n_open;
    struct kept kept[KEPT_MAX]; /* the oldest first */
    size_t n_kept;
    struct mono kept_at; /* of the newest */
    unsigned sent;       /* since the last answer */
    bool was_due;        /* when the last probe was sent */
    struct mono sent_at, rests_until;
    lsn_t flush; /* of its WAL sender at the last update */
};

struct node_probes {
    struct node_probe of_peer[LIMIT_MEMBERS];
};

/* Returns the descriptor. */
static int take_open(struct node_probe *probe, size_t at)
{
    int fd = probe->open[at].fd;
    for (probe->n_open--; at < probe->n_open; at++)
        probe->open[at] = probe->open[at + 1];
    return fd;
}

static void close_kept(struct node_probe *probe, size_t at)
{
    (void)close(probe->kept[at].fd);
    for (probe->n_kept--; at < probe->n_kept; at++)
        probe->kept[at] = probe->kept[at + 1];
}

static void keep(struct node_probe *probe, int fd, struct mono now)
{
    int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (probe->n_kept == KEPT_MAX)
        close_kept(probe, 0);
    probe->kept[probe->n_kept++] = (struct kept){ .fd = fd };
    probe->kept_at = now;
}

static void begin_again(struct node_probe *probe)
{
    while (probe->n_open > 0)
        (void)close(take_open(probe, 0));
    probe->sent = 0;
}

static void close_all(struct node_probe *probe)
{
    begin_again(probe);
    while (probe->n_kept > 0)
        close_kept(probe, 0);
}

struct node_probes *node_probes_new(void)
{
    return mem_struct(struct node_probes);
}

struct node_probes *node_probes_free(struct node_probes *probes)
{
    for (size_t i = 0; probes != NULL && i < LIMIT_MEMBERS; i++)
        close_all(&probes->of_peer[i]);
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
    if (probe->was_due)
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
        int fd = take_open(probe, at);
        if (error == 0)
            keep(probe, fd, now);
        else
            (void)close(fd);
        note_result(probe, error, now);
    }
}

/* The other kernel acknowledges data whether or not its sidecar has accepted the connection. A
 * connection that has ended is no answer, because the node may have been lost since. */
static void collect_acknowledgements(struct node_probe *probe, struct mono now)
{
    for (size_t at = probe->n_kept; at-- > 0;) {
        struct kept *kept = &probe->kept[at];
        struct pollfd ended = { .fd = kept->fd, .events = POLLIN };
        int left = 0;
        if (kept->unacknowledged > 0 && ioctl(kept->fd, SIOCOUTQ, &left) == 0 &&
            left < kept->unacknowledged) {
            kept->unacknowledged = left;
            note_result(probe, 0, now);
        }
        if (poll(&ended, 1, 0) > 0)
            close_kept(probe, at);
    }
}

/* HTTP permits empty lines before a request. */
static void send_on_kept(struct node_probe *probe)
{
    for (size_t at = 0; at < probe->n_kept; at++)
        if (send(probe->kept[at].fd, "\n", 1, MSG_NOSIGNAL) == 1)
            probe->kept[at].unacknowledged++;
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
        (void)close(take_open(probe, 0));
    if (error == EINPROGRESS)
        probe->open[probe->n_open++] = (struct pollfd){ .fd = fd, .events = POLLOUT };
    else if (fd >= 0)
        (void)close(fd);
    return error;
}

static void send_probe(struct node_probe *probe, bool due, struct mono now)
{
    probe->sent += due;
    probe->sent_at = now;
    probe->was_due = due;
    if (due)
        send_on_kept(probe);
    int error = open_connection(probe);
    if (error != EINPROGRESS)
        note_result(probe, error, now);
}

static void aim_at(struct node_probe *probe, const char *address, const char *api_url)
{
    if (text_equal(probe->address, address) && text_equal(probe->api_url, api_url))
        return;
    close_all(probe);
    *probe = (struct node_probe){ .has_answered = false };
    (void)text_copy(probe->address, sizeof(probe->address), address);
    (void)text_copy(probe->api_url, sizeof(probe->api_url), api_url);
}

/* Returns the number of successive probes that went unanswered. Until one is `due`, the address is only
 * probed for its first answer, and for a connection to keep. */
static unsigned run_probes(struct node_probe *probe, bool due, struct mono now)
{
    collect_acknowledgements(probe, now);
    collect_results(probe, now);
    int64_t age_ms = mono_diff(now, probe->sent_at);
    if (!probe->has_answered) {
        if (probe->sent_at.ms == 0 || age_ms >= UNTIL_FIRST_ANSWER_MS)
            send_probe(probe, false, now);
        return 0;
    }
    if (!due) {
        bool renews = probe->n_kept == 0 || mono_diff(now, probe->kept_at) >= KEPT_RENEWAL_MS;
        probe->sent = 0;
        if (renews && age_ms >= AFTER_ANSWER_MS)
            send_probe(probe, false, now);
        return 0;
    }
    unsigned unanswered = probe->sent - (probe->sent > 0 && age_ms < SYNC_PROBE_MS);
    if (age_ms >= SYNC_PROBE_MS && !mono_before(now, probe->rests_until))
        send_probe(probe, true, now);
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
