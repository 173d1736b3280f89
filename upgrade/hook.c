#include "upgrade/hook.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "cluster/tested.h"
#include "pgbackrest/version.h"
#include "json/json.h"

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL ? value : "";
}

struct hook hook_read(void)
{
    const char *wanted = variable("HOOK_WANTED"), *cluster = variable("HOOK_CLUSTER");
    if (wanted[0] == '\0')
        return (struct hook){ .active = false };
    return (struct hook){ .active = true,
                          .unchanged = text_equal(wanted, variable("HOOK_INSTALLED")),
                          .upgrades = text_starts_with(wanted, "upgrade "),
                          .cluster = json_parse_or_null(cluster, strlen(cluster)) };
}

void hook_done(struct hook *hook)
{
    json_decref(hook->cluster);
}

bool hook_prepare_password(void)
{
    auto_text struct text password = text_new(LIMIT_FILE);
    for (const char *at = variable("PGPASSWORD"); *at != '\0'; at++)
        if (*at != '\r' && *at != '\n')
            text_add_bytes(&password, at, 1);
    (void)setenv("PGPASSWORD", text_str(&password), 1);
    return password.len > 0;
}

bool hook_allows_unrehearsed(const struct hook *hook)
{
    return hook->unchanged || json_true_at(hook->cluster, "upgraded");
}

void hook_check_pgbackrest(const struct hook *hook, int major, struct findings *findings)
{
    struct err err;
    if (hook->active &&
        pgbackrest_check_version(variable("HOOK_PGBACKREST"), major, &err) != ERR_OK)
        findings_note(findings, "obstacle", "%s; " PGBACKREST_REMEDY ".", err.text);
}

void hook_add_obstacles(const struct hook *hook, struct findings *findings)
{
    const char *old = variable("HOOK_OLD_SYSTEM"), *new = variable("HOOK_NEW_SYSTEM");
    if (!hook->active)
        return;
    if (!text_equal(old, new))
        findings_note(
            findings, "obstacle",
            "The old image is based on %s and the new one on %s. Another C library can change "
            "the sort order and corrupt indexes; use a new image based on %s.",
            old, new, old);
    /* These values may remove the obstacle, and the controller asks again after the rollout. */
    if (hook->unchanged && hook->upgrades)
        return;
    if (hook->cluster == NULL)
        findings_note(findings, "obstacle",
                      "The leader could not be asked; see the log of the container members.");
    else if (json_string_at(hook->cluster, "obstacle") != NULL)
        findings_note(findings, "obstacle", "%s", json_string_at(hook->cluster, "obstacle"));
}
