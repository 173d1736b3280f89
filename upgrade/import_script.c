#include "upgrade/import_script.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"

#define TAG_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"

/* The length of the quotation mark at `at`, or 0. pg_dump quotes a name with a dollar sign. */
static size_t quote_length(const char *at)
{
    if (*at != '$')
        return *at == '\'' || *at == '"';
    size_t len = 1 + strspn(at + 1, TAG_CHARACTERS);
    return at[len] == '$' ? len + 1 : 0;
}

/* Skips a quotation, a comment or one character. pg_dump and the server escape a quote only by
 * doubling it, which reads like two quotations. */
static const char *skip_token(const char *at)
{
    size_t len = quote_length(at);
    if (len == 0)
        return at + (at[0] == '-' && at[1] == '-' ? strcspn(at, "\n") : 1);
    const char *end = at + len;
    while (*end != '\0' && strncmp(end, at, len) != 0)
        end++;
    return *end != '\0' ? end + len : end;
}

/* Returns the end of the text if `wanted` does not occur outside quotes and comments. */
static const char *find_unquoted(const char *text, const char *wanted)
{
    while (*text != '\0' && !text_starts_with(text, wanted))
        text = skip_token(text);
    return text;
}

/* Some minor releases keep an internal version among a column's options. A pg_dump that does not
 * know this prints it, and its server rejects it. Returns false if `line` has no such option. */
static bool add_without_column_version(const char *line, struct text *sql)
{
    if (!text_starts_with(line, "ALTER "))
        return false;
    const char *list = find_unquoted(find_unquoted(line, " ALTER COLUMN "), " SET (");
    const char *begin = find_unquoted(list, "pg_attver="), *end = begin + strcspn(begin, ",)");
    if (*end == ',')
        text_addf(sql, "%.*s%s\n", (int)(begin - line), line, end + 1 + (end[1] == ' '));
    else if (*end == ')' && begin[-1] != '(')
        text_addf(sql, "%.*s%s\n", (int)(begin - strlen(", ") - line), line, end);
    return *end != '\0';
}

/* A newer version of an extension may lack the object, or have changed a function's arguments. */
static void add_optional_privilege(const char *line, const char *remedy, struct text *sql)
{
    auto_text struct text tag = text_newf(LIMIT_PATH, "$pgvigil");
    while (strstr(line, text_str(&tag)) != NULL && !tag.overflow)
        text_add(&tag, "_");
    text_addf(
        sql,
        "DO %s$BEGIN %s EXCEPTION WHEN undefined_function OR undefined_table OR undefined_column THEN"
        " RAISE WARNING '" IMPORT_SCRIPT_SKIPPED "%% in this version%s', sqlerrm; END %s$;\n",
        text_str(&tag), line, remedy, text_str(&tag));
}

/* pg_dump begins each statement on a new line. Here, a line includes its quoted line breaks. */
void import_script_adapt(const char *script, bool as_owner, struct text *sql)
{
    if (as_owner)
        text_add(sql, "SET ROLE :\"owner\";\n");
    for (const char *end; *script != '\0'; script = end + (*end == '\n')) {
        end = find_unquoted(script, "\n");
        auto_free char *line = mem_strndup(script, (size_t)(end - script));
        if (as_owner && text_starts_with(line, "CREATE EXTENSION "))
            text_addf(sql, "BEGIN; SET LOCAL ROLE NONE; %s COMMIT;\n", line);
        else if (text_starts_with(line, "GRANT "))
            add_optional_privilege(line, "", sql);
        else if (text_starts_with(line, "REVOKE "))
            add_optional_privilege(
                line, "; it was a REVOKE, so repeat it on what replaces that object", sql);
        else if (!add_without_column_version(line, sql))
            text_addf(sql, "%s\n", line);
    }
}
