#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "json/json.h"

static enum err_code copy_member_name(const char *key, const char *name, char ret_name[LIMIT_NAME],
                                      struct err *err)
{
    if (!text_copy(ret_name, LIMIT_NAME, name))
        return err_set(err, ERR_LIMIT, "failover: %s: longer than %d bytes", key, LIMIT_NAME - 1);
    return ERR_OK;
}

/* Parses scheduled_at. An invalid time fails, so that it is not taken as an immediate request. */
static enum err_code read_schedule(struct failover *failover, const char *text, struct err *err)
{
    if (text[0] == '\0')
        return ERR_OK;
    if (!text_copy(failover->scheduled_text, sizeof(failover->scheduled_text), text) ||
        iso_parse(text, &failover->scheduled_at) != ISO_OK)
        return err_set(err, ERR_PROTOCOL,
                       "failover: scheduled_at: not a timestamp with time zone: %.40s", text);
    failover->scheduled = true;
    return ERR_OK;
}

static enum err_code read_failover_object(const json_t *object, struct failover *failover,
                                          struct err *err)
{
    struct json_reader reader = { .object = object, .name = KEY_FAILOVER };
    const char *leader, *member, *scheduled;
    enum err_code code = json_opt_string(reader, "leader", "", &leader, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "member", "", &member, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "scheduled_at", "", &scheduled, err);
    if (code == ERR_OK)
        code = copy_member_name("leader", leader, failover->leader, err);
    if (code == ERR_OK)
        code = copy_member_name("member", member, failover->candidate, err);
    if (code == ERR_OK)
        code = read_schedule(failover, scheduled, err);
    failover->accepts_slot_loss = json_true_at(object, "pgvigil_accept_slot_loss");
    failover->accepts_delay = json_true_at(object, "pgvigil_accept_delay");
    return code;
}

/* Parses the old format `leader:candidate`, in which either name may be empty. */
static enum err_code read_legacy_format(char *text, struct failover *failover, struct err *err)
{
    char *colon = strchr(text, ':');
    enum err_code code = ERR_OK;
    if (colon != NULL) {
        *colon = '\0';
        code = copy_member_name("member", colon + 1, failover->candidate, err);
    }
    return code == ERR_OK ? copy_member_name("leader", text, failover->leader, err) : code;
}

enum err_code failover_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                 struct failover *ret_failover, struct err *err)
{
    struct failover failover = { .mod_revision = mod_revision };
    auto_free char *text = mem_strndup(bytes, len);
    auto_json json_t *object = NULL;
    enum err_code code = ERR_OK;
    const char *start = text + strspn(text, " \t\r\n");

    if (*start == '{') {
        code = json_parse(bytes, len, KEY_FAILOVER, &object, err);
        if (code == ERR_OK)
            code = read_failover_object(object, &failover, err);
    } else {
        code = read_legacy_format(text, &failover, err);
    }
    if (code != ERR_OK)
        return code;
    failover.exists = failover.leader[0] != '\0' || failover.candidate[0] != '\0';
    *ret_failover = failover;
    return ERR_OK;
}

void failover_write(struct text *to, const struct failover *failover)
{
    auto_json json_t *object = json_object();
    if (failover->exists) {
        json_set_nonempty(object, "leader", failover->leader);
        json_set_nonempty(object, "member", failover->candidate);
        json_set_nonempty(object, "scheduled_at",
                          failover->scheduled ? failover->scheduled_text : "");
        if (failover->accepts_slot_loss)
            json_object_set_new(object, "pgvigil_accept_slot_loss", json_true());
        if (failover->accepts_delay)
            json_object_set_new(object, "pgvigil_accept_delay", json_true());
    }
    json_write(to, object);
}
