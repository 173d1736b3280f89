#include "cluster/member_json.h"

#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/tags_json.h"
#include "cluster/tls_json.h"
#include "cluster/upgrade_json.h"
#include "json/json.h"

static const char streaming[] = "streaming";

static enum err_code copy_optional_string(struct json_reader reader, const char *key,
                                          char *ret_text, size_t size, struct err *err)
{
    const char *text;
    enum err_code code = json_opt_string(reader, key, "", &text, err);
    if (code != ERR_OK)
        return code;
    if (!text_copy(ret_text, size, text))
        return err_set(err, ERR_LIMIT, "%s: %s: longer than %zu bytes", reader.name, key, size - 1);
    return ERR_OK;
}

static enum err_code read_lsn(struct json_reader reader, const char *key, lsn_t *ret_lsn,
                              struct err *err)
{
    int64_t value;
    enum err_code code = json_opt_int(reader, key, 0, &value, err);
    if (code == ERR_OK && value < 0)
        code = err_set(err, ERR_PROTOCOL, "%s: %s: negative", reader.name, key);
    if (code == ERR_OK)
        *ret_lsn = (lsn_t)value;
    return code;
}

static enum err_code read_string_fields(struct json_reader reader, struct member *member,
                                        struct err *err)
{
    const char *state, *role, *replication;
    enum err_code code = copy_optional_string(reader, "conn_url", member->conn_url, LIMIT_URL, err);
    if (code == ERR_OK)
        code = copy_optional_string(reader, "api_url", member->api_url, LIMIT_URL, err);
    if (code == ERR_OK)
        code = copy_optional_string(reader, "version", member->version, LIMIT_NAME, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "state", "", &state, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "role", "", &role, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "replication_state", "", &replication, err);
    if (code != ERR_OK)
        return code;
    member->state = member_state_from_name(state);
    member->role = member_role_from_name(role);
    member->streaming = strcmp(replication, streaming) == 0;
    return ERR_OK;
}

static enum err_code read_timeline(struct json_reader reader, const char *key, uint32_t *ret,
                                   struct err *err)
{
    int64_t timeline;
    enum err_code code = json_opt_int(reader, key, 0, &timeline, err);
    if (code != ERR_OK)
        return code;
    if (timeline < 0 || timeline > UINT32_MAX)
        return err_set(err, ERR_PROTOCOL, "%s: %s: out of range", reader.name, key);
    *ret = (uint32_t)timeline;
    return ERR_OK;
}

static enum err_code read_wal_positions(struct json_reader reader, struct member *member,
                                        struct err *err)
{
    enum err_code code = read_lsn(reader, "xlog_location", &member->xlog_location, err);
    if (code == ERR_OK)
        code = read_lsn(reader, "receive_lsn", &member->receive_lsn, err);
    if (code == ERR_OK)
        code = read_lsn(reader, "replay_lsn", &member->replay_lsn, err);
    if (code == ERR_OK)
        code = read_timeline(reader, "timeline", &member->timeline, err);
    if (code == ERR_OK)
        code = read_timeline(reader, "pgvigil_data_timeline", &member->data_timeline, err);
    if (code != ERR_OK)
        return code;
    member->has_receive_lsn = member->receive_lsn != LSN_NONE;
    return ERR_OK;
}

static enum err_code read_flags(struct json_reader reader, struct member *member, struct err *err)
{
    bool checkpoint_done;
    enum err_code code =
        json_opt_bool(reader, "checkpoint_after_promote", true, &checkpoint_done, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pending_restart", false, &member->pending_restart, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pause", false, &member->pause, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_votes", false, &member->votes, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_stalled", false, &member->stalled, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_verified", false, &member->verified, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_resumes", false, &member->resumes, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_complete", false, &member->complete, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_disputes", false, &member->disputes, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_unproven", false, &member->unproven, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_replay_waits", false, &member->replay_waits, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_closed", false, &member->closed, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_damaged", false, &member->damaged, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "pgvigil_checking", false, &member->checking, err);
    const char *stall = "";
    if (code == ERR_OK)
        code = json_opt_string(reader, "pgvigil_stall", "", &stall, err);
    (void)text_copy(member->stall, sizeof(member->stall), stall);
    if (code != ERR_OK)
        return code;
    member->checkpoint_pending = !checkpoint_done; /* as in Patroni, an absent key means done */
    (void)text_copy(member->lost, sizeof(member->lost),
                    json_string_or_empty(reader.object, "pgvigil_lost"));
    (void)text_copy(member->unsearched, sizeof(member->unsearched),
                    json_string_or_empty(reader.object, "pgvigil_unsearched"));
    (void)text_copy(member->lacks_slot, sizeof(member->lacks_slot),
                    json_string_or_empty(reader.object, "pgvigil_lacks_slot"));
    (void)text_copy(member->saves_slot, sizeof(member->saves_slot),
                    json_string_or_empty(reader.object, "pgvigil_saves_slot"));
    member->log_blocked = json_true_at(reader.object, "pgvigil_log_blocked");
    (void)text_copy(member->backup, sizeof(member->backup),
                    json_string_or_empty(reader.object, "pgvigil_backup"));
    (void)text_copy(member->site, sizeof(member->site),
                    json_string_or_empty(reader.object, "site"));
    member->takes_https = tls_key_takes_https(reader.object);
    member->warming = json_true_at(reader.object, "pgvigil_warming");
    member->replay_ms = json_int_at(reader.object, "pgvigil_replay_ms");
    member->searched = json_int_at(reader.object, "pgvigil_searched");
    member->checked = json_int_at(reader.object, "pgvigil_checked");
    member->upgrade = upgrade_report_from_json(reader.object);
    code = tags_from_json(json_object_get(reader.object, "tags"), &member->tags, err);
    return code == ERR_OK ? code : err_wrap(err, "%s", reader.name);
}

static enum err_code read_member_object(const char *name, const char *bytes, size_t len,
                                        struct member *member, struct err *err)
{
    auto_json json_t *object = NULL;
    enum err_code code = json_parse(bytes, len, name, &object, err);
    if (code != ERR_OK)
        return code;
    struct json_reader reader = { .object = object, .name = name };
    code = read_string_fields(reader, member, err);
    if (code == ERR_OK)
        code = read_wal_positions(reader, member, err);
    if (code == ERR_OK)
        code = read_flags(reader, member, err);
    return code;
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

static void put_lsn(json_t *object, const char *key, lsn_t lsn)
{
    if (lsn != LSN_NONE)
        json_object_set_new(object, key, json_integer((json_int_t)lsn));
}

static void put_flag_if_true(json_t *object, const char *key, bool flag)
{
    if (flag)
        json_object_set_new(object, key, json_true());
}

json_t *member_to_json(const struct member *member, const json_t *extras)
{
    json_t *object = json_object();
    json_t *tags = tags_to_json(&member->tags);

    json_set_nonempty(object, "conn_url", member->conn_url);
    json_set_nonempty(object, "api_url", member->api_url);
    json_set_nonempty(object, "state", member_state_name(member->state));
    json_set_nonempty(object, "role", member_role_name(member->role));
    json_set_nonempty(object, "version", member->version);
    json_set_nonempty(object, "site", member->site);
    if (member->checkpoint_pending)
        json_object_set_new(object, "checkpoint_after_promote", json_false());
    if (tags != NULL)
        json_object_set_new(object, "tags", tags);
    put_flag_if_true(object, "pending_restart", member->pending_restart);
    put_lsn(object, "xlog_location", member->xlog_location);
    put_lsn(object, "replay_lsn", member->replay_lsn);
    put_lsn(object, "receive_lsn", member->receive_lsn);
    json_set_nonempty(object, "replication_state", member->streaming ? streaming : "");
    if (member->timeline != 0)
        json_object_set_new(object, "timeline", json_integer(member->timeline));
    if (member->data_timeline != 0)
        json_object_set_new(object, "pgvigil_data_timeline", json_integer(member->data_timeline));
    put_flag_if_true(object, "pause", member->pause);
    put_flag_if_true(object, "pgvigil_votes", member->votes);
    put_flag_if_true(object, "pgvigil_stalled", member->stalled);
    json_set_nonempty(object, "pgvigil_stall", member->stall);
    put_flag_if_true(object, "pgvigil_damaged", member->damaged);
    json_set_nonempty(object, "pgvigil_lost", member->lost);
    put_flag_if_true(object, "pgvigil_checking", member->checking);
    json_set_nonempty(object, "pgvigil_unsearched", member->unsearched);
    if (member->searched != 0)
        json_object_set_new(object, "pgvigil_searched", json_integer(member->searched));
    if (member->checked != 0)
        json_object_set_new(object, "pgvigil_checked", json_integer(member->checked));
    put_flag_if_true(object, "pgvigil_verified", member->verified);
    put_flag_if_true(object, "pgvigil_resumes", member->resumes);
    put_flag_if_true(object, "pgvigil_complete", member->complete);
    put_flag_if_true(object, "pgvigil_disputes", member->disputes);
    put_flag_if_true(object, "pgvigil_unproven", member->unproven);
    put_flag_if_true(object, "pgvigil_replay_waits", member->replay_waits);
    if (member->replay_ms != 0)
        json_object_set_new(object, "pgvigil_replay_ms", json_integer(member->replay_ms));
    put_flag_if_true(object, "pgvigil_closed", member->closed);
    json_set_nonempty(object, "pgvigil_lacks_slot", member->lacks_slot);
    json_set_nonempty(object, "pgvigil_saves_slot", member->saves_slot);
    put_flag_if_true(object, "pgvigil_log_blocked", member->log_blocked);
    json_set_nonempty(object, "pgvigil_backup", member->backup);
    put_flag_if_true(object, "pgvigil_warming", member->warming);
    upgrade_report_to_json(&member->upgrade, object);
    if (extras != NULL)
        json_object_update(object, (json_t *)(uintptr_t)extras);
    return object;
}
