#include "ctl/query_result.h"

#include <string.h>

#include "ctl/table.h"

/* Type OIDs from pg_type. */
enum {
    OID_BOOL = 16,
    OID_INT8 = 20,
    OID_INT2 = 21,
    OID_INT4 = 23,
    OID_OID = 26,
    OID_JSON = 114,
    OID_FLOAT4 = 700,
    OID_FLOAT8 = 701,
    OID_JSONB = 3802,
};

/* Returns a value as text, with NULL and booleans in Python's spelling, as patronictl does. */
static const char *value_text(const PGresult *result, int row, int column)
{
    const char *text = PQgetvalue(result, row, column);
    if (PQgetisnull(result, row, column))
        return "None";
    if (PQftype(result, column) == OID_BOOL)
        return text[0] == 't' ? "True" : "False";
    return text;
}

static bool has_json_syntax(Oid type)
{
    static const Oid types[] = { OID_INT8,   OID_INT2,   OID_INT4, OID_OID,
                                 OID_FLOAT4, OID_FLOAT8, OID_JSON, OID_JSONB };
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (types[i] == type)
            return true;
    return false;
}

/* Returns a JSON string even for invalid UTF-8, as when the SQL changed client_encoding. */
static json_t *json_string_sanitized(const char *text)
{
    json_t *json = json_string(text);
    if (json != NULL)
        return json;
    struct text copy = text_new(LIMIT_CTL_OUTPUT);
    text_add(&copy, text);
    text_make_printable(copy.data);
    json = json_string(copy.data);
    text_done(&copy);
    return json;
}

/* Returns a value as JSON. numeric stays a string to keep its digits, as do NaN and Infinity. */
static json_t *value_json(const PGresult *result, int row, int column)
{
    const char *text = PQgetvalue(result, row, column);
    json_t *json = NULL;
    if (PQgetisnull(result, row, column))
        return json_null();
    if (PQftype(result, column) == OID_BOOL)
        return json_boolean(text[0] == 't');
    if (has_json_syntax(PQftype(result, column)) &&
        json_parse(text, strlen(text), "value", &json, NULL) == ERR_OK)
        return json;
    return json_string_sanitized(text);
}

static void write_delimited(struct text *to, const PGresult *result, const char *delimiter)
{
    for (int row = -1; row < PQntuples(result); row++) {
        for (int column = 0; column < PQnfields(result); column++) {
            text_add(to, column > 0 ? delimiter : "");
            text_add(to, row < 0 ? PQfname(result, column) : value_text(result, row, column));
        }
        text_add(to, "\n");
    }
}

void ctl_result_write(struct text *to, const PGresult *result, enum ctl_format format,
                      const char *delimiter)
{
    if (format == CTL_TSV) {
        write_delimited(to, result, delimiter);
        return;
    }
    auto_json json_t *rows = json_array();
    struct ctl_table table = { .rows = rows };
    for (int column = 0; column < PQnfields(result) && column < CTL_COLUMNS; column++)
        table.columns[table.n_columns++] = PQfname(result, column);
    for (int row = 0; row < PQntuples(result); row++) {
        json_t *cells = json_array();
        for (int column = 0; column < (int)table.n_columns; column++)
            json_array_append_new(
                cells, format == CTL_PRETTY ? json_string_sanitized(value_text(result, row, column))
                                            : value_json(result, row, column));
        json_array_append_new(rows, cells);
    }
    ctl_table_write(to, &table, format, false);
}
