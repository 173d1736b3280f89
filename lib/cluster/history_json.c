#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/history.h"
#include "cluster/keys.h"
#include "cluster/timeline.h"
#include "json_kind.h"
#include "json/json.h"

/* Appends a zeroed entry, dropping the oldest if the history is full. */
static struct history_entry *append_entry(struct history *history)
{
    if (history->n == LIMIT_TIMELINES) { /* coverage: no caller has more rows */
        memmove(&history->entries[0], &history->entries[1],
                (LIMIT_TIMELINES - 1) * sizeof(history->entries[0]));
        history->n--;
    }
    struct history_entry *entry = &history->entries[history->n++];
    memset(entry, 0, sizeof(*entry));
    return entry;
}

/* Copies the free text that follows the timeline and position in a line of a history file. */
static void copy_reason(const char *line, char ret_reason[LIMIT_REASON])
{
    static const char blanks[] = " \t\r";
    for (int field = 0; field < 2; field++) {
        line += strspn(line, blanks);
        line += strcspn(line, " \t\r\n");
    }
    line += strspn(line, blanks);
    size_t len = strcspn(line, "\r\n");
    (void)snprintf(ret_reason, LIMIT_REASON, "%.*s", (int)len, line);
}

void history_from_timeline(const struct timeline *timeline, struct history *ret_history)
{
    ret_history->n = 0;
    for (uint32_t i = 0; i < timeline->n; i++) {
        struct history_entry *entry = append_entry(ret_history);
        entry->tli = timeline->entries[i].tli;
        entry->lsn = timeline->entries[i].switch_at;
        (void)text_copy(entry->reason, sizeof(entry->reason), "no recovery target specified");
    }
}

static const struct history_entry *find_equal_entry(const struct history *history,
                                                    const struct history_entry *entry)
{
    for (size_t i = 0; i < history->n; i++)
        if (history->entries[i].tli == entry->tli && history->entries[i].lsn == entry->lsn)
            return &history->entries[i];
    return NULL;
}

void history_copy_times_and_leaders(struct history *history, const struct history *old,
                                    const char *at, const char *leader)
{
    for (size_t i = 0; i < history->n; i++) {
        struct history_entry *entry = &history->entries[i];
        const struct history_entry *known = find_equal_entry(old, entry);
        if (known != NULL) {
            memcpy(entry->at, known->at, sizeof(entry->at));
            memcpy(entry->leader, known->leader, sizeof(entry->leader));
        }
    }
    if (history->n == 0)
        return;
    struct history_entry *last = &history->entries[history->n - 1];
    if (last->at[0] == '\0') {
        text_copy(last->at, sizeof(last->at), at);
        text_copy(last->leader, sizeof(last->leader), leader);
    }
}

/* Copies an informational column. A long value is truncated, and a non-string becomes "". */
static void copy_text_column(const json_t *row, size_t column, char *ret_text, size_t size)
{
    const char *text = json_string_value(json_array_get(row, column));
    text_copy(ret_text, size, text == NULL ? "" : text);
}

static enum err_code read_history_row(struct history *history, const json_t *row, struct err *err)
{
    const json_t *tli = json_array_get(row, 0);
    const json_t *lsn = json_array_get(row, 1);
    if (!is_json_nonnegative_int(tli) || !is_json_nonnegative_int(lsn) ||
        json_integer_value(tli) == 0 || json_integer_value(tli) > UINT32_MAX)
        return err_set(err, ERR_PROTOCOL, "history: not [timeline, lsn, …]");
    struct history_entry *entry = append_entry(history);
    entry->tli = (uint32_t)json_integer_value(tli);
    entry->lsn = (lsn_t)json_integer_value(lsn);
    copy_text_column(row, 2, entry->reason, sizeof(entry->reason));
    copy_text_column(row, 3, entry->at, sizeof(entry->at));
    copy_text_column(row, 4, entry->leader, sizeof(entry->leader));
    return ERR_OK;
}

/* Returns the offset of the newest LIMIT_TIMELINES rows, or 0 if there are no more rows than that.
 * The key is read after each change in etcd, and this scan is much cheaper than parsing all of
 * it. */
static size_t newest_rows_offset(const char *bytes, size_t len)
{
    size_t begins[LIMIT_TIMELINES], rows = 0, depth = 0;
    bool quoted = false;
    for (size_t i = 0; i < len; i++) {
        if (bytes[i] == '"')
            quoted = !quoted;
        else if (quoted)
            i += bytes[i] == '\\';
        else if (bytes[i] == ']')
            depth--;
        else if (bytes[i] == '[' && depth++ == 1)
            begins[rows++ % LIMIT_TIMELINES] = i;
    }
    return rows > LIMIT_TIMELINES ? begins[rows % LIMIT_TIMELINES] : 0;
}

/* Lowers switch points that exceed a later one. Patroni copies them verbatim from the file. */
static void normalize_switch_points(struct history *history)
{
    struct timeline_entry entries[LIMIT_TIMELINES];
    for (size_t i = 0; i < history->n; i++)
        entries[i] = (struct timeline_entry){ history->entries[i].tli, history->entries[i].lsn };
    timeline_normalize(entries, history->n);
    for (size_t i = 0; i < history->n; i++)
        history->entries[i].lsn = entries[i].switch_at;
}

enum err_code history_from_json(const char *bytes, size_t len, struct history *ret_history,
                                struct err *err)
{
    auto_json json_t *rows = NULL;
    auto_free struct history *history = mem_struct(struct history);
    auto_text struct text newest = text_new(len + 2);
    size_t from = newest_rows_offset(bytes, len);
    text_add(&newest, from > 0 ? "[" : "");
    text_add_bytes(&newest, bytes + from, len - from);
    enum err_code code = json_parse(text_str(&newest), newest.len, KEY_HISTORY, &rows, err);
    if (code == ERR_OK && !is_json_type(rows, JSON_ARRAY))
        code = err_set(err, ERR_PROTOCOL, "history: not an array");
    if (code != ERR_OK)
        return code;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        code = read_history_row(history, json_array_get(rows, i), err);
        if (code != ERR_OK)
            return code;
    }
    normalize_switch_points(history);
    *ret_history = *history;
    return ERR_OK;
}

/* Returns a JSON string, which is "" if the text is not UTF-8, as after a truncation. */
static json_t *string_or_empty(const char *text)
{
    json_t *string = json_string(text);
    return string != NULL ? string : json_string("");
}

json_t *history_to_json(const struct history *history, size_t max)
{
    json_t *rows = json_array();
    size_t first = max == 0 || max >= history->n ? 0 : history->n - max;
    for (size_t i = first; i < history->n; i++) {
        const struct history_entry *entry = &history->entries[i];
        json_t *row = json_array();
        json_array_append_new(row, json_integer(entry->tli));
        json_array_append_new(row, json_integer((json_int_t)entry->lsn));
        json_array_append_new(row, string_or_empty(entry->reason));
        if (entry->at[0] != '\0')
            json_array_append_new(row, string_or_empty(entry->at));
        if (entry->at[0] != '\0' && entry->leader[0] != '\0')
            json_array_append_new(row, string_or_empty(entry->leader));
        json_array_append_new(rows, row);
    }
    return rows;
}

static json_int_t integer_cell(const json_t *rows, size_t row, size_t column)
{
    return json_integer_value(json_array_get(json_array_get(rows, row), column));
}

/* Builds the row for `entry`, or reuses a matching row of `old`. Entries are visited newest first,
 * and `*known` is the number of rows of `old` that are still to be searched. */
static json_t *build_older_row(struct timeline_entry entry, const char *line, const json_t *old,
                               size_t *known)
{
    char reason[LIMIT_REASON];
    while (*known > 0 && integer_cell(old, *known - 1, 0) > entry.tli)
        --*known;
    if (*known > 0 && integer_cell(old, *known - 1, 0) == entry.tli &&
        integer_cell(old, *known - 1, 1) == (json_int_t)entry.switch_at)
        return json_incref(json_array_get(old, *known - 1));
    copy_reason(line, reason);
    return json_pack("[I,I,o]", (json_int_t)entry.tli, (json_int_t)entry.switch_at,
                     string_or_empty(reason));
}

size_t history_prepend_older_rows(json_t *rows, const char *text, const char *old, size_t max)
{
    auto_json json_t *old_rows = old != NULL ? json_loads(old, 0, NULL) : NULL;
    size_t known = json_array_size(old_rows), left_out = 0;
    max = max == 0 || max > HISTORY_ROWS_MAX ? HISTORY_ROWS_MAX : max;
    for (size_t at = strlen(text); at-- > 0;) {
        struct timeline_entry pair[2] = { [1] = { .switch_at = (lsn_t)integer_cell(rows, 0, 1) } };
        if ((at > 0 && text[at - 1] != '\n') || !timeline_parse_line(text + at, &pair[0]) ||
            pair[0].tli >= integer_cell(rows, 0, 0))
            continue;
        timeline_normalize(pair, 2);
        if (json_array_size(rows) < max)
            json_array_insert_new(rows, 0, build_older_row(pair[0], text + at, old_rows, &known));
        else
            left_out++;
    }
    return left_out;
}

uint32_t history_timeline(const struct history *history)
{
    return history->n == 0 ? 1 : history->entries[history->n - 1].tli + 1;
}
