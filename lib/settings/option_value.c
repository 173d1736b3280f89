#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"
#include "settings/option.h"
#include "json/json.h"

/* ---- parsing strings ------------------------------------------------------------------------- */

static const struct {
    const char *unit;
    const char *kind; /* "s" or "B": what it measures */
    double factor;    /* in microseconds, bytes */
} units[] = {
    { "us", "s", 1 },          { "ms", "s", 1e3 },           { "s", "s", 1e6 },
    { "min", "s", 6e7 },       { "h", "s", 3.6e9 },          { "d", "s", 8.64e10 },
    { "B", "B", 1 },           { "kB", "B", 1024 },          { "MB", "B", 1048576 },
    { "GB", "B", 1073741824 }, { "TB", "B", 1099511627776 },
};

static size_t find_unit(const char *unit)
{
    size_t i = 0;
    while (i < sizeof(units) / sizeof(units[0]) && strcmp(units[i].unit, unit) != 0)
        i++;
    return i;
}

bool option_parse_unit(const char *text, const char *base_unit, int64_t *ret_value)
{
    size_t known = sizeof(units) / sizeof(units[0]);
    size_t base = find_unit(base_unit);
    char *end;
    if (base == known || (*text != '-' && (*text < '0' || *text > '9')))
        return false;
    double number = strtod(text, &end);
    while (*end == ' ')
        end++;
    size_t unit = *end == '\0' ? base : find_unit(end);
    if (end == text || unit == known || strcmp(units[unit].kind, units[base].kind) != 0)
        return false;
    double value = number * units[unit].factor / units[base].factor;
    if (!(value > -9e15 && value < 9e15))
        return false;
    *ret_value = (int64_t)(value < 0 ? value - 0.5 : value + 0.5);
    return true;
}

bool option_parse_bool(const char *text, bool *ret_value)
{
    static const struct {
        const char *word;
        size_t shortest;
        bool value;
    } words[] = {
        { "on", 2, true },  { "off", 2, false }, { "true", 1, true }, { "false", 1, false },
        { "yes", 1, true }, { "no", 1, false },  { "1", 1, true },    { "0", 1, false },
    };
    size_t len = strlen(text);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (len >= words[i].shortest && strncasecmp(words[i].word, text, len) == 0) {
            *ret_value = words[i].value;
            return true;
        }
    return false;
}

static enum err_code report_wrong_type(const struct option *option, const char *what,
                                       const json_t *value, struct err *err)
{
    auto_text struct text shown = text_new(60);
    if (option->type == OPTION_SECRET)
        return err_set(err, ERR_INVALID, "expected %s (the value is not shown)", what);
    json_write(&shown, value);
    return err_set(err, ERR_INVALID, "expected %s, not %s", what, text_str(&shown));
}

/* Converts a string or number to text. YAML booleans such as on and yes must be quoted to be
 * strings. */
static char *scalar_text(const json_t *value)
{
    if (json_is_string(value))
        return mem_strdup(json_string_value(value));
    if (!json_is_number(value))
        return NULL;
    struct text number = json_to_text(value, 64);
    return text_take(&number);
}

static enum err_code set_text_field(const struct option *option, char **field, const json_t *value,
                                    struct err *err)
{
    char *text = scalar_text(value);
    if (text == NULL)
        return report_wrong_type(
            option, json_is_boolean(value) ? "a string (quote it)" : "a string", value, err);
    free(*field);
    *field = text;
    return ERR_OK;
}

bool option_read_bool(const json_t *value, bool *ret_truth)
{
    json_int_t number = json_integer_value(value);
    if (json_is_string(value))
        return option_parse_bool(json_string_value(value), ret_truth);
    if (!json_is_boolean(value) && !(json_is_integer(value) && (number == 0 || number == 1)))
        return false;
    *ret_truth = json_is_true(value) || number == 1;
    return true;
}

static enum err_code set_number_field(const struct option *option, int64_t *field,
                                      const json_t *value, struct err *err)
{
    bool seconds = option->type == OPTION_DURATION;
    const char *what = option->type == OPTION_INT ? "a whole number"
                       : seconds                  ? "a duration such as 10 or 30min"
                                                  : "a size such as 1048576 or 1MB";
    int64_t number = json_integer_value(value);
    char *end;

    if (json_is_string(value) && option->type == OPTION_INT) {
        const char *text = json_string_value(value);
        errno = 0;
        number = strtoll(text, &end, 10);
        if (errno != 0 || end == text || *end != '\0')
            return report_wrong_type(option, what, value, err);
    } else if (json_is_string(value)) {
        if (!option_parse_unit(json_string_value(value), seconds ? "s" : "B", &number))
            return report_wrong_type(option, what, value, err);
    } else if (!json_is_integer(value)) {
        return report_wrong_type(option, what, value, err);
    }
    if (number < option->min)
        return err_set(err, ERR_INVALID, "%lld is less than the minimum of %lld", (long long)number,
                       (long long)option->min);
    if (option->max != 0 && number > option->max)
        return err_set(err, ERR_INVALID, "%lld is more than the maximum of %lld", (long long)number,
                       (long long)option->max);
    *field = number;
    return ERR_OK;
}

/* Returns the index of `word` in "a|b|c", or -1. */
static int find_choice(const char *choice, const char *word)
{
    for (int i = 0; word != NULL; i++) {
        size_t len = strcspn(choice, "|");
        if (strlen(word) == len && strncasecmp(choice, word, len) == 0)
            return i;
        if (choice[len] == '\0')
            break;
        choice += len + 1;
    }
    return -1;
}

/* Stores the index of the chosen value. Any boolean spelling stands for "on" or "off". */
static enum err_code set_choice_field(const struct option *option, int *field, const json_t *value,
                                      struct err *err)
{
    bool truth;
    int choice = find_choice(option->choices, json_string_value(value));
    if (choice < 0 && option_read_bool(value, &truth))
        choice = find_choice(option->choices, truth ? "on" : "off");
    if (choice >= 0) {
        *field = choice;
        return ERR_OK;
    }
    char what[128];
    snprintf(what, sizeof(what), "one of %s", option->choices);
    return report_wrong_type(option, what, value, err);
}

void text_list_done(struct text_list *list)
{
    for (size_t i = 0; i < list->n; i++)
        free(list->item[i]);
    free(list->item);
    *list = (struct text_list){ .n = 0 };
}

void text_list_add(struct text_list *list, char *item)
{
    list->item = mem_grow(list->item, (list->n + 1) * sizeof(list->item[0]));
    list->item[list->n++] = item;
}

static struct text_list split_list(const char *text, const char *separators)
{
    struct text_list list = { .n = 0 };
    while (*text != '\0') {
        size_t len = strcspn(text, separators);
        size_t skip = strspn(text, " \t");
        size_t end = len;
        while (end > skip && (text[end - 1] == ' ' || text[end - 1] == '\t'))
            end--;
        if (end > skip)
            text_list_add(&list, mem_strndup(text + skip, end - skip));
        text += len;
        text += *text != '\0';
    }
    return list;
}

static enum err_code set_list_field(const struct option *option, struct text_list *field,
                                    const json_t *value, struct err *err)
{
    struct text_list list = { .n = 0 };
    const json_t *item;
    size_t i;

    if (json_is_string(value)) {
        /* Lines of pg_hba may contain commas, so they are split at newlines. */
        list = split_list(json_string_value(value), option->shape == OPTION_TEXTS ? "\n" : ",");
    } else if (!json_is_array(value)) {
        return report_wrong_type(option, "a list of strings", value, err);
    }
    json_array_foreach (value, i, item) {
        char *text = scalar_text(item);
        if (text == NULL) {
            text_list_done(&list);
            return report_wrong_type(option, "a string as list item", item, err);
        }
        text_list_add(&list, text);
    }
    if (option->max != 0 && list.n > (size_t)option->max) {
        text_list_done(&list);
        return err_set(err, ERR_INVALID, "more than %lld items", (long long)option->max);
    }
    text_list_done(field);
    *field = list;
    return ERR_OK;
}

static enum err_code set_json_field(const struct option *option, json_t **field,
                                    const json_t *value, struct err *err)
{
    if (option->shape == OPTION_OBJECT && !json_is_object(value))
        return report_wrong_type(option, "a mapping of keys to values", value, err);
    if (option->shape == OPTION_ARRAY && !json_is_array(value))
        return report_wrong_type(option, "a list", value, err);
    if (option->shape == OPTION_ANY && !json_is_object(value) && !json_is_array(value))
        return report_wrong_type(option, "a list or a mapping", value, err);
    json_decref(*field);
    *field = json_deep_copy(value);
    return ERR_OK;
}

static void *option_field_address(const struct option *option, void *base)
{
    return (char *)base + option->offset;
}

static void clear_field(const struct option *option, void *field)
{
    switch (option->type) {
    case OPTION_TEXT:
    case OPTION_SECRET:
        free(*(char **)field);
        *(char **)field = NULL;
        return;
    case OPTION_LIST:
        text_list_done(field);
        return;
    case OPTION_TREE:
        json_decref(*(json_t **)field);
        *(json_t **)field = NULL;
        return;
    case OPTION_BOOL:
        *(bool *)field = false;
        return;
    case OPTION_INT:
    case OPTION_DURATION:
    case OPTION_BYTES:
        *(int64_t *)field = 0;
        return;
    case OPTION_CHOICE:
        *(int *)field = 0;
        return;
    }
}

enum err_code option_set(const struct option *option, void *base, const json_t *value,
                         struct err *err)
{
    void *field = option_field_address(option, base);
    auto_json json_t *fallback = NULL;

    if (option->unsupported)
        return ERR_OK;
    if (value == NULL || json_is_null(value)) {
        clear_field(option, field);
        if (option->fallback == NULL)
            return ERR_OK;
        fallback = json_string(option->fallback);
        value = fallback;
    }
    switch (option->type) {
    case OPTION_TEXT:
    case OPTION_SECRET:
        return set_text_field(option, field, value, err);
    case OPTION_BOOL:
        return option_read_bool(value, field)
                   ? ERR_OK
                   : report_wrong_type(option, "true or false", value, err);
    case OPTION_INT:
    case OPTION_DURATION:
    case OPTION_BYTES:
        return set_number_field(option, field, value, err);
    case OPTION_CHOICE:
        return set_choice_field(option, field, value, err);
    case OPTION_LIST:
        return set_list_field(option, field, value, err);
    case OPTION_TREE:
        return set_json_field(option, field, value, err);
    }
    return ERR_OK;
}

void option_done(struct option_table table, void *base)
{
    for (size_t i = 0; i < table.n; i++)
        if (!table.rows[i].unsupported)
            clear_field(&table.rows[i], option_field_address(&table.rows[i], base));
}
