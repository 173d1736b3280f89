#include "cluster/member_json.h"

#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/tags_json.h"
#include "cluster/tls_json.h"
#include "cluster/upgrade_json.h"
#include "fields_json.h"

static const char streaming[] = "streaming";

#define PARENT member
static const struct stored_field member_fields[] = STORED_FIELDS(MEMBER_FIELDS);
#undef PARENT

static enum err_code read_custom_fields(struct json_reader reader, struct member *member,
                                        struct err *err)
{
    const char *state, *role, *replication;
    bool checkpoint_done; /* as in Patroni, an absent key means done */
    enum err_code code = json_opt_string(reader, "state", "", &state, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "role", "", &role, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "replication_state", "", &replication, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "checkpoint_after_promote", true, &checkpoint_done, err);
    if (code != ERR_OK)
        return code;
    member->state = member_state_from_name(state);
    member->role = member_role_from_name(role);
    member->streaming = strcmp(replication, streaming) == 0;
    member->checkpoint_pending = !checkpoint_done;
    member->upgrade = upgrade_report_from_json(json_object_get(reader.object, "pgvigil_upgrade"));
    code = tags_from_json(json_object_get(reader.object, "tags"), &member->tags, err);
    return code == ERR_OK ? code : err_wrap(err, "%s", reader.name);
}

static enum err_code read_member_object(const char *name, const char *bytes, size_t len,
                                        struct member *member, struct err *err)
{
    auto_json json_t *object = NULL;
    enum err_code code = json_parse(bytes, len, name, &object, err);
    const struct json_reader reader = { .object = object, .name = name };
    if (code == ERR_OK)
        code = fields_from_json(member_fields, reader, member, err);
    if (code != ERR_OK)
        return code;
    member->has_receive_lsn = member->receive_lsn != LSN_NONE;
    member->takes_https = tls_key_takes_https(object);
    return read_custom_fields(reader, member, err);
}

enum err_code member_from_json(const char *name, const char *bytes, size_t len,
                               struct member *ret_member, struct err *err)
{
    struct member member = { .state = MEMBER_STATE_UNKNOWN, .tags = tags_default() };
    auto_text struct text path = text_new(LIMIT_PATH);

    text_addf(&path, KEY_MEMBERS "%s", name);
    if (name[0] == '\0' || !text_copy(member.name, sizeof(member.name), name))
        return err_set(err, ERR_LIMIT, "member %.80s: the name is empty or longer than %d bytes",
                       name, LIMIT_NAME - 1);
    enum err_code code = read_member_object(text_str(&path), bytes, len, &member, err);
    if (code == ERR_OK)
        *ret_member = member;
    return code;
}

json_t *member_to_json(const struct member *member, const json_t *extras)
{
    auto_json json_t *custom =
        json_pack("{s:o*,s:o*}", "tags", tags_to_json(&member->tags), "pgvigil_upgrade",
                  upgrade_report_to_json(&member->upgrade));
    json_set_nonempty(custom, "state", member_state_name(member->state));
    json_set_nonempty(custom, "role", member_role_name(member->role));
    json_set_nonempty(custom, "replication_state", member->streaming ? streaming : "");
    if (member->checkpoint_pending)
        json_object_set_new(custom, "checkpoint_after_promote", json_false());
    json_t *object = fields_to_json(member_fields, member, custom);
    if (extras != NULL)
        json_object_update(object, (json_t *)(uintptr_t)extras);
    return object;
}
