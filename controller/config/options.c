#include "controller/config/options.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"

/* The environment variable that is being parsed, and the field of the options that it sets. */
struct input {
    const char *name;
    const char *value; /* the default if the variable is unset or empty; NULL if it has none */
    void *field;
    size_t size;             /* size of `field` */
    struct options *options; /* has the values of the preceding variables */
};

static enum err_code fail_not_set(const char *name, struct err *err)
{
    return err_set(err, ERR_INVALID, "%s is not set; see docs/internals/controller.md", name);
}

static enum err_code fail_unexpected_value(const struct input *in, const char *expected,
                                           struct err *err)
{
    return err_set(err, ERR_INVALID, "%s: expected %s, not \"%.60s\"", in->name, expected,
                   in->value);
}

static bool value_equals(const struct input *in, const char *choice)
{
    return strcmp(in->value, choice) == 0;
}

/* ---- one reader for each kind of value ------------------------------------------------------- */

static enum err_code read_text(const struct input *in, struct err *)
{
    *(char **)in->field = mem_strdup(in->value);
    return ERR_OK;
}

static enum err_code read_bool(const struct input *in, struct err *err)
{
    *(bool *)in->field = value_equals(in, "true");
    return value_equals(in, "true") || value_equals(in, "false")
               ? ERR_OK
               : fail_unexpected_value(in, "true or false", err);
}

static enum err_code read_port(const struct input *in, struct err *err)
{
    char *end;
    long port = strtol(in->value, &end, 10);
    if (in->value[0] == '\0' || *end != '\0' || port < 0 || port > 65535)
        return err_set(err, ERR_INVALID, "%s: \"%.60s\" is not a port", in->name, in->value);
    *(int *)in->field = (int)port;
    return ERR_OK;
}

static enum err_code read_seconds(const struct input *in, struct err *err)
{
    return read_port(in, NULL) == ERR_OK ? ERR_OK
                                         : fail_unexpected_value(in, "seconds up to 65535", err);
}

static enum err_code read_key_prefix(const struct input *in, struct err *)
{
    const char *folder = in->value + strspn(in->value, "/");
    int len = (int)strlen(folder);
    while (len > 0 && folder[len - 1] == '/')
        len--;
    struct text prefix = text_newf(LIMIT_PATH, "/%.*s/%s/", len, folder, in->options->scope);
    in->options->prefix = text_take(&prefix);
    return ERR_OK;
}

static enum err_code read_name(const struct input *in, struct err *err)
{
    char host[LIMIT_KUBE_NAME] = "";
    (void)gethostname(host, sizeof(host) - 1);
    in->options->name = mem_strdup(in->value != NULL ? in->value : host);
    return in->options->name[0] != '\0' ? ERR_OK : fail_not_set(in->name, err);
}

static enum err_code read_certificates(const struct input *in, struct err *err)
{
    in->options->keeps_foreign = value_equals(in, "auto");
    if (value_equals(in, "make") || value_equals(in, "auto"))
        in->options->certificates = CERTIFICATES_MAKE;
    else if (value_equals(in, "given"))
        in->options->certificates = CERTIFICATES_GIVEN;
    else if (!value_equals(in, "off"))
        return fail_unexpected_value(in, "one of off, given, make, auto", err);
    return ERR_OK;
}

static enum err_code read_routing(const struct input *in, struct err *err)
{
    in->options->slice = value_equals(in, "slice");
    return value_equals(in, "label") || value_equals(in, "slice")
               ? ERR_OK
               : fail_unexpected_value(in, "one of label, slice", err);
}

static enum err_code read_log_type(const struct input *in, struct err *err)
{
    in->options->log_json = value_equals(in, "json");
    return value_equals(in, "plain") || value_equals(in, "json")
               ? ERR_OK
               : fail_unexpected_value(in, "one of plain, json", err);
}

static enum err_code read_log_level(const struct input *in, struct err *err)
{
    return log_level_from_name(in->value, in->field)
               ? ERR_OK
               : fail_unexpected_value(in, "debug, info, warn or error", err);
}

static enum err_code read_label_preset(const struct input *in, struct err *err)
{
    return label_preset(in->value, in->field)
               ? ERR_OK
               : fail_unexpected_value(in, "one of patroni, spilo, cloudnativepg", err);
}

/* Overrides the key or one value of the preset role label, if the variable is set. */
static enum err_code read_label_override(const struct input *in, struct err *err)
{
    if (in->value != NULL && !text_copy(in->field, in->size, in->value))
        return err_set(err, ERR_INVALID, "%s: longer than %zu bytes", in->name, in->size - 1);
    return ERR_OK;
}

static enum err_code read_replica_label(const struct input *in, struct err *err)
{
    enum err_code code = read_label_override(in, err);
    if (code == ERR_OK && strcmp(in->options->labels.primary, in->options->labels.replica) == 0)
        return err_set(err, ERR_INVALID, "PGVIGIL_LABEL_PRIMARY and %s must differ", in->name);
    return code;
}

static enum err_code read_etcd_protocol(const struct input *in, struct err *)
{
    struct options *options = in->options;
    bool tls = options->etcd_ca != NULL || options->certificates != CERTIFICATES_OFF;
    const char *protocol = in->value != NULL ? in->value : tls ? "https" : "http";
    options->etcd_negotiates = strcmp(protocol, "auto") == 0;
    options->etcd_scheme = mem_strdup(options->etcd_negotiates ? "https" : protocol);
    return ERR_OK;
}

static enum err_code read_etcd_hosts(const struct input *in, struct err *err)
{
    auto_free char *hosts = mem_strdup(in->value);
    size_t n = 0;
    char *rest = hosts;
    char *host;
    while ((host = strsep(&rest, ", ")) != NULL) {
        if (host[0] == '\0')
            continue;
        if (n == LIMIT_ENDPOINTS)
            return err_set(err, ERR_LIMIT, "%s: more than %d endpoints", in->name, LIMIT_ENDPOINTS);
        struct text url = text_new(LIMIT_URL);
        if (!url_has_scheme(host))
            text_addf(&url, "%s://", in->options->etcd_scheme);
        text_add(&url, host);
        in->options->etcd_urls[n++] = text_take(&url);
    }
    if (n == 0)
        return err_set(err, ERR_INVALID, "%s is empty; set it to a list of host:port", in->name);
    return ERR_OK;
}

static enum err_code read_listen(const struct input *in, struct err *err)
{
    const char *listen = in->value, *colon = strrchr(listen, ':');
    if (colon == NULL)
        return fail_unexpected_value(in, "host:port", err);
    bool bracket = listen[0] == '[' && colon > listen + 1 && colon[-1] == ']';
    in->options->listen_host =
        mem_strndup(listen + bracket, (size_t)(colon - listen) - (bracket ? 2 : 0));
    const struct input port = { in->name, colon + 1, &in->options->listen_port };
    return read_port(&port, err);
}

static enum err_code read_managed_tasks(const struct input *in, struct err *err)
{
    auto_free char *list = mem_strdup(in->value);
    char *rest = list;
    struct input task = *in;
    while ((task.value = strsep(&rest, ", ")) != NULL) {
        if (value_equals(&task, "secrets"))
            in->options->manages_secrets = true;
        else if (value_equals(&task, "settings"))
            in->options->manages_settings = true;
        else if (value_equals(&task, "events"))
            in->options->manages_events = true;
        else if (value_equals(&task, "roll"))
            in->options->manages_rollout = true;
        else if (value_equals(&task, "scale"))
            in->options->manages_scale = true;
        else if (!value_equals(&task, "none") && !value_equals(&task, ""))
            return fail_unexpected_value(&task, "secrets, settings, events, roll, scale or none",
                                         err);
    }
    return ERR_OK;
}

static enum err_code read_app_user(const struct input *in, struct err *)
{
    in->options->app_user = mem_strdup(in->value != NULL ? in->value : in->options->app_database);
    return ERR_OK;
}

/* ---- the table ------------------------------------------------------------------------------- */

#define FIELD(f) offsetof(struct options, f), sizeof(((struct options *)NULL)->f), false
#define STRING(f) offsetof(struct options, f), sizeof(char *), true

/* The variables are read in this order, so a reader can use the values above it. */
static const struct variable {
    const char *name;
    size_t offset, size;
    bool allocated; /* the field is a string that options_free() frees */
    enum err_code (*read)(const struct input *in, struct err *err);
    const char *fallback;
    bool plus_release; /* the release's name is appended to `fallback` */
    bool required;
} variables[] = {
    { "PGVIGIL_RELEASE", STRING(release), read_text, .required = true },
    { "PGVIGIL_SCOPE", STRING(scope), read_text, "", .plus_release = true },
    { "PGVIGIL_NAMESPACE", STRING(prefix), read_key_prefix, "service" },
    { "PGVIGIL_POD_NAMESPACE", STRING(namespace), read_text },
    { "PGVIGIL_NAME", STRING(name), read_name },
    { "PGVIGIL_NODE_NAME", STRING(node), read_text, "" },
    { "PGVIGIL_POD_SELECTOR", STRING(selector), read_text,
      "app.kubernetes.io/name=pgvigil,app.kubernetes.io/instance=", .plus_release = true },
    { "PGVIGIL_CERTIFICATES", FIELD(certificates), read_certificates, "off" },
    { "PGVIGIL_ROUTING", FIELD(slice), read_routing, "label" },
    { "PGVIGIL_LOG_TYPE", FIELD(log_json), read_log_type, "json" },
    { "PGVIGIL_WATCH_NODES", FIELD(watch_nodes), read_bool, "false" },
    { "PGVIGIL_ACCEPT_SLOT_LOSS", FIELD(accept_slot_loss), read_bool, "false" },
    { "PGVIGIL_SPREAD_OVER", STRING(spread_over), read_text, "" },
    { "PGVIGIL_POOLER", FIELD(pooler), read_bool, "false" },
    { "PGVIGIL_POOLER_HOLD_TIMEOUT", FIELD(pooler_hold_s), read_seconds, "30" },
    { "PGVIGIL_READ_SERVICE", FIELD(read_service), read_bool, "false" },
    { "PGVIGIL_ROLES", FIELD(roles), read_bool, "false" },
    { "PGVIGIL_POSTGRES_PORT", FIELD(postgres_port), read_port, "5432" },
    { "PGVIGIL_LOG_LEVEL", FIELD(log_level), read_log_level, "info" },
    { "PGVIGIL_LABELS", FIELD(labels), read_label_preset, "patroni" },
    { "PGVIGIL_LABEL_KEY", FIELD(labels.key), read_label_override },
    { "PGVIGIL_LABEL_PRIMARY", FIELD(labels.primary), read_label_override },
    { "PGVIGIL_LABEL_REPLICA", FIELD(labels.replica), read_replica_label },
    { "PGVIGIL_ETCD3_USERNAME", STRING(etcd_user), read_text },
    { "PGVIGIL_ETCD3_PASSWORD", STRING(etcd_password), read_text },
    { "PGVIGIL_ETCD3_CACERT", STRING(etcd_ca), read_text },
    { "PGVIGIL_ETCD3_CERT", STRING(etcd_cert), read_text },
    { "PGVIGIL_ETCD3_KEY", STRING(etcd_key), read_text },
    { "PGVIGIL_ETCD3_PROTOCOL", STRING(etcd_scheme), read_etcd_protocol },
    { "PGVIGIL_ETCD3_HOSTS", FIELD(etcd_urls), read_etcd_hosts, .required = true },
    { "PGVIGIL_RESTAPI_LISTEN", STRING(listen_host), read_listen, "*:8008" },
    { "PGVIGIL_MANAGE", .read = read_managed_tasks, "secrets,settings,events,roll,scale" },
    { "PGVIGIL_CERTIFICATE_NAMES", STRING(certificate_names), read_text, "" },
    { "PGVIGIL_CLUSTER_DOMAIN", STRING(cluster_domain), read_text, "cluster.local" },
    { "PGVIGIL_RESTAPI_USERNAME", STRING(rest_user), read_text, "pgvigil" },
    { "PGVIGIL_EXISTING_SECRET", STRING(existing_secret), read_text, "" },
    { "PGVIGIL_APP_DATABASE", STRING(app_database), read_text, "" },
    { "PGVIGIL_APP_USER", STRING(app_user), read_app_user },
};

enum { N_VARIABLES = sizeof(variables) / sizeof(variables[0]) };

static void *field_of(struct options *options, const struct variable *variable)
{
    return (char *)options + variable->offset;
}

static enum err_code read_variable(struct options *options, const struct variable *variable,
                                   struct err *err)
{
    auto_text struct text fallback = text_new(LIMIT_PATH);
    const char *value = getenv(variable->name);
    if (value == NULL || value[0] == '\0') {
        if (variable->required)
            return fail_not_set(variable->name, err);
        if (variable->plus_release)
            text_addf(&fallback, "%s%s", variable->fallback, options->release);
        value = variable->plus_release ? text_str(&fallback) : variable->fallback;
    }
    const struct input in = { variable->name, value, field_of(options, variable), variable->size,
                              options };
    return variable->read(&in, err);
}

enum err_code options_read(struct options **ret_options, struct err *err)
{
    struct options *options = mem_struct(struct options);
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < N_VARIABLES && code == ERR_OK; i++)
        code = read_variable(options, &variables[i], err);
    if (code == ERR_OK)
        *ret_options = options;
    else
        options_free(options);
    return code;
}

struct options *options_free(struct options *options)
{
    if (options == NULL)
        return NULL;
    for (size_t i = 0; i < N_VARIABLES; i++)
        if (variables[i].allocated)
            free(*(char **)field_of(options, &variables[i]));
    for (size_t i = 0; options->etcd_urls[i] != NULL; i++)
        free(options->etcd_urls[i]);
    free(options);
    return NULL;
}
