/* What replication does not copy, and a successor needs: files, locales, some settings and pg_hba. */
#include <string.h>

#include "cluster/installation.h"
#include "ctl/doctor/check.h"

/* Returns NULL if the member has not sent one. Patroni has no such route, and
 * doctor also works without a login. */
static const json_t *installation_of(struct check *check, const json_t *member)
{
    const json_t *installation = json_object_get(member, "installation");
    int64_t code = json_int_at(installation, "code");
    if (!check_require_running(check, member))
        return NULL;
    if (json_object_get(installation, "error") == NULL)
        return installation;
    const char *why = code == 404                  ? "it does not run this release"
                      : code == 401 || code == 403 ? "it needs the REST API's login"
                                                   : json_string_or_empty(installation, "error");
    if (code == 0 || code >= 500)
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "not-checked", name_of(member),
                                            "Run doctor again, and see the member's log." },
                          "the installation of %s was not read: %s", name_of(member), why);
    else if (check->summary.len == 0)
        text_addf(&check->summary, "%s was not compared: %s", name_of(member), why);
    return NULL;
}

static bool contains(const json_t *array, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (json_equal(json_array_get(array, i), value))
            return true;
    return false;
}

/* What the primary lacks too is no difference, but an unread database may hide one. */
static void report_lack(struct check *check, const json_t *member, const char *what, bool on_both)
{
    if (!on_both)
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "not-installed", name_of(member),
                "Install the primary's packages and locales on every member, or use one image, before the next failover." },
            "%s lacks %s, so queries that work now would fail after its promotion", name_of(member),
            what);
    else if (text_starts_with(what, INSTALLATION_LACKS_DATABASE))
        check_add_finding(
            check,
            (struct finding){
                LEVEL_UNKNOWN, "not-checked", name_of(member),
                "Check that pg_hba admits pgvigil's superuser to that database, and see the server log." },
            "the database %s could not be read on %s or on the primary",
            what + strlen(INSTALLATION_LACKS_DATABASE), name_of(member));
}

static void compare_standby(struct check *check, const json_t *member, const json_t *primary,
                            const json_t *standby)
{
    const char *key;
    json_t *item;
    size_t i;
    json_array_foreach (json_object_get(standby, "lacks"), i, item)
        if (json_is_string(item))
            report_lack(check, member, json_string_value(item),
                        contains(json_object_get(primary, "lacks"), item));
    json_object_foreach (json_object_get(primary, "has"), key, item)
        if (json_is_string(item) && json_object_get(json_object_get(standby, "has"), key) == NULL)
            check_add_finding(
                check,
                (struct finding){
                    LEVEL_WARNING, "not-configured", name_of(member),
                    "Move it from the primary's own files to the cluster's settings, and restart the member if that is pending." },
                "%s lacks %s, so that would be lost with its promotion", name_of(member),
                json_string_value(item));
}

static void report_unlogged(struct check *check, const json_t *tables)
{
    size_t i;
    const json_t *table;
    json_array_foreach (tables, i, table)
        if (json_is_string(table))
            check_add_finding(
                check,
                (struct finding){ LEVEL_WARNING, "unlogged-table", NULL,
                                  "Run ALTER TABLE ... SET LOGGED. If its rows may be lost, run "
                                  "COMMENT ON TABLE ... IS '" INSTALLATION_DISPOSABLE "'." },
                "the unlogged table %s has rows, which every switchover, rollout or failover removes",
                json_string_value(table));
}

void check_installation(struct check *check)
{
    check_add_trust_lines(check);
    if (check_require_primary_details(check) == NULL)
        return;
    const json_t *primary = installation_of(check, check->primary), *member;
    size_t i;
    report_unlogged(check, json_object_get(primary, "unlogged"));
    json_array_foreach (check->members, i, member) {
        if (primary == NULL || member == check->primary || json_true_at(member, "witness") ||
            json_true_at_path(member, "status.tags.nofailover"))
            continue;
        const json_t *standby = installation_of(check, member);
        if (standby != NULL)
            compare_standby(check, member, primary, standby);
    }
    if (check->summary.len > 0)
        check_skip(check, "");
    else
        text_add(&check->summary,
                 "no standby lacks a file, locale or setting that the primary uses");
}
