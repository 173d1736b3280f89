#include "controller/secrets/secrets.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "controller/kube/kube.h"
#include "controller/kube/refresh.h"
#include "controller/kube/secret.h"
#include "controller/kube/watch.h"
#include "controller/secrets/credentials.h"
#include "controller/secrets/tls_secrets.h"
#include "pki/pki.h"
#include "status/prometheus.h"

enum {
    IDLE_MS = 60000, /* interval between rounds when all Secrets exist */
    RETRY_MS = 1000, /* interval when one is missing or has changed */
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
    bool round_active; /* it was active when this round began, so no Secret has been skipped */
    struct source *timer;
    struct kube_secret *current;
    enum kind kind;              /* the Secret that is being processed */
    bool missing;                /* a Secret was missing or unreadable in this round */
    json_t *data[KIND_MAX];      /* each Secret's content as last read */
    json_t *last_seen[KIND_MAX]; /* the same, but kept when the Secret is deleted */
    bool read[KIND_MAX];
    bool foreign[KIND_MAX];
    char last_error[ERR_TEXT_MAX];
    bool throttled; /* the timer is waiting out a Retry-After */
    struct tls_secrets tls;
    struct kube_watch *watches[KIND_MAX];
    struct kube_refresh *refresh;
    bool changed;  /* a watched Secret has changed since this round began */
    bool wrote;    /* the current Secret is being written */
    bool creating; /* with `wrote`: it did not exist */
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
    warnings_report(secrets->spec.warnings, "SecretInvalid", "%s %s: %s",
                    kind == KIND_EXISTING ? "existingSecret" : "Secret", text_str(&name), problem);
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

static void check_user_secret(struct secrets *secrets)
{
    auto_text struct text problem = text_new(LIMIT_LOG_LINE);
    credentials_check_user_secret(secrets->data[KIND_EXISTING],
                                  user_secret_has_generated_name(secrets), &problem);
    if (problem.len > 0)
        report_invalid_secret(secrets, KIND_EXISTING, text_str(&problem));
}

static json_t *credentials_secret_updates(struct secrets *secrets, const json_t *data)
{
    auto_text struct text problem = text_new(LIMIT_LOG_LINE);
    if (user_secret_has_generated_name(secrets) || must_wait_for_user_secret(secrets, data))
        return NULL;
    json_t *updates = credentials_updates(
        &(struct credentials_input){ .own = data,
                                     .before = secrets->last_seen[KIND_CREDENTIALS],
                                     .existing = secrets->data[KIND_EXISTING] });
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
    auto_free char *password =
        credentials_password(secrets->data[KIND_EXISTING], CREDENTIALS_APP_KEY);
    const char *ca = json_string_at(secrets->data[KIND_SERVER], "ca.crt");
    json_t *updates = login_secret_updates(
        data, &(struct login_defaults){ .release = options->release,
                                        .ca = ca,
                                        .facts = *secrets->spec.logins,
                                        .ns = secrets->spec.ns,
                                        .port = options->postgres_port,
                                        .pooler = options->pooler,
                                        .pooler_hold_s = options->pooler_hold_s,
                                        .user = options->app_user,
                                        .dbname = options->app_database,
                                        .password = password });
    auto_text struct text name = text_newf(LIMIT_KUBE_NAME, "%s-app", options->release);
    login_secret_report_move(secrets->spec.warnings, text_str(&name), data, updates);
    return updates;
}

/* A deleted Secret gets its password back, because poolers and members would see a new one at
 * different times. */
static json_t *pooler_secret_updates(const struct secrets *secrets, const json_t *data)
{
    const char *former = json_string_at(secrets->last_seen[KIND_POOLER], "password");
    if (json_string_at(data, "password") != NULL)
        return json_object();
    return json_pack("{s:o}", "password",
                     data == NULL && former != NULL ? json_string(former)
                                                    : login_secret_generate_password());
}

static void report_recreated_secret(struct secrets *secrets, enum kind kind, bool changed)
{
    auto_text struct text name = secret_name(secrets, kind);
    const char *advice = "no action is needed";
    if (changed && kind <= KIND_APP)
        advice = "give its passwords to the clients that use them, or restore your copy";
    else if (kind == KIND_CA)
        advice = "to replace the CA, uninstall the release before you delete its TLS Secrets";
    warnings_report(secrets->spec.warnings, "SecretRecreated",
                    "Secret %s was deleted and has been %s; %s", text_str(&name),
                    changed ? "generated again" : "restored", advice);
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

static struct tls_leaf current_leaf(const struct secrets *secrets, const char *name,
                                    const json_t *data)
{
    enum kind kind = secrets->kind;
    return (struct tls_leaf){
        .use = kind == KIND_SERVER   ? TLS_LEAF_SERVER
               : kind == KIND_CLIENT ? TLS_LEAF_CLIENT
                                     : TLS_LEAF_POOLER,
        .name = name,
        .data = data,
        .ca = secrets->data[KIND_CA],
        .server = kind == KIND_SERVER ? data : secrets->data[KIND_SERVER],
        .last_server = secrets->last_seen[KIND_SERVER],
        .deleted = data == NULL && secrets->last_seen[kind] != NULL,
    };
}

static json_t *certificate_secret_updates(struct secrets *secrets, const json_t *data)
{
    enum kind kind = secrets->kind;
    if (kind != KIND_SERVER && secrets->foreign[KIND_SERVER] &&
        !secrets->spec.options->keeps_foreign)
        return NULL;
    auto_text struct text name = secret_name(secrets, kind);
    const struct tls_leaf leaf = current_leaf(secrets, text_str(&name), data);
    return tls_secrets_leaf_updates(&secrets->tls, &leaf);
}

static bool is_recognized(void *arg, const json_t *data)
{
    const struct secrets *secrets = arg;
    const struct options *options = secrets->spec.options;
    auto_text struct text name = secret_name(secrets, secrets->kind);
    const struct tls_leaf leaf = current_leaf(secrets, text_str(&name), data);
    switch (secrets->kind) {
    case KIND_CREDENTIALS:
        return user_secret_has_generated_name(secrets) || credentials_are_recognized(data);
    case KIND_APP:
        return login_secret_is_recognized(data, options->release, options->app_user);
    case KIND_CA: /* the user's own CA signs, and is never changed */
        return json_string_at(data, "tls.crt") != NULL && json_string_at(data, "tls.key") != NULL;
    case KIND_POOLER:
        return json_string_at(data, "password") != NULL;
    case KIND_POOLER_TLS:
    case KIND_SERVER:
    case KIND_CLIENT:
        return options->certificates != CERTIFICATES_MAKE ||
               tls_secrets_leaf_is_recognized(&secrets->tls, &leaf);
    case KIND_EXISTING:
    case KIND_MAX:
        break;
    }
    return true;
}

static json_t *current_secret_updates(void *arg, const json_t *data)
{
    struct secrets *secrets = arg;
    auto_json json_t *updates = NULL;
    if (!secrets->active || !secrets->round_active || !secrets->spec.options->manages_secrets)
        return NULL;
    switch (secrets->kind) {
    case KIND_CREDENTIALS:
        updates = credentials_secret_updates(secrets, data);
        break;
    case KIND_APP:
        updates = app_secret_updates(secrets, data);
        break;
    case KIND_CA:
        updates = tls_secrets_ca_updates(&secrets->tls, data, secrets->last_seen[KIND_CA]);
        break;
    case KIND_POOLER:
        updates = pooler_secret_updates(secrets, data);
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
        return json_incref(updates);
    log_info("secrets: writing %s-%s because it %s", secrets->spec.options->release,
             kinds[secrets->kind].suffix,
             data == NULL ? "does not exist" : "is incomplete, out of date or due for renewal");
    secrets->wrote = true;
    secrets->creating = data == NULL;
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
                  secrets->foreign[KIND_SERVER] || secrets->foreign[KIND_CLIENT] ||
                  tls_secrets_is_from_other_ca(&secrets->tls, ca, server) ||
                  tls_secrets_is_from_other_ca(&secrets->tls, ca, client)),
        .ca = json_string_at(client, "ca.crt"),
        .cert = json_string_at(client, "tls.crt"),
        .key = json_string_at(client, "tls.key"),
        .rest_password = json_string_at(secrets->data[KIND_CREDENTIALS], CREDENTIALS_REST_KEY),
    };
    secrets->spec.fn(secrets->spec.arg, &own);
}

static void report_foreign_secret(struct secrets *secrets, enum kind kind, const json_t *data)
{
    const char *release = secrets->spec.options->release;
    if (tls_secrets_is_from_other_ca(&secrets->tls, secrets->data[KIND_CA], data))
        return; /* this mode accepts it, and controller_tls.c checks it */
    warnings_report(secrets->spec.warnings, "SecretInvalid", "Secret %s-%s " KUBE_SECRET_FOREIGN,
                    release, kinds[kind].suffix);
    if (kind == KIND_SERVER)
        warnings_report(
            secrets->spec.warnings, "CertificateAuthority",
            "%s-ca has not issued %s-server, so no certificate is replaced or renewed. If that Secret is meant for pgvigil, set tls.mode=given",
            release, release);
}

static void remember_secret(struct secrets *secrets, enum kind kind, const json_t *data)
{
    if (data == NULL || (secrets->foreign[kind] && kind == KIND_CA))
        return;
    if (secrets->wrote && secrets->creating && secrets->last_seen[kind] != NULL)
        report_recreated_secret(secrets, kind, !json_equal(data, secrets->last_seen[kind]));
    json_decref(secrets->last_seen[kind]);
    secrets->last_seen[kind] = json_incref((json_t *)(uintptr_t)data);
}

static void check_pooler_certificate(struct secrets *secrets, const json_t *data)
{
    if (data == NULL && secrets->spec.options->certificates != CERTIFICATES_GIVEN)
        return;
    const char *problem = tls_secrets_pooler_problem(data, secrets->data[KIND_SERVER]);
    if (problem != NULL)
        report_invalid_secret(secrets, KIND_POOLER_TLS, problem);
}

static bool is_optional(const struct options *options, enum kind kind)
{
    return kind == KIND_EXISTING ||
           (kind == KIND_CLIENT && options->certificates == CERTIFICATES_OFF);
}

static void handle_secret_content(struct secrets *secrets, enum kind kind, const json_t *data)
{
    auto_json json_t *before = secrets->data[kind];
    bool differs = !json_equal(data, before) && data != before;
    secrets->data[kind] = json_incref((json_t *)(uintptr_t)data);
    const struct options *options = secrets->spec.options;
    bool checked =
        options->certificates != CERTIFICATES_OFF && (kind == KIND_SERVER || kind == KIND_CLIENT);
    bool first = !secrets->read[kind];
    secrets->read[kind] = true;
    secrets->missing |= data == NULL && !is_optional(options, kind);
    secrets->changed |=
        kind == KIND_SERVER && differs; /* <release>-app, which has its CA, came before */
    if (checked ? differs || first : differs && (kind == KIND_CREDENTIALS || kind == KIND_CLIENT))
        publish_own_credentials(secrets);
    if (!secrets->active || !secrets->spec.options->manages_secrets)
        return;
    if (kind == KIND_EXISTING)
        check_user_secret(secrets);
    if (secrets->foreign[kind])
        report_foreign_secret(secrets, kind, data);
    if (kind == KIND_POOLER_TLS)
        check_pooler_certificate(secrets, data);
    if (kind != KIND_CREDENTIALS || data == NULL || !differs || secrets->foreign[kind])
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
    secrets->foreign[kind] = kube_secret_is_foreign(secrets->current);
    secrets->current = kube_secret_free(secrets->current);
    if (err != NULL) {
        auto_text struct text name = secret_name(secrets, kind);
        if (strcmp(secrets->last_error, err->text) != 0)
            log_warn("secrets: %s: %s; will retry", text_str(&name), err->text);
        (void)text_copy(secrets->last_error, sizeof(secrets->last_error), err->text);
        secrets->missing = true;
    } else {
        remember_secret(secrets, kind, data);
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

/* The standby controller reads the same Secrets, so that it has their content after a takeover. */
static bool is_secret_needed(const struct secrets *secrets, enum kind kind)
{
    const struct options *options = secrets->spec.options;
    bool managed = options->manages_secrets;
    switch (kind) {
    case KIND_EXISTING:
        return managed && user_secret_name(secrets)[0] != '\0';
    case KIND_CREDENTIALS:
        return true;
    case KIND_APP:
        return managed && options->app_database[0] != '\0';
    case KIND_CA:
        return managed && options->certificates == CERTIFICATES_MAKE;
    case KIND_SERVER:
        return (managed && options->certificates == CERTIFICATES_MAKE) ||
               options->certificates == CERTIFICATES_GIVEN;
    /* Also with certificates off, so that routing continues if the cluster does use TLS. */
    case KIND_CLIENT:
        return options->certificates != CERTIFICATES_OFF || options->etcd_negotiates;
    case KIND_POOLER:
        return managed && options->pooler;
    case KIND_POOLER_TLS:
        return managed && options->pooler && options->certificates != CERTIFICATES_OFF;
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
                                           .release = secrets->spec.options->release,
                                           .recognizes = is_recognized,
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
    secrets->round_active = secrets->active;
    secrets->changed = false;
    secrets->missing = false;
    secrets->throttled = false;
    process_next_secret(secrets);
}

void secrets_refresh(struct secrets *secrets)
{
    secrets->changed = true;
    if (!secrets->throttled)
        source_arm_in(secrets->timer, 0);
}

static void on_watch_event(void *arg, enum kube_change change, const json_t *)
{
    if (change != KUBE_CHANGE_LIST_BEGIN)
        secrets_refresh(arg);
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

void secrets_update_from_pods(struct secrets *secrets)
{
    tls_secrets_update_from_pods(&secrets->tls, secrets->spec.pods);
}

void secrets_add_metrics(const struct secrets *secrets, struct text *to)
{
    static const char metric[] = "pgvigil_certificate_expiry_timestamp_seconds";
    static const enum kind unseen_by_members[] = { KIND_CLIENT, KIND_POOLER_TLS };
    prometheus_add_header(
        to, metric, "gauge",
        "When the client's or the poolers' certificate that the label file names expires.");
    for (size_t i = 0; i < sizeof(unseen_by_members) / sizeof(unseen_by_members[0]); i++) {
        enum kind kind = unseen_by_members[i];
        struct pki_facts facts;
        if (secrets->active &&
            pki_read_certificate_info(json_string_or_empty(secrets->last_seen[kind], "tls.crt"),
                                      &facts))
            text_addf(to, "%s{name=\"controller\",file=\"secret/%s-%s\"} %lld\n", metric,
                      secrets->spec.options->release, kinds[kind].suffix,
                      (long long)(facts.until.ms / 1000));
    }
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
    secrets->tls = (struct tls_secrets){ .options = spec->options,
                                         .ns = spec->ns,
                                         .warnings = spec->warnings,
                                         .report = report_ca_state,
                                         .arg = secrets };
    secrets->timer = loop_timer(spec->loop, start_secrets_pass, secrets);
    secrets->refresh = kube_refresh_new(spec->loop, spec->kube, spec->ns, spec->pods);
    for (enum kind kind = KIND_EXISTING; spec->options->manages_secrets && kind < KIND_MAX; kind++)
        if (is_secret_needed(secrets, kind))
            secrets->watches[kind] = watch_secret(secrets, kind);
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
    for (int kind = 0; kind < KIND_MAX; kind++) {
        kube_watch_free(secrets->watches[kind]);
        json_decref(secrets->data[kind]);
        json_decref(secrets->last_seen[kind]);
    }
    free(secrets);
    return NULL;
}
