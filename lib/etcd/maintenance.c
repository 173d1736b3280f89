#include <string.h>

#include "base/clean.h"
#include "etcd/members.h"
#include "etcd_internal.h"

static void join_errors(const json_t *array, char *to, size_t size)
{
    auto_text struct text joined = text_new(size - 1);
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *error = json_string_value(json_array_get(array, i));
        if (error != NULL)
            text_addf(&joined, "%s%s", joined.len > 0 ? "; " : "", error);
    }
    text_copy(to, size, text_str(&joined));
}

static enum err_code decode_status(struct json_reader reader, struct etcd_status_result *result,
                                   struct err *err)
{
    const char *version = "";
    enum err_code code = json_opt_string(reader, "version", "", &version, err);
    if (code == ERR_OK)
        code = codec_read_uint(reader, "leader", &result->leader, err);
    if (code == ERR_OK)
        code = codec_read_uint(reader, "raftTerm", &result->raft_term, err);
    if (code == ERR_OK)
        code = codec_read_uint(reader, "raftIndex", &result->raft_index, err);
    if (code == ERR_OK)
        code = codec_read_uint(reader, "raftAppliedIndex", &result->raft_applied, err);
    if (code == ERR_OK)
        code = codec_read_int(reader, "dbSize", &result->db_bytes, err);
    if (code == ERR_OK)
        code = codec_read_int(reader, "dbSizeInUse", &result->db_used_bytes, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "isLearner", false, &result->learner, err);
    text_copy(result->version, sizeof(result->version), version);
    join_errors(json_object_get(reader.object, "errors"), result->errors, sizeof(result->errors));
    return code;
}

static void on_status_reply(struct etcd_call *call, const struct etcd_outcome *outcome,
                            const json_t *reply)
{
    struct etcd_status_result result = { .outcome = *outcome };
    struct err err;
    if (outcome->code == ERR_OK &&
        decode_status((struct json_reader){ reply, "status" }, &result, &err) != ERR_OK)
        reply_mark_malformed(&result.outcome, &err);
    call->done.status(call->arg, &result);
}

struct etcd_call *etcd_status(struct etcd *etcd, struct etcd_options options, etcd_status_fn *done,
                              void *arg)
{
    const struct call_spec spec = { "/v3/maintenance/status", .read = true,
                                    .reply = on_status_reply, .done.status = done, .arg = arg };
    return call_start(etcd, spec, options, "{}");
}

static const char *const alarm_names[] = {
    [ETCD_ALARM_NOSPACE] = "NOSPACE",
    [ETCD_ALARM_CORRUPT] = "CORRUPT",
};

static enum err_code decode_alarms(const json_t *array, struct etcd_alarms_result *result,
                                   struct err *err)
{
    for (size_t i = 0; i < json_array_size(array) && result->n_alarms < ETCD_ALARMS_MAX; i++) {
        struct json_reader reader = { json_array_get(array, i), "alarm" };
        struct etcd_alarm *alarm = &result->alarms[result->n_alarms];
        const char *name = "";
        enum err_code code = json_opt_string(reader, "alarm", "", &name, err);
        if (code == ERR_OK)
            code = codec_read_uint(reader, "memberID", &alarm->member_id, err);
        if (code != ERR_OK)
            return code;
        bool corrupt = strcmp(name, alarm_names[ETCD_ALARM_CORRUPT]) == 0;
        alarm->kind = corrupt ? ETCD_ALARM_CORRUPT : ETCD_ALARM_NOSPACE;
        if (corrupt || strcmp(name, alarm_names[ETCD_ALARM_NOSPACE]) == 0)
            result->n_alarms++;
    }
    return ERR_OK;
}

static void on_alarms_reply(struct etcd_call *call, const struct etcd_outcome *outcome,
                            const json_t *reply)
{
    struct etcd_alarms_result result = { .outcome = *outcome };
    struct err err;
    if (outcome->code == ERR_OK &&
        decode_alarms(json_object_get(reply, "alarms"), &result, &err) != ERR_OK)
        reply_mark_malformed(&result.outcome, &err);
    call->done.alarms(call->arg, &result);
}

struct etcd_call *etcd_alarm_list(struct etcd *etcd, struct etcd_options options,
                                  etcd_alarms_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/maintenance/alarm", .read = true, .reply = on_alarms_reply,
                                    .done.alarms = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"action\":\"GET\"}");
}

struct etcd_call *etcd_alarm_disarm(struct etcd *etcd, struct etcd_alarm alarm,
                                    struct etcd_options options, etcd_alarms_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/maintenance/alarm", .read = true, .reply = on_alarms_reply,
                                    .done.alarms = done, .arg = arg };
    return call_start(etcd, spec, options,
                      "{\"action\":\"DEACTIVATE\",\"memberID\":\"%llu\",\"alarm\":\"%s\"}",
                      (unsigned long long)alarm.member_id, alarm_names[alarm.kind]);
}

/* --- requests that return no data --- */

static void on_empty_reply(struct etcd_call *call, const struct etcd_outcome *outcome,
                           const json_t *)
{
    call->done.plain(call->arg, outcome);
}

struct etcd_call *etcd_defragment(struct etcd *etcd, struct etcd_options options,
                                  etcd_plain_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/maintenance/defragment", .reply = on_empty_reply,
                                    .done.plain = done, .arg = arg };
    return call_start(etcd, spec, options, "{}");
}

struct etcd_call *etcd_move_leader(struct etcd *etcd, uint64_t target_id,
                                   struct etcd_options options, etcd_plain_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/maintenance/transfer-leadership", .reply = on_empty_reply,
                                    .done.plain = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"targetID\":\"%llu\"}",
                      (unsigned long long)target_id);
}

struct etcd_call *etcd_compact(struct etcd *etcd, int64_t revision, struct etcd_options options,
                               etcd_plain_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/kv/compaction", .reply = on_empty_reply,
                                    .done.plain = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"revision\":\"%lld\"}", (long long)revision);
}
