#include "sidecar/core/upkeep/tls_stage.h"

#include <string.h>

/* The first other member that has not reached the stage; NULL: none. */
static const char *first_member_below_stage(const struct tls_view *view, enum tls_stage stage)
{
    for (size_t i = 0; i < view->n_others; i++)
        if (view->others[i].report.stage < stage)
            return view->others[i].name;
    return NULL;
}

static bool all_members_reached_stage(const struct tls_view *view, enum tls_stage stage)
{
    return view->loaded && view->absent == NULL && first_member_below_stage(view, stage) == NULL;
}

static bool any_member_reached_stage(const struct tls_view *view, enum tls_stage stage)
{
    for (size_t i = 0; i < view->n_others; i++)
        if (view->others[i].report.stage >= stage)
            return true;
    return false;
}

/* Returns a member that offers TLS with a different CA file, or NULL. Each member checks its
 * certificate against its own CA file, so equal files mean mutual trust. */
static const char *first_with_other_ca(const struct tls_view *view)
{
    for (size_t i = 0; i < view->n_others; i++) {
        const struct tls_report *report = &view->others[i].report;
        if (report->stage >= TLS_STAGE_OFFERED && strcmp(report->ca, view->ca) != 0)
            return view->others[i].name;
    }
    return NULL;
}

static bool certificate_is_valid(const struct tls_view *view)
{
    return view->problem[0] == '\0';
}

static bool is_ready_for_tls(const struct tls_view *view)
{
    return view->require && certificate_is_valid(view) && view->etcd_accepts;
}

static bool starts_with_tls(const struct tls_view *view)
{
    return view->new_cluster && first_member_below_stage(view, TLS_STAGE_PLAIN) == NULL;
}

static enum tls_stage next_stage(const struct tls_state *state, const struct tls_view *view)
{
    if (state->stage == TLS_STAGE_ON || view->etcd_secure ||
        any_member_reached_stage(view, TLS_STAGE_ON))
        return TLS_STAGE_ON;
    if (view->external && (starts_with_tls(view) || tls_etcd_may_switch(state, view)))
        return TLS_STAGE_ON;
    if (state->stage == TLS_STAGE_VERIFIED || any_member_reached_stage(view, TLS_STAGE_VERIFIED) ||
        view->in_settings || mono_true_for(state->offered_since, view->now, TLS_STEADY_MS))
        return TLS_STAGE_VERIFIED;
    return is_ready_for_tls(view) ? TLS_STAGE_OFFERED : TLS_STAGE_PLAIN;
}

/* How many other members publish an https URL, and how many are able to use HTTPS. */
struct rest_count {
    size_t https, able;
};

static struct rest_count count_https_members(const struct tls_view *view)
{
    struct rest_count count = { 0 };
    for (size_t i = 0; i < view->n_others; i++) {
        count.https += view->others[i].report.https;
        count.able += view->others[i].report.rest;
    }
    return count;
}

static enum tls_rest next_rest_api_stage(const struct tls_state *state, const struct tls_view *view)
{
    if (!view->loaded || state->rest == TLS_REST_CLOSED)
        return state->rest;
    struct rest_count count = count_https_members(view);
    bool all_able = count.able == view->n_others;
    bool never_plain = count.https == view->n_others && (count.https > 0 || view->new_cluster);
    if (state->rest == TLS_REST_UNKNOWN && never_plain)
        return TLS_REST_CLOSED;
    if (state->rest == TLS_REST_HTTPS)
        return mono_true_for(state->https_since, view->now, TLS_STEADY_MS) ? TLS_REST_CLOSED
                                                                           : TLS_REST_HTTPS;
    bool ready = all_able && view->absent == NULL && state->stage >= TLS_STAGE_VERIFIED;
    return ready || count.https > 0 ? TLS_REST_HTTPS : TLS_REST_HTTP;
}

struct tls_state tls_next_state(struct tls_state state, const struct tls_view *view)
{
    mono_track_since(&state.offered_since,
                     is_ready_for_tls(view) && all_members_reached_stage(view, TLS_STAGE_OFFERED) &&
                         first_with_other_ca(view) == NULL,
                     view->now);
    mono_track_since(&state.https_since,
                     state.rest == TLS_REST_HTTPS &&
                         count_https_members(view).https == view->n_others,
                     view->now);
    state.stage = next_stage(&state, view);
    state.rest = view->rest ? next_rest_api_stage(&state, view) : TLS_REST_UNKNOWN;
    return state;
}

bool tls_postgres_offers_tls(const struct tls_state *state, const struct tls_view *view)
{
    return state->stage >= TLS_STAGE_VERIFIED || (view->require && certificate_is_valid(view));
}

bool tls_takes_https(const struct tls_state *state, const struct tls_view *view)
{
    return view->shares && state->stage >= TLS_STAGE_VERIFIED;
}

bool tls_etcd_may_switch(const struct tls_state *state, const struct tls_view *view)
{
    return state->stage >= TLS_STAGE_VERIFIED &&
           all_members_reached_stage(view, TLS_STAGE_VERIFIED);
}

static void raise_tls_pending_alarm(const struct tls_view *view, struct alarms *alarms)
{
    const char *behind = first_member_below_stage(view, TLS_STAGE_OFFERED);
    if (view->absent != NULL)
        alarm_raise(alarms, ALARM_PLAINTEXT,
                    "TLS is not on yet: waiting for %s, which is not running; start or remove it",
                    view->absent);
    else if (behind != NULL)
        alarm_raise(alarms, ALARM_PLAINTEXT,
                    "TLS is not on yet: waiting for %s to be restarted with pgvigil.tls.mode "
                    "require and a valid certificate",
                    behind);
    else if (!view->etcd_accepts)
        alarm_raise(alarms, ALARM_PLAINTEXT,
                    "TLS is not on yet: waiting for this member's etcd to accept its certificate; "
                    "restart the member if this lasts for minutes");
    else
        alarm_raise(alarms, ALARM_PLAINTEXT,
                    "TLS is being turned on; etcd's members restart one at a time while all vote");
}

void tls_raise_alarms(const struct tls_state *state, const struct tls_view *view,
                      struct alarms *alarms)
{
    bool wanted = view->require || state->stage >= TLS_STAGE_VERIFIED;
    const char *other_ca_member =
        state->stage == TLS_STAGE_OFFERED ? first_with_other_ca(view) : NULL;
    if (wanted && !certificate_is_valid(view))
        alarm_raise(alarms, ALARM_TLS_REFUSED, "cannot use TLS: %s. Replace the certificate",
                    view->problem);
    else if (other_ca_member != NULL)
        alarm_raise(
            alarms, ALARM_TLS_REFUSED,
            "cannot turn TLS on: %s trusts a different CA. Give all members the same CA file",
            other_ca_member);
    if (state->stage == TLS_STAGE_ON || !view->loaded || view->new_cluster)
        return;
    if (wanted)
        raise_tls_pending_alarm(view, alarms);
    else
        alarm_raise(alarms, ALARM_PLAINTEXT,
                    "%s. Turn TLS on online with the chart value tls.mode=require, or with "
                    "pgvigil.tls.mode require on every member",
                    view->external
                        ? "replication is not encrypted"
                        : "etcd accepts anonymous writes and replication is not encrypted");
}
