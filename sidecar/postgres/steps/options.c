#include "sidecar/postgres/steps/options.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

/* Appends an argument. One that is truncated or dropped here leaves the command above the guard's
 * limits, so tools_run fails and never runs part of a command. */
void arguments_add(struct arguments *arguments, const char *format, ...)
{
    struct text text = text_new(LIMIT_FRAME);
    va_list args;
    if (arguments->n == LIMIT_ARGV)
        return;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    arguments->item[arguments->n++] = text_take(&text);
}

void arguments_done(struct arguments *arguments)
{
    for (size_t i = 0; i < arguments->n; i++)
        free(arguments->item[i]);
    *arguments = (struct arguments){ .n = 0 };
}

/* A failure of `cd` is ignored, because a guard in another container may not have that
 * directory. */
void arguments_add_shell(struct arguments *arguments, const char *command, const char *name)
{
    char directory[LIMIT_PATH];
    arguments_add(arguments, "-c");
    arguments_add(arguments, "cd \"$1\" 2>/dev/null; shift; exec %s \"$@\"", command);
    arguments_add(arguments, "%s", name);
    arguments_add(arguments, "%s", getcwd(directory, sizeof(directory)) != NULL ? directory : "/");
}

enum err_code command_check_result(const struct tool_result *result, const char *name,
                                   struct err *err)
{
    if (result->code != ERR_OK || result->exit_code != 127)
        return tool_check_result(result, name, err);
    return err_set(err, ERR_INVALID,
                   "%s: %.*s (a relative path starts at the sidecar's working directory)", name,
                   (int)strcspn(result->output, "\n"), result->output);
}

void arguments_add_psql_query(struct arguments *arguments, const char *conninfo, const char *sql)
{
    arguments_add(arguments, "--no-psqlrc");
    arguments_add(arguments, "--no-password");
    arguments_add(arguments, "--tuples-only");
    arguments_add(arguments, "--no-align");
    arguments_add(arguments, "--dbname=%s", conninfo);
    arguments_add(arguments, "--command=%s", sql);
}

static bool is_in_list(const char *name, const char *const *list)
{
    for (; *list != NULL; list++)
        if (strcmp(name, *list) == 0)
            return true;
    return false;
}

/* Skips leading dashes, so that "--data-checksums" and "data-checksums" are the same option. */
static const char *strip_dashes(const char *name)
{
    return name + strspn(name, "-");
}

void arguments_add_value(struct arguments *arguments, const char *name, const json_t *value)
{
    if (json_is_string(value))
        arguments_add(arguments, "--%s=%s", name, json_string_value(value));
    else if (json_is_integer(value))
        arguments_add(arguments, "--%s=%lld", name, (long long)json_integer_value(value));
    else if (json_is_real(value))
        arguments_add(arguments, "--%s=%.15g", name, json_real_value(value));
    else if (json_is_boolean(value))
        arguments_add(arguments, "--%s=%s", name, json_is_true(value) ? "true" : "false");
}

static bool is_refused(const char *name, const char *const *refused)
{
    if (!is_in_list(name, refused))
        return false;
    log_warn("ignoring option %s, which is managed by pgvigil", name);
    return true;
}

/* Adds the option `text`, which is "name" or "name=value", unless it is in `refused`. */
static void add_string_option(struct arguments *arguments, const char *text,
                              const char *const *refused)
{
    auto_free char *name = mem_strndup(strip_dashes(text), strcspn(strip_dashes(text), "="));
    if (!is_refused(name, refused))
        arguments_add(arguments, "--%s", strip_dashes(text));
}

static void add_object_options(struct arguments *arguments, const json_t *object,
                               const char *const *refused)
{
    const char *name;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        const char *option = strip_dashes(name);
        if (is_refused(option, refused))
            continue;
        if (json_is_true(value))
            arguments_add(arguments, "--%s", option);
        else if (json_is_integer(value) || json_is_string(value))
            arguments_add_value(arguments, option, value);
    }
}

void arguments_add_options(struct arguments *arguments, const json_t *options,
                           const char *const *refused)
{
    size_t index;
    json_t *item;
    if (json_is_object(options))
        add_object_options(arguments, options, refused);
    json_array_foreach (options, index, item) {
        if (json_is_string(item)) {
            add_string_option(arguments, json_string_value(item), refused);
        } else {
            add_object_options(arguments, item, refused);
        }
    }
}

void arguments_add_section(struct arguments *arguments, const json_t *section,
                           const char *const *refused)
{
    const char *name;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)section, name, value) {
        if (!is_in_list(name, refused))
            arguments_add_value(arguments, name, value);
    }
}
