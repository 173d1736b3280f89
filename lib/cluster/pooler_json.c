#include "cluster/pooler_json.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

static const char *const server_names[POOLER_SERVER_MAX] = {
    [POOLER_SERVER_UNKNOWN] = "unknown",
    [POOLER_SERVER_UNAVAILABLE] = "unavailable",
    [POOLER_SERVER_PRIMARY] = "primary",
};

json_t *pooler_answer_to_json(const struct pooler_answer *answer)
{
    const struct pooler_report *report = &answer->report;
    json_t *members = json_array();
    for (size_t i = 0; i < answer->n_members; i++) {
        const struct pooler_member *member = &answer->members[i];
        json_array_append_new(members, json_pack("{s:s,s:s,s:s}", "name", member->name, "api_url",
                                                 member->api_url, "address", member->address));
    }
    return json_pack(
        "{s:s,s:s,s:s,s:s,s:s,s:s,s:b,s:b,s:s,s:I,s:I,s:I,s:I,s:o*,s:o*,s:o*,s:o*,s:o*,s:o}", "tag",
        answer->tag, "scope", answer->scope, "name", answer->name, "api_url", answer->api_url,
        "conn_url", answer->conn_url, "database", answer->database, "login_ready",
        answer->login_ready, "verified_tls", answer->verified_tls, "server",
        server_names[report->server], "pause", (json_int_t)report->pause, "leader_revision",
        (json_int_t)report->leader_revision, "reconnect", (json_int_t)report->reconnect, "share",
        (json_int_t)report->share, "restore",
        report->restore != 0 ? json_integer(report->restore) : NULL, "major",
        answer->major != 0 ? json_integer(answer->major) : NULL, "track_parameters",
        answer->track_parameters ? json_true() : NULL, "https",
        answer->takes_https ? json_true() : NULL, "require_client_tls",
        answer->require_client_tls ? json_true() : NULL, "members", members);
}

struct text_field {
    const char *key;
    char *to;
    size_t size;
};

#define TEXT_FIELD(parent, field) { #field, (parent)->field, sizeof((parent)->field) }

/* Copies each listed string field into its buffer. `fields` ends with a NULL key. */
static enum err_code read_string_fields(struct json_reader reader, const struct text_field *fields,
                                        struct err *err)
{
    enum err_code code = ERR_OK;
    for (; code == ERR_OK && fields->key != NULL; fields++)
        code = json_copy_string(reader, fields->key, fields->to, fields->size, err);
    return code;
}

/* Parses a server state. One that a later pgvigil version adds reads as unknown. */
static enum pooler_server server_state_from_name(const char *name)
{
    for (enum pooler_server server = 0; server < POOLER_SERVER_MAX; server++)
        if (text_equal(name, server_names[server]))
            return server;
    return POOLER_SERVER_UNKNOWN;
}

static enum err_code read_members(const json_t *list, struct pooler_answer *answer, struct err *err)
{
    if (json_array_size(list) > LIMIT_MEMBERS)
        return err_set(err, ERR_LIMIT, "pooler report: more than %d members", LIMIT_MEMBERS);
    enum err_code code = ERR_OK;
    while (code == ERR_OK && answer->n_members < json_array_size(list)) {
        const struct json_reader reader = { json_array_get(list, answer->n_members),
                                            "pooler report: members" };
        struct pooler_member *member = &answer->members[answer->n_members++];
        const struct text_field fields[] = { TEXT_FIELD(member, name),
                                             TEXT_FIELD(member, api_url),
                                             TEXT_FIELD(member, address),
                                             { NULL } };
        code = read_string_fields(reader, fields, err);
    }
    return code;
}

enum err_code pooler_answer_from_json(const json_t *json, struct pooler_answer *ret_answer,
                                      struct err *err)
{
    struct pooler_answer answer = {
        .login_ready = json_true_at(json, "login_ready"),
        .verified_tls = json_true_at(json, "verified_tls"),
        .track_parameters = json_true_at(json, "track_parameters"),
        .takes_https = json_true_at(json, "https"),
        .require_client_tls = json_true_at(json, "require_client_tls"),
        .major = (int)json_int_at(json, "major"),
        .report = {
            .server = server_state_from_name(json_string_at(json, "server")),
            .pause = json_int_at(json, "pause"),
            .leader_revision = json_int_at(json, "leader_revision"),
            .reconnect = json_int_at(json, "reconnect"),
            .share = json_int_at(json, "share"),
            .restore = json_int_at(json, "restore"),
        },
    };
    const struct text_field fields[] = {
        TEXT_FIELD(&answer, tag),
        TEXT_FIELD(&answer, scope),
        TEXT_FIELD(&answer, name),
        TEXT_FIELD(&answer, api_url),
        TEXT_FIELD(&answer, conn_url),
        TEXT_FIELD(&answer, database),
        { NULL },
    };
    enum err_code code =
        read_string_fields((struct json_reader){ json, "pooler report" }, fields, err);
    if (code == ERR_OK)
        code = read_members(json_object_get(json, "members"), &answer, err);
    if (code == ERR_OK)
        *ret_answer = answer;
    return code;
}

void pooler_authorization_header(const char *password, char ret_value[POOLER_AUTHORIZATION_MAX])
{
    static const unsigned char purpose[] = "pgvigil pooler registration";
    unsigned char digest[SHA256_DIGEST_LENGTH] = { 0 };
    (void)HMAC(EVP_sha256(), password, (int)strlen(password), purpose, sizeof(purpose) - 1, digest,
               NULL);
    char *at = stpcpy(ret_value, "Bearer ");
    for (size_t i = 0; i < sizeof(digest); i++)
        at += snprintf(at, 3, "%02x", digest[i]);
}
