#include "cluster/roster_json.h"

#include <string.h>

#include "base/limits.h"
#include "cluster/cluster_json.h"
#include "json/json.h"

enum { ROSTER_MAX = 2 * LIMIT_MEMBERS };

static bool is_registered(const json_t *entry)
{
    return json_true_at(entry, "registered");
}

/* The length of a URL without its path. */
static size_t origin_length(const char *url)
{
    const char *scheme_end = strstr(url, "://");
    size_t host = scheme_end != NULL ? (size_t)(scheme_end - url) + 3 : 0;
    return host + strcspn(url + host, "/");
}

json_t *roster_find(const json_t *roster, const char *name)
{
    for (size_t i = 0; i < json_array_size(roster); i++)
        if (strcmp(json_string_or_empty(json_array_get(roster, i), "name"), name) == 0)
            return json_array_get(roster, i);
    return NULL;
}

static json_t *find_entry_with_same_address(const json_t *roster, const json_t *entry)
{
    const char *url = json_string_or_empty(entry, "api_url");
    size_t len = origin_length(url);
    for (size_t i = 0; len > 0 && i < json_array_size(roster); i++) {
        json_t *other = json_array_get(roster, i);
        const char *other_url = json_string_or_empty(other, "api_url");
        if (origin_length(other_url) == len && strncmp(url, other_url, len) == 0 &&
            !(is_registered(entry) && is_registered(other)))
            return other;
    }
    return NULL;
}

void roster_merge(json_t *roster, const json_t *entry)
{
    static const char *const keys[] = { "name",    "api_url",    "host",    "port",
                                        "witness", "registered", "etcd_url" };
    if (json_string_or_empty(entry, "name")[0] == '\0')
        return;
    json_t *known = roster_find(roster, json_string_or_empty(entry, "name"));
    if (known == NULL)
        known = find_entry_with_same_address(roster, entry);
    if (known == NULL && json_array_size(roster) >= ROSTER_MAX)
        return;
    if (known == NULL) {
        known = json_object();
        json_array_append_new(roster, known);
    }
    if (is_registered(entry))
        json_object_set(known, "name", json_object_get(entry, "name"));
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (json_object_get(known, keys[i]) == NULL && json_object_get(entry, keys[i]) != NULL)
            json_object_set(known, keys[i], json_object_get(entry, keys[i]));
}

void roster_merge_key(json_t *roster, const char *name, const json_t *value, bool witness)
{
    auto_json json_t *entry =
        cluster_member_json(&(struct cluster_facts){ .leader = "" }, name, value);
    json_object_set_new(entry, "registered", json_true());
    if (witness)
        json_object_set_new(entry, "witness", json_true());
    roster_merge(roster, entry);
}

void roster_set_error(json_t *entry, const char *error)
{
    char printable[ERR_TEXT_MAX];
    text_copy(printable, sizeof(printable), error);
    text_make_printable(printable);
    json_object_set_new(entry, "error", json_string(printable));
}

json_t *roster_status_url(json_t *entry)
{
    const char *url = json_string_or_empty(entry, "api_url");
    if (url[0] != '\0')
        return json_sprintf("%.*s" ROSTER_PATH, (int)origin_length(url), url);
    roster_set_error(entry, "it is not registered in etcd, so its address is unknown");
    return NULL;
}

const char *roster_registered_name(const json_t *entry)
{
    return is_registered(entry) ? json_string_or_empty(entry, "name") : "";
}

/* Checks that the expected member replied. After a restart, its address may belong to another. */
static enum err_code check_identity(const json_t *entry, const char *scope, const json_t *status,
                                    struct err *err)
{
    const json_t *identity = json_object_get(status, "patroni");
    const char *name = json_string_or_empty(identity, "name");
    if (name[0] == '\0')
        return err_set(err, ERR_PROTOCOL, "the reply is not a member's status");
    if (scope != NULL && strcmp(json_string_or_empty(identity, "scope"), scope) != 0)
        return err_set(err, ERR_CONFLICT, "its address is used by cluster %s",
                       json_string_or_empty(identity, "scope"));
    if (is_registered(entry) && strcmp(name, json_string_or_empty(entry, "name")) != 0)
        return err_set(err, ERR_CONFLICT, "its address is used by member %s", name);
    return ERR_OK;
}

void roster_record_reply(json_t *entry, const char *scope, int http_status, const char *body)
{
    auto_json json_t *status = NULL;
    struct err err;
    enum err_code code = http_status == 200
                             ? json_parse(body, strlen(body), "reply", &status, &err)
                             : err_set(&err, ERR_REFUSED, "HTTP status %d", http_status);
    if (code != ERR_OK || check_identity(entry, scope, status, &err) != ERR_OK) {
        roster_set_error(entry, err.text);
        return;
    }
    json_object_set(entry, "status", status);
    if (json_true_at(json_object_get(status, "pgvigil"), "witness"))
        json_object_set_new(entry, "witness", json_true());
}

void roster_merge_aliases(json_t *roster)
{
    for (size_t i = json_array_size(roster); i-- > 0;) {
        json_t *entry = json_array_get(roster, i);
        const json_t *identity = json_at_path(entry, "status.patroni");
        json_t *member = roster_find(roster, json_string_or_empty(identity, "name"));
        if (member == NULL || member == entry)
            continue;
        json_object_update_missing(member, entry);
        json_object_del(member, "error");
        json_array_remove(roster, i);
    }
}
