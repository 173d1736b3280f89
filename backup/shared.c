#include "backup/shared.h"

#include "base/log.h"
#include "json/json.h"

enum { UNREADABLE_S = 120 };

bool shared_has_new_backup(const struct agent *agent)
{
    const json_t *label = json_object_get(agent->instructions, "primary_backup");
    return label != NULL && !json_equal(label, json_object_get(agent->status, "primary_backup"));
}

static bool catalog_has(const struct agent *agent, const json_t *label)
{
    const json_t *backup;
    size_t i;
    json_array_foreach (json_at_path(agent->status, "catalog.backups"), i, backup)
        if (json_equal(json_object_get(backup, "label"), label))
            return true;
    return false;
}

void shared_accept(struct agent *agent)
{
    json_object_del(agent->status, "primary_backup");
    json_object_del(agent->status, "missing_backup");
}

/* A read that fails shows nothing about the repository, unless reads keep failing. */
static bool is_brief_failure(struct agent *agent, enum err_code code)
{
    if (code == ERR_OK || code == ERR_NOT_FOUND || code == ERR_CONFLICT) {
        json_object_del(agent->status, "unreadable_since");
        return false;
    }
    int64_t now_s = agent_now_s(), since_s = json_int_at(agent->status, "unreadable_since");
    if (since_s == 0 || since_s > now_s)
        since_s = now_s;
    json_object_set_new(agent->status, "unreadable_since", json_integer(since_s));
    return now_s - since_s < UNREADABLE_S;
}

void shared_update(struct agent *agent, enum err_code code, const struct err *err)
{
    bool primary = json_true_at_path(agent->instructions, "role.primary");
    if (shared_has_new_backup(agent))
        json_object_set(agent->status, "primary_backup",
                        json_object_get(agent->instructions, "primary_backup"));
    json_t *label = json_object_get(agent->status, "primary_backup");
    if (is_brief_failure(agent, code) || label == NULL || (primary && code != ERR_OK))
        return;
    bool seen = code == ERR_OK && catalog_has(agent, label);
    if (primary && (seen || json_true_at(agent->instructions, "shared"))) {
        shared_accept(agent);
    } else if (seen) {
        json_object_del(agent->status, "missing_backup");
    } else {
        if (primary && !json_true_at_path(agent->status, "missing_backup.successor"))
            log_warn("backup: this member's repository lacks backup %s of the previous primary",
                     json_string_value(label));
        json_object_set_new(agent->status, "missing_backup",
                            json_pack("{s:O,s:b,s:s*}", "label", label, "successor", primary,
                                      "error", code != ERR_OK ? err->text : NULL));
    }
}
