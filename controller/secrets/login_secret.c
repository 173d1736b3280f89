#include "controller/secrets/login_secret.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/url.h"
#include "controller/core/client_timeout.h"
#include "settings/password.h"

#define CA_KEY "ca.crt"
#define PRIMARY_HOST "%s-primary.%s.svc"
#define LIBPQ_KEY "libpq-uri"
#define BINDING "&channel_binding=require"
#define ADDRESS "&hostaddr="

enum { POOLER_CONNECT_S = 7, POOLER_MARGIN_S = 5 }; /* for a handover, and beyond a hold */
enum { ENCODED_MAX = 3 * PASSWORD_MAX + 1 };

json_t *login_secret_generate_password(void)
{
    char *password = password_generate();
    json_t *json = json_string(password);
    password_free(password);
    return json;
}

/* Returns the Secret's value for `key`, adding `fallback` to the updates if there is none. Steals
 * the reference to `fallback`. */
static const char *value_or_default(json_t *updates, const json_t *data, const char *key,
                                    json_t *fallback)
{
    if (json_string_at(data, key) != NULL) {
        json_decref(fallback);
        return json_string_at(data, key);
    }
    json_object_set_new(updates, key, fallback);
    return json_string_at(updates, key);
}

/* Finds the password in "scheme://user:password@..." or "...?user=user&password=...". Returns NULL
 * if the URI has none for this user. */
static const char *find_password(const char *uri, const char *user, size_t *ret_len)
{
    auto_text struct text prefix = text_newf(LIMIT_PATH, "://%s:", user);
    const char *at = strstr(uri, text_str(&prefix));
    if (at != NULL && at[prefix.len + strcspn(at + prefix.len, "@/")] == '@') {
        *ret_len = strcspn(at + prefix.len, "@");
        return at + prefix.len;
    }
    text_clear(&prefix);
    text_addf(&prefix, "user=%s&password=", user);
    at = strstr(uri, text_str(&prefix));
    if (at == NULL)
        return NULL;
    *ret_len = strcspn(at + prefix.len, "&");
    return at + prefix.len;
}

/* Replaces the password in a URI, keeping any options that an administrator added. */
static void update_uri_password(json_t *updates, const char *key, const char *uri, const char *user,
                                const char *password)
{
    size_t len;
    const char *at = find_password(uri, user, &len);
    if (at != NULL && (len != strlen(password) || strncmp(at, password, len) != 0))
        json_object_set_new(updates, key,
                            json_sprintf("%.*s%s%s", (int)(at - uri), uri, password, at + len));
}

/* The parts of a connection URI, percent-encoded. */
struct login {
    const char *port, *user, *password, *database;
};

/* The keys of a pair of URIs, and what follows the login in each. */
struct route {
    const char *uri_key, *jdbc_key, *uri_options, *jdbc_options;
};

/* A Service without endpoints can leave a connection unanswered, hence the timeout. */
#define READ_OPTIONS "&options=-c%20default_transaction_read_only%3Don"
#define READ_ONLY "=3" READ_OPTIONS
static const struct route direct = { "uri", "jdbc-uri", "",
                                     "&connectTimeout=3&loginTimeout=10&tcpKeepAlive=true" };
static const struct route pooled = { "pooler-uri", "pooler-jdbc-uri", "", "" };
static const struct route reading = { "read-uri", "read-jdbc-uri", "?connect_timeout" READ_ONLY,
                                      "&connectTimeout" READ_ONLY };

static void update_uris(json_t *updates, const json_t *data, const struct route *route,
                        const char *host, const struct login *login)
{
    const char *uri =
        value_or_default(updates, data, route->uri_key,
                         json_sprintf("postgresql://%s:%s@%s:%s/%s%s", login->user, login->password,
                                      host, login->port, login->database, route->uri_options));
    const char *jdbc = value_or_default(
        updates, data, route->jdbc_key,
        json_sprintf("jdbc:postgresql://%s:%s/%s?user=%s&password=%s%s", host, login->port,
                     login->database, login->user, login->password, route->jdbc_options));
    update_uri_password(updates, route->uri_key, uri, login->user, login->password);
    update_uri_password(updates, route->jdbc_key, jdbc, login->user, login->password);
}

static bool is_default_host(const char *host, const struct login_defaults *defaults)
{
    auto_text struct text own =
        text_newf(LIMIT_PATH, PRIMARY_HOST, defaults->release, defaults->ns);
    return text_equal(host, text_str(&own));
}

/* Of two hosts, drivers try the standbys' Service first. A host of the user's own has no known
 * counterpart. */
static struct text read_hosts(const char *host, const char *port,
                              const struct login_defaults *defaults)
{
    const char *release = defaults->release;
    if (defaults->facts.reads == LOGIN_READS_SERVICE && is_default_host(host, defaults))
        return text_newf(LIMIT_PATH, LOGIN_READS_HOST, release, defaults->ns);
    auto_text struct text service = text_newf(LIMIT_PATH, "%s-primary", release);
    if (!text_starts_with(host, text_str(&service)) ||
        (host[service.len] != '.' && host[service.len] != '\0'))
        return text_newf(LIMIT_PATH, "%s", host);
    return text_newf(LIMIT_PATH, "%s-replicas%s:%s,%s", release, host + service.len, port, host);
}

/* An export has no `uri`. If an older filter made it, it still has other URIs, which lead to the
 * original cluster. */
static bool is_new_or_exported(const json_t *data)
{
    return json_string_at(data, direct.uri_key) == NULL;
}

static void update_read_uris(json_t *updates, const json_t *data, const char *host,
                             const struct login *login, const struct login_defaults *defaults)
{
    if (defaults->facts.reads == LOGIN_READS_UNKNOWN &&
        json_object_get(data, reading.uri_key) == NULL &&
        json_object_get(data, reading.jdbc_key) == NULL)
        return;
    auto_text struct text hosts = read_hosts(host, login->port, defaults);
    update_uris(updates, is_new_or_exported(data) ? NULL : data, &reading, text_str(&hosts), login);
}

/* Fills in unknown facts from the present URI, so that a controller's start does not change it. */
static struct login_facts complete_facts(struct login_facts facts, const char *uri)
{
    static const char timeout[] = "&tcp_user_timeout=";
    const char *at = strstr(uri, timeout);
    if (facts.timeout_ms == 0) {
        facts.timeout_ms =
            at != NULL ? strtoll(at + strlen(timeout), NULL, 10) : CLIENT_TIMEOUT_DEFAULT_MS;
        facts.binds_channel = strstr(uri, BINDING) != NULL;
    }
    at = strstr(uri, ADDRESS);
    if (!facts.address_known && at != NULL)
        (void)text_copy(facts.address, sizeof(facts.address), at + strlen(ADDRESS));
    return facts;
}

struct libpq_route {
    const char *key, *hosts;
    int64_t timeout_ms;
    int connect_s; /* 0: as suits timeout_ms */
    const char *options;
};

static void update_libpq_uri(json_t *updates, const json_t *data, const struct libpq_route *route,
                             const struct login *login)
{
    bool quick = route->timeout_ms <= CLIENT_TIMEOUT_MIN_MS;
    int connect_s = quick ? 2 : 3;
    auto_json json_t *uri = json_sprintf(
        "postgresql://%s:%s@%s:%s/%s?connect_timeout=%d&tcp_user_timeout=%lld&keepalives_idle=%d"
        "&keepalives_interval=1%s",
        login->user, login->password, route->hosts, login->port, login->database,
        route->connect_s != 0 ? route->connect_s : connect_s, (long long)route->timeout_ms,
        quick ? 1 : 2, route->options);
    if (!text_equal(json_string_value(uri), json_string_at(data, route->key)))
        json_object_set(updates, route->key, uri);
}

/* A host of the user's own may be a proxy that ends TLS, so it gets no channel binding. */
static void update_members_libpq_uris(json_t *updates, const json_t *data, const char *host,
                                      const struct login *login,
                                      const struct login_defaults *defaults)
{
    const char *present = json_string_at(data, LIBPQ_KEY);
    struct login_facts facts = defaults->facts;
    bool own_host = !is_default_host(host, defaults);
    if (present == NULL && (facts.timeout_ms == 0 || (!own_host && !facts.address_known)))
        return;
    facts = complete_facts(facts, present == NULL || is_new_or_exported(data) ? "" : present);
    const char *binding = facts.binds_channel && !own_host ? BINDING : "";
    auto_text struct text options = text_newf(LIMIT_PATH, "%s", binding);
    if (!own_host && text_is_address(facts.address))
        text_addf(&options, ADDRESS "%s", facts.address);
    update_libpq_uri(
        updates, data,
        &(struct libpq_route){ LIBPQ_KEY, host, facts.timeout_ms, 0, text_str(&options) }, login);
    const char *reads = json_string_or_empty(data, "read-libpq-uri");
    if (facts.reads == LOGIN_READS_UNKNOWN && reads[0] == '\0')
        return;
    struct login_defaults known = *defaults;
    if (facts.reads == LOGIN_READS_UNKNOWN && strchr(reads, ',') == NULL)
        known.facts.reads = LOGIN_READS_SERVICE;
    auto_text struct text hosts = read_hosts(host, login->port, &known);
    text_clear(&options);
    text_addf(&options, "%s%s", READ_OPTIONS, binding);
    update_libpq_uri(updates, data,
                     &(struct libpq_route){ "read-libpq-uri", text_str(&hosts), facts.timeout_ms, 0,
                                            text_str(&options) },
                     login);
}

void login_secret_report_move(struct warnings *warnings, const char *name, const json_t *data,
                              const json_t *updates)
{
    const char *former = strstr(json_string_or_empty(data, LIBPQ_KEY), ADDRESS);
    const char *next = json_string_at(updates, LIBPQ_KEY);
    if (former != NULL && next != NULL && !text_equal(former, strstr(next, ADDRESS)))
        warnings_report(
            warnings, "ServiceAddressChanged",
            "Secret %s: the primary's Service no longer has the address %s. Recreate it if it is gone, restart the "
            "applications that use " LIBPQ_KEY ", and update any hostAliases",
            name, former + strlen(ADDRESS));
}

static size_t count_keys(const json_t *data, const char *const *keys)
{
    size_t n = 0;
    for (; *keys != NULL; keys++)
        n += json_object_get(data, *keys) != NULL;
    return n;
}

bool login_secret_is_recognized(const json_t *data, const char *release, const char *user)
{
    static const char *const login[] = { "user", "password", "dbname", "port", NULL };
    static const char *const address[] = { "host", "uri", "jdbc-uri", NULL };
    auto_text struct text service = text_newf(LIMIT_PATH, "%s-primary.", release);
    size_t logins = count_keys(data, login), addresses = count_keys(data, address);
    size_t cas = json_object_get(data, CA_KEY) != NULL;
    bool prepared = addresses == 0 && (text_equal(json_string_at(data, "user"), user) ||
                                       (logins >= 3 && logins == json_object_size(data) - cas));
    /* CloudNativePG's Secret of the same name has all of these keys, and pgpass. */
    bool complete = logins == 4 && addresses == 3 && json_object_get(data, "pgpass") == NULL;
    return prepared || complete ||
           (json_object_get(data, "user") != NULL &&
            text_starts_with(json_string_or_empty(data, "host"), text_str(&service)));
}

json_t *login_secret_updates(const json_t *data, const struct login_defaults *defaults)
{
    json_t *updates = json_object();
    const char *host = value_or_default(
        updates, data, "host", json_sprintf(PRIMARY_HOST, defaults->release, defaults->ns));
    const char *port = value_or_default(updates, data, "port", json_sprintf("%d", defaults->port));
    auto_text struct text user = text_new(LIMIT_PATH);
    auto_text struct text database = text_new(LIMIT_PATH);
    url_add_encoded(&user, value_or_default(updates, data, "user", json_string(defaults->user)));
    url_add_encoded(&database,
                    value_or_default(updates, data, "dbname", json_string(defaults->dbname)));
    if (defaults->ca != NULL && !text_equal(defaults->ca, json_string_at(data, CA_KEY)))
        json_object_set_new(updates, CA_KEY, json_string(defaults->ca));
    const char *given = defaults->password;
    if (given == NULL)
        given = value_or_default(updates, data, "password", login_secret_generate_password());
    else if (!text_equal(given, json_string_at(data, "password")))
        json_object_set_new(updates, "password", json_string(given));
    auto_free char *clean = NULL;
    auto_text struct text password = text_new(ENCODED_MAX);
    bool valid = password_trim_and_validate(given, &clean, NULL) == ERR_OK;
    size_t len = 0;
    const char *former =
        find_password(json_string_or_empty(data, LIBPQ_KEY), text_str(&user), &len);
    if (valid)
        url_add_encoded(&password, clean);
    else if (former != NULL) /* the role keeps its password, so the URIs do too */
        text_addf(&password, "%.*s", (int)len, former);
    else
        return updates;
    const struct login login = { port, text_str(&user), text_str(&password), text_str(&database) };
    update_uris(updates, data, &direct, host, &login);
    update_members_libpq_uris(updates, data, host, &login, defaults);
    update_read_uris(updates, data, host, &login, defaults);
    if (!defaults->pooler)
        return updates;
    host = value_or_default(updates, data, "pooler-host",
                            json_sprintf("%s-pooler.%s.svc", defaults->release, defaults->ns));
    update_uris(updates, data, &pooled, host, &login);
    int64_t timeout_ms = (int64_t)(defaults->pooler_hold_s + POOLER_MARGIN_S) * 1000;
    update_libpq_uri(
        updates, data,
        &(struct libpq_route){ "pooler-libpq-uri", host, timeout_ms, POOLER_CONNECT_S, "" },
        &login);
    return updates;
}
