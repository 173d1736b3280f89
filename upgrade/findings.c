#include "upgrade/findings.h"

#include "base/clean.h"
#include "postgres/files.h"
#include "program/progress.h"
#include "upgrade/tool.h"

struct findings findings_new(const struct upgrade_options *options)
{
    return (struct findings){ options, json_array(), json_array(), json_array() };
}

void findings_done(struct findings *findings)
{
    json_decref(findings->obstacles);
    json_decref(findings->accepted);
    json_decref(findings->afterwards);
}

void findings_note(struct findings *findings, const char *kind, const char *format, ...)
{
    struct text text = text_new(LIMIT_FILE);
    json_t *list = findings->obstacles;
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    if (text_equal(kind, "afterwards"))
        list = findings->afterwards;
    else if (upgrade_options_accept(findings->options, kind))
        list = findings->accepted;
    else if (!text_equal(kind, "obstacle"))
        text_addf(&text, " To upgrade anyway, use --accept %s (Helm: upgrade.accept).", kind);
    auto_free char *line = text_take(&text);
    text_make_printable(line);
    json_array_append_new(list, json_string(line));
}

enum err_code findings_query(struct findings *findings, const char *bin, const char *sql,
                             struct err *err)
{
    auto_text struct text values = text_new(CONF_FILE_MAX);
    enum err_code code = tool_query(bin, sql, &values, err);
    for (const char *kind, *text = NULL; (kind = tool_next_value(&values, text)) != NULL &&
                                         (text = tool_next_value(&values, kind)) != NULL;)
        findings_note(findings, kind, "%s", text);
    return code;
}

static void print_list(const char *label, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        progress_print("%s: %s", label, json_string_value(json_array_get(list, i)));
}

void findings_print(const struct findings *findings)
{
    print_list("Afterwards", findings->afterwards);
    print_list("Accepted", findings->accepted);
    print_list("Obstacle", findings->obstacles);
}
