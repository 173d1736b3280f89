#include "ctl/init/configs.h"

#include <string.h>

#include "base/clean.h"
#include "base/url.h"
#include "json/json.h"

#define POOLER_SECRETS "pooler"
#define POOLER_FILE(name) INSTALL_DIR "/" POOLER_SECRETS "/" name
#define REST_USER "admin"

enum { PORT_POSTGRES = 5432, PORT_REST = 8008, PORT_ETCD = 2379, PORT_ETCD_PEER = 2380 };

const char *secret_file_name(enum secret secret)
{
    static const char *const names[SECRET_COUNT] = {
        [SECRET_REST] = "restapi.password",
        [SECRET_SUPERUSER] = "superuser.password",
        [SECRET_REPLICATION] = "replication.password",
        [SECRET_REWIND] = "rewind.password",
        [SECRET_POOLER] = "pooler.password",
    };
    return names[secret];
}

bool machine_needs_secret(const struct machine *machine, enum secret secret)
{
    return machine->kind == MACHINE_DATA ||
           secret == (machine->kind == MACHINE_WITNESS ? SECRET_REST : SECRET_POOLER);
}

const char *machine_config_name(const struct machine *machine)
{
    return machine->kind == MACHINE_POOLER ? "pooler.yml" : FILE_MEMBER_CONFIG;
}

const char *machine_secrets_name(const struct machine *machine)
{
    return machine->kind == MACHINE_POOLER ? POOLER_SECRETS : MEMBER_SECRETS;
}

/* ---- parts ---- */

static json_t *address(const char *scheme, const struct machine *machine, int port)
{
    auto_text struct text text = text_newf(2 * LIMIT_URL, "%s", scheme);
    url_add_host(&text, machine->host);
    return json_sprintf("%s:%d", text_str(&text), port);
}

/* A host name may stand for either kind of address. */
const char *machine_wildcard(const struct machine *machine)
{
    return text_is_address(machine->host) && strchr(machine->host, ':') == NULL ? "0.0.0.0" : "*";
}

static json_t *listen_address(const struct machine *machine, int port)
{
    return json_sprintf("%s:%d", machine_wildcard(machine), port);
}

static json_t *password_file(const char *folder, enum secret secret)
{
    return json_sprintf("%s%s", folder, secret_file_name(secret));
}

static json_t *login(const char *username, enum secret secret)
{
    return json_pack("{s:s,s:o}", "username", username, "password_file",
                     password_file(MEMBER_FILE(""), secret));
}

/* ---- a member ---- */

/* patronictl calls the api_url, and plain HTTP is refused on protected routes. */
static json_t *pgvigil_section(const struct inventory *inventory)
{
    json_t *voters = json_array();
    for (size_t i = 0; i < inventory->n; i++) {
        const struct machine *voter = &inventory->machines[i];
        if (voter->votes)
            json_array_append_new(voters,
                                  json_pack("{s:s,s:o,s:o,s:o}", "name", voter->name, "peer_url",
                                            address("https://", voter, PORT_ETCD_PEER),
                                            "client_url", address("https://", voter, PORT_ETCD),
                                            "api_url", address("https://", voter, PORT_REST)));
    }
    json_t *tls = json_pack("{s:s,s:b,s:s,s:s,s:s}", "mode", "require", "restapi", true, "cert",
                            MEMBER_FILE(FILE_CERT), "key", MEMBER_FILE(FILE_KEY), "ca",
                            MEMBER_FILE(INVENTORY_CA));
    return json_pack("{s:o,s:{s:s,s:o}}", "tls", tls, "etcd", "data_dir",
                     "/var/lib/pgvigil/etcd/data", "members", voters);
}

static json_t *postgresql_section(const struct machine *machine)
{
    json_t *logins = json_pack("{s:o,s:o,s:o}", "superuser", login("postgres", SECRET_SUPERUSER),
                               "replication", login("replicator", SECRET_REPLICATION), "rewind",
                               login("rewinder", SECRET_REWIND));
    return json_pack("{s:o,s:o,s:s,s:o}", "listen", listen_address(machine, PORT_POSTGRES),
                     "connect_address", address("", machine, PORT_POSTGRES), "data_dir",
                     "/var/lib/pgvigil/pg/data", "authentication", logins);
}

/* The lines are dynamic settings, so that edit-config changes them on every member. They name no
 * member, so that a new one needs no change. */
static json_t *bootstrap_section(void)
{
    return json_pack(
        "{s:{s:{s:[s,s,s,s,s,s]}}}", "dcs", "postgresql", "pg_hba", "local all postgres peer",
        "local all all scram-sha-256", "host all all 127.0.0.1/32 scram-sha-256",
        "host all all ::1/128 scram-sha-256", "hostssl replication replicator all scram-sha-256",
        "hostssl all all all scram-sha-256");
}

static json_t *member_config(const struct inventory *inventory, const struct machine *machine)
{
    json_t *config =
        json_pack("{s:s,s:s,s:{s:o,s:o,s:o}}", "scope", inventory->scope, "name", machine->name,
                  "restapi", "listen", listen_address(machine, PORT_REST), "connect_address",
                  address("", machine, PORT_REST), "authentication", login(REST_USER, SECRET_REST));
    json_object_set_new(config, "pgvigil", pgvigil_section(inventory));
    if (machine->kind == MACHINE_WITNESS)
        return config;
    json_object_set_new(config, "postgresql", postgresql_section(machine));
    json_object_set_new(config, "bootstrap", bootstrap_section());
    if (inventory_count(inventory, MACHINE_POOLER) > 0) /* else doctor would miss a pooler */
        json_object_set_new(
            config, "pooler",
            json_pack("{s:o}", "password_file", password_file(MEMBER_FILE(""), SECRET_POOLER)));
    return config;
}

/* ---- a pooler, and the administrator ---- */

json_t *configs_pooler_members(const struct inventory *inventory)
{
    json_t *members = json_array();
    for (size_t i = 0; i < inventory->n; i++)
        if (inventory->machines[i].kind == MACHINE_DATA)
            json_array_append_new(members, address("https://", &inventory->machines[i], PORT_REST));
    return members;
}

static json_t *pooler_config(const struct inventory *inventory, const struct machine *machine)
{
    json_t *members = configs_pooler_members(inventory);
    json_t *settings = json_pack("{s:s,s:s,s:s,s:s,s:s,s:s}", "client_tls_sslmode", "require",
                                 "client_tls_cert_file", POOLER_FILE(FILE_CERT),
                                 "client_tls_key_file", POOLER_FILE(FILE_KEY), "client_tls_ca_file",
                                 POOLER_FILE(INVENTORY_CA), "server_tls_sslmode", "verify-ca",
                                 "server_tls_ca_file", POOLER_FILE(INVENTORY_CA));
    return json_pack("{s:s,s:s,s:s,s:o,s:o,s:{s:s},s:{s:o}}", "scope", inventory->scope, "name",
                     machine->name, "mode", "session", "members", members, "password_file",
                     password_file(POOLER_FILE(""), SECRET_POOLER), "rest", "cacert",
                     POOLER_FILE(INVENTORY_CA), "pgbouncer", "settings", settings);
}

json_t *configs_for_machine(const struct inventory *inventory, const struct machine *machine)
{
    return machine->kind == MACHINE_POOLER ? pooler_config(inventory, machine)
                                           : member_config(inventory, machine);
}

/* patronictl knows no password_file. */
json_t *configs_for_admin(const struct inventory *inventory, const char *rest_password)
{
    json_t *hosts = json_array();
    for (size_t i = 0; i < inventory->n; i++)
        if (inventory->machines[i].votes)
            json_array_append_new(hosts, address("", &inventory->machines[i], PORT_ETCD));
    json_t *etcd = json_pack("{s:s,s:o,s:s,s:s,s:s}", "protocol", "https", "hosts", hosts, "cacert",
                             INVENTORY_CA, "cert", FILE_CERT, "key", FILE_KEY);
    return json_pack("{s:s,s:o,s:{s:s,s:{s:s,s:s}}}", "scope", inventory->scope, "etcd3", etcd,
                     "ctl", "cacert", INVENTORY_CA, "authentication", "username", REST_USER,
                     "password", rest_password);
}

/* ---- certificates ---- */

/* Before version 15, libpq compares an address only with the DNS names. */
static void add_host(struct text *names, const char *host)
{
    if (text_is_address(host))
        text_addf(names, ",IP:%s", host);
    text_addf(names, ",DNS:%s", host);
}

struct text configs_certificate_names(const struct inventory *inventory,
                                      const struct machine *machine)
{
    struct text names = text_newf(LIMIT_FILE, "DNS:localhost");
    add_host(&names, "127.0.0.1");
    add_host(&names, "::1");
    add_host(&names, machine->host);
    for (size_t i = 0; machine->kind != MACHINE_WITNESS && i < inventory->n_alt_names; i++)
        add_host(&names, inventory->alt_names[i]);
    return names;
}
