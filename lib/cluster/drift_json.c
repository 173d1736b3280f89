#include "cluster/drift_json.h"

json_t *drift_sections_to_json(bool backup, bool pooler)
{
    return json_pack("{s:b,s:b}", drift_section_name(DRIFT_BACKUP), backup,
                     drift_section_name(DRIFT_POOLER), pooler);
}

void drift_add_sections(struct drift_sides sides[DRIFT_KINDS], const char *member,
                        const json_t *sections)
{
    for (int kind = 0; kind < DRIFT_SECTIONS; kind++) {
        const json_t *has = json_object_get(sections, drift_section_name((enum drift_kind)kind));
        if (json_is_boolean(has))
            drift_add(&sides[kind], member, json_is_true(has)); /* coverage: it is not NULL */
    }
}
