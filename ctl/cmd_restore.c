/* "restore" takes the cluster back in time. The leader checks the target and does the work; this
 * explains the consequences, asks for consent and waits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/upgrade_request.h"
#include "json/json.h"

static bool check_arguments(const struct ctl_args *args)
{
    int modes = (args->time != NULL) + (args->lsn != NULL) + (args->name != NULL) + args->latest +
                args->cancel + args->finish + args->undo;
    bool refined = args->exclusive || args->timeline != NULL || args->backup != NULL;
    bool qualified = refined || args->check || args->accept != NULL;
    char *end = NULL;
    if (modes > 1 || (modes == 0 && args->backup == NULL))
        ctl_fail(
            "restore requires exactly one of --time, --lsn, --name, --latest, --undo, --cancel and --finish, or only --backup");
    else if (((args->cancel || args->finish) && qualified) || (args->undo && refined))
        ctl_fail("--undo, --cancel and --finish take none of a target's options");
    else if (args->timeline != NULL && (strtoll(args->timeline, &end, 10) < 1 || *end != '\0'))
        ctl_fail("--timeline: expected a decimal number from 1");
    else
        return ctl_timeout_ms(args, 1) != 0;
    return false;
}

/* Without a leader, any member that may become one can restore. */
static const json_t *choose_member(const struct ctl_args *args, const struct ctl_cluster *cluster)
{
    const json_t *members = json_object_get(cluster->cluster, "members");
    if (args->member != NULL)
        return ctl_cluster_member(cluster, args->member);
    if (ctl_cluster_leader(cluster) != NULL)
        return ctl_cluster_leader(cluster);
    for (size_t i = 0; i < json_array_size(members); i++)
        if (!json_true_at_path(json_array_get(members, i), "tags.nofailover"))
            return json_array_get(members, i);
    return json_array_get(members, 0);
}

static int report_refusal(const struct ctl_answer *answer)
{
    if (answer->code != ERR_OK)
        return ctl_fail("%s: %s; \"pgvigilctl operations\" shows whether a restore is under way",
                        answer->url, answer->error);
    if (answer->status == 404 || answer->status == 501)
        return ctl_fail(
            "this member cannot restore in place; update pgvigil on every member first");
    if (answer->status == 401 || answer->status == 403)
        return ctl_fail("%s (status %d); use a configuration with restapi.authentication",
                        answer->body, answer->status);
    return ctl_fail("refused: %s", answer->body);
}

static void print_expiring_backups(struct ctl *ctl, const json_t *leader)
{
    enum { CALL_MS = 5000 };
    auto_json json_t *status =
        ctl_get_json(ctl, ctl_member_url(leader), REST_PATRONI "?details=1", CALL_MS);
    const json_t *labels = json_at_path(status, "details.backup.tries");
    if (labels == NULL && json_true_at_path(status, "details.backup.restore_unfinished"))
        puts("The leader has not listed the backups of abandoned tries. Any that exist expire.");
    else if (json_array_size(labels) > 0)
        puts("These backups of abandoned tries expire, with those that depend on them:");
    for (size_t i = 0; i < json_array_size(labels); i++)
        printf("  %s\n", json_string_value(json_array_get(labels, i)));
    (void)fflush(stdout);
}

static int cancel_or_finish(struct ctl *ctl, const char *api_url)
{
    auto_json json_t *body = json_pack("{s:b}", ctl->args.cancel ? "cancel" : "finish", true);
    if (ctl->args.finish &&
        !ctl_confirm(
            ctl,
            "This deletes the kept data directories of %s, so that --undo is no longer possible, and backups expire again. Finish?",
            ctl->scope != NULL ? ctl->scope : api_url))
        return ctl_fail("Aborted");
    auto_answer struct ctl_answer answer = ctl_upgrade_ask(ctl, api_url, REST_RESTORE, body);
    if (answer.code != ERR_OK || answer.status != 200)
        return report_refusal(&answer);
    printf("Success: %s\n", answer.body);
    return CTL_OK;
}

/* NULL if a value is not UTF-8. */
static json_t *request_body(const struct ctl_args *args)
{
    auto_free char *words = mem_strdup(args->accept);
    json_t *accept = json_array();
    for (char *rest = words, *word; (word = strsep(&rest, ",")) != NULL;)
        json_array_append_new(accept, json_string(word));
    return json_pack(
        "{s:b,s:s*,s:s*,s:s*,s:b,s:o*,s:s*,s:o,s:o,s:b,s:o*}", "latest", args->latest, "time",
        args->time, "lsn", args->lsn, "name", args->name, "exclusive", args->exclusive, "timeline",
        args->timeline != NULL ? json_integer(strtoll(args->timeline, NULL, 10)) : NULL, "backup",
        args->backup, "accept", accept, "id",
        json_sprintf("restore-%llx", (unsigned long long)clock_wall().ms), "check", true, "undo",
        args->undo ? json_true() : NULL);
}

static void print_losses(const struct ctl_args *args, const json_t *plan)
{
    const char *target = args->time != NULL  ? args->time
                         : args->lsn != NULL ? args->lsn
                                             : args->name;
    char at[CTL_UTC_MAX];
    ctl_format_utc(json_int_at(plan, "last_archived"), at);
    if (json_true_at(plan, "predecessor"))
        printf(
            "The backups are of another cluster, which last archived WAL at %s. It must be permanently lost.\n"
            "Everything in the present database is discarded.\n",
            at);
    else if (target != NULL)
        printf("Every commit after \"%s\" is discarded, in all databases.\n", target);
    else if (!args->latest)
        puts("Every commit after the end of that backup is discarded, in all databases.");
    else
        printf(
            "Every commit that is not in that timeline's archive, last written at %s, is discarded.\n",
            at);
    if (json_int_at(plan, "timeline") != json_int_at(plan, "present_timeline"))
        printf("That includes all commits on the present timeline %lld.\n",
               (long long)json_int_at(plan, "present_timeline"));
    if (args->accept != NULL && strstr(args->accept, "unarchived") != NULL)
        puts(
            "Commits that are not archived remain only in <data_dir>.abandoned and <data_dir>.old-*.");
    puts(
        "Unlogged tables are emptied, logical slots are lost, and subscriptions are disabled.\n"
        "Roles that pgvigil does not manage get back the passwords and rights that they had at the target.\n"
        "Clients are disconnected until the restore ends, and the standbys are cloned afterwards.");
}

static void print_undo_plan(const json_t *member, const json_t *plan)
{
    char at[CTL_UTC_MAX];
    printf("%s would bring back the data directory that it has kept since %s.\n",
           json_string_or_empty(member, "name"),
           ctl_format_utc(json_int_at(plan, "source") / 1000, at));
    if (json_true_at(plan, "standby"))
        printf(
            "Warning: it was a standby then, so the archive may have later commits; \"restore --latest --timeline %lld\" replays those.\n",
            (long long)json_int_at(plan, "timeline"));
    puts(
        "Every commit since then is discarded, in all databases. The present data is kept until --finish.\n"
        "Unlogged tables are emptied, logical slots are lost, and subscriptions are disabled.\n"
        "Clients are disconnected briefly, and the standbys are cloned afterwards.");
    (void)fflush(stdout);
}

static void print_plan(const struct ctl_args *args, const json_t *member, const json_t *plan)
{
    printf(
        "%s would restore backup %s (%lld MB) and replay up to %lld MB of WAL along timeline %lld.\n",
        json_string_or_empty(member, "name"), json_string_or_empty(plan, "backup"),
        (long long)(json_int_at(plan, "size") >> 20),
        (long long)(json_int_at(plan, "wal") >> 20) + 1, (long long)json_int_at(plan, "timeline"));
    if (json_true_at(plan, "damaged"))
        puts("Warning: that backup is damaged; choose an earlier one with --backup.");
    if (args->name != NULL)
        puts(
            "Warning: only the restore itself shows whether the restore point exists, and which backup precedes it. If the name was used several times, recovery stops at the first after that backup.");
    if (json_string_at(plan, "gap") != NULL)
        printf(
            "Warning: the archive lacks WAL file %s. Recovery cannot pass it, so later commits may exist only in the data directory that is kept for --undo.\n",
            json_string_at(plan, "gap"));
    if (json_true_at(plan, "gaps_unchecked"))
        puts("Warning: the archive is too large or too slow to be checked for gaps in full.");
    if (json_true_at(plan, "end_unchecked"))
        puts(
            "Warning: this member cannot tell whether the archive has the last commits of that timeline. Look for them before --finish. For the original data, --undo needs no archive.");
    if (json_true_at(plan, "tight"))
        puts("Warning: if most of that WAL adds data, the restore fails for lack of space.");
    char at[CTL_UTC_MAX];
    if (json_int_at(plan, "unfinished") != 0 && !json_true_at(plan, "predecessor"))
        printf(
            "Warning: the restore of %s is not finished, so this is another try of it. --undo returns to the data from before that time, not to the present data. For a new incident, run \"restore --finish\" first.\n",
            ctl_format_utc(json_int_at(plan, "unfinished") / 1000, at));
    print_losses(args, plan);
    (void)fflush(stdout);
}

/* The answer can take any time, and a promotion meanwhile would make the printed undo wrong. */
static bool plan_still_holds(struct ctl *ctl, const char *api_url, const json_t *body,
                             const json_t *plan)
{
    auto_answer struct ctl_answer answer = ctl_upgrade_ask(ctl, api_url, REST_RESTORE, body);
    auto_json json_t *now = ctl_answer_json(&answer);
    if (now == NULL)
        (void)report_refusal(&answer);
    else if (json_int_at(now, "present_timeline") != json_int_at(plan, "present_timeline"))
        ctl_fail("the cluster's timeline has changed meanwhile; repeat the command");
    else
        return true;
    return false;
}

static bool confirm_name(const struct ctl *ctl, const char *scope)
{
    if (ctl->args.force)
        return true;
    auto_text struct text question =
        text_newf(LIMIT_LOG_LINE, "To restore, type the cluster's name (%s)", scope);
    auto_free char *answer = ctl_ask_required(text_str(&question));
    return text_equal(answer, scope);
}

static void print_next_steps(const struct ctl_args *args, const json_t *plan)
{
    const char *program =
        getenv("KUBERNETES_SERVICE_HOST") != NULL ? "kubectl pgvigil" : "pgvigilctl";
    long long original = json_int_at(plan, "original_timeline");
    long long present = json_int_at(plan, "present_timeline");
    printf("Afterwards, with the options that select the cluster %s:\n",
           json_string_or_empty(plan, "scope"));
    if (!args->undo && !json_true_at(plan, "predecessor"))
        printf("  To return to the original data: %s restore --undo\n"
               "  The same from the archive: %s restore --latest --timeline %lld\n",
               program, program, original != 0 ? original : present);
    if (original != 0 && !json_true_at(plan, "predecessor"))
        printf("  To return to the previous try: %s restore --latest --timeline %lld\n", program,
               present);
    printf("  When the data is right: %s restore --finish\n", program);
    (void)fflush(stdout);
}

static int restore_and_wait(struct ctl *ctl, const struct ctl_cluster *cluster, const char *api_url,
                            json_t *body, const json_t *plan)
{
    struct operation operation;
    json_object_del(body, "check");
    auto_answer struct ctl_answer answer = ctl_upgrade_ask(ctl, api_url, REST_RESTORE, body);
    if (!ctl_operation_from_answer(&answer, &operation))
        return report_refusal(&answer);
    puts(
        "The restore goes on if you interrupt this command. Until it is committed, \"restore --cancel\" ends it.");
    print_next_steps(&ctl->args, plan);
    int status = ctl_upgrade_wait(ctl, cluster, api_url, &operation, NULL);
    if (status != CTL_OK)
        return status;
    if (ctl_take_backup(ctl, "full", operation.requested_at.ms / 1000) != CTL_OK)
        fputs(
            "Warning: the restore is complete, but has no full backup yet; run \"pgvigilctl backup\".\n",
            stderr);
    return CTL_OK;
}

int ctl_cmd_restore(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!check_arguments(&ctl->args))
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *member = choose_member(&ctl->args, &cluster);
    if (member == NULL)
        return ctl_fail("no such data member is running; see \"pgvigilctl list\"");
    if (ctl->args.finish && ctl_cluster_leader(&cluster) != NULL)
        print_expiring_backups(ctl, ctl_cluster_leader(&cluster));
    if (ctl->args.cancel || ctl->args.finish)
        return cancel_or_finish(ctl, ctl_member_url(member));
    /* A leader whose server is down would report only that. */
    if (cluster.pause)
        return ctl_fail("the cluster is paused; run \"pgvigilctl resume\"");
    auto_json json_t *body = request_body(&ctl->args);
    if (body == NULL)
        return ctl_fail("the target is not valid UTF-8");
    auto_answer struct ctl_answer answer =
        ctl_upgrade_ask(ctl, ctl_member_url(member), REST_RESTORE, body);
    auto_json json_t *plan = ctl_answer_json(&answer);
    if (plan == NULL)
        return report_refusal(&answer);
    if (ctl->args.undo)
        print_undo_plan(member, plan);
    else
        print_plan(&ctl->args, member, plan);
    if (ctl->args.check) {
        puts("Success: the check found no obstacle");
        return CTL_OK;
    }
    if (!confirm_name(ctl, json_string_or_empty(plan, "scope")))
        return ctl_fail("Aborted restore: that is not the cluster's name");
    if (!ctl->args.force && !plan_still_holds(ctl, ctl_member_url(member), body, plan))
        return CTL_FAILED;
    return restore_and_wait(ctl, &cluster, ctl_member_url(member), body, plan);
}
