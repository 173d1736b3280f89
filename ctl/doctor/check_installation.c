/* What replication does not copy, and a successor needs: files, locales, some settings and pg_hba. */
#include "ctl/doctor/check.h"

/* Returns NULL if the member has not sent one. Members of earlier releases have no such route, and
 * doctor also works without a login. */
static const json_t *installation_of(struct check *check, const json_t *member)
{
    const json_t *installation = json_object_get(member, "installation");
    int64_t code = json_int_at(installation, "code");
    if (!check_require_running(check, member))
        return NULL;
    if (json_object_get(installation, "error") == NULL)
        return installation;
    const char *why = code == 404                  ? "it runs an earlier release"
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

static void compare_standby(struct check *check, const json_t *member, const json_t *primary,
                            const json_t *standby)
{
    const char *key;
    json_t *item;
    size_t i;
    json_array_foreach (json_object_get(standby, "lacks"), i, item)
        if (json_is_string(item) && !contains(json_object_get(primary, "lacks"), item))
            check_add_finding(
                check,
                (struct finding){
                    LEVEL_WARNING, "not-installed", name_of(member),
                    "Install the primary's packages and locales on every member, or use one image, before the next failover." },
                "%s lacks %s, so queries that work now would fail after its promotion",
                name_of(member), json_string_value(item));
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

void check_installation(struct check *check)
{
    if (check_require_primary_details(check) == NULL)
        return;
    const json_t *primary = installation_of(check, check->primary), *member;
    size_t i;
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
