/* operations: lists the recent operations, or shows or awaits one. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/operation_json.h"
#include "ctl/operation.h"
#include "ctl/table.h"

enum { WAIT_S = 24 * 3600 };

static void print_records(const json_t *records, enum ctl_format format)
{
    struct ctl_table table = {
        .n_columns = 8,
        .columns = { "ID", "Kind", "Target", "Phase", "Outcome", "Requested", "Expires", "Reason" },
    };
    if (format == CTL_JSON) {
        auto_text struct text text = text_new(LIMIT_HTTP_BODY);
        json_write_python(&text, records);
        puts(text_str(&text));
        return;
    }
    auto_json json_t *rows = table.rows = json_array();
    for (size_t i = 0; i < json_array_size(records); i++) {
        struct operation op;
        char requested[CTL_UTC_MAX], expires[CTL_UTC_MAX];
        if (operation_from_json(json_array_get(records, i), &op, NULL) != ERR_OK)
            continue;
        bool may_expire = op.outcome == OPERATION_PENDING && op.expires_at.ms != 0;
        json_array_append_new(
            rows, json_pack("[ssssssss]", op.id, operation_kind_name(op.kind), op.target,
                            op.outcome != OPERATION_SUCCEEDED ? op.phase : "",
                            operation_outcome_name(op.outcome),
                            ctl_format_utc(op.requested_at.ms / 1000, requested),
                            may_expire ? ctl_format_utc(op.expires_at.ms / 1000, expires) : "",
                            op.reason));
    }
    ctl_table_print(&table, format, false);
}

static bool find_record(const json_t *records, const char *id, struct operation *ret_operation)
{
    for (size_t i = 0; i < json_array_size(records); i++)
        if (text_equal(json_string_at(json_array_get(records, i), "id"), id))
            return operation_from_json(json_array_get(records, i), ret_operation, NULL) == ERR_OK;
    return false;
}

/* Returns the list of the first member that has the record `id`, or else of any member. Sets
 * wait->api_url to that member. */
static json_t *fetch_records(struct ctl *ctl, const char *id, struct ctl_wait *wait)
{
    const json_t *members = json_object_get(wait->cluster->cluster, "members");
    json_t *records = NULL;
    struct operation found;
    for (size_t i = 0; i <= json_array_size(members); i++) {
        const char *url = i == 0 ? ctl->args.rest : ctl_member_url(json_array_get(members, i - 1));
        json_t *list = url != NULL ? ctl_operation_list(ctl, url) : NULL;
        if (list == NULL)
            continue;
        json_decref(records);
        records = list;
        wait->api_url = url;
        if (id == NULL || find_record(records, id, &found))
            break;
    }
    return records;
}

static int show_one(struct ctl *ctl, struct ctl_wait *wait, struct operation *operation)
{
    const json_t *target = ctl_cluster_member(wait->cluster, operation->target);
    if (operation_is_local(operation) && target != NULL)
        wait->api_url = ctl_member_url(target);
    if (ctl->args.wait)
        (void)ctl_operation_wait(ctl, wait, operation);
    auto_json json_t *records = json_pack("[o]", operation_to_json(operation));
    print_records(records, ctl->args.format);
    return operation->outcome == OPERATION_SUCCEEDED ? CTL_OK : CTL_FAILED;
}

int ctl_cmd_operations(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    const struct ctl_args *args = &ctl->args;
    const char *id = args->n_names > 0 ? args->names[0] : NULL;
    struct ctl_wait wait = { .cluster = &cluster, .timeout_ms = ctl_timeout_ms(args, WAIT_S) };
    struct operation operation;
    if (args->n_names > 1 || (args->wait && id == NULL)) {
        ctl_fail("specify one operation ID; \"pgvigilctl operations\" lists them");
        return CTL_USAGE;
    }
    if (wait.timeout_ms == 0)
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    auto_json json_t *records = fetch_records(ctl, id, &wait);
    if (records == NULL)
        return ctl_fail("no member that runs pgvigil answers; run pgvigilctl doctor");
    if (id == NULL) {
        print_records(records, args->format);
        return CTL_OK;
    }
    if (!find_record(records, id, &operation))
        return ctl_fail("operation %s is lost: no member that answers knows this ID", id);
    return show_one(ctl, &wait, &operation);
}
