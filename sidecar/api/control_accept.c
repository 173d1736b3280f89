#include "sidecar/api/control_accept.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "sidecar/api/leading_survey.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "json/json.h"

/* State of a POST /pgvigil/accept request. Only one runs at a time. */
struct control_accept {
    struct control_accept_spec spec;
    struct api_pending *pending;
    struct leading_survey *survey;
    bool reverts; /* the request is to revert an upgrade, which needs the same answers */
};

/* Lists the unreachable members that the administrator has declared dead, separated by commas. */
static void format_dead_members(const struct accept_answer *answers, size_t n, struct text *to)
{
    for (size_t i = 0; i < n; i++) {
        const struct accept_answer *answer = &answers[i];
        if (answer->known_dead && answer->leading.by == LEADING_UNKNOWN)
            text_addf(to, "%s%s", to->len > 0 ? ", " : "", answer->name);
    }
}

static void revert_upgrade(struct control_accept *accept, const struct view *view)
{
    const char *objection = upgrade_revert_objection(view);
    api_pending_reply(
        take(accept->pending), objection != NULL ? 409 : 200,
        objection != NULL
            ? objection
            : "returning to the old version; \"pgvigilctl operations\" shows the result");
    if (objection == NULL)
        accept->spec.reverts(accept->spec.arg);
}

static void accept_etcd_if_safe(void *arg, const struct accept_answer *answers, size_t n)
{
    struct control_accept *accept = arg;
    const struct api_state *state = accept->spec.state(accept->spec.arg);
    char why[ACCEPT_REASON_MAX];
    if (accept->pending == NULL)
        return;
    if (state->view == NULL || !state->view->dcs.loaded || !state->view->dcs.reachable) {
        api_pending_reply(take(accept->pending), 503,
                          "etcd is unreachable from this member; retry when it is available");
        return;
    }
    if (!etcd_accept_is_safe(state->view, answers, n, why)) {
        log_warn("accept refused: %s", why);
        api_pending_reply(take(accept->pending), 409, why);
        return;
    }
    if (accept->reverts) {
        revert_upgrade(accept, state->view);
        return;
    }
    bool futile = accept_starts_nothing(state->view, why);
    if (futile && !view_distrusts_dcs(state->view) &&
        other_member_with_data(&state->view->dcs) == NULL) {
        api_pending_reply(take(accept->pending), 409, why);
        return;
    }
    const struct dcs_view *dcs = &state->view->dcs;
    auto_text struct text reply = text_newf(LIMIT_LOG_LINE, "accepted");
    if (futile)
        text_addf(&reply, ", but %s", why);
    else if (dcs->same_cluster && dcs->initialize != 0 && !dcs->leader_exists)
        text_add(
            &reply,
            ", but this member already trusted etcd; if no leader appears, run \"pgvigilctl doctor\"");
    auto_text struct text dead = text_new(LIMIT_LOG_LINE);
    format_dead_members(answers, n, &dead);
    log_warn(
        "accept: administrator accepted the current etcd cluster ID and revision%s%s; this member can be promoted again",
        dead.len > 0 ? "; declared permanently down: " : "", text_str(&dead));
    api_pending_reply(take(accept->pending), 200, text_str(&reply));
    accept->spec.accepted(accept->spec.arg);
}

static void handle_accept_request(void *arg, const struct api_control_request *request,
                                  struct api_pending *pending)
{
    struct control_accept *accept = arg;
    if (accept->pending != NULL) {
        api_pending_reply(pending, 503, "accept already in progress");
        return;
    }
    accept->pending = pending;
    accept->reverts = json_true_at(request->body, "revert_upgrade");
    struct known_members members = { .n = 0 };
    accept->spec.members(accept->spec.arg, &members);
    leading_survey_free(accept->survey);
    accept->survey = leading_survey_start(&(struct leading_survey_spec){
        .loop = accept->spec.loop,
        .http = accept->spec.http,
        .tls = accept->spec.tls,
        .members = &members,
        .dead = json_object_get(request->body, "dead"),
        .done = accept_etcd_if_safe,
        .arg = accept,
    });
}

struct control_accept *control_accept_new(const struct control_accept_spec *spec,
                                          struct api_control *control)
{
    struct control_accept *accept = mem_struct(struct control_accept);
    accept->spec = *spec;
    control->ops[API_ACCEPT] = (struct api_op){ .run = handle_accept_request, .arg = accept };
    return accept;
}

struct control_accept *control_accept_free(struct control_accept *accept)
{
    if (accept == NULL)
        return NULL;
    leading_survey_free(accept->survey);
    free(accept);
    return NULL;
}

static bool is_witness(const struct cluster *cluster, const char *name)
{
    char key[LIMIT_NAME * 2];
    (void)snprintf(key, sizeof(key), KEY_WITNESS "%s", name);
    return cluster_value(cluster, key) != NULL;
}

static void add_configured_members(const struct cluster *cluster, const struct config *config,
                                   struct known_members *list)
{
    const struct config_managed_etcd *managed = &config->managed;
    for (size_t i = 0; i < managed->n; i++) {
        const struct config_member *member = &managed->members[i];
        char url[LIMIT_URL];
        (void)snprintf(url, sizeof(url), "%s" REST_PATRONI, member->api_url);
        bool self = managed->name != NULL && strcmp(managed->name, member->name) == 0;
        if (!self && !is_witness(cluster, member->name))
            known_members_add(list, member->name, url);
    }
}

/* Adds this member first, so that no other source can add it, and removes it at the end. */
void control_accept_list_members(const struct machine *machine, const struct cluster *cluster,
                                 const struct config *config, const char *own_url,
                                 struct known_members *list)
{
    const struct known_members *known = &machine->record.known.members;
    known_members_add(list, config->name, own_url);
    known_members_add_live_peers(&machine->view->dcs, list);
    leading_survey_add_failsafe(cluster_value(cluster, KEY_FAILSAFE), list);
    for (size_t i = 0; i < known->n; i++)
        known_members_add(list, known->member[i].name, known->member[i].api_url);
    add_configured_members(cluster, config, list);
    list->n--;
    memmove(&list->member[0], &list->member[1], list->n * sizeof(list->member[0]));
}
