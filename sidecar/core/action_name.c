/* Separate from decide.c, so that the rules can name an action without calling back into it. */
#include "sidecar/core/decide.h"

#define ACTION_NAME(name, text) [ACT_##name] = (text),
static const char *const action_names[] = { ACTIONS(ACTION_NAME) };
static_assert(sizeof(action_names) / sizeof(action_names[0]) == ACT_MAX, "a name for each action");

const char *action_name(enum action action)
{
    return action_names[action];
}
