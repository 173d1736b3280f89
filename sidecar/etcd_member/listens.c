#include "sidecar/etcd_member/listens.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

enum {
    PROBE_MS = 2000,
    REFUSED_MS = 500, /* a failure that takes longer may be a timeout */
    AGAIN_MS = 1000,
    PLAIN_AGAIN_MS = 10000, /* probe again, in case the certificates were corrected */
    REFUSALS = 2,
};

/* State of the probes that find whether the local etcd accepts TLS, plaintext or both (E6). */
struct listens_watch {
    enum member_listens mode;
    bool has_tls; /* the last request with TLS succeeded */
    struct http_call *call;
    struct mono next;
    struct mono asked;
    int refusals; /* plaintext requests refused right after a success with TLS */
};

struct listens {
    const struct member_io *io;
    struct etcd_member_tls tls;
    struct listens_watch watch;
};

struct listens *listens_new(const struct member_io *io)
{
    struct listens *listens = mem_struct(struct listens);
    listens->io = io;
    return listens;
}

void listens_free(struct listens *listens)
{
    http_call_free(listens->watch.call);
    free(listens);
}

bool listens_set_tls(struct listens *listens, struct etcd_member_tls tls)
{
    bool changed =
        tls.may_switch != listens->tls.may_switch || tls.established != listens->tls.established;
    listens->tls = tls;
    return changed;
}

enum member_listens listens_choose_protocols(struct listens *listens)
{
    const struct member_view *view = listens->io->view;
    bool secure = !view->tls.negotiates || member_url_is_secure(view->peers[view->self].peer_url);
    http_call_free(listens->watch.call);
    listens->watch =
        (struct listens_watch){ .mode = secure ? MEMBER_LISTENS_TLS : MEMBER_LISTENS_UNKNOWN };
    if (secure)
        return MEMBER_LISTENS_TLS;
    return listens->tls.valid ? MEMBER_LISTENS_BOTH : MEMBER_LISTENS_PLAIN;
}

static void probe_client_port(struct listens *listens, bool secure, http_done_fn *done)
{
    char base[LIMIT_URL], url[LIMIT_URL + 16];
    const struct config_member *self = config_own_member(&listens->io->config->managed);
    (void)text_copy(base, sizeof(base), self->client_url);
    member_url_set_scheme(base, secure);
    (void)snprintf(url, sizeof(url), "%s/version", base);
    const struct http_request request = { .url = url,
                                          .timeout_ms = PROBE_MS,
                                          .tls = listens->io->etcd_tls,
                                          .new_connection = true,
                                          .tls_only = true };
    http_call_free(listens->watch.call);
    listens->watch.asked = loop_now(listens->io->loop);
    listens->watch.call = http_start(listens->io->http, &request, done, listens);
}

static void record_probe_result(struct listens *listens, enum member_listens is)
{
    struct listens_watch *watch = &listens->watch;
    watch->call = http_call_free(watch->call);
    watch->mode = is;
    watch->next = mono_add(watch->asked, is == MEMBER_LISTENS_PLAIN ? PLAIN_AGAIN_MS : AGAIN_MS);
    source_trigger(listens->io->cycle);
}

static void on_plaintext_probe(void *arg, const struct http_result *result)
{
    struct listens *listens = arg;
    struct listens_watch *watch = &listens->watch;
    if (result->status == 200) {
        record_probe_result(listens, watch->has_tls ? MEMBER_LISTENS_BOTH : MEMBER_LISTENS_PLAIN);
        return;
    }
    bool refused =
        watch->has_tls && mono_diff(loop_now(listens->io->loop), watch->asked) < REFUSED_MS;
    watch->refusals = refused ? watch->refusals + 1 : 0;
    record_probe_result(listens,
                        watch->refusals >= REFUSALS ? MEMBER_LISTENS_TLS : MEMBER_LISTENS_UNKNOWN);
}

static void on_tls_probe(void *arg, const struct http_result *result)
{
    struct listens *listens = arg;
    listens->watch.has_tls = result->status == 200;
    probe_client_port(listens, false, on_plaintext_probe);
}

void listens_probe_client_port(struct listens *listens)
{
    const struct member_view *view = listens->io->view;
    const struct listens_watch *watch = &listens->watch;
    bool due = watch->mode == MEMBER_LISTENS_UNKNOWN ||
               (watch->mode == MEMBER_LISTENS_PLAIN && listens->tls.valid);
    if (view->tls.negotiates && view->me.answers && due && watch->call == NULL &&
        !mono_before(view->now, watch->next))
        probe_client_port(listens, true, on_tls_probe);
}

void listens_fill_view(const struct listens *listens, struct member_view *view)
{
    const struct member_disk_facts *facts = member_disk_facts(listens->io->disk);
    view->tls = (struct member_tls){
        .undecided = config_tls_is_undecided(listens->io->config),
        .negotiates = listens->io->config->tls.mode != CONFIG_TLS_OFF,
        .may_switch = listens->tls.may_switch,
        .established = listens->tls.established,
        .data_plain = facts != NULL && facts->plain,
        .listens = listens->watch.mode,
    };
    member_tls_set_schemes(view);
    view->peers[view->self].status.plaintext = member_tls_accepts_plaintext(view);
}
