/* Collects the certificates that the servers present and those in pgvigilctl's configuration. */
#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/url.h"
#include "cluster/roster_json.h"
#include "ctl/doctor/doctor.h"
#include "ctl/doctor/tls_probe.h"
#include "settings/config.h"

/* Three servers (REST, etcd, PostgreSQL) for each possible member, plus the etcd endpoints. */
enum { PROBES_MAX = 3 * (2 * LIMIT_MEMBERS + 1) + LIMIT_ENDPOINTS };

struct probes {
    json_t *list;
    int64_t timeout_ms;
    size_t n;
    struct {
        json_t *entry;
        struct tls_probe probe;
    } running[PROBES_MAX];
};

/* Adds a certificate entry. Returns NULL if the address or file `where` is already listed. */
static json_t *add_certificate_entry(json_t *list, const char *kind, const char *member,
                                     const char *where)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_string_or_empty(json_array_get(list, i), "where"), where) == 0)
            return NULL;
    json_t *entry = json_pack("{s:s,s:s*,s:s}", "kind", kind, "member", member, "where", where);
    json_array_append_new(list, entry);
    return entry;
}

static void store_probe_result(json_t *entry, const struct tls_result *result)
{
    if (result->outcome == TLS_FAILED) {
        roster_set_error(entry, result->error);
    } else if (result->outcome == TLS_PLAINTEXT) {
        json_object_set_new(entry, "plaintext", json_true());
    } else {
        json_object_set_new(entry, "not_before", json_integer(result->not_before));
        json_object_set_new(entry, "not_after", json_integer(result->not_after));
    }
}

static void probe_server(struct probes *probes, const char *kind, const char *member,
                         const char *host, const char *port)
{
    auto_text struct text where = text_new(LIMIT_PATH);
    url_add_host(&where, host);
    text_addf(&where, ":%s", port);
    json_t *entry = add_certificate_entry(probes->list, kind, member, text_str(&where));
    if (entry == NULL)
        return;
    if (probes->n == PROBES_MAX) {
        roster_set_error(entry, "too many servers");
        return;
    }
    probes->running[probes->n].entry = entry;
    probes->running[probes->n++].probe =
        tls_probe_start(host, port, strcmp(kind, "PostgreSQL") == 0, probes->timeout_ms);
}

static void probe_url(struct probes *probes, const char *kind, const char *member, const char *url)
{
    if (!text_starts_with(url, "https://"))
        return;
    char *host = NULL, *port = NULL;
    CURLU *parsed = curl_url();
    if (curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_get(parsed, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
        curl_url_get(parsed, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK) {
        host[strcspn(host, "]")] = '\0';
        probe_server(probes, kind, member, host + (host[0] == '['), port);
    } else {
        roster_set_error(add_certificate_entry(probes->list, kind, member, url), "invalid URL");
    }
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(parsed);
}

static void probe_member(struct probes *probes, const json_t *member)
{
    const char *name = json_string_or_empty(member, "name"),
               *host = json_string_or_empty(member, "host");
    probe_url(probes, "REST", name, json_string_or_empty(member, "api_url"));
    probe_url(probes, "etcd", name, json_string_or_empty(member, "etcd_url"));
    if (json_object_get(member, "status") == NULL || json_true_at(member, "witness"))
        return;
    char port[24];
    json_int_t number = json_int_at(member, "port");
    snprintf(port, sizeof(port), "%" JSON_INTEGER_FORMAT, number != 0 ? number : 5432);
    if (host[0] != '\0')
        probe_server(probes, "PostgreSQL", name, host, port);
    else
        roster_set_error(add_certificate_entry(probes->list, "PostgreSQL", name, name),
                         "its address is unknown");
}

static void add_certificate_files(json_t *list, const struct config *config)
{
    const struct {
        const char *path;
        bool ca;
    } files[] = {
        { config->ctl.cacert, true },  { config->restapi.cafile, true },
        { config->etcd.cacert, true }, { config->ctl.certfile, false },
        { config->etcd.cert, false },
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        json_t *entry =
            files[i].path == NULL
                ? NULL
                : add_certificate_entry(list, files[i].ca ? "CA" : "client", NULL, files[i].path);
        if (entry != NULL) {
            struct tls_result result = tls_read_file(files[i].path, files[i].ca);
            store_probe_result(entry, &result);
        }
    }
}

void doctor_collect_certificates(json_t *survey, const struct config *config, int64_t timeout_ms)
{
    struct probes probes = { .list = json_array(), .timeout_ms = timeout_ms };
    size_t i;
    json_t *item;
    json_array_foreach (json_object_get(survey, "members"), i, item)
        probe_member(&probes, item);
    json_array_foreach (json_object_get(json_object_get(survey, "etcd"), "endpoints"), i, item)
        probe_url(&probes, "etcd", NULL, json_string_or_empty(item, "url"));
    for (i = 0; i < probes.n; i++) {
        struct tls_result result = tls_probe_finish(probes.running[i].probe);
        store_probe_result(probes.running[i].entry, &result);
    }
    if (config != NULL)
        add_certificate_files(probes.list, config);
    json_object_set_new(survey, "certificates", probes.list);
}
