#include "guard/env_merge.h"

#include <stdio.h>

#include "base/env_filter.h"

/* Returns the entry with the same name among the first `n`, or else appends a new one. */
static char **find_or_add_entry(struct env_merge *merge, size_t n, const char *variable)
{
    for (size_t i = 0; i < n; i++)
        if (env_same_name(variable, merge->item[i]))
            return &merge->item[i];
    merge->item[merge->n] = NULL;
    return &merge->item[merge->n++];
}

/* Merges the guard's PATH into the requested one. The first requested directory contains
 * PostgreSQL's programs and stays first. */
static bool merge_path(struct env_merge *merge, char *own)
{
    char **path = find_or_add_entry(merge, merge->n, own);
    const char *directories = own + strlen("PATH=");
    if (*path == NULL)
        *path = own;
    if (*path == own || *path == merge->path || directories[0] == 0)
        return true;
    int first = (int)strcspn(*path, ":");
    if (snprintf(merge->path, ENV_PATH_MAX, "%.*s:%s%s", first, *path, directories,
                 *path + first) >= ENV_PATH_MAX)
        return false;
    *path = merge->path;
    return true;
}

static bool add_inherited_variables(struct env_merge *merge, char *const *own, bool tool)
{
    size_t defaults = merge->n;
    bool fits = true;
    for (; *own != NULL && merge->n < ENV_INHERITED_MAX; own++) {
        if (env_same_name("PATH=", *own))
            fits = merge_path(merge, *own);
        else if (env_is_inherited(*own, tool))
            *find_or_add_entry(merge, defaults, *own) = *own;
    }
    return fits && *own == NULL;
}

bool env_merge(char *const *requested, char *const *own, struct env_merge *ret_merge)
{
    bool fits = true;
    ret_merge->n = 0;
    for (; *requested != NULL; requested++) {
        bool tool = strcmp(*requested, ENV_INHERIT_TOOL) == 0;
        if (tool || strcmp(*requested, ENV_INHERIT_SERVER) == 0)
            fits = add_inherited_variables(ret_merge, own, tool);
        else
            *find_or_add_entry(ret_merge, ret_merge->n, *requested) = *requested;
    }
    ret_merge->item[ret_merge->n] = NULL;
    return fits;
}
