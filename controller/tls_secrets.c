#include "controller/tls_secrets.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "controller/pki/pki.h"
#include "http/certificate.h"
#include "json/json.h"

static struct text generated_ca_name(const struct tls_secrets *tls)
{
    return text_newf(LIMIT_PATH, "pgvigil %s", tls->options->release);
}

static json_t *make_ca_secret_data(const struct tls_secrets *tls, const char *cert_key,
                                   const char *key_key)
{
    struct pki_pair pair;
    struct err err;
    auto_text struct text name = generated_ca_name(tls);
    if (pki_make_ca(text_str(&name), clock_wall(), &pair, &err) != ERR_OK) {
        log_error("secrets: %s", err.text);
        return json_object();
    }
    json_t *json = json_pack("{s:s,s:s}", cert_key, pair.cert, key_key, pair.key);
    pki_pair_done(&pair);
    return json;
}

/* Returns the CA certificates in a Secret's data. The result borrows from `data` and `name`. */
static struct authority authority_from_secret(const json_t *data, const char *name)
{
    return (struct authority){ .cert = json_string_at(data, "tls.crt"),
                               .next = json_string_at(data, "next.crt"),
                               .previous = json_string_at(data, "previous.crt"),
                               .own_name = name };
}

/* Reports each rotation step once per controller process. */
static void report_ca_step(struct tls_secrets *tls, enum authority_action move, const char *text)
{
    if (tls->ca_step_reported == move)
        return;
    tls->ca_step_reported = move;
    auto_text struct text line =
        text_newf(LIMIT_LOG_LINE, "%s-ca: %s", tls->options->release, text);
    tls->report(tls->arg, move != AUTHORITY_PROMOTE, text_str(&line));
}

/* Returns the updates that make the next CA the signing CA. */
static json_t *promote_next_ca(const json_t *data)
{
    return json_pack("{s:O,s:O,s:O}", "previous.crt", json_object_get(data, "tls.crt"), "tls.crt",
                     json_object_get(data, "next.crt"), "tls.key",
                     json_object_get(data, "next.key"));
}

static json_t *ca_rotation_updates(struct tls_secrets *tls, const json_t *data)
{
    auto_text struct text name = generated_ca_name(tls);
    const struct authority authority = authority_from_secret(data, text_str(&name));
    enum authority_action move = authority_action(&authority, clock_wall(), tls->oldest_pod);
    switch (move) {
    case AUTHORITY_KEEP:
        break;
    case AUTHORITY_PREPARE:
        report_ca_step(
            tls, move,
            "a third of the CA's lifetime is left. The next CA was added to ca.crt and starts signing when a sixth is left; update ca.crt on clients that verify the server");
        return make_ca_secret_data(tls, "next.crt", "next.key");
    case AUTHORITY_PROMOTE:
        report_ca_step(tls, move,
                       "a sixth of the CA's lifetime is left; the next CA now signs certificates");
        return promote_next_ca(data);
    case AUTHORITY_WAIT:
        report_ca_step(
            tls, move,
            "a sixth of the CA's lifetime is left, but etcd in pods older than the next CA does not trust it yet. Delete those pods one at a time, the primary last");
        break;
    case AUTHORITY_EXPIRING:
        report_ca_step(
            tls, move,
            "a sixth of the CA's lifetime is left, and the controller did not create it; renew it before it expires");
        break;
    }
    return json_object();
}

json_t *tls_secrets_ca_updates(struct tls_secrets *tls, const json_t *data)
{
    if (json_string_at(data, "tls.crt") == NULL || json_string_at(data, "tls.key") == NULL)
        return make_ca_secret_data(tls, "tls.crt", "tls.key");
    return ca_rotation_updates(tls, data);
}

/* Appends the DNS names host.ns, host.ns.svc and host.ns.svc.<cluster domain>. */
static void add_service_names(const struct tls_secrets *tls, struct text *to, const char *host)
{
    const char *ns = tls->ns;
    text_addf(to, ",DNS:%s.%s,DNS:%s.%s.svc,DNS:%s.%s.svc.%s", host, ns, host, ns, host, ns,
              tls->options->cluster_domain);
}

static void add_configured_alt_names(const struct tls_secrets *tls, struct text *to)
{
    auto_free char *more = mem_strdup(tls->options->certificate_names);
    char *rest = more;
    char *name;
    while ((name = strsep(&rest, ", ")) != NULL)
        if (name[0] != '\0')
            text_addf(to, text_is_address(name) ? ",IP:%s" : ",DNS:%s", name);
}

static void add_server_alt_names(const struct tls_secrets *tls, struct text *to)
{
    const char *release = tls->options->release;
    static const char *const suffixes[] = { "", "-primary", "-replicas" };
    text_add(to, "DNS:localhost,IP:127.0.0.1,IP:::1");
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
        auto_text struct text host = text_newf(LIMIT_PATH, "%s%s", release, suffixes[i]);
        text_addf(to, ",DNS:%s", text_str(&host));
        add_service_names(tls, to, text_str(&host));
    }
    auto_text struct text pods = text_newf(LIMIT_PATH, "*.%s", release);
    add_service_names(tls, to, text_str(&pods));
    add_configured_alt_names(tls, to);
}

static void add_pooler_alt_names(const struct tls_secrets *tls, struct text *to)
{
    auto_text struct text host = text_newf(LIMIT_PATH, "%s-pooler", tls->options->release);
    text_addf(to, "DNS:%s", text_str(&host));
    add_service_names(tls, to, text_str(&host));
    add_configured_alt_names(tls, to);
}

static json_t *make_leaf_secret_data(const char *ca, const char *ca_key,
                                     const struct pki_leaf *leaf)
{
    struct pki_pair pair;
    struct err err;
    if (pki_make_leaf(ca, ca_key, leaf, clock_wall(), &pair, &err) != ERR_OK) {
        log_error("secrets: %s", err.text);
        return json_object();
    }
    json_t *json = json_pack("{s:s,s:s}", "tls.crt", pair.cert, "tls.key", pair.key);
    pki_pair_done(&pair);
    return json;
}

bool tls_secrets_is_from_other_ca(const struct tls_secrets *tls, const json_t *ca_data,
                                  const json_t *data)
{
    struct pki_facts leaf, ca;
    const char *cert = json_string_at(data, "tls.crt"),
               *ca_cert = json_string_at(ca_data, "tls.crt");
    auto_text struct text name = generated_ca_name(tls);
    return tls->options->keeps_foreign && cert != NULL && ca_cert != NULL &&
           pki_read_certificate_info(cert, &leaf) && pki_read_certificate_info(ca_cert, &ca) &&
           strcmp(leaf.issuer, ca.common_name) != 0 && strcmp(leaf.issuer, text_str(&name)) != 0;
}

/* Returns true if the server Secret is from another CA but valid for the members, as it is after
 * tls.mode=given. */
static bool members_may_use_other_ca(const struct tls_secrets *tls, const json_t *data,
                                     const char *ca)
{
    const struct http_tls_pem pem = { .ca = json_string_at(data, "ca.crt"),
                                      .cert = json_string_at(data, "tls.crt"),
                                      .key = json_string_at(data, "tls.key") };
    if (pem.ca == NULL || pem.cert == NULL || pem.key == NULL || strstr(pem.ca, ca) != NULL)
        return false;
    const struct options *options = tls->options;
    auto_text struct text host = text_newf(LIMIT_PATH, "%s-0.%s.%s.svc.%s", options->release,
                                           options->release, tls->ns, options->cluster_domain);
    const char *const hosts[] = { text_str(&host), NULL };
    const struct certificate_requirements needs = { .server = true, .hosts = hosts };
    struct err err;
    return certificate_check(&pem, &needs, &err) == ERR_OK;
}

/* Returns true, and reports it once, if the certificate in use is from a CA that was lost. It is
 * then kept, because running members trust only the CA that they started with. */
static bool issuing_ca_is_lost(struct tls_secrets *tls, const struct tls_leaf *secret,
                               const char *ca)
{
    const json_t *data = secret->data;
    const char *trusted = json_string_at(data, "ca.crt"), *release = tls->options->release;
    if (json_string_at(data, "tls.crt") == NULL || trusted == NULL || strstr(trusted, ca) != NULL)
        return false;
    if (!tls->options->keeps_foreign && !members_may_use_other_ca(tls, secret->server, ca))
        return false;
    if (tls->orphans_reported)
        return true;
    tls->orphans_reported = true;
    auto_text struct text line = text_newf(
        LIMIT_LOG_LINE,
        "%s-ca is not the CA of the certificates in use, so they are not replaced or renewed. "
        "Restore that Secret or tls.mode=given, or delete %s-server and %s-client and then all "
        "pods at once",
        release, release, release);
    tls->report(tls->arg, true, text_str(&line));
    return true;
}

json_t *tls_secrets_leaf_updates(struct tls_secrets *tls, const struct tls_leaf *secret)
{
    const json_t *data = secret->data;
    bool pooler = secret->use == TLS_LEAF_POOLER;
    bool server = secret->use == TLS_LEAF_SERVER || pooler;
    const char *ca = json_string_at(secret->ca, "tls.crt");
    const char *ca_key = json_string_at(secret->ca, "tls.key");
    if (ca == NULL || ca_key == NULL || tls_secrets_is_from_other_ca(tls, secret->ca, data) ||
        issuing_ca_is_lost(tls, secret, ca))
        return json_object();
    auto_text struct text names = text_new(LIMIT_HTTP_HEADER);
    if (pooler)
        add_pooler_alt_names(tls, &names);
    else if (server)
        add_server_alt_names(tls, &names);
    const struct pki_leaf leaf = { .common_name = secret->name,
                                   .names = server ? text_str(&names) : NULL,
                                   .server = server,
                                   .server_only = pooler };
    const char *cert = json_string_at(data, "tls.crt");
    bool due = cert == NULL || json_string_at(data, "tls.key") == NULL ||
               pki_leaf_needs_renewal(cert, ca, &leaf, clock_wall());
    json_t *updates = due ? make_leaf_secret_data(ca, ca_key, &leaf) : json_object();
    const struct authority authority = authority_from_secret(secret->ca, "");
    auto_text struct text bundle = text_new(LIMIT_FILE);
    authority_append_trust_bundle(&authority, clock_wall(), &bundle);
    const char *trusted = json_string_at(data, "ca.crt");
    if (trusted == NULL || strcmp(trusted, text_str(&bundle)) != 0)
        json_object_set_new(updates, "ca.crt", json_string(text_str(&bundle)));
    return updates;
}

const char *tls_secrets_pooler_problem(const json_t *data, const json_t *server)
{
    const char *cert = json_string_at(data, "tls.crt");
    const char *members = json_string_at(server, "tls.crt");
    struct pki_facts own, theirs;
    if (cert == NULL || !pki_read_certificate_info(cert, &own))
        return "not found, or tls.crt is not a certificate. The poolers need it to start; provide "
               "a certificate with the extended key usage serverAuth alone";
    if (own.for_clients && members != NULL && pki_read_certificate_info(members, &theirs) &&
        strcmp(own.issuer, theirs.issuer) == 0)
        return "etcd would accept this certificate from a pooler; reissue it with the extended "
               "key usage serverAuth alone";
    return NULL;
}
