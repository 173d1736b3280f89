#include "etcd/members.h"

#include "base/clean.h"
#include "etcd_internal.h"

/* Copies the first URL of the array, or "" if it is empty. */
static void copy_first_url(const json_t *array, char *to, size_t size)
{
    const char *first = json_string_value(json_array_get(array, 0));
    text_copy(to, size, first == NULL ? "" : first);
}

static enum err_code decode_member(const json_t *json, struct etcd_listed_member *ret_member,
                                   struct err *err)
{
    struct json_reader reader = { json, "member" };
    const char *name = "";
    enum err_code code = codec_read_uint(reader, "ID", &ret_member->id, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "name", "", &name, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "isLearner", false, &ret_member->learner, err);
    text_copy(ret_member->name, sizeof(ret_member->name), name);
    copy_first_url(json_object_get(json, "peerURLs"), ret_member->peer_url,
                   sizeof(ret_member->peer_url));
    copy_first_url(json_object_get(json, "clientURLs"), ret_member->client_url,
                   sizeof(ret_member->client_url));
    return code;
}

static enum err_code decode_members(const json_t *reply, struct etcd_members_result *result,
                                    struct err *err)
{
    const json_t *array = json_object_get(reply, "members");
    size_t n = json_array_size(array);
    if (n > LIMIT_MEMBERS)
        return err_set(err, ERR_LIMIT, "%zu members", n);
    for (size_t i = 0; i < n; i++) {
        enum err_code code = decode_member(json_array_get(array, i), &result->members[i], err);
        if (code != ERR_OK)
            return code;
    }
    result->n_members = n;
    const json_t *added = json_object_get(reply, "member");
    if (added == NULL)
        return ERR_OK;
    return codec_read_uint((struct json_reader){ added, "member" }, "ID", &result->id, err);
}

static void on_members_reply(struct etcd_call *call, const struct etcd_outcome *outcome,
                             const json_t *reply)
{
    struct etcd_members_result result = { .outcome = *outcome };
    struct err err;
    if (outcome->code == ERR_OK && decode_members(reply, &result, &err) != ERR_OK)
        reply_mark_malformed(&result.outcome, &err);
    call->done.members(call->arg, &result);
}

struct etcd_call *etcd_member_list(struct etcd *etcd, bool linearizable,
                                   struct etcd_options options, etcd_members_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/cluster/member/list", .read = true,
                                    .reply = on_members_reply, .done.members = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"linearizable\":%s}",
                      linearizable ? "true" : "false");
}

struct etcd_call *etcd_member_add(struct etcd *etcd, const char *peer_url,
                                  struct etcd_options options, etcd_members_fn *done, void *arg)
{
    auto_text struct text url = text_new(LIMIT_HTTP_BODY);
    json_write_string(&url, peer_url);
    const struct call_spec spec = { "/v3/cluster/member/add", .reply = on_members_reply,
                                    .done.members = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"isLearner\":true,\"peerURLs\":[%s]}",
                      text_str(&url));
}

struct etcd_call *etcd_member_remove(struct etcd *etcd, uint64_t id, struct etcd_options options,
                                     etcd_members_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/cluster/member/remove", .reply = on_members_reply,
                                    .done.members = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%llu\"}", (unsigned long long)id);
}

struct etcd_call *etcd_member_promote(struct etcd *etcd, uint64_t id, struct etcd_options options,
                                      etcd_members_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/cluster/member/promote", .reply = on_members_reply,
                                    .done.members = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%llu\"}", (unsigned long long)id);
}

struct etcd_call *etcd_member_update(struct etcd *etcd, struct etcd_member_change change,
                                     struct etcd_options options, etcd_members_fn *done, void *arg)
{
    auto_text struct text url = text_new(LIMIT_HTTP_BODY);
    json_write_string(&url, change.peer_url);
    const struct call_spec spec = { "/v3/cluster/member/update", .reply = on_members_reply,
                                    .done.members = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%llu\",\"peerURLs\":[%s]}",
                      (unsigned long long)change.id, text_str(&url));
}
