#include "tests/sim/operations.h"

#include "sidecar/core/remote/remote.h"
#include "tests/sim/sim.h"

static int64_t postmaster_of(const struct node *node)
{
    return node->view.pg.state == PG_UP ? node->seen.starts : 0;
}

void operation_request_restart(struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    if (journal_pending(&node->machine.journal, OPERATION_RESTART, false) == NULL)
        sim->evidence[i].starts_before = node->seen.starts;
    node_send(sim, i,
              &(struct machine_event){ MACHINE_RESTART,
                                       .restart.postmaster_start_us = postmaster_of(node) });
}

static const char *objection_to_success(const struct sim *sim, int i,
                                        const struct operation *record)
{
    const struct evidence *evidence = &sim->evidence[i];
    if (record->kind == OPERATION_RESTART && sim->pg[i].starts == evidence->starts_before)
        return "the server was not started";
    if (record->kind == OPERATION_REINIT && !evidence->cloned)
        return "no clone was installed";
    if (!operation_is_local(record) &&
        sim->evidence[node_index(record->new_leader)].led_rev < record->revision)
        return "that member has not led since the request";
    return NULL;
}

void operation_report(struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    const struct journal *journal = &node->machine.journal;
    const struct server_report server = {
        .state = node->view.pg.state == PG_UP ? MEMBER_RUNNING : MEMBER_STOPPED,
        .role = !node->view.pg.in_recovery               ? MEMBER_ROLE_PRIMARY
                : is_running_standby_leader(&node->view) ? MEMBER_ROLE_STANDBY_LEADER
                                                         : MEMBER_ROLE_REPLICA,
        .postmaster_start_us = postmaster_of(node),
    };
    uint64_t before = journal->changes;
    node_send(sim, i, &(struct machine_event){ MACHINE_REPORTED, .server = &server });
    for (size_t at = 0; at < journal->n && journal->changes != before; at++) {
        const struct operation *record = &journal->entries[at].record;
        if (journal->entries[at].ended <= before)
            continue;
        say_line(sim, i, "operation: %s %s: %s", record->id,
                 operation_outcome_name(record->outcome), record->reason);
        const char *objection =
            record->outcome == OPERATION_SUCCEEDED ? objection_to_success(sim, i, record) : NULL;
        if (objection != NULL)
            check_broken(sim, "O1", "%s reports that %s succeeded, but %s", node_name(i),
                         record->id, objection);
    }
}

void operation_load(struct sim *sim, int i, const struct journal *saved)
{
    for (size_t at = 0; at < saved->n; at++)
        if (operation_is_local(&saved->entries[at].record))
            node_send(
                sim, i,
                &(struct machine_event){ MACHINE_JOURNAL_LOADED, .saved = &saved->entries[at] });
}
