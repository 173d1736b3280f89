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

static json_t *rest_of_line(const char *at)
{
    at += strspn(at, ": ");
    return json_stringn(at, strcspn(at, "\n"));
}

/* Maps "repo1" and so on to the option's values. The help has either "current: 2", or "current:"
 * and then lines such as "  repo1: 2". */
static json_t *current_values(const char *help, int repo)
{
    json_t *values = json_object();
    const char *at = strstr(help, "\ncurrent:");
    if (at == NULL)
        return values;
    at += strlen("\ncurrent:");
    if (*at == ' ') {
        auto_text struct text name = text_newf(LIMIT_NAME, "repo%d", repo);
        json_object_set_new(values, text_str(&name), rest_of_line(at));
    }
    for (; text_starts_with(at, "\n  repo"); at += strcspn(at, "\n")) {
        at += strlen("\n  ");
        int length = (int)strcspn(at, ":\n");
        auto_text struct text name = text_newf(LIMIT_NAME, "%.*s", length, at);
        json_object_set_new(values, text_str(&name), rest_of_line(at + length));
    }
    return values;
}

void retention_add_arguments(json_t *arguments, const char *option, int repo,
                             const char *backup_help, const char *expire_help)
{
    auto_json json_t *wanted = current_values(backup_help, repo);
    auto_json json_t *present = current_values(expire_help, repo);
    const char *name;
    json_t *value;
    json_object_foreach (wanted, name, value)
        if (!json_equal(value, json_object_get(present, name)))
            json_array_append_new(
                arguments, json_sprintf("--%s-%s=%s", name, option, json_string_value(value)));
    json_object_foreach (present, name, value)
        if (json_object_get(wanted, name) == NULL)
            json_array_append_new(arguments, json_sprintf("--reset-%s-%s", name, option));
}
