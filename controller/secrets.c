#include "controller/secrets.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "controller/credentials.h"
#include "controller/kube/kube.h"
#include "controller/kube/refresh.h"
#include "controller/kube/secret.h"
#include "controller/kube/watch.h"
#include "controller/login_secret.h"
#include "controller/tls_secrets.h"

enum {
    REPEAT_MS = 1800000, /* Events are kept for an hour */
    IDLE_MS = 60000,     /* interval between rounds when all Secrets exist */
    RETRY_MS = 1000,     /* interval when one is missing or has changed */
};

/* Secrets are processed in this order, because the release's passwords are copied from the user's
 * Secret and certificates need the CA. */
enum kind {
    KIND_EXISTING,
    KIND_CREDENTIALS,
    KIND_APP,
    KIND_CA,
    KIND_SERVER,
    KIND_CLIENT,
    KIND_POOLER,
    KIND_POOLER_TLS,
    KIND_MAX
};

static const struct {
    const char *suffix;
    const char *type;
} kinds[KIND_MAX] = {
    [KIND_EXISTING] = { "", "Opaque" },
    [KIND_CREDENTIALS] = { "credentials", "Opaque" },
    [KIND_APP] = { "app", "Opaque" },
    [KIND_CA] = { "ca", "kubernetes.io/tls" },
    [KIND_SERVER] = { "server", "kubernetes.io/tls" },
    [KIND_CLIENT] = { "client", "kubernetes.io/tls" },
    [KIND_POOLER] = { "pooler", "Opaque" },
    [KIND_POOLER_TLS] = { "pooler-tls", "kubernetes.io/tls" },
};

struct secrets {
    struct secrets_spec spec;
    bool active;
    struct source *timer;
    struct kube_secret *current;
    enum kind kind;         /* the Secret that is being processed */
    bool missing;           /* a Secret was missing or unreadable in this round */
    json_t *data[KIND_MAX]; /* each Secret's content as last read */
    bool read[KIND_MAX];
    char last_error[ERR_TEXT_MAX];
    bool throttled; /* the timer is waiting out a Retry-After */
    struct tls_secrets tls;
    struct kube_watch *watches[KIND_APP + 1];
    struct kube_refresh *refresh;
    bool changed;    /* a watched Secret has changed since this round began */
    bool wrote;      /* the current Secret is being written */
    bool can_rotate; /* every member picks up changes of <release>-credentials */
    /* A pod without password files was seen, and the data pods have not all been ready since. */
    bool upgrading;
    char problem[ERR_TEXT_MAX]; /* the last problem reported for the user's Secret */
    struct mono problem_at;
};

static void process_next_secret(struct secrets *secrets);

static struct text secret_name(const struct secrets *secrets, enum kind kind)
{
    const struct options *options = secrets->spec.options;
    if (kind == KIND_EXISTING)
        return text_newf(LIMIT_PATH, "%s", options->existing_secret);
    return text_newf(LIMIT_PATH, "%s-%s", options->release, kinds[kind].suffix);
}

static void report_invalid_secret(struct secrets *secrets, enum kind kind, const char *problem)
{
    auto_text struct text name = secret_name(secrets, kind);
    auto_text struct text line =
        text_newf(LIMIT_LOG_LINE, "%s %s: %s", kind == KIND_EXISTING ? "existingSecret" : "Secret",
                  text_str(&name), problem);
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "SecretInvalid" }, "secrets: %s",
             text_str(&line));
    secrets->spec.write_event(secrets->spec.arg, "SecretInvalid", true, text_str(&line));
}

static void report_ca_state(void *arg, bool warning, const char *text)
{
    struct secrets *secrets = arg;
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "CertificateAuthority" }, "secrets: %s",
             text);
    secrets->spec.write_event(secrets->spec.arg, "CertificateAuthority", warning, text);
}

static const char *user_secret_name(const struct secrets *secrets)
{
    return secrets->spec.options->existing_secret;
}

/* Returns true if existingSecret is <release>-credentials, which must then not be written. */
static bool user_secret_has_generated_name(const struct secrets *secrets)
{
    auto_text struct text own = secret_name(secrets, KIND_CREDENTIALS);
    return text_equal(text_str(&own), user_secret_name(secrets));
}

/* Returns true if no passwords may be generated yet, because the user's Secret is missing. */
static bool must_wait_for_user_secret(const struct secrets *secrets, const json_t *data)
{
    return data == NULL && user_secret_name(secrets)[0] != '\0' &&
           secrets->data[KIND_EXISTING] == NULL;
}

/* Returns true if every member reads its passwords from files. A pod of an older version has them
 * in its environment, and a rotation would lock it out. */
static bool pods_support_password_rotation(const struct secrets *secrets)
{
    const struct pods *pods = secrets->spec.pods;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if ((pod->component == COMPONENT_DATA || pod->component == COMPONENT_WITNESS) &&
            !pod->password_files)
            return false;
    }
    return true;
}

static bool data_pods_are_ready(const struct pods *pods)
{
    size_t n = 0;
    for (size_t i = 0; i < pods->n; i++) {
        if (pods->pod[i].component != COMPONENT_DATA)
            continue;
        if (!pods->pod[i].ready)
            return false;
        n++;
    }
    return n > 0;
}

/* Reports each problem with the user's Secret once, and again before its Event expires. */
static void check_user_secret(struct secrets *secrets)
{
    struct mono now = loop_now(secrets->spec.loop);
    auto_text struct text problem = text_new(sizeof(secrets->problem) - 1);
    credentials_check_user_secret(secrets->data[KIND_EXISTING],
                                  user_secret_has_generated_name(secrets), &problem);
    if (text_equal(secrets->problem, text_str(&problem)) &&
        mono_diff(now, secrets->problem_at) < REPEAT_MS)
        return;
    (void)text_copy(secrets->problem, sizeof(secrets->problem), text_str(&problem));
    secrets->problem_at = now;
    if (problem.len > 0)
        report_invalid_secret(secrets, KIND_EXISTING, text_str(&problem));
}

static json_t *credentials_secret_updates(struct secrets *secrets, const json_t *data)
{
    auto_text struct text problem = text_new(LIMIT_LOG_LINE);
    if (user_secret_has_generated_name(secrets) || must_wait_for_user_secret(secrets, data))
        return NULL;
    json_t *updates =
        credentials_updates(&(struct credentials_input){ .own = data,
                                                         .before = secrets->data[KIND_CREDENTIALS],
                                                         .existing = secrets->data[KIND_EXISTING],
                                                         .keep = !secrets->can_rotate });
    credentials_check_values(data, &problem);
    if (problem.len > 0 && json_object_size(updates) > 0) {
        text_add(
            &problem,
            ". The previous or a generated password was put there; set a valid one, or remove the key to get a new one");
        report_invalid_secret(secrets, KIND_CREDENTIALS, text_str(&problem));
    }
    return updates;
}

static json_t *app_secret_updates(const struct secrets *secrets, const json_t *data)
{
    const struct options *options = secrets->spec.options;
    if (must_wait_for_user_secret(secrets, data))
        return NULL;
    bool keep = !secrets->can_rotate && json_string_at(data, "password") != NULL;
    auto_free char *password =
        keep ? NULL : credentials_password(secrets->data[KIND_EXISTING], CREDENTIALS_APP_KEY);
    return login_secret_updates(data, &(struct login_defaults){ .release = options->release,
                                                                .ns = secrets->spec.ns,
                                                                .port = options->postgres_port,
                                                                .pooler = options->pooler,
                                                                .user = options->app_user,
                                                                .dbname = options->app_database,
                                                                .password = password });
}

/* Logs and writes an Event that names the keys of <release>-credentials that have changed. */
static void report_password_rotation(struct secrets *secrets, const json_t *before,
                                     const json_t *now)
{
    auto_text struct text changed = text_new(LIMIT_REASON);
    const char *key;
    json_t *password;
    json_object_foreach ((json_t *)(uintptr_t)now, key, password)
        if (!json_equal(password, json_object_get(before, key)))
            text_addf(&changed, "%s%s", changed.len > 0 ? ", " : "", key);
    if (changed.len == 0)
        return;
    auto_text struct text line = text_newf(
        LIMIT_LOG_LINE,
        "Secret %s-credentials has new values for %s; the members apply them without a restart",
        secrets->spec.options->release, text_str(&changed));
    log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = "PasswordChanged" }, "secrets: %s",
             text_str(&line));
    secrets->spec.write_event(secrets->spec.arg, "PasswordChanged", false, text_str(&line));
}

/* ---- processing each Secret in turn ---------------------------------------------------------- */

static json_t *certificate_secret_updates(struct secrets *secrets, const json_t *data)
{
    enum kind kind = secrets->kind;
    auto_text struct text name = secret_name(secrets, kind);
    const struct tls_leaf leaf = {
        .use = kind == KIND_SERVER   ? TLS_LEAF_SERVER
               : kind == KIND_CLIENT ? TLS_LEAF_CLIENT
                                     : TLS_LEAF_POOLER,
        .name = text_str(&name),
        .data = data,
        .ca = secrets->data[KIND_CA],
        .server = kind == KIND_SERVER ? data : secrets->data[KIND_SERVER],
    };
    return tls_secrets_leaf_updates(&secrets->tls, &leaf);
}

static json_t *current_secret_updates(void *arg, const json_t *data)
{
    struct secrets *secrets = arg;
    auto_json json_t *updates = NULL;
    if (!secrets->active || !secrets->spec.options->manages_secrets)
        return NULL;
    switch (secrets->kind) {
    case KIND_CREDENTIALS:
        updates = credentials_secret_updates(secrets, data);
        break;
    case KIND_APP:
        updates = app_secret_updates(secrets, data);
        break;
    case KIND_CA:
        updates = tls_secrets_ca_updates(&secrets->tls, data);
        break;
    case KIND_POOLER:
        if (json_string_at(data, "password") == NULL)
            updates = json_pack("{s:o}", "password", login_secret_generate_password());
        break;
    case KIND_POOLER_TLS:
    case KIND_SERVER:
    case KIND_CLIENT:
        if (secrets->spec.options->certificates == CERTIFICATES_MAKE)
            updates = certificate_secret_updates(secrets, data);
        break;
    case KIND_EXISTING: /* never written */
    case KIND_MAX:
        break;
    }
    if (json_object_size(updates) == 0)
        return NULL;
    log_info("secrets: writing %s-%s because it %s", secrets->spec.options->release,
             kinds[secrets->kind].suffix,
             data == NULL ? "does not exist" : "is incomplete, out of date or due for renewal");
    secrets->wrote = true;
    return json_incref(updates);
}

static void publish_own_credentials(const struct secrets *secrets)
{
    const json_t *ca = secrets->data[KIND_CA];
    const json_t *client = secrets->data[KIND_CLIENT];
    const json_t *server = secrets->data[KIND_SERVER];
    const struct secrets_own own = {
        .server = { .ca = json_string_at(server, "ca.crt"),
                    .cert = json_string_at(server, "tls.crt"),
                    .key = json_string_at(server, "tls.key") },
        .given = secrets->read[KIND_SERVER] && secrets->read[KIND_CLIENT] &&
                 (secrets->spec.options->certificates == CERTIFICATES_GIVEN ||
                  tls_secrets_is_from_other_ca(&secrets->tls, ca, server) ||
                  tls_secrets_is_from_other_ca(&secrets->tls, ca, client)),
        .ca = json_string_at(client, "ca.crt"),
        .cert = json_string_at(client, "tls.crt"),
        .key = json_string_at(client, "tls.key"),
        .rest_password = json_string_at(secrets->data[KIND_CREDENTIALS], CREDENTIALS_REST_KEY),
    };
    secrets->spec.fn(secrets->spec.arg, &own);
}

static void handle_secret_content(struct secrets *secrets, enum kind kind, const json_t *data)
{
    auto_json json_t *before = secrets->data[kind];
    bool differs = !json_equal(data, before) && data != before;
    secrets->data[kind] = json_incref((json_t *)(uintptr_t)data);
    const struct options *options = secrets->spec.options;
    bool optional =
        kind == KIND_EXISTING || (kind == KIND_CLIENT && options->certificates == CERTIFICATES_OFF);
    bool checked = (options->certificates == CERTIFICATES_GIVEN || options->keeps_foreign) &&
                   (kind == KIND_SERVER || kind == KIND_CLIENT);
    bool first = !secrets->read[kind];
    secrets->read[kind] = true;
    secrets->missing |= data == NULL && !optional;
    if (checked ? differs || first : differs && (kind == KIND_CREDENTIALS || kind == KIND_CLIENT))
        publish_own_credentials(secrets);
    if (!secrets->active || !secrets->spec.options->manages_secrets)
        return;
    if (kind == KIND_EXISTING)
        check_user_secret(secrets);
    if (kind == KIND_POOLER_TLS && (differs || first) &&
        (data != NULL || options->certificates == CERTIFICATES_GIVEN)) {
        const char *problem = tls_secrets_pooler_problem(data, secrets->data[KIND_SERVER]);
        if (problem != NULL)
            report_invalid_secret(secrets, kind, problem);
    }
    if (kind != KIND_CREDENTIALS || data == NULL || !differs)
        return;
    if (before != NULL)
        report_password_rotation(secrets, before, data);
    if (before != NULL || secrets->wrote)
        kube_refresh_request(secrets->refresh);
}

static void on_secret_done(void *arg, const json_t *data, const struct err *err)
{
    struct secrets *secrets = arg;
    enum kind kind = secrets->kind;
    int64_t retry_after_ms = kube_secret_retry_ms(secrets->current);
    secrets->current = kube_secret_free(secrets->current);
    if (err != NULL) {
        auto_text struct text name = secret_name(secrets, kind);
        if (strcmp(secrets->last_error, err->text) != 0)
            log_warn("secrets: %s: %s; will retry", text_str(&name), err->text);
        (void)text_copy(secrets->last_error, sizeof(secrets->last_error), err->text);
        secrets->missing = true;
    } else {
        handle_secret_content(secrets, kind, data);
    }
    secrets->kind++;
    secrets->wrote = false;
    secrets->throttled = retry_after_ms > 0;
    if (secrets->throttled)
        source_arm_in(secrets->timer, retry_after_ms);
    else
        process_next_secret(secrets);
}

static bool is_secret_needed(const struct secrets *secrets, enum kind kind)
{
    const struct options *options = secrets->spec.options;
    bool may_write = secrets->active && options->manages_secrets;
    switch (kind) {
    case KIND_EXISTING:
        return may_write && user_secret_name(secrets)[0] != '\0';
    case KIND_CREDENTIALS:
        return true;
    case KIND_APP:
        return may_write && options->app_database[0] != '\0';
    case KIND_CA:
        return may_write && options->certificates == CERTIFICATES_MAKE;
    case KIND_SERVER:
        return (may_write && options->certificates == CERTIFICATES_MAKE) ||
               options->certificates == CERTIFICATES_GIVEN;
    /* Also with certificates off, so that routing continues if the cluster does use TLS. */
    case KIND_CLIENT:
        return options->certificates != CERTIFICATES_OFF || options->etcd_negotiates;
    case KIND_POOLER:
        return may_write && options->pooler;
    case KIND_POOLER_TLS:
        return may_write && options->pooler && options->certificates != CERTIFICATES_OFF;
    case KIND_MAX:
        break;
    }
    return false;
}

static void process_next_secret(struct secrets *secrets)
{
    while (secrets->kind < KIND_MAX && !is_secret_needed(secrets, secrets->kind))
        secrets->kind++;
    if (secrets->kind == KIND_MAX) {
        if (!secrets->missing)
            secrets->last_error[0] = '\0';
        source_arm_in(secrets->timer, secrets->missing || secrets->changed ? RETRY_MS : IDLE_MS);
        return;
    }
    auto_text struct text name = secret_name(secrets, secrets->kind);
    const struct kube_secret_spec spec = { .kube = secrets->spec.kube,
                                           .ns = secrets->spec.ns,
                                           .name = text_str(&name),
                                           .type = kinds[secrets->kind].type,
                                           .fn = current_secret_updates,
                                           .done = on_secret_done,
                                           .arg = secrets };
    secrets->current = kube_secret_new(&spec);
}

static void start_secrets_pass(void *arg)
{
    struct secrets *secrets = arg;
    if (secrets->current != NULL)
        return;
    secrets->kind = KIND_EXISTING;
    secrets->changed = false;
    secrets->missing = false;
    secrets->throttled = false;
    process_next_secret(secrets);
}

static void schedule_secrets_pass(void *arg)
{
    struct secrets *secrets = arg;
    secrets->changed = true;
    if (!secrets->throttled)
        source_arm_in(secrets->timer, 0);
}

static void on_watch_event(void *arg, enum kube_change change, const json_t *object)
{
    (void)object;
    if (change != KUBE_CHANGE_LIST_BEGIN)
        schedule_secrets_pass(arg);
}

static struct kube_watch *watch_secret(struct secrets *secrets, enum kind kind)
{
    auto_text struct text name = secret_name(secrets, kind);
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/secrets", secrets->spec.ns);
    return kube_watch_new(&(struct kube_watch_spec){ .loop = secrets->spec.loop,
                                                     .kube = secrets->spec.kube,
                                                     .what = "secrets",
                                                     .path = text_str(&path),
                                                     .name = text_str(&name),
                                                     .fn = on_watch_event,
                                                     .arg = secrets });
}

static void watch_password_secrets(struct secrets *secrets)
{
    const struct secrets_spec *spec = &secrets->spec;
    const bool wanted[] = { [KIND_EXISTING] = user_secret_name(secrets)[0] != '\0',
                            [KIND_CREDENTIALS] = true,
                            [KIND_APP] = spec->options->app_database[0] != '\0' };
    for (enum kind kind = KIND_EXISTING; kind <= KIND_APP; kind++)
        if (wanted[kind])
            secrets->watches[kind] = watch_secret(secrets, kind);
}

void secrets_update_rotation_readiness(struct secrets *secrets)
{
    bool could = secrets->can_rotate;
    /* After an upgrade, rotate only once the new sidecars run: one that starts with a new superuser
     * password cannot tell that it has changed. */
    secrets->upgrading = !pods_support_password_rotation(secrets) ||
                         (secrets->upgrading && !data_pods_are_ready(secrets->spec.pods));
    secrets->can_rotate = !secrets->upgrading;
    if (secrets->can_rotate && !could && user_secret_name(secrets)[0] != '\0')
        schedule_secrets_pass(secrets);
}

void secrets_set_oldest_pod(struct secrets *secrets, struct wall made)
{
    secrets->tls.oldest_pod = made;
}

void secrets_set_active(struct secrets *secrets, bool active)
{
    if (active && !secrets->active) {
        secrets->missing = true; /* make sure that another round follows the current one */
        if (!secrets->throttled)
            source_arm_in(secrets->timer, 0);
    }
    secrets->active = active;
}

struct secrets *secrets_new(const struct secrets_spec *spec)
{
    struct secrets *secrets = mem_struct(struct secrets);
    secrets->spec = *spec;
    secrets->tls = (struct tls_secrets){
        .options = spec->options, .ns = spec->ns, .report = report_ca_state, .arg = secrets
    };
    secrets->timer = loop_timer(spec->loop, start_secrets_pass, secrets);
    secrets->refresh = kube_refresh_new(spec->loop, spec->kube, spec->ns, spec->pods);
    if (spec->options->manages_secrets)
        watch_password_secrets(secrets);
    source_arm_in(secrets->timer, 0);
    return secrets;
}

struct secrets *secrets_free(struct secrets *secrets)
{
    if (secrets == NULL)
        return NULL;
    kube_secret_free(secrets->current);
    source_free(secrets->timer);
    kube_refresh_free(secrets->refresh);
    for (int kind = 0; kind <= KIND_APP; kind++)
        kube_watch_free(secrets->watches[kind]);
    for (int kind = 0; kind < KIND_MAX; kind++)
        json_decref(secrets->data[kind]);
    free(secrets);
    return NULL;
}
