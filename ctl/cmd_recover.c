/* recover-quorum (E4): rebuilds etcd after the administrator confirms that the quorum is
 * permanently lost. Queries the members, explains the consequences, asks for confirmation, sends
 * the request to one member and waits until it is a voter. See docs/operate/recovery.md. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/recover.h"
#include "settings/config.h"

enum { REQUEST_TIMEOUT_MS = 30000, FORM_WAIT_MS = 120000 };

/* Counts the members whose sidecar responds and whose etcd has data to restart with. */
static size_t count_reachable_with_etcd_data(const struct recover_survey *survey)
{
    size_t n = 0;
    for (size_t i = 0; i < survey->n; i++)
        n += survey->members[i].rest && survey->members[i].data ? 1 : 0;
    return n;
}

/* Prints whether a surviving member has every acknowledged commit, according to /sync (S1). */
static void explain_commit_safety(const struct recover_survey *survey)
{
    const struct sync_state *sync = &survey->sync;
    if (!survey->sync_known) {
        puts(" Could not read /sync: the surviving members may lack acknowledged commits.");
        return;
    }
    if (!sync_mode_is_active(sync)) {
        puts(" Synchronous mode was off: the most recent commits may be lost.");
        return;
    }
    int voters = 0;
    for (size_t i = 0; i < survey->n; i++) {
        const struct recover_member *peer = &survey->members[i];
        if (!peer->rest || !peer->pgdata || !sync_lists_member(sync, peer->name))
            continue;
        if (sync->quorum == 0 || !names_has(&sync->standbys, peer->name)) {
            printf(
                " %s is listed in /sync: it has every commit acknowledged up to that etcd revision.\n",
                peer->name);
            return;
        }
        voters++;
    }
    if (voters > 0) {
        printf(
            " Quorum commit: %d of the %d voters that a failover needs were found. %s\n", voters,
            sync->quorum + 1,
            voters > sync->quorum
                ? "The one with the most\n WAL has every commit acknowledged up to that etcd revision."
                : "Acknowledged commits\n may be LOST unless more voters or the last leader are started first.");
        return;
    }
    puts(" No member listed in /sync is reachable: acknowledged commits will be LOST unless the\n"
         " member that has them is started first.");
}

static void explain_loss(const struct recover_survey *survey, const struct recover_member *best)
{
    printf("\netcd has lost quorum. %s will start a new etcd cluster%s; the other members will\n"
           "join as learners. etcd updates that %s has not received will be lost.\n",
           best->name, best->data ? " from its own data" : " without data", best->name);
    explain_commit_safety(survey);
    puts("\nContinue only if the other members will NOT return with their old data: they could\n"
         "form a second quorum and cause split brain. Stop or erase them first.\n");
}

static bool confirm_recovery(struct ctl *ctl, const struct recover_member *chosen, bool joins)
{
    if (ctl->args.force)
        return true;
    auto_free char *answer =
        ctl_ask(joins ? "Type the name of the member that will rejoin the etcd cluster"
                      : "Type the name of the member that will start the new etcd cluster",
                "");
    if (strcmp(answer, chosen->name) == 0)
        return true;
    ctl_fail("Aborted");
    return false;
}

static bool request_recovery(struct ctl *ctl, const struct recover_member *chosen, bool joins)
{
    auto_json json_t *body =
        json_pack("{s:s,s:b,s:b}", "member", chosen->name, "join", joins, "force", ctl->args.force);
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "POST", chosen->api_url, REST_ETCD_RECOVER, body, REQUEST_TIMEOUT_MS);
    bool good = answer.code == ERR_OK && (answer.status == 200 || answer.status == 202);
    if (good)
        printf("%s: %s\n", chosen->name, answer.body);
    else if (answer.code != ERR_OK)
        ctl_fail("%s: %s", answer.url, answer.error);
    else
        ctl_fail("%s refused: %d, %s", chosen->name, answer.status, answer.body);
    return good;
}

static void print_changed_status(const json_t *body, struct text *last)
{
    const char *status_message = json_string_or_empty(body, "says");
    if (strcmp(status_message, text_str(last)) != 0)
        printf("  %s\n", status_message);
    text_clear(last);
    text_add(last, status_message);
}

/* The data is not given up automatically: etcd may have exited for another reason, or another
 * member may have a sound copy. */
static int fail_for_unusable_data(const struct ctl *ctl, const struct recover_member *chosen)
{
    printf(
        "\nIf the log shows a cause such as a full disk, correct it and run this command again.\n"
        "If it shows damaged data, select another member with --member. If all are damaged,\n"
        "start an empty etcd cluster; that loses /sync but no PostgreSQL data. Run this on %s,\n"
        "in its pgvigil.etcd.data_dir (on this node, that is %s):\n\n"
        "    mv member member.damaged\n"
        "    pgvigilctl recover-quorum --force --member %s\n\n"
        "Then run \"pgvigilctl accept MEMBER\" for each data member, the newest data first.\n",
        chosen->name, ctl->config->managed.data_dir, chosen->name);
    return ctl_fail("etcd does not start with the data of %s; its log has the cause", chosen->name);
}

static int wait_for_quorum(struct ctl *ctl, const struct recover_member *chosen, bool joins)
{
    auto_free char *url = ctl_url_with_path(chosen->api_url, REST_ETCD);
    auto_text struct text last = text_new(LIMIT_LOG_LINE);
    struct mono until = mono_add(clock_mono(), FORM_WAIT_MS);
    do {
        loop_run_for(ctl->loop, 1000);
        auto_json json_t *body = ctl_get_json(ctl, url, NULL, 3000);
        if (body == NULL)
            continue;
        print_changed_status(body, &last);
        if (!joins && json_true_at(body, "rebuild_failed"))
            return fail_for_unusable_data(ctl, chosen);
        if (recover_is_voter(body, joins ? chosen : NULL)) {
            printf(joins ? "Success: %s has rejoined as a voting member.\n"
                         : "Success: %s has formed a quorum. Erased members join it when they "
                           "start.\n",
                   chosen->name);
            return CTL_OK;
        }
    } while (mono_before(clock_mono(), until));
    return ctl_fail("%s is still not a voting member after %d s; check its log and GET %s",
                    chosen->name, FORM_WAIT_MS / 1000, url);
}

/* Returns the member that must discard its etcd data and join the existing quorum. Returns NULL if
 * there is none; `ret_status` is then the exit status. */
static const struct recover_member *choose_member_to_rejoin(const struct recover_survey *survey,
                                                            const struct recover_member *named,
                                                            int *ret_status)
{
    const struct recover_member *leading = recover_find_member_in_quorum(survey);
    const struct recover_member *second = recover_find_member_in_second_quorum(survey);
    if (second != NULL && named == NULL) {
        ctl_fail(
            "There are TWO quorums: %s and %s report different etcd leaders. Use --member to select the member that discards its etcd data and joins the other quorum",
            second->name, leading->name);
        return NULL;
    }
    if (second == NULL && (named == NULL || (named->etcd && named->leader != 0))) {
        printf("\nThere is a quorum (%s sees a leader): nothing to recover.\n", leading->name);
        *ret_status = CTL_OK;
        return NULL;
    }
    printf("\nThere is %s quorum without %s. It will discard its etcd data and\n"
           "rejoin the other members.\n\n",
           second != NULL ? "another" : "a", named->name);
    return named;
}

/* Returns the member to send the request to. Returns NULL if no recovery is needed or possible;
 * `ret_status` is then the exit status. */
static const struct recover_member *choose_member(struct ctl *ctl,
                                                  const struct recover_survey *survey,
                                                  int *ret_status)
{
    const char *requested_name = ctl->args.member;
    const struct recover_member *named =
        requested_name != NULL ? recover_find_member(survey, requested_name) : NULL;
    *ret_status = CTL_FAILED;
    if (requested_name != NULL && (named == NULL || !named->rest)) {
        ctl_fail(named == NULL ? "%s is not a configured member"
                               : "the sidecar of %s does not answer",
                 requested_name);
        return NULL;
    }
    if (recover_find_member_in_quorum(survey) != NULL)
        return choose_member_to_rejoin(survey, named, ret_status);
    const struct recover_member *best = recover_best_member(survey);
    if (best == NULL) {
        ctl_fail("no reachable member has etcd or PostgreSQL data; start the members first");
        return NULL;
    }
    if (survey->n == 1 && best->data && !ctl->args.force) {
        ctl_fail(
            "only %s is configured. If the cluster has had other members, they may have later commits: restore the former pgvigil.etcd.members (Helm: singleInstance=false), and start them. Otherwise check its log, or use --force to rebuild etcd",
            best->name);
        return NULL;
    }
    if (count_reachable_with_etcd_data(survey) > survey->n / 2 && !ctl->args.force) {
        ctl_fail(
            "%zu of %zu members are reachable and have etcd data. Quorum returns automatically once their etcd processes can connect; check their logs, or use --force to rebuild etcd anyway",
            count_reachable_with_etcd_data(survey), survey->n);
        return NULL;
    }
    if (named != NULL && named != best)
        printf("\nNote: %s has newer data than %s.\n", best->name, named->name);
    explain_loss(survey, named != NULL ? named : best);
    return named != NULL ? named : best;
}

int ctl_cmd_recover_quorum(struct ctl *ctl)
{
    struct recover_survey survey;
    int status;
    if (ctl->config == NULL || ctl->config->managed.name == NULL || ctl->etcd == NULL)
        return ctl_fail("recover-quorum needs -c with a node's configuration whose etcd is managed "
                        "(pgvigil.etcd)");
    recover_survey(ctl, &survey);
    recover_print_members(&survey);
    const struct recover_member *chosen = choose_member(ctl, &survey, &status);
    if (chosen == NULL)
        return status;
    bool joins = recover_find_member_in_quorum(&survey) != NULL;
    if (!confirm_recovery(ctl, chosen, joins) || !request_recovery(ctl, chosen, joins))
        return CTL_FAILED;
    return wait_for_quorum(ctl, chosen, joins);
}
