#include "controller/secrets/roles.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "controller/kube/refresh.h"
#include "controller/kube/secret.h"
#include "controller/kube/watch.h"
#include "controller/secrets/roles_file.h"
#include "etcd/table.h"

#define FILE_KEY "roles.json"
#define DATA_KEY "had-data" /* members then create no new cluster by themselves */

enum {
    ROUND_MS = 10000,
    PER_SECRET_MS = 250, /* added per Secret to the interval, to bound the request rate */
    RETRY_MS = 1000,
    /* Passes that wait for an unavailable Secret before it is reported. Helm updates the Role and
     * creates the parent chart's Secrets at about the same time as the ConfigMap. */
    INCOMPLETE_ROUNDS_MAX = 3,
};

struct roles {
    struct roles_spec spec;
    bool active;
    bool has_data, marked;
    struct kube_object map;
    struct kube_refresh *refresh;
    struct source *timer;
    json_t *declared; /* roles.json from the ConfigMap, or NULL */
    /* Makes the ConfigMap own the Secret, so that a later installation finds no stale one. */
    json_t *owner;
    json_t *member; /* owns the string that roles_wait_reason returns */
    char *ca;
    char last_error[ERR_TEXT_MAX];

    /* State of the current pass, which reads each password Secret, then writes <release>-roles. */
    struct kube_secret *current;
    json_t *references;
    size_t at;
    json_t *secrets;
    bool incomplete, written;
    bool outdated; /* what the generated Secrets should say has changed since the pass began */
    unsigned incomplete_rounds;
};

static void process_next_secret(struct roles *roles);

static json_t *parse_roles_json(const char *text)
{
    return text != NULL ? json_parse_or_null(text, strlen(text)) : NULL;
}

static bool is_recognized(void *arg, const json_t *data)
{
    const struct roles *roles = arg;
    const json_t *reference = json_array_get(roles->references, roles->at);
    if (reference == NULL)
        return json_object_get(data, FILE_KEY) != NULL;
    const char *user = json_string_at(reference, "user"); /* NULL: the Secret is only read */
    return user == NULL || login_secret_is_recognized(data, roles->spec.options->release, user);
}

static void start_secret_update(struct roles *roles, const char *name, json_t *owner,
                                kube_secret_fn *fn, kube_secret_done_fn *done)
{
    const struct kube_secret_spec spec = { .kube = roles->spec.kube,
                                           .ns = roles->spec.ns,
                                           .name = name,
                                           .type = "Opaque",
                                           .release = roles->spec.options->release,
                                           .recognizes = is_recognized,
                                           .owner = owner,
                                           .fn = fn,
                                           .done = done,
                                           .arg = roles };
    roles->current = kube_secret_new(&spec);
}

/* Frees the current Secret's handle, and returns the Retry-After of its last response. */
static int64_t finish_secret_update(struct roles *roles)
{
    int64_t retry_after_ms = kube_secret_retry_ms(roles->current);
    roles->current = kube_secret_free(roles->current);
    return retry_after_ms;
}

static json_t *roles_secret_updates(void *arg, const json_t *data)
{
    struct roles *roles = arg;
    auto_json json_t *previous = parse_roles_json(json_string_at(data, FILE_KEY));
    auto_json json_t *file = roles_file_make(roles->declared, roles->secrets, previous);
    roles->marked = json_object_get(data, DATA_KEY) != NULL;
    bool marks = roles->has_data && !roles->marked;
    if (json_equal(file, previous) && !marks)
        return NULL;
    auto_text struct text text = json_to_text(file, LIMIT_HTTP_BODY);
    if (roles->last_error[0] == '\0')
        log_info("roles: writing the Secret %s-roles", roles->spec.options->release);
    roles->written = !json_equal(file, previous);
    return json_pack("{s:s,s:s*}", FILE_KEY, text_str(&text), DATA_KEY, marks ? "true" : NULL);
}

static void on_roles_secret_done(void *arg, const json_t *, const struct err *err)
{
    struct roles *roles = arg;
    if (kube_secret_is_foreign(roles->current))
        warnings_report(roles->spec.warnings, "SecretInvalid",
                        "Secret %s-roles " KUBE_SECRET_FOREIGN, roles->spec.options->release);
    if (err != NULL && strcmp(roles->last_error, err->text) != 0)
        log_warn("roles: Secret %s-roles: %s; will retry", roles->spec.options->release, err->text);
    (void)text_copy(roles->last_error, sizeof(roles->last_error), err != NULL ? err->text : "");
    if (err == NULL && roles->written)
        kube_refresh_request(roles->refresh);
    int64_t delay_ms =
        err != NULL || roles->outdated ? RETRY_MS : ROUND_MS + (int64_t)roles->at * PER_SECRET_MS;
    source_arm_in(roles->timer, delay_ms + finish_secret_update(roles));
}

static json_t *password_secret_updates(void *arg, const json_t *data)
{
    const struct roles *roles = arg;
    const json_t *reference = json_array_get(roles->references, roles->at);
    const struct login_defaults defaults = { .release = roles->spec.options->release,
                                             .ns = roles->spec.ns,
                                             .port = roles->spec.options->postgres_port,
                                             .pooler = roles->spec.options->pooler,
                                             .pooler_hold_s = roles->spec.options->pooler_hold_s,
                                             .ca = roles->ca,
                                             .facts = *roles->spec.logins,
                                             .user = json_string_at(reference, "user"),
                                             .dbname = json_string_at(reference, "dbname") };
    if (defaults.user == NULL || defaults.dbname == NULL)
        return NULL;
    auto_json json_t *updates = login_secret_updates(data, &defaults);
    login_secret_report_move(roles->spec.warnings, json_string_at(reference, "name"), data,
                             updates);
    if (json_object_size(updates) > 0)
        log_info("roles: writing the Secret %s", json_string_at(reference, "name"));
    return json_incref(updates);
}

static void on_password_secret_done(void *arg, const json_t *data, const struct err *err)
{
    struct roles *roles = arg;
    const char *name = json_string_at(json_array_get(roles->references, roles->at++), "name");
    bool foreign = kube_secret_is_foreign(roles->current);
    if (foreign)
        warnings_report(roles->spec.warnings, "SecretInvalid", "Secret %s " KUBE_SECRET_FOREIGN,
                        name);
    json_t *found =
        err != NULL    ? json_sprintf("is unavailable (%s); check the controller's Role", err->text)
        : foreign      ? json_string(KUBE_SECRET_FOREIGN)
        : data != NULL ? json_deep_copy(data)
                       : json_string("does not exist; create it, or correct passwordSecret.name");
    json_object_set_new(roles->secrets, name,
                        found != NULL ? found : json_string("is unavailable"));
    roles->incomplete |= data == NULL;
    /* An outage of the API server says nothing about the Secret. */
    bool outage = err != NULL && (err->code == ERR_UNREACHABLE || err->code == ERR_TIMEOUT);
    int64_t retry_after_ms = finish_secret_update(roles);
    if (outage)
        source_arm_in(roles->timer, ROUND_MS + retry_after_ms);
    else
        process_next_secret(roles);
}

static void process_next_secret(struct roles *roles)
{
    const json_t *reference = json_array_get(roles->references, roles->at);
    if (reference != NULL) {
        start_secret_update(roles, json_string_at(reference, "name"), NULL, password_secret_updates,
                            on_password_secret_done);
        return;
    }
    if (!roles->incomplete) {
        roles->incomplete_rounds = 0;
    } else if (roles->incomplete_rounds < INCOMPLETE_ROUNDS_MAX) {
        roles->incomplete_rounds++;
        source_arm_in(roles->timer, RETRY_MS);
        return;
    }
    auto_text struct text name =
        text_newf(LIMIT_KUBE_NAME, "%s-roles", roles->spec.options->release);
    start_secret_update(roles, text_str(&name), roles->owner, roles_secret_updates,
                        on_roles_secret_done);
}

static void start_secrets_pass(void *arg)
{
    struct roles *roles = arg;
    json_decref(roles->references);
    json_decref(roles->secrets);
    roles->references = roles_file_references(roles->declared);
    roles->secrets = json_object();
    roles->at = 0;
    roles->incomplete = false;
    roles->written = false;
    roles->outdated = false;
    process_next_secret(roles);
}

static void restart_secrets_pass(struct roles *roles)
{
    roles->current = kube_secret_free(roles->current);
    roles->incomplete_rounds = 0;
    if (roles->active && roles->declared != NULL)
        source_arm_in(roles->timer, 0);
    else
        source_disarm(roles->timer);
}

/* Applies the ConfigMap's content. `object` is NULL if it does not exist. */
static void on_config_map(void *arg, const json_t *object)
{
    struct roles *roles = arg;
    const json_t *metadata = json_object_get(object, "metadata");
    auto_json json_t *declared =
        parse_roles_json(json_string_at(json_object_get(object, "data"), FILE_KEY));
    auto_json json_t *owner =
        json_pack("{s:s,s:s,s:s,s:s}", "apiVersion", "v1", "kind", "ConfigMap", "name",
                  json_string_at(metadata, "name"), "uid", json_string_at(metadata, "uid"));
    if (object != NULL && declared == NULL)
        log_warn("roles: the ConfigMap %s-roles has no valid " FILE_KEY "; run helm upgrade",
                 roles->spec.options->release);
    if (json_equal(declared, roles->declared) && json_equal(owner, roles->owner))
        return;
    json_decref(roles->declared);
    json_decref(roles->owner);
    roles->declared = take(declared);
    roles->owner = take(owner);
    restart_secrets_pass(roles);
}

const char *roles_wait_reason(struct roles *roles, const char *revision, const struct dcs *dcs,
                              const char *leader)
{
    if (roles == NULL || (roles->map.listed && roles->declared == NULL))
        return NULL;
    json_decref(roles->member);
    roles->member = dcs_get_json(dcs, KEY_MEMBERS, leader);
    return roles_file_wait_reason(roles->declared, revision, roles->member);
}

void roles_set_active(struct roles *roles, bool active)
{
    if (roles == NULL || roles->active == active)
        return;
    roles->active = active;
    restart_secrets_pass(roles);
}

void roles_refresh(struct roles *roles)
{
    if (roles == NULL)
        return;
    roles->outdated = true;
    if (source_armed(roles->timer))
        source_arm_in(roles->timer, 0);
}

void roles_set_ca(struct roles *roles, const char *ca)
{
    if (roles == NULL || ca == NULL || text_equal(roles->ca, ca))
        return;
    free(roles->ca);
    roles->ca = mem_strdup(ca);
    roles_refresh(roles);
}

void roles_set_has_data(struct roles *roles, bool has_data)
{
    if (roles == NULL)
        return;
    if (has_data && !roles->has_data && !roles->marked && source_armed(roles->timer))
        source_arm_in(roles->timer, 0);
    roles->has_data = has_data;
}

struct roles *roles_new(const struct roles_spec *spec)
{
    struct roles *roles = mem_struct(struct roles);
    roles->spec = *spec;
    roles->timer = loop_timer(spec->loop, start_secrets_pass, roles);
    roles->refresh = kube_refresh_new(spec->loop, spec->kube, spec->ns, spec->pods);
    roles->map = (struct kube_object){ .fn = on_config_map, .arg = roles };
    kube_config_map_watch(&roles->map, spec->loop, spec->kube, spec->ns, spec->options->release,
                          "roles");
    return roles;
}

struct roles *roles_free(struct roles *roles)
{
    if (roles == NULL)
        return NULL;
    kube_secret_free(roles->current);
    kube_watch_free(roles->map.watch);
    kube_refresh_free(roles->refresh);
    source_free(roles->timer);
    json_decref(roles->declared);
    json_decref(roles->owner);
    json_decref(roles->member);
    json_decref(roles->references);
    json_decref(roles->secrets);
    free(roles->ca);
    free(roles);
    return NULL;
}
