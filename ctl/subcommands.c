#include "ctl/subcommands.h"

#include <string.h>

/* clang-format off: one row is one paragraph */
static const struct subcommand subcommands[] = {
    { "init", ctl_cmd_init, "CLUSTER NAME=ADDRESS…",
      "Write the configuration, certificates and passwords for plain machines", "#init", true },
    { "list", ctl_cmd_list, "", "Show members, roles, replication lag and alarms" },
    { "topology", ctl_cmd_list, "", "Show the members as a replication tree", "#topology-and-dsn" },
    { "dsn", ctl_cmd_dsn, "", "Print the host and port of a member, by default the leader",
      "#topology-and-dsn" },
    { "query", ctl_cmd_query, "",
      "Run SQL on a member; give the connection options before \"query\"", "#query" },
    { "doctor", ctl_cmd_doctor, "", "Check the cluster and print each problem with its remedy",
      "#doctor" },
    { "compare", ctl_cmd_compare, "",
      "Compare the standbys' rows with the leader's, while clients write",
      "../operate/compare.md" },
    { "drill", ctl_cmd_drill, "",
      "Write as an application does, and report the longest gap and any lost commit",
      "../operate/failover.md#run-a-drill" },
    { "get", ctl_cmd_get, "PATH [KEY]",
      "Print a reply of the local REST API, or one key of it, such as pgvigil.reason", "rest.md" },
    { "history", ctl_cmd_history, "", "Show the history of failovers and switchovers" },
    { "operations", ctl_cmd_operations, "[ID]",
      "Show requested restarts, switchovers and the like, with their outcomes",
      "rest.md#operations" },
    { "switchover", ctl_cmd_switchover, "", "Switch the primary role to a standby",
      "../operate/maintenance.md" },
    { "failover", ctl_cmd_failover, "",
      "Promote a standby, even without a leader; commits that it lacks are lost",
      "../operate/failover.md" },
    { "restart", ctl_cmd_restart, "[MEMBER…]", "Restart PostgreSQL" },
    { "reload", ctl_cmd_reload, "[MEMBER…]", "Reload the configuration files and certificates" },
    { "reinit", ctl_cmd_reinit, "MEMBER…", "Delete a standby's data and clone it again" },
    { "flush", ctl_cmd_flush, "[MEMBER…] restart|switchover",
      "Cancel a scheduled restart or switchover" },
    { "backup", ctl_cmd_backup, "[list]",
      "Take a backup and wait for it, or list the backups and the recoverable window",
      "../backup/backup.md#take-and-list-backups" },
    { "restore", ctl_cmd_restore, "",
      "Take the cluster back in time, from its own backups, or undo that",
      "../backup/restore-in-place.md" },
    { "upgrade", ctl_cmd_upgrade, "", "Rehearse and run a major upgrade of PostgreSQL",
      "../operate/major-upgrade.md#options" },
    { "reconnect", ctl_cmd_reconnect, "",
      "Renew the poolers' server connections, as after a schema change", "../configure/pooler.md" },
    { "stop", ctl_cmd_stop, "MEMBER", "Stop a member's PostgreSQL, and keep it stopped",
      "../operate/maintenance.md#keep-a-member-stopped" },
    { "start", ctl_cmd_start, "MEMBER", "Let a stopped member start again" },
    { "pause", ctl_cmd_pause, "", "Disable automatic failover (maintenance mode)" },
    { "resume", ctl_cmd_resume, "", "Enable automatic failover again" },
    { "demote-cluster", ctl_cmd_demote_cluster, "",
      "Stop the primary cleanly and make this a standby cluster",
      "../replication/standby-clusters.md" },
    { "promote-cluster", ctl_cmd_promote_cluster, "",
      "Promote the leader of a standby cluster once it has all available WAL",
      "../replication/standby-clusters.md#what-a-promotion-waits-for" },
    { "dismiss", ctl_cmd_dismiss, "timeline NUMBER|member NAME",
      "Give up a timeline or a member that a standby cluster waits for",
      "../replication/standby-clusters.md#a-member-is-down" },
    { "show-config", ctl_cmd_show_config, "", "Show the dynamic configuration",
      "configuration.md" },
    { "edit-config", ctl_cmd_edit_config, "",
      "Change the dynamic configuration, in $EDITOR unless an option gives the change" },
    { "recover-quorum", ctl_cmd_recover_quorum, "",
      "Rebuild etcd after permanent loss of quorum (may lose commits; asks first)",
      "../operate/recovery.md" },
    { "accept", ctl_cmd_accept, "MEMBER",
      "Allow promotion after etcd was restored or replaced, or allow a new database",
      "../operate/recovery.md" },
    { "relocate", ctl_cmd_relocate, "copy|moved",
      "Start members whose volumes were copied or moved to other addresses",
      "../operate/volumes.md#copied-and-moved-volumes" },
    { "rollout", ctl_cmd_rollout, "[REVISION]",
      "Show the progress of a Kubernetes rollout; exits with 1 until it is complete" },
    { "remove-member", ctl_cmd_remove_member, "MEMBER",
      "Remove a stopped member's etcd vote, keys and slot (asks first)",
      "../operate/members.md#remove-a-member" },
    { "remove", ctl_cmd_remove, "CLUSTER", "Delete a stopped cluster's keys from etcd (asks first)",
      "#remove" },
    { "version", ctl_cmd_version, "[MEMBER…]", "Show the versions of pgvigilctl and the members" },
};
/* clang-format on */

const struct subcommand *subcommand_at(size_t index)
{
    return index < sizeof(subcommands) / sizeof(subcommands[0]) ? &subcommands[index] : NULL;
}

const struct subcommand *subcommand_named(const char *name)
{
    const struct subcommand *found = subcommand_at(0);
    for (size_t i = 1; found != NULL && strcmp(found->name, name) != 0; i++)
        found = subcommand_at(i);
    return found;
}
