/*
 * Whether our etcd accepts TLS, plaintext or both (E6). etcd outlives the sidecar, which may find
 * it running with an earlier configuration, so the answer comes from its client port.
 */
#include <stdio.h>

#include "sidecar/etcd_member/membership_internal.h"

enum {
    PROBE_MS = 2000,
    REFUSED_MS = 500, /* a failure that takes longer may be a timeout */
    AGAIN_MS = 1000,
    PLAIN_AGAIN_MS = 10000, /* probe again, in case the certificates were corrected */
    REFUSALS = 2,
};

enum member_listens listens_choose(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    bool secure = !view->tls.negotiates || member_url_is_secure(view->peers[view->self].peer_url);
    http_call_free(membership->listens.call);
    membership->listens =
        (struct listens_watch){ .mode = secure ? MEMBER_LISTENS_TLS : MEMBER_LISTENS_UNKNOWN };
    if (secure)
        return MEMBER_LISTENS_TLS;
    return membership->tls.valid ? MEMBER_LISTENS_BOTH : MEMBER_LISTENS_PLAIN;
}

static void probe_client_port(struct membership *membership, bool secure, http_done_fn *done)
{
    char base[LIMIT_URL], url[LIMIT_URL + 16];
    const struct config_member *self = etcd_argv_self(&membership->spec.config->managed);
    (void)text_copy(base, sizeof(base), self->client_url);
    member_url_set_scheme(base, secure);
    (void)snprintf(url, sizeof(url), "%s/version", base);
    const struct http_request request = { .url = url,
                                          .timeout_ms = PROBE_MS,
                                          .tls = membership->spec.etcd_tls,
                                          .new_connection = true,
                                          .tls_only = true };
    http_call_free(membership->listens.call);
    membership->listens.asked = loop_now(membership->spec.loop);
    membership->listens.call = http_start(membership->spec.http, &request, done, membership);
}

static void record_probe_result(struct membership *membership, enum member_listens is)
{
    struct listens_watch *watch = &membership->listens;
    watch->call = http_call_free(watch->call);
    watch->mode = is;
    watch->next = mono_add(watch->asked, is == MEMBER_LISTENS_PLAIN ? PLAIN_AGAIN_MS : AGAIN_MS);
    membership_request_cycle(membership);
}

static void on_plain(void *arg, const struct http_result *result)
{
    struct membership *membership = arg;
    struct listens_watch *watch = &membership->listens;
    if (result->status == 200) {
        record_probe_result(membership,
                            watch->has_tls ? MEMBER_LISTENS_BOTH : MEMBER_LISTENS_PLAIN);
        return;
    }
    bool refused =
        watch->has_tls && mono_diff(loop_now(membership->spec.loop), watch->asked) < REFUSED_MS;
    watch->refusals = refused ? watch->refusals + 1 : 0;
    record_probe_result(membership,
                        watch->refusals >= REFUSALS ? MEMBER_LISTENS_TLS : MEMBER_LISTENS_UNKNOWN);
}

static void on_secure(void *arg, const struct http_result *result)
{
    struct membership *membership = arg;
    membership->listens.has_tls = result->status == 200;
    probe_client_port(membership, false, on_plain);
}

void listens_probe(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    const struct listens_watch *watch = &membership->listens;
    bool due = watch->mode == MEMBER_LISTENS_UNKNOWN ||
               (watch->mode == MEMBER_LISTENS_PLAIN && membership->tls.valid);
    if (view->tls.negotiates && view->me.answers && due && watch->call == NULL &&
        !mono_before(view->now, watch->next))
        probe_client_port(membership, true, on_secure);
}

void listens_fill(const struct membership *membership, struct member_view *view)
{
    const struct member_disk_facts *facts = member_disk_facts(membership->disk);
    view->tls = (struct member_tls){
        .negotiates = membership->spec.config->tls.mode != CONFIG_TLS_OFF,
        .may_switch = membership->tls.may_switch,
        .established = membership->tls.established,
        .data_plain = facts != NULL && facts->plain,
        .listens = membership->listens.mode,
    };
    member_tls_set_schemes(view);
    view->peers[view->self].status.plaintext = member_tls_accepts_plaintext(view);
}
