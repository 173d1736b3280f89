#include "controller/kube/secret.h"

#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"

#define GENERATED_LABEL "pgvigil/generated-for"

enum { REQUEST_MS = 5000 };

struct kube_secret {
    struct kube_secret_spec spec;
    char *path; /* API path of the Secret collection */
    char *name;
    char *type;
    char *version; /* resourceVersion as last read; NULL if the Secret does not exist */
    bool foreign;
    struct http_call *call;
    int64_t retry_after_ms;
};

static void read_secret(struct kube_secret *secret);

/* Decodes the Secret's `data` into a new JSON object of strings. Values that are not base64 are
 * omitted, and binary values become null. */
static json_t *decode_data(const json_t *object)
{
    json_t *texts = json_object();
    const char *key;
    json_t *value;
    json_object_foreach (json_object_get(object, "data"), key, value) {
        const char *encoded = json_string_value(value);
        if (encoded == NULL)
            continue;
        size_t len = strlen(encoded);
        auto_free char *text = mem_new(len / 4 * 3 + 4);
        if (base64_decode(encoded, len, text, &len, NULL) != ERR_OK)
            continue;
        json_t *string = strlen(text) == len ? json_string(text) : NULL;
        json_object_set_new(texts, key, string != NULL ? string : json_null());
    }
    return texts;
}

static void on_written(void *arg, const struct http_result *result)
{
    struct kube_secret *secret = arg;
    struct err err;
    auto_json json_t *object = NULL;
    secret->call = http_call_free(secret->call);
    secret->retry_after_ms = kube_retry_ms(result, 0);
    enum err_code code = kube_parse_response(secret->spec.kube, result, "secret", &object, &err);
    if (code == ERR_CONFLICT) { /* concurrent write; start over */
        read_secret(secret);
        return;
    }
    auto_json json_t *data = code == ERR_OK ? decode_data(object) : NULL;
    secret->spec.done(secret->spec.arg, data, code == ERR_OK ? NULL : &err);
}

static void write_secret(struct kube_secret *secret, json_t *texts, bool add_label)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    text_add(&path, secret->path);
    if (secret->version != NULL)
        text_addf(&path, "/%s", secret->name);
    text_add(&path, "?fieldManager=" KUBE_FIELD_MANAGER);
    auto_json json_t *body =
        json_pack("{s:s,s:s,s:{s:s,s:s*},s:O}", "apiVersion", "v1", "kind", "Secret", "metadata",
                  "name", secret->name, "resourceVersion", secret->version, "stringData", texts);
    if (add_label)
        json_object_set_new(json_object_get(body, "metadata"), "labels",
                            json_pack("{s:s}", GENERATED_LABEL, secret->spec.release));
    if (secret->version == NULL)
        json_object_set_new(body, "type", json_string(secret->type));
    if (secret->version == NULL && secret->spec.owner != NULL)
        json_object_set_new(json_object_get(body, "metadata"), "ownerReferences",
                            json_pack("[O]", secret->spec.owner));
    const struct kube_request request = { .method = secret->version != NULL ? "PATCH" : "POST",
                                          .path = text_str(&path),
                                          .body = body,
                                          .timeout_ms = REQUEST_MS };
    secret->call = kube_send(secret->spec.kube, &request, on_written, secret);
}

/* Earlier releases set no label. Only the request that creates a Secret sets its type, so the
 * manager of that field tells who created it. */
static bool was_created_by_controller(const json_t *metadata)
{
    size_t at;
    const json_t *entry;
    json_array_foreach (json_object_get(metadata, "managedFields"), at, entry)
        if (text_equal(json_string_at(entry, "manager"), KUBE_FIELD_MANAGER) &&
            json_at_path(entry, "fieldsV1.f:type") != NULL)
            return true;
    return false;
}

static void update_secret(struct kube_secret *secret, const json_t *metadata, const json_t *data)
{
    const struct kube_secret_spec *spec = &secret->spec;
    bool labelled =
        text_equal(json_text_at_path(metadata, "labels." GENERATED_LABEL), spec->release);
    bool empty =
        json_object_size(data) == 0 && json_object_get(metadata, "ownerReferences") == NULL;
    secret->foreign = !labelled && !empty && !spec->recognizes(spec->arg, data);
    auto_json json_t *updates = secret->foreign ? NULL : spec->fn(spec->arg, data);
    bool adopt = updates != NULL && !labelled && was_created_by_controller(metadata);
    if (adopt || json_object_size(updates) > 0)
        write_secret(secret, updates, adopt || data == NULL);
    else
        spec->done(spec->arg, data, NULL);
}

static void on_read(void *arg, const struct http_result *result)
{
    struct kube_secret *secret = arg;
    struct err err;
    auto_json json_t *object = NULL;
    secret->call = http_call_free(secret->call);
    secret->retry_after_ms = kube_retry_ms(result, 0);
    enum err_code code = kube_parse_response(secret->spec.kube, result, "secret", &object, &err);
    if (code != ERR_OK && code != ERR_NOT_FOUND) {
        secret->spec.done(secret->spec.arg, NULL, &err);
        return;
    }
    auto_json json_t *data = object != NULL ? decode_data(object) : NULL;
    free(secret->version);
    const json_t *metadata = json_object_get(object, "metadata");
    secret->version = mem_strdup(json_string_at(metadata, "resourceVersion"));
    update_secret(secret, metadata, data);
}

static void read_secret(struct kube_secret *secret)
{
    secret->call = kube_get(secret->spec.kube, REQUEST_MS, on_read, secret, "%s/%s", secret->path,
                            secret->name);
}

struct kube_secret *kube_secret_new(const struct kube_secret_spec *spec)
{
    struct kube_secret *secret = mem_struct(struct kube_secret);
    struct text path = text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/secrets", spec->ns);
    secret->spec = *spec;
    secret->path = text_take(&path);
    secret->name = mem_strdup(spec->name);
    secret->type = mem_strdup(spec->type);
    read_secret(secret);
    return secret;
}

struct kube_secret *kube_secret_free(struct kube_secret *secret)
{
    if (secret == NULL)
        return NULL;
    http_call_free(secret->call);
    free(secret->path);
    free(secret->name);
    free(secret->type);
    free(secret->version);
    free(secret);
    return NULL;
}

bool kube_secret_is_foreign(const struct kube_secret *secret)
{
    return secret->foreign;
}

int64_t kube_secret_retry_ms(const struct kube_secret *secret)
{
    return secret->retry_after_ms;
}
