#include "upgrade/inventory.h"

#include <string.h>

#include "base/clean.h"
#include "postgres/files.h"
#include "postgres/warnings.h"
#include "program/progress.h"
#include "upgrade/tool.h"

struct inventory inventory_new(struct inventory_scope scope)
{
    return (struct inventory){ scope, text_new(CONF_FILE_MAX), text_new(LIMIT_FILE) };
}

void inventory_done(struct inventory *inventory)
{
    text_done(&inventory->commands);
    text_done(&inventory->warnings);
}

void inventory_warn(struct inventory *inventory, const char *format, ...)
{
    struct text text = text_new(LIMIT_FILE);
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    auto_free char *line = text_take(&text);
    text_make_printable(line);
    text_addf(&inventory->warnings, "%s\n", line);
    if (inventory->scope.method != INVENTORY_UPGRADE)
        progress_print("warning: %s", line);
}

enum err_code inventory_take(struct inventory *inventory, enum inventory_part part, const char *bin,
                             struct err *err)
{
    auto_text struct text sql = text_new(LIMIT_FILE), values = text_new(CONF_FILE_MAX);
    inventory_sql(&inventory->scope, part, &sql);
    enum err_code code = tool_query(bin, text_str(&sql), &values, err);
    for (const char *item, *command = NULL; (item = tool_next_value(&values, command)) != NULL &&
                                            (command = tool_next_value(&values, item)) != NULL;)
        if (command[0] == '\0')
            inventory_warn(inventory, "%s", item);
        else
            text_addf(&inventory->commands, "%s%c%s%c", item, '\0', command, '\0');
    if (inventory->commands.overflow || inventory->warnings.overflow)
        return err_set(err, ERR_LIMIT,
                       "too much would be left behind; resolve some of the warnings first");
    return code;
}

enum err_code inventory_take_cluster(struct inventory *inventory, const char *bin, struct err *err)
{
    auto_text struct text names = text_new(CONF_FILE_MAX);
    enum err_code code = inventory_take(inventory, INVENTORY_SHARED, bin, err);
    if (code == ERR_OK)
        code = tool_list_databases(bin, &names, err);
    for (const char *name = NULL;
         code == ERR_OK && (name = tool_next_value(&names, name)) != NULL;) {
        tool_use_database(name);
        if (inventory_take(inventory, INVENTORY_DATABASE, bin, err) != ERR_OK)
            code = err_wrap(err, "could not examine database %s", name);
    }
    return code;
}

enum err_code inventory_carry(struct inventory *inventory, const char *bin, struct err *err)
{
    const struct text *values = &inventory->commands;
    for (const char *item, *command = NULL; (item = tool_next_value(values, command)) != NULL;) {
        command = tool_next_value(values, item);
        auto_text struct text sql = text_newf(CONF_FILE_MAX, "\\set VERBOSITY terse\n%s", command);
        if (tool_query(bin, text_str(&sql), NULL, err) == ERR_OK)
            continue;
        char *value = strstr(err->text, ": \""); /* may be a secret, and the error is public */
        if (value != NULL)
            *value = '\0';
        err_wrap(err, "%s could not be carried over", item);
        if (err->code != ERR_REFUSED || inventory->scope.method == INVENTORY_UPGRADE)
            return err->code;
        inventory_warn(inventory, "%s", err->text);
    }
    return ERR_OK;
}

enum err_code inventory_store_warnings(const struct inventory *inventory, const char *bin,
                                       struct err *err)
{
    auto_text struct text sql = text_new(3 * (size_t)LIMIT_FILE);
    if (inventory->warnings.len == 0)
        return ERR_OK;
    /* A server in pg_upgrade's mode does not choose a role's OID itself. */
    if (inventory->scope.method == INVENTORY_UPGRADE)
        text_add(&sql, "SELECT binary_upgrade_set_next_pg_authid_oid(min(n)::oid)"
                       " FROM generate_series(16384, 16384 + (SELECT count(*) FROM pg_authid)) n"
                       " WHERE n::oid NOT IN (SELECT oid FROM pg_authid);");
    warnings_add_sql(&sql, text_str(&inventory->warnings));
    if (inventory->warnings.overflow)
        warnings_add_sql(&sql, "...\nfurther warnings are only in the log\n");
    return tool_query(bin, text_str(&sql), NULL, err);
}
