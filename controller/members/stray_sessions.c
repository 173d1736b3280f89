#include "controller/members/stray_sessions.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/rest.h"

enum {
    PROXY_MS = 3000, /* for kube-proxy to follow the label on every node */
    REQUEST_MS = 4000,
    RETRY_MS = 1000,
    ROTATION_MS = 180000, /* for a kubelet to deliver a changed Secret */
};

struct stray_sessions {
    struct stray_sessions_spec spec;
    struct source *timer;
    char primary[LIMIT_UID]; /* the pod that the Service leads to; "": none */
    struct mono moved_at;    /* every new connection reaches it from then on */
    char asked[LIMIT_UID];
    struct http_call *call;
};

static void note_ended(struct stray_sessions *strays, const char *uid)
{
    for (size_t i = 0; i < strays->spec.pods->n; i++)
        if (text_equal(strays->spec.pods->pod[i].uid, uid))
            strays->spec.pods->pod[i].strays_ended = true;
}

/* A member of release 1.2.0 lacks the route. A refused password may be in rotation, but one that stays
 * wrong must not keep readers from that member. */
static void on_response(void *arg, const struct http_result *result)
{
    struct stray_sessions *strays = arg;
    struct err err;
    enum err_code code = rest_response_to_err_code(result, &err);
    bool stays_refused = code == ERR_REFUSED &&
                         mono_diff(loop_now(strays->spec.loop), strays->moved_at) > ROTATION_MS;
    bool final =
        code == ERR_OK || (result->code == ERR_OK && result->status == 501) || stays_refused;
    if (code != ERR_OK)
        log_warn("label: could not end the sessions on a former primary: %s; %s", err.text,
                 final ? "restart the applications that get \"read-only transaction\""
                       : "retrying");
    strays->call = http_call_free(strays->call);
    if (final)
        note_ended(strays, strays->asked);
    source_arm_in(strays->timer, final ? 0 : RETRY_MS);
}

void stray_sessions_step(struct stray_sessions *strays, const struct cluster_view *cluster,
                         const struct pod *routed)
{
    struct mono now = loop_now(strays->spec.loop);
    if (!text_equal(strays->primary, routed != NULL ? routed->uid : "")) {
        (void)text_copy(strays->primary, LIMIT_UID, routed != NULL ? routed->uid : "");
        strays->call = http_call_free(strays->call);
        strays->moved_at = mono_add(now, PROXY_MS);
        source_arm_in(strays->timer, PROXY_MS);
    }
    const struct pod *pod = labels_next_demoted(cluster, strays->spec.pods);
    if (routed == NULL || pod == NULL || strays->call != NULL || source_armed(strays->timer))
        return;
    (void)text_copy(strays->asked, LIMIT_UID, pod->uid);
    auto_json json_t *body =
        json_pack("{s:I}", BODY_OLDER_THAN, (json_int_t)mono_diff(now, strays->moved_at));
    const struct rest_request request = { cluster_member(cluster, pod->name), "POST",
                                          REST_END_SESSIONS, body, REQUEST_MS };
    strays->call = rest_send(strays->spec.rest, &request, on_response, strays);
}

struct stray_sessions *stray_sessions_new(const struct stray_sessions_spec *spec)
{
    struct stray_sessions *strays = mem_struct(struct stray_sessions);
    strays->spec = *spec;
    strays->timer = loop_timer(spec->loop, spec->changed, spec->arg);
    return strays;
}

struct stray_sessions *stray_sessions_free(struct stray_sessions *strays)
{
    if (strays == NULL)
        return NULL;
    http_call_free(strays->call);
    source_free(strays->timer);
    free(strays);
    return NULL;
}
