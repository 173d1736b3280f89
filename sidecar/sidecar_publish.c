/* What others are told in each cycle: the member key, and as leader the keys of the cluster. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/archive_json.h"
#include "cluster/member_json.h"
#include "settings/parameters.h"
#include "sidecar/api/patroni.h"
#include "sidecar/core/alarm_conditions.h"
#include "sidecar/sidecar_failsafe.h"
#include "sidecar/sidecar_internal.h"
#include "json/json.h"

enum { REFUSED_MS = 2000 };

static void set_api_url(const struct config *config, char ret_url[LIMIT_URL])
{
    (void)snprintf(ret_url, LIMIT_URL, "%s://%s/patroni",
                   config->restapi.certfile != NULL ? "https" : "http",
                   config->restapi.connect_address);
}

void sidecar_urls(const struct sidecar *sidecar, struct member *member)
{
    const struct config *config = sidecar->config;
    (void)snprintf(member->conn_url, sizeof(member->conn_url), "postgres://%s/%s",
                   config->postgresql.connect_address, config->postgresql.database);
    set_api_url(config, member->api_url);
}

/* While it stops it is on the timeline that it was on: who reads /cluster expects one (check_patroni). Where
 * it goes on after that is not known. */
void sidecar_positions(const struct pg_facts *facts, struct member *member)
{
    if (facts->queryable || facts->state == MEMBER_STOPPING)
        member->timeline = facts->timeline;
    if (!facts->queryable)
        return;
    member->pending_restart = facts->n_pending > 0;
    if (!facts->in_recovery) {
        member->xlog_location = facts->location;
        return;
    }
    member->streaming = facts->shown_streaming;
    member->has_receive_lsn = facts->received != LSN_NONE;
    member->receive_lsn = facts->received;
    member->replay_lsn = facts->replayed;
    member->xlog_location = facts->received > facts->replayed ? facts->received : facts->replayed;
}

json_t *sidecar_pending_restart(const struct pg_facts *facts)
{
    json_t *reason = json_object();
    for (size_t i = 0; i < facts->n_pending; i++) {
        const struct pg_pending *pending = &facts->pending[i];
        auto_free char *wanted = parameters_shown(pending->name, pending->new_value);
        json_object_set_new(
            reason, pending->name,
            json_pack("{s:s,s:s}", "old_value", pending->old_value, "new_value", wanted));
    }
    return reason;
}

json_t *sidecar_member_extras(const struct config *config, const struct pg_facts *facts,
                              const char *scheduled)
{
    const struct config_postgresql *postgresql = &config->postgresql;
    json_t *extras = json_object();
    json_t *restart;
    if (postgresql->proxy_address != NULL)
        json_object_set_new(
            extras, "proxy_url",
            json_sprintf("postgres://%s/%s", postgresql->proxy_address, postgresql->database));
    if (facts->n_pending > 0)
        json_object_set_new(extras, "pending_restart_reason", sidecar_pending_restart(facts));
    if (facts->queryable && facts->in_recovery && facts->archive_recovery)
        json_object_set_new(extras, "replication_state", json_string("in archive recovery"));
    if (scheduled != NULL &&
        json_parse(scheduled, strlen(scheduled), "scheduled restart", &restart, NULL) == ERR_OK)
        json_object_set_new(extras, "scheduled_restart", restart);
    return extras;
}

static void publish_own_member(struct sidecar *sidecar)
{
    const struct pg_facts *facts = postgres_facts(sidecar->postgres);
    struct member member = { .state = facts->state, .role = facts->role };
    (void)text_copy(member.name, sizeof(member.name), sidecar->config->name);
    (void)text_copy(member.version, sizeof(member.version), PATRONI_VERSION);
    sidecar_urls(sidecar, &member);
    sidecar_positions(facts, &member);
    machine_show(&sidecar->machine, &member);
    const char *scheduled = control_local_scheduled(sidecar->control_local);
    auto_json json_t *extras = sidecar_member_extras(sidecar->config, facts, scheduled);
    auto_json json_t *json = member_to_json(&member, extras);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, json);
    publish_member(sidecar->publish, text_str(&text));
}

/* The request is cleared only after the promotion that it asked for. */
static void say_takeover(struct sidecar *sidecar)
{
    if (sidecar->former_leader[0] == '\0')
        return;
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    text_addf(&text, "%s is now the primary, replacing %s", sidecar->view->self,
              sidecar->former_leader);
    publish_event(sidecar->publish, view_failover_due(sidecar->view) ? "switchover" : "failover",
                  text_str(&text));
    sidecar->former_leader[0] = '\0';
}

/* The one line that a person looks for first: which node is the primary, and from when on. */
static void say_role(struct sidecar *sidecar, bool leads)
{
    const struct view *view = sidecar->view;
    if (view_other_leads(view))
        (void)text_copy(sidecar->former_leader, LIMIT_NAME, view->store.leader);
    if (leads == sidecar->primary_said)
        return;
    sidecar->primary_said = leads;
    if (!leads) {
        log_info("role: no longer primary");
        return;
    }
    log_info("role: primary on timeline %u, accepting writes", (unsigned)view->pg.timeline.tli);
    say_takeover(sidecar);
}

/* S5: "'Acknowledging with one copy' is visible at once in REST, metrics and log." */
static void say_one_copy(struct sidecar *sidecar, bool leads)
{
    const struct view *view = sidecar->view;
    if (!leads) {
        sidecar->one_copy_said = false;
        return;
    }
    if (!view->policy.sync_on || view->pg.ssn == SSN_NOBODY)
        return;
    bool one_copy = view->pg.ssn == SSN_EMPTY;
    if (one_copy == sidecar->one_copy_said)
        return;
    sidecar->one_copy_said = one_copy;
    if (one_copy) {
        log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "one-copy" },
                 "sync: no synchronous standby; new commits can be lost if this primary is lost");
        publish_event(sidecar->publish, "one-copy",
                      "no synchronous standby; new commits can be lost if this primary is lost");
    } else {
        log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = "two-copies" },
                 "sync: synchronous replication is active again");
        publish_event(sidecar->publish, "two-copies", "synchronous replication is active again");
    }
}

/* Another member may take over in a moment: then it is nothing that a person should hear of. */
static void say_refused(struct sidecar *sidecar)
{
    const struct decision *decision = &sidecar->machine.decision;
    const struct mono now = sidecar->view->now;
    if (!decision->refuses) {
        sidecar->refuses_since = (struct mono){ 0 };
        sidecar->refused_said = false;
        return;
    }
    if (sidecar->refuses_since.ms == 0)
        sidecar->refuses_since = now;
    if (sidecar->refused_said || mono_diff(now, sidecar->refuses_since) < REFUSED_MS)
        return;
    sidecar->refused_said = true;
    log_with(LOG_LEVEL_WARN,
             (struct log_fields){ .rule = decision->rule, .event = "promotion-refused" },
             "promotion refused, manual intervention may be required: %s", decision->reason);
    publish_event(sidecar->publish, "promotion-refused", decision->reason);
}

/* Once for each start: an index on text that was sorted elsewhere may miss rows here. */
static void say_collations(struct sidecar *sidecar)
{
    const struct pg_facts *facts = postgres_facts(sidecar->postgres);
    if (!facts->queryable || strcmp(sidecar->collations_said, facts->collations) == 0)
        return;
    memcpy(sidecar->collations_said, facts->collations, sizeof(facts->collations));
    if (facts->collations[0] == '\0')
        return;
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    text_addf(&text,
              "collation version mismatch: this member's C library or ICU differs from the "
              "one that the databases were created with (%s); indexes on text may miss rows "
              "here",
              facts->collations);
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "collation-version" },
             "collations: %s. Use the same image for all members, or run REINDEX and ALTER "
             "DATABASE ... REFRESH COLLATION VERSION",
             text_str(&text));
    publish_event(sidecar->publish, "collation-version", text_str(&text));
}

static void exchange_archive_keys(struct sidecar *sidecar)
{
    struct archiver *archiver = postgres_archiver(sidecar->postgres);
    struct archive_keys keys = { .ledger = ledger_from_json(
                                     cluster_value(sidecar->cluster, ARCHIVE_LEDGER_KEY)) };
    struct cluster_key key = { .name = "" };
    while (keys.n_reports < LIMIT_MEMBERS &&
           cluster_next(sidecar->cluster, ARCHIVE_REPORT_PREFIX, key.name, &key))
        keys.reports[keys.n_reports++] = archive_report_from_json(key.value);
    archiver_update(archiver, sidecar->view, &keys);
    publish_archive(sidecar->publish, archiver_ledger(archiver), archiver_report(archiver));
}

static void collect_alarms(struct sidecar *sidecar)
{
    const char *trouble = postgres_facts(sidecar->postgres)->trouble;
    sidecar->alarms = *postgres_alarms(sidecar->postgres);
    alarm_raise(&sidecar->alarms, ALARM_OPERATION_FAILED, "%s", trouble);
    alarms_from_view(&sidecar->alarms, sidecar->view, &sidecar->machine.decision);
}

static void announce_alarms(struct sidecar *sidecar)
{
    for (enum alarm_code code = 0; code < ALARM_MAX; code++) {
        enum alarm_news news =
            alarm_news(&sidecar->alarm_history, &sidecar->alarms, code, sidecar->view->now);
        if (news == ALARM_NEWS_CLEARED)
            log_with(LOG_LEVEL_INFO,
                     (struct log_fields){ .alarm = alarm_name(code), .outcome = "cleared" },
                     "alarm %s: cleared", alarm_name(code));
        if (news != ALARM_NEWS_RAISED)
            continue;
        auto_text struct text text = text_new(LIMIT_LOG_LINE);
        text_addf(&text, "%s: %s", alarm_name(code), sidecar->alarms.message[code]);
        log_with(LOG_LEVEL_WARN,
                 (struct log_fields){ .alarm = alarm_name(code), .outcome = "raised" }, "alarm %s",
                 text_str(&text));
        publish_event(sidecar->publish, "alarm", text_str(&text));
    }
}

static void publish_witness_key(struct sidecar *sidecar)
{
    char url[LIMIT_URL];
    set_api_url(sidecar->config, url);
    auto_json json_t *json = json_pack("{s:s,s:s}", "api_url", url, "version", PATRONI_VERSION);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, json);
    publish_witness(sidecar->publish, text_str(&text));
}

void sidecar_publish(struct sidecar *sidecar)
{
    if (sidecar->options.witness) {
        publish_witness_key(sidecar);
        return;
    }
    publish_own_member(sidecar);
    const struct view *view = sidecar->view;
    if (view_is_primary(view) && view_self_leads(view)) {
        sidecar_note_boundary(sidecar);
        publish_status(sidecar->publish, view->pg.position);
        sidecar_publish_failsafe(sidecar);
    }
    /* A key that is taken anew (L6, L8) is no change of roles. */
    bool leads = view_is_primary(view) && view->pg.state == PG_UP &&
                 (view_self_leads(view) || view_may_retake(view));
    say_role(sidecar, leads);
    say_one_copy(sidecar, leads);
    say_refused(sidecar);
    say_collations(sidecar);
    exchange_archive_keys(sidecar);
    collect_alarms(sidecar);
    announce_alarms(sidecar);
}
