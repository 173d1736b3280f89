#include "backup/retention.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/text.h"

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

/* Empty if the option is not set. The help has "current: 2" if all repositories agree, and otherwise
 * "current:" and lines such as "  repo1: 2". */
static struct text current_value(const char *help, int repo)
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
    auto_text struct text wanted = current_value(backup_help, repo);
    auto_text struct text present = current_value(expire_help, repo);
    if (text_equal(text_str(&wanted), text_str(&present)))
        return;
    if (wanted.len > 0)
        command_add(expire, "--repo%d-%s=%s", repo, option, text_str(&wanted));
    else
        command_add(expire, "--reset-repo%d-%s", repo, option);
}

/* Backups that stay are named only at the level DETAIL. A label is a prefix of its dependents'. */
bool retention_line_removes(const char *line, const char *label)
{
    for (const char *at = strstr(line, "INFO: "); at != NULL && *at != '\0'; at++)
        if (text_starts_with(at, label) && at[strlen(label)] != '_')
            return true;
    return false;
}
