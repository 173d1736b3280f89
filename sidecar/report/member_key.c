#include "sidecar/report/member_key.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/member_json.h"
#include "cluster/rest.h"
#include "cluster/tls_json.h"
#include "settings/parameters.h"
#include "sidecar/api/details.h"
#include "sidecar/api/state.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/remote/remote.h"
#include "json/json.h"

/* That of docs/internals/formats.md. The key's "version" is Patroni's, so it names no release. */
enum { FORMAT_VERSION = 11 };

static void set_api_url(const struct config *config, char ret_url[LIMIT_URL])
{
    (void)snprintf(ret_url, LIMIT_URL, "%s://%s" REST_PATRONI, config_rest_scheme(config),
                   config->restapi.connect_address);
}

struct member member_key_self(const struct config *config)
{
    struct member self = { .takes_https = config->tls.use.report.takes_https };
    (void)text_copy(self.name, sizeof(self.name), config->name);
    (void)snprintf(self.conn_url, sizeof(self.conn_url), "postgres://%s/%s",
                   config->postgresql.connect_address, config->postgresql.database);
    set_api_url(config, self.api_url);
    return self;
}

/* Fills in the timeline and WAL positions. A stopping server keeps its last timeline, because
 * clients of /cluster such as check_patroni expect one. */
void member_key_fill_positions(const struct pg_facts *facts, struct member *member)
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

json_t *member_key_pending_restart(const struct pg_facts *facts)
{
    json_t *reason = json_object();
    for (size_t i = 0; i < facts->n_pending; i++) {
        const struct pg_pending *pending = &facts->pending[i];
        auto_free char *wanted = parameters_format_value(pending->name, pending->new_value);
        bool hide =
            facts->hide_pending == CONFIG_HIDE_ALL ||
            (facts->hide_pending == CONFIG_HIDE_TEXTS && parameters_may_hold_secret(pending->name));
        json_object_set_new(reason, pending->name,
                            json_pack("{s:s,s:s}", "old_value",
                                      hide ? "(hidden)" : pending->old_value, "new_value",
                                      hide ? "(hidden)" : wanted));
    }
    return reason;
}

json_t *member_key_extras(const struct config *config, const struct pg_facts *facts,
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
        json_object_set_new(extras, "pending_restart_reason", member_key_pending_restart(facts));
    if (facts->queryable && facts->in_recovery && facts->archive_recovery)
        json_object_set_new(extras, "replication_state", json_string("in archive recovery"));
    if (facts->roles_revision[0] != '\0')
        json_object_set_new(
            extras, "pgvigil_roles",
            json_pack("{s:s,s:s}", "revision", facts->roles_revision, "error", facts->roles_error));
    if (scheduled != NULL &&
        json_parse(scheduled, strlen(scheduled), "scheduled restart", &restart, NULL) == ERR_OK)
        json_object_set_new(extras, "scheduled_restart", restart);
    if (facts->ssl_rejected)
        json_object_set_new(extras, "pgvigil_ssl_rejected", json_true());
    tls_report_to_json(&config->tls.use.report, extras);
    return extras;
}

/* Adds pgvigil_fork, the history entry that the leader's timeline follows, if its timeline number
 * skipped a value. /history does not name the current timeline. */
static void add_timeline_fork_point(const struct view *view, json_t *extras)
{
    const struct timeline *timeline = &view->pg.timeline;
    if (!(view_is_primary(view) || is_running_standby_leader(view)) || timeline->n == 0)
        return;
    const struct timeline_entry *last = &timeline->entries[timeline->n - 1];
    if (last->tli + 1 != timeline->tli)
        json_object_set_new(extras, "pgvigil_fork",
                            json_pack("[I,I]", (json_int_t)last->tli, (json_int_t)last->switch_at));
}

/* An asynchronous standby's published lag decides whether the primary hands over to it. */
static bool may_pace_positions(const struct view *view)
{
    return view_is_primary(view) || takeover_phase(view) == TAKEOVER_PROMOTING ||
           (view->pg.standby.streaming && view_other_leads(view) && !view_failover_due(view) &&
            names_has(&view->dcs.sync.standbys, view->self));
}

void member_key_publish(struct publish *publish, const struct config *config,
                        const struct machine *machine, const struct pg_facts *facts,
                        const struct member_notes *notes)
{
    struct member member = member_key_self(config);
    member.state = facts->state;
    member.role = facts->role;
    (void)text_copy(member.version, sizeof(member.version), PATRONI_VERSION);
    member_key_fill_positions(facts, &member);
    memcpy(member.lacks_slot, facts->lacks_slot, sizeof(member.lacks_slot));
    memcpy(member.saves_slot, facts->saves_slot, sizeof(member.saves_slot));
    member.log_blocked = machine->view->guard.log_blocked;
    (void)text_copy(member.backup, sizeof(member.backup), notes->backup);
    member.warming = facts->warming;
    machine_fill_member(machine, &member);
    auto_json json_t *extras = member_key_extras(config, facts, notes->scheduled);
    add_timeline_fork_point(machine->view, extras);
    primary_reach_add_finding(notes->reach, extras);
    json_object_set_new(extras, "pgvigil_format", json_integer(FORMAT_VERSION));
    json_object_update_new(
        extras, json_pack("{s:o*}", MEMBER_SECTIONS, details_sections(config, machine->view)));
    if (notes->lags)
        json_object_set_new(extras, MEMBER_LAGS, json_true());
    if (facts->queryable && facts->settings_revision != 0)
        json_object_set_new(extras, "pgvigil_settings", json_integer(facts->settings_revision));
    auto_json json_t *json = member_to_json(&member, extras);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, json);
    if (may_pace_positions(machine->view))
        publish_member_paced(publish, text_str(&text));
    else
        publish_member(publish, text_str(&text));
}

void member_key_publish_witness(struct publish *publish, const struct config *config,
                                const struct primary_reach *reach)
{
    char url[LIMIT_URL];
    set_api_url(config, url);
    auto_json json_t *json = json_pack("{s:s,s:s,s:i}", "api_url", url, "version", PATRONI_VERSION,
                                       "pgvigil_format", FORMAT_VERSION);
    tls_report_to_json(&config->tls.use.report, json);
    primary_reach_add_finding(reach, json);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, json);
    publish_witness(publish, text_str(&text));
}
