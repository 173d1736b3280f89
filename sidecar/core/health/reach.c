#include "sidecar/core/health/reach.h"

#include <stdio.h>

#include "base/text.h"

enum { IN_DOUBT_MS = 4000, UNTIL_CONNECTED_MS = 60000, FAILURES = 2 };

/* A standby that streams from another one says nothing about the primary. */
static bool any_standby_streams(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (peer->has_key && peer->member.streaming && peer->member.tags.replicatefrom[0] == '\0')
            return true;
    }
    return view->pg.state == PG_UP && view->pg.standby.streaming &&
           text_equal(view->pg.standby.upstream, view->dcs.leader);
}

static const struct member *running_primary(const struct view *view)
{
    const struct peer *leader = view->dcs.leader_exists ? view_peer(view, view->dcs.leader) : NULL;
    bool runs = leader != NULL && leader->has_key && leader->member.state == MEMBER_RUNNING &&
                leader->member.role == MEMBER_ROLE_PRIMARY;
    return runs ? &leader->member : NULL;
}

bool reach_test_is_due(struct reach_tests *tests, const struct view *view, bool witness)
{
    const struct member *primary = running_primary(view);
    if (primary == NULL || !text_equal(primary->conn_url, tests->conn_url))
        *tests = (struct reach_tests){ .last = REACH_UNKNOWN };
    if (primary == NULL)
        return false;
    copy_member_name(tests->leader, primary->name);
    (void)text_copy(tests->conn_url, sizeof(tests->conn_url), primary->conn_url);
    /* A standby that is about to stream needs no test. */
    if (tests->began_at.ms == 0 || (!tests->doubts && !witness))
        tests->began_at = view->now;
    tests->doubts = !any_standby_streams(view);
    if (!tests->doubts) {
        tests->last = REACH_UNKNOWN;
        tests->failures = 0;
    }
    int64_t age_ms = mono_diff(view->now, tests->began_at);
    bool wants_first = witness && !tests->has_connected;
    bool due = tests->doubts || (wants_first && !tests->has_tested)
                   ? age_ms >= IN_DOUBT_MS
                   : wants_first && age_ms >= UNTIL_CONNECTED_MS;
    if (due)
        tests->began_at = view->now;
    tests->has_tested |= due;
    return due;
}

void reach_note_result(struct reach_tests *tests, const char *conn_url, enum reach result)
{
    if (!text_equal(conn_url, tests->conn_url))
        return;
    tests->has_connected |= result == REACH_CONNECTS;
    tests->failures = result != REACH_FAILS ? 0 : tests->failures + (tests->failures < FAILURES);
    tests->last = result;
}

enum reach reach_finding(const struct reach_tests *tests, bool witness)
{
    bool counts = tests->failures >= FAILURES && (tests->has_connected || !witness);
    return tests->doubts && (tests->last != REACH_FAILS || counts) ? tests->last : REACH_UNKNOWN;
}

static void describe_evidence(const struct reach_reports *reports, char ret_text[LIMIT_REASON])
{
    const char *first = reports->standbys.name[0];
    const char *more = reports->standbys.n > 1 ? " and other standbys" : "";
    if (reports->witness[0] != '\0')
        (void)snprintf(ret_text, LIMIT_REASON,
                       "%s%s cannot connect to this primary's PostgreSQL port, nor can the witness "
                       "%s any longer, so clients are probably cut off too",
                       first, more, reports->witness);
    else
        (void)snprintf(ret_text, LIMIT_REASON,
                       "%s%s cannot connect to this primary's PostgreSQL port. No witness has "
                       "confirmed that, so the fault may be at either end",
                       first, more);
}

/* Any other member may lack commits, or needs the votes of others (S1, S9). */
static const char *member_with_all_commits(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    for (size_t i = 0; sync->quorum == 0 && i < sync->standbys.n; i++) {
        const struct peer *peer = view_peer(view, sync->standbys.name[i]);
        if (peer != NULL && peer->has_key && view_peer_is_running(peer) &&
            !peer->member.tags.nofailover)
            return peer->member.name;
    }
    return NULL;
}

/* A failover to a named member asks no rival for its position. */
static const char *member_with_most_wal(const struct view *view)
{
    const struct member *best = NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (peer->has_key && view_peer_is_running(peer) && !peer->member.tags.nofailover &&
            (best == NULL || peer->member.xlog_location > best->xlog_location))
            best = &peer->member;
    }
    return best != NULL ? best->name : NULL;
}

#define REPAIR "%s. Repair the firewall or network, which loses nothing. "

void reach_raise_alarm(struct alarms *alarms, const struct view *view,
                       const struct reach_reports *reports)
{
    if (!view_is_primary(view) || view->pg.state != PG_UP || !view_self_leads(view) ||
        reports->standbys.n == 0 || reports->any_connects)
        return;
    char evidence[LIMIT_REASON];
    describe_evidence(reports, evidence);
    /* Otherwise the primary is about to remove that standby, and to commit without it. */
    const char *successor = view->policy.sync_strict ? member_with_all_commits(view) : NULL;
    const char *candidate = member_with_most_wal(view);
    if (successor != NULL && view->policy.pause)
        alarm_raise(alarms, ALARM_PRIMARY_UNREACHABLE,
                    REPAIR
                    "Or run \"pgvigilctl stop %s\" and then \"pgvigilctl failover --candidate "
                    "%s\", which has every acknowledged commit",
                    evidence, view->self, successor);
    else if (successor != NULL)
        alarm_raise(alarms, ALARM_PRIMARY_UNREACHABLE,
                    REPAIR "Or run \"pgvigilctl stop %s\": %s has every acknowledged commit, and "
                           "then takes over. Commits resume once it has a standby, as after "
                           "\"pgvigilctl start %s\"",
                    evidence, view->self, successor, view->self);
    else if (candidate == NULL)
        alarm_raise(alarms, ALARM_PRIMARY_UNREACHABLE, REPAIR "No standby can take over", evidence);
    else
        alarm_raise(alarms, ALARM_PRIMARY_UNREACHABLE,
                    REPAIR "There is no other way out without risk, because no standby is known "
                           "to have every commit. To accept a loss, run \"pgvigilctl stop %s\" and "
                           "then \"pgvigilctl failover --candidate %s\"",
                    evidence, view->self, candidate);
}
