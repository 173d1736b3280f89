/* Sorts members for `topology`: each standby is listed after its configured upstream. */
#include <string.h>

#include "ctl/ctl.h"

static bool is_leader(const json_t *member)
{
    return strstr(json_string_or_empty(member, "role"), "leader") != NULL;
}

static const char *upstream_of(const json_t *member)
{
    return json_string_or_empty(json_object_get(member, "tags"), "replicatefrom");
}

static bool has_upstream_standby(const json_t *members, const json_t *member)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *other = json_array_get(members, i);
        if (other != member && !is_leader(other) &&
            strcmp(json_string_or_empty(other, "name"), upstream_of(member)) == 0)
            return true;
    }
    return false;
}

/* Appends the member and its downstream standbys. A member with a label is already listed. */
static void append_subtree(json_t *members, json_t *member, int depth, json_t *ordered)
{
    const char *name = json_string_or_empty(member, "name");
    if (json_object_get(member, CTL_TREE_LABEL) != NULL)
        return;
    json_object_set_new(member, CTL_TREE_LABEL,
                        depth == 0 ? json_string(name)
                                   : json_sprintf("%*s+ %s", 2 * (depth - 1), "", name));
    json_array_append(ordered, member);
    for (size_t i = 0; depth > 0 && i < json_array_size(members); i++)
        if (strcmp(upstream_of(json_array_get(members, i)), name) == 0)
            append_subtree(members, json_array_get(members, i), depth + 1, ordered);
}

void ctl_order_as_tree(json_t *members)
{
    auto_json json_t *ordered = json_array();
    size_t i;
    json_t *member;
    json_array_foreach (members, i, member) {
        if (is_leader(member))
            append_subtree(members, member, 0, ordered);
    }
    json_array_foreach (members, i, member) {
        if (!has_upstream_standby(members, member))
            append_subtree(members, member, 1, ordered);
    }
    json_array_foreach (members, i, member) /* members whose tags form a cycle */
        append_subtree(members, member, 1, ordered);
    json_array_clear(members);
    json_array_extend(members, ordered);
}
