#include "sidecar/etcd_member/member_alarms.h"

#include "base/text.h"
#include "sidecar/core/membership/member_rules.h"

#define RESTART "Restart the members one at a time, the primary last and after a switchover"

void member_alarms_add_loaded(struct loaded_difference difference, struct alarms *alarms)
{
    if (difference.rejects_own)
        alarm_raise(alarms, ALARM_TLS_REFUSED,
                    "this member's certificate is from a CA that its running etcd has not loaded, "
                    "so etcd rejects it, and the primary can lose its lease. Put the former "
                    "certificates back and reload, then restart the members one at a time. If "
                    "writes have stopped already, restart all members now");
    if (difference.authorities)
        alarm_raise(alarms, ALARM_RESTART_PENDING,
                    "the CA file has changed, but etcd reads it only at its start, and rejects "
                    "every certificate of a new CA until then. " RESTART
                    ". Install no such certificate before this alarm has ended on all of them");
    else if (difference.paths)
        alarm_raise(alarms, ALARM_RESTART_PENDING,
                    "etcd still reads its certificate, key or CA from the files that were "
                    "configured at its start, so keep those. " RESTART);
}

/* An entry has no name before its first start. */
static bool is_configured(const struct member_view *view, const struct member_listed *listed,
                          const struct config_managed_etcd *managed)
{
    const struct member_peer *peer = member_peer_of_entry(view, listed);
    for (size_t at = 0; at < managed->n; at++)
        if (text_equal(managed->members[at].name, peer != NULL ? peer->name : listed->name))
            return true;
    return false;
}

/* With one configured member, the others were dropped by mistake; see member_rule_no_quorum. */
void member_alarms_add_unconfigured(const struct member_view *view,
                                    const struct config_managed_etcd *managed,
                                    struct alarms *alarms)
{
    for (size_t at = 0; view->list.current && managed->n > 1 && at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (listed->learner || !member_has_started(listed) || is_configured(view, listed, managed))
            continue;
        alarm_raise(
            alarms, ALARM_VOTER_NOT_CONFIGURED,
            "%s votes in etcd, but this member's pgvigil.etcd.members lacks it. While it is "
            "down, it counts against the quorum, and etcd admits no new member. If it is new, "
            "add it there. If it is retired, stop it and run \"pgvigilctl remove-member %s\"",
            listed->name, listed->name);
        return;
    }
}
