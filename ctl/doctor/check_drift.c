/* Differences between the members' local files. The alarm for them waits for an hour. */
#include "cluster/drift_json.h"
#include "ctl/doctor/check.h"

void check_add_drift(struct check *check)
{
    static const char *const remedies[DRIFT_KINDS] = {
        [DRIFT_BACKUP] =
            "Set up backups on every data member, or on none; see docs/runbook.md#members-differ.",
        [DRIFT_POOLER] = "Give every data member the section pooler, or none, and reload.",
        [DRIFT_PASSWORD] = "Give every member and the witness the present REST password.",
    };
    struct drift_sides sides[DRIFT_KINDS] = { 0 };
    char text[DRIFT_TEXT_MAX];
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        const json_t *accepts = json_object_get(member, "accepts_password");
        drift_add_sections(sides, name_of(member), json_at_path(member, "status.details.sections"));
        if (json_is_boolean(accepts))
            drift_add(&sides[DRIFT_PASSWORD], name_of(member), json_is_true(accepts));
    }
    for (int kind = 0; kind < DRIFT_KINDS; kind++)
        if (drift_exists(&sides[kind]))
            check_add_finding(
                check, (struct finding){ LEVEL_WARNING, "members-differ", NULL, remedies[kind] },
                "%s", drift_describe((enum drift_kind)kind, &sides[kind], text));
}
