#include "cluster/operation_json.h"

#include "base/clock.h"
#include "cluster/failover.h"
#include "json/json.h"

/* A program's output, or a text that was cut to fit, may not be valid UTF-8. */
static void set_text(json_t *json, const char *key, const char *text)
{
    char printable[OPERATION_REASON_MAX];
    (void)text_copy(printable, sizeof(printable), text);
    text_make_printable(printable);
    json_object_set_new(json, key, json_string(printable));
}

static void set_time(json_t *json, const char *key, struct wall at)
{
    const int64_t last_ms = INT64_C(253402300799000); /* the year 10000 could not be parsed */
    char text[CLOCK_ISO_MAX];
    at.ms = at.ms < last_ms ? at.ms : last_ms;
    json_object_set_new(json, key, at.ms != 0 ? json_string(clock_iso(at, text)) : json_null());
}

json_t *operation_to_json(const struct operation *operation)
{
    json_t *json = json_object();
    set_text(json, "id", operation->id);
    set_text(json, "kind", operation_kind_name(operation->kind));
    set_text(json, "target", operation->target);
    set_text(json, "phase", operation->phase);
    set_text(json, "outcome", operation_outcome_name(operation->outcome));
    set_text(json, "reason", operation->reason);
    json_object_set_new(json, "failures", json_integer(operation->failures));
    set_time(json, "requested_at", operation->requested_at);
    set_time(json, "updated_at", operation->updated_at);
    set_time(json, "scheduled_at", operation->scheduled_at);
    set_time(json, "expires_at", operation->expires_at);
    if (operation->revision != 0)
        json_object_set_new(json, "revision", json_integer(operation->revision));
    json_set_nonempty(json, "old_leader", operation->old_leader);
    json_set_nonempty(json, "new_leader", operation->new_leader);
    return json;
}

static bool read_time(const json_t *json, const char *key, struct wall *ret_at)
{
    const json_t *value = json_object_get(json, key);
    return value == NULL || json_typeof(value) == JSON_NULL ||
           iso_parse(json_string_or_empty(json, key), ret_at) == ISO_OK;
}

#define READ_TEXT(field)                                                                           \
    text_copy(read.field, sizeof(read.field), json_string_or_empty(json, #field))
#define READ_TIME(field) read_time(json, #field, &read.field)

enum err_code operation_from_json(const json_t *json, struct operation *ret_operation,
                                  struct err *err)
{
    struct operation read = { .failures = (unsigned)json_int_at(json, "failures"),
                              .revision = json_int_at(json, "revision") };
    while (read.kind < OPERATION_KIND_MAX &&
           !text_equal(json_string_at(json, "kind"), operation_kind_name(read.kind)))
        read.kind++;
    while (read.outcome < OPERATION_OUTCOME_MAX &&
           !text_equal(json_string_at(json, "outcome"), operation_outcome_name(read.outcome)))
        read.outcome++;
    if (!READ_TEXT(id) || !READ_TEXT(target) || !READ_TEXT(phase) || !READ_TEXT(reason) ||
        !READ_TEXT(old_leader) || !READ_TEXT(new_leader))
        return err_set(err, ERR_LIMIT, "operation: a value is too long");
    if (!operation_id_is_valid(read.id) || read.kind == OPERATION_KIND_MAX ||
        read.outcome == OPERATION_OUTCOME_MAX)
        return err_set(err, ERR_PROTOCOL, "operation: invalid id, kind or outcome");
    if (!READ_TIME(requested_at) || !READ_TIME(updated_at) || !READ_TIME(scheduled_at) ||
        !READ_TIME(expires_at))
        return err_set(err, ERR_PROTOCOL, "operation %s: invalid timestamp", read.id);
    *ret_operation = read;
    return ERR_OK;
}
