#include "backup/retention.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/text.h"
#include "json/json.h"

/* Appends the help of the options that begin with `prefix`, without its layout. */
static void add_options(struct text *to, const char *help, const char *prefix)
{
    bool wanted = false;
    for (const char *at = help; *at != '\0'; at++) {
        if (text_starts_with(at, "\n  --") || text_starts_with(at, "\n\n"))
            wanted = text_starts_with(at + strspn(at, "\n "), prefix);
        if (wanted && *at != ' ' && *at != '\n')
            text_add_bytes(to, at, 1);
    }
}

bool retention_is_automatic(const char *backup_help)
{
    auto_text struct text automatic = text_new(LIMIT_FILE);
    add_options(&automatic, backup_help, "--expire-auto");
    return strstr(text_str(&automatic), "current=false") == NULL &&
           strstr(text_str(&automatic), "current=n") == NULL;
}

bool retention_is_same(const char *backup_help, const char *expire_help)
{
    auto_text struct text of_backup = text_new(LIMIT_FILE), of_expire = text_new(LIMIT_FILE);
    add_options(&of_backup, backup_help, "--repo-retention-");
    add_options(&of_expire, expire_help, "--repo-retention-");
    return of_backup.len > 0 && strstr(text_str(&of_backup), "<multi>") == NULL &&
           text_equal(text_str(&of_backup), text_str(&of_expire));
}

/* The help has "current: 2" if all repositories agree, and otherwise
 * "current:" and lines such as "  repo1: 2". */
struct text retention_current_value(const char *help, int repo)
{
    auto_text struct text own = text_newf(LIMIT_NAME, "\n  repo%d: ", repo);
    struct text value = text_new(LIMIT_FILE);
    const char *at = strstr(help, "\ncurrent:");
    while (at != NULL && (text_starts_with(at, "\ncurrent:") || text_starts_with(at, "\n  "))) {
        if (text_starts_with(at, "\ncurrent: ") || text_starts_with(at, text_str(&own))) {
            at += strcspn(at, ":") + strlen(": ");
            text_add_bytes(&value, at, strcspn(at, "\n"));
            break;
        }
        at = strchr(at + 1, '\n');
    }
    return value;
}

void retention_add_argument(struct command_line *expire, const char *option, int repo,
                            const char *backup_help, const char *expire_help)
{
    auto_text struct text wanted = retention_current_value(backup_help, repo);
    auto_text struct text present = retention_current_value(expire_help, repo);
    if (text_equal(text_str(&wanted), text_str(&present)))
        return;
    if (wanted.len > 0)
        command_add(expire, "--repo%d-%s=%s", repo, option, text_str(&wanted));
    else
        command_add(expire, "--reset-repo%d-%s", repo, option);
}

void retention_note_overdue(json_t *overdue, const char *line)
{
    static const char removal[] = ": remove expired backup ";
    const char *at = strstr(line, removal);
    if (at != NULL)
        json_object_set_new(overdue, at + strlen(removal), json_true());
    else if (strstr(line, " remove archive") != NULL)
        json_object_set_new(overdue, "wal", json_true());
}

/* Labels sort by time, and begin with that of their full backup. */
static bool is_removed(const json_t *overdue, const char *spared, const char *label)
{
    return json_true_at(overdue, label) &&
           (strncmp(label, spared, strcspn(spared, "_")) != 0 || strcmp(label, spared) > 0);
}

struct partial_expiry retention_spare(const struct stanza *stanza, const json_t *overdue,
                                      const char *spared)
{
    struct partial_expiry plan = { .sets = json_array() };
    bool expires_wal = json_true_at(overdue, "wal"), precedes_retention = false;
    const json_t *backup;
    int retained = 0;
    size_t i;
    json_array_foreach (stanza->backups, i, backup) {
        const char *label = json_string_or_empty(backup, "label");
        if (json_int_at_path(backup, "database.repo-key") != stanza->first_repo)
            continue;
        retained += strchr(label, '_') == NULL && !json_true_at(overdue, label);
        precedes_retention |= retained == 0 && text_equal(label, spared);
        if (is_removed(overdue, spared, label) &&
            !is_removed(overdue, spared, json_string_or_empty(backup, "prior")))
            json_array_append_new(plan.sets, json_string(label));
    }
    plan.wal_of_fulls = expires_wal && retained > 0 ? retained : RETENTION_MAX;
    plan.cuts_wal = expires_wal && precedes_retention && json_array_size(plan.sets) > 0;
    return plan;
}
