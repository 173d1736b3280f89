#include "ctl/option_uses.h"

#include <string.h>

#define ALL NULL
#define PRINT_MEMBERS "switchover failover restart reload reinit"

/* clang-format off: one row is one paragraph */
static const struct option_use uses[] = {
    { ALL, "-c, --config-file FILE", "a member's configuration, or patronictl's own" },
    { ALL, "-e, -E, --endpoints LIST",
      "comma-separated etcd endpoints; without a file, add --scope" },
    { ALL, "-d, --rest URL", "any member's REST API, such as http://host:8008, instead of etcd" },
    { ALL, "--scope NAME", "the cluster's name" },
    { ALL, "-k, --insecure", "do not verify TLS certificates" },
    /* It means "do not prompt", so subcommands that never prompt accept it too. */
    { ALL, "--force", "do not ask for confirmation" },
    { ALL, "--help", "print help, for one subcommand if it is given" },

    { "init", "--witness NAME=ADDRESS", "the witness" },
    { "init", "--pooler NAME=ADDRESS", "a pooler in session mode that requires TLS; repeatable" },
    { "init", "--alt-name HOST",
      "a further name or address in the certificates of data members and poolers, such as a load balancer's; repeatable" },
    { "init", "--from DIR",
      "write one member's folder from this copy of a data member's /etc/pgvigil; a known member needs no address" },
    { "init", "--replace NAME",
      "with --from: the member whose place and vote the new one takes, if the name changes" },
    { "init", "--add", "add machines to an existing directory" },
    { "init", "--renew", "replace the certificates of the named machines, or of all" },
    { "init", "--days N",
      "the lifetime of this run's certificates; by default they last as long as the CA" },
    { "init", "--directory DIR", "where the files are; default ./CLUSTER" },

    { "list", "-e, -x, --extended", "also show the columns that are empty for all members" },
    { "topology " PRINT_MEMBERS, "-x, --extended",
      "also show the columns that are empty for all members" },
    { "list topology", "-t, --timestamp", "print the time before the table" },
    { "list topology", "-w, --watch SECONDS",
      "repeat at that interval, also after an error; -W is every 2 seconds" },

    { "dsn query", "-r, --role ROLE",
      "use a member with this role: leader, primary, standby-leader, replica or any" },
    { "dsn query", "-m, --member NAME", "use this member" },
    { "query", "-c, --command SQL",
      "the SQL; of several statements, the last one's rows are printed" },
    { "query", "-f, --file FILE",
      "read the SQL from a file, or from standard input for -; use this if it contains a secret" },
    { "query", "-d, --dbname NAME",
      "the database; default PGDATABASE, else the sidecar's database for its superuser, else the role's name" },
    { "query", "-U, --username NAME",
      "the role; default PGUSER, else the configured superuser, else your user name" },
    { "query", "--format FORMAT", "tsv (default), pretty, json or yaml" },
    { "query", "--delimiter TEXT", "the column separator of tsv" },
    { "query", "-w, --watch SECONDS",
      "repeat at that interval, and choose the member again each time; -W is every 2 seconds" },

    { "doctor", "--timeout SECONDS", "the limit for each request; default 3" },

    { "compare", "-m, --member NAME", "compare only this standby; by default each one, in turn" },
    { "compare", "--database NAME", "compare only this database; repeatable" },
    { "compare", "--table NAME",
      "compare only this table and its partitions or children, named as in SQL; without a schema it matches in every schema; repeatable" },
    { "compare", "--rate MB", "advance through at most this many megabytes of tables per second" },
    { "compare", "--timeout SECONDS",
      "the limit for reading one row, and for one wait for replay; default 60" },
    { "compare", "-U, --username NAME", "log in as this role instead of the configured superuser" },
    { "query compare", "--password", "ask for the password" },
    { "compare", "--accept owners",
      "read every table with the login's privileges, which the functions of the tables' owners then get too" },
    { "compare", "-q, --quiet", "print no progress" },

    { "drill", "--uri-file FILE",
      "its first line that is not empty is a URI or a libpq connection string; - is standard input" },
    { "drill", "--switchover", "request one ordinary switchover after two seconds" },
    { "drill", "--duration SECONDS", "write for this long, at most 3600; default 60" },
    { "drill", "--max-gap SECONDS", "fail if writes stop for longer, such as 1.5" },
    { "compare drill upgrade", "-f, --format FORMAT", "pretty (default) or json" },

    { "operations", "--wait", "wait until the operation has ended" },
    { "rollout", "--wait", "wait until the rollout is complete" },
    { "operations rollout", "--timeout SECONDS", "the limit for --wait" },

    { "switchover", "--leader, --primary NAME", "fail unless this member is the leader" },
    { "switchover", "--candidate NAME", "the standby to promote" },
    { "failover", "--candidate NAME", "the standby to promote; commits that it lacks are lost" },
    { "switchover restart", "--scheduled TIME",
      "now, or a time such as 2030-10-01T14:30, which is local unless it has a zone" },
    { "switchover", "--accept-loss", "give up a logical slot of which the candidate has no copy" },
    { "switchover", "--accept-delay",
      "go on although writes must wait for a long replay on the candidate" },

    { "restart reload reinit flush", "-r, --role ROLE",
      "only members with this role: leader, primary, standby-leader, replica or any" },
    { "restart", "--any", "restart only the first of the selected members" },
    { "restart", "--pending", "restart only members with a pending restart" },
    { "restart", "--pg-version VERSION",
      "restart only members that run an older version of PostgreSQL" },
    { "restart", "--timeout SECONDS", "how long the primary may take to start before a failover" },
    { "reinit", "--from-leader",
      "clone from the leader with pg_basebackup, ignoring clonefrom and other replica methods" },
    { "reinit", "--wait", "wait until the clone is complete" },

    { "backup", "--type full|diff|incr", "the type of the backup" },

    { "restore", "--time TIME", "stop after the last commit at or before that time" },
    { "restore", "--lsn LSN", "stop after the WAL record at that position" },
    { "restore", "--name POINT", "stop at the first restore point of that name after the backup" },
    { "restore", "--latest", "replay the whole archive" },
    { "restore", "--exclusive", "stop just before the time or LSN" },
    { "restore", "--backup LABEL",
      "begin with this backup; without another target, stop at its end" },
    { "restore", "--timeline N", "recover along this timeline" },
    { "restore", "--check", "only show what would be restored, and any obstacle" },
    { "restore", "--accept LIST",
      "consent to what a refusal names: slots, space, growth, unarchived or predecessor" },
    { "restore", "-m, --member NAME", "the member that restores while there is no leader" },
    { "restore", "--cancel", "end a restore that is not committed yet" },
    { "restore", "--undo",
      "return to the data from before the first try, and discard every commit since" },
    { "restore", "--finish",
      "keep the present data, delete the kept directories and let backups expire again" },

    { "upgrade", "--to MAJOR", "the new major version of PostgreSQL" },
    { "upgrade", "--check", "only rehearse the upgrade" },
    { "upgrade", "--cluster-only",
      "with --check: skip the rehearsal, and only ask the leader about the members" },
    { "upgrade", "--accept LIST", "consent to what a refusal names: pause, slots or space" },
    { "upgrade", "--hold SECONDS", "the poolers' hold_timeout, if it is not 30" },
    { "backup restore upgrade", "--timeout SECONDS",
      "stop waiting after this time; the operation continues" },

    { "pause resume", "--wait", "wait until every member has applied it" },

    { "demote-cluster", "--host HOST", "the remote primary" },
    { "demote-cluster", "--port PORT", "its port" },
    { "demote-cluster", "--primary-slot-name SLOT", "the replication slot to use there" },
    { "demote-cluster", "--restore-command COMMAND",
      "the command that reads the remote's WAL archive" },
    { "demote-cluster", "--accept-loss", "demote although both sites have used a timeline number" },
    { "promote-cluster", "--accept-loss",
      "promote without waiting for more WAL; this also ends a failover's wait for restore_command" },
    { "demote-cluster promote-cluster relocate", "--timeout SECONDS",
      "how long the command waits; default 600" },
    { "dismiss", "--undo", "wait for that timeline or member again" },

    { "edit-config", "-s, --set KEY=VALUE",
      "set a key, such as ttl=20; the value is YAML, and null removes the key; repeatable" },
    { "edit-config", "-p, --pg NAME=VALUE", "the same for a key under postgresql.parameters" },
    { "edit-config", "--apply FILE",
      "merge a YAML file into the configuration; - is standard input" },
    { "edit-config", "--replace FILE",
      "replace the configuration with a YAML file; - is standard input" },
    { "edit-config", "-q, --quiet", "do not print the difference" },

    { "recover-quorum", "-m, --member NAME",
      "the member to rebuild etcd from, or to join to a quorum that exists" },
    { "failover accept relocate remove", "--dead NAME",
      "an unreachable member whose PostgreSQL is permanently down; repeatable" },
    { "accept", "--revert-upgrade",
      "return to the old major version, and discard every commit since the upgrade" },

    { "list doctor history operations backup remove " PRINT_MEMBERS, "-f, --format FORMAT",
      "pretty (default), tsv, json or yaml" },
    { "show-config", "-f, --format FORMAT", "yaml (default) or json" },
    { "switchover failover restart backup restore upgrade", "--wait",
      "has no effect, because the command always waits unless it is scheduled" },
};
/* clang-format on */

const struct option_use *option_use_at(size_t index)
{
    return index < sizeof(uses) / sizeof(uses[0]) ? &uses[index] : NULL;
}

/* Words are separated by spaces and commas. */
static bool has_word(const char *words, const char *prefix, const char *word)
{
    size_t skipped = strlen(prefix);
    for (const char *at = words; *at != '\0'; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        if (len == skipped + strlen(word) && strncmp(at, prefix, skipped) == 0 &&
            strncmp(at + skipped, word, len - skipped) == 0)
            return true;
        at += len;
    }
    return false;
}

bool option_use_is_of(const struct option_use *use, const char *subcommand)
{
    if (use->subcommands == ALL || subcommand == NULL)
        return use->subcommands == subcommand;
    return has_word(use->subcommands, "", subcommand);
}

bool subcommand_accepts_option(const char *subcommand, const char *option)
{
    for (const struct option_use *use = uses; use < uses + sizeof(uses) / sizeof(uses[0]); use++)
        if ((use->subcommands == ALL || option_use_is_of(use, subcommand)) &&
            has_word(use->spelling, "--", option))
            return true;
    return false;
}
