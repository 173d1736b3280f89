#include "sidecar/etcd_member/peer_status.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "json/json.h"

/* --- writing --- */

static void add_flag(struct text *to, const char *key, bool value)
{
    text_addf(to, ", \"%s\": %s", key, value ? "true" : "false");
}

static void append_last_heard_times(struct text *to, const struct member_peer_status *status)
{
    if (status->n_contacts == 0)
        return;
    text_add(to, ", \"heard\": {");
    for (size_t at = 0; at < status->n_contacts; at++)
        text_addf(to, "%s\"%" PRIx64 "\": %" PRId64, at > 0 ? ", " : "", status->contacts[at].id,
                  status->contacts[at].ago_ms);
    text_add(to, "}");
}

void peer_status_write(struct text *to, const char *name, const struct member_peer_status *status,
                       const char *reason)
{
    text_add(to, "{\"name\": ");
    json_write_string(to, name);
    add_flag(to, "data", status->data);
    add_flag(to, "pgdata", status->pgdata);
    add_flag(to, "mark", status->marker);
    text_addf(to, ", \"cluster\": \"%" PRIx64 "\", \"member\": \"%" PRIx64 "\"", status->cluster_id,
              status->member_id);
    text_addf(to, ", \"generation\": %" PRId64 ", \"wants\": %s, \"tries\": %" PRId64,
              status->generation, status->wants_to_join ? "\"join\"" : "null", status->tries);
    add_flag(to, "running", status->running);
    add_flag(to, "voter", status->voter);
    text_addf(to, ", \"leader\": \"%" PRIx64 "\"", status->leader);
    add_flag(to, "witness", status->witness);
    if (status->rebuilding)
        add_flag(to, "founds", true);
    if (status->rebuild_failed)
        add_flag(to, "rebuild_failed", true);
    if (status->plaintext)
        add_flag(to, "plaintext", true);
    if (status->too_old)
        add_flag(to, "too_old", true);
    if (status->origin != 0)
        text_addf(to, ", \"expected\": %u", status->origin);
    append_last_heard_times(to, status);
    text_add(to, ", \"says\": ");
    json_write_string(to, reason);
    text_add(to, "}");
}

void peer_status_write_starting(struct text *to, const char *name)
{
    text_add(to, "{\"name\": ");
    json_write_string(to, name);
    text_add(to, ", \"says\": \"starting\"}");
}

/* --- parsing --- */

static enum err_code parse_id(struct json_reader reader, const char *key, uint64_t *ret_id,
                              struct err *err)
{
    const char *text = NULL;
    enum err_code code = json_opt_string(reader, key, "0", &text, err);
    if (code == ERR_OK)
        *ret_id = strtoull(text, NULL, 16);
    return code;
}

static void parse_last_heard_times(const json_t *object, struct member_peer_status *status)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)object, key, value)
        if (json_is_integer(value) && status->n_contacts < LIMIT_MEMBERS)
            status->contacts[status->n_contacts++] =
                (struct member_contact){ strtoull(key, NULL, 16), json_integer_value(value) };
}

static enum err_code parse_flags(struct json_reader reader, struct member_peer_status *status,
                                 struct err *err)
{
    enum err_code code = json_get_bool(reader, "data", &status->data, err);
    if (code == ERR_OK)
        code = json_get_bool(reader, "pgdata", &status->pgdata, err);
    if (code == ERR_OK)
        code = json_get_bool(reader, "mark", &status->marker, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "running", false, &status->running, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "voter", false, &status->voter, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "witness", false, &status->witness, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "founds", false, &status->rebuilding, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "plaintext", false, &status->plaintext, err);
    return code;
}

static enum err_code parse_status(struct json_reader reader, struct member_peer_status *status,
                                  struct err *err)
{
    const char *wants = NULL;
    status->too_old = json_true_at(reader.object, "too_old");
    status->origin = (uint32_t)json_int_at(reader.object, "expected");
    enum err_code code = parse_flags(reader, status, err);
    if (code == ERR_OK)
        code = parse_id(reader, "cluster", &status->cluster_id, err);
    if (code == ERR_OK)
        code = parse_id(reader, "member", &status->member_id, err);
    if (code == ERR_OK)
        code = parse_id(reader, "leader", &status->leader, err);
    if (code == ERR_OK)
        code = json_opt_int(reader, "generation", 0, &status->generation, err);
    if (code == ERR_OK)
        code = json_opt_int(reader, "tries", 0, &status->tries, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "wants", "", &wants, err);
    if (code != ERR_OK)
        return code;
    status->wants_to_join = strcmp(wants, "join") == 0;
    parse_last_heard_times(json_object_get(reader.object, "heard"), status);
    return ERR_OK;
}

enum err_code peer_status_parse(const char *body, size_t len, const char *name,
                                struct member_peer_status *ret_status, struct err *err)
{
    auto_json json_t *json = NULL;
    const char *sender = NULL;
    struct member_peer_status status = { 0 };
    enum err_code code = json_parse(body, len, name, &json, err);
    if (code != ERR_OK)
        return code;
    struct json_reader reader = { json, name };
    code = json_get_string(reader, "name", &sender, err);
    if (code == ERR_OK && strcmp(sender, name) != 0)
        code = err_set(err, ERR_PROTOCOL, "the response came from %s, expected %s", sender, name);
    if (code == ERR_OK)
        code = parse_status(reader, &status, err);
    if (code == ERR_OK)
        *ret_status = status;
    return code;
}

/* --- traffic from peers --- */

size_t peer_traffic_parse(const char *metrics, struct traffic_sample *ret_samples, size_t max)
{
    static const char received[] = "etcd_network_peer_received_bytes_total{From=\"";
    size_t n = 0;
    for (const char *line = metrics; line != NULL && *line != '\0' && n < max;) {
        if (text_starts_with(line, received)) {
            char *end;
            uint64_t id = strtoull(line + sizeof(received) - 1, &end, 16);
            if (id != 0 && text_starts_with(end, "\"}"))
                ret_samples[n++] = (struct traffic_sample){ id, strtod(end + 2, NULL) };
        }
        line = strchr(line, '\n');
        line = line == NULL ? NULL : line + 1;
    }
    return n;
}
