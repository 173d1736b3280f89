#include "controller/secrets/tls_secrets.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/tls.h"
#include "http/certificate.h"
#include "pki/pki.h"
#include "json/json.h"

enum { CLOCK_SKEW_MS = 2000 };

void tls_secrets_update_from_pods(struct tls_secrets *tls, const struct pods *pods)
{
    int64_t created_ms = INT64_MAX, started_ms = INT64_MAX;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod->component != COMPONENT_DATA && pod->component != COMPONENT_WITNESS)
            continue;
        if (pod->created_ms < created_ms)
            created_ms = pod->created_ms;
        if (pod->mounts_certificate && pod->has_running_container && pod->overdue_ms == 0 &&
            pod->started_ms < started_ms)
            started_ms = pod->started_ms;
    }
    tls->oldest_pod.ms = created_ms != INT64_MAX ? created_ms : 0;
    tls->in_use = started_ms != INT64_MAX;
    tls->in_use_since.ms = started_ms;
}

static struct text generated_ca_name(const struct tls_secrets *tls)
{
    return text_newf(LIMIT_PATH, CA_NAME_PREFIX "%s", tls->options->release);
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

static void report_ca_step(struct tls_secrets *tls, enum authority_action move, const char *text)
{
    auto_text struct text line =
        text_newf(LIMIT_LOG_LINE, "%s-ca: %s", tls->options->release, text);
    if (move == AUTHORITY_WAIT || move == AUTHORITY_EXPIRING)
        warnings_report(tls->warnings, "CertificateAuthority", "%s", text_str(&line));
    else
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

static bool has_key_pair(const json_t *data)
{
    return json_string_at(data, "tls.crt") != NULL && json_string_at(data, "tls.key") != NULL;
}

json_t *tls_secrets_ca_updates(struct tls_secrets *tls, const json_t *data, const json_t *last_seen)
{
    if (has_key_pair(data))
        return ca_rotation_updates(tls, data);
    if (tls->in_use && has_key_pair(last_seen))
        return json_deep_copy(last_seen);
    return make_ca_secret_data(tls, "tls.crt", "tls.key");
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
    while ((name = strsep(&rest, ", ")) != NULL) {
        if (text_is_address(name))
            text_addf(to, ",IP:%s", name);
        if (name[0] != '\0') /* before version 15, libpq compares an address only with these */
            text_addf(to, ",DNS:%s", name);
    }
}

static void add_server_alt_names(const struct tls_secrets *tls, struct text *to)
{
    const char *release = tls->options->release;
    static const char *const suffixes[] = { "", "-primary", "-replicas", "-reads" };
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

/* Running members use the names that they started with, whatever clusterDomain is now. */
static void add_former_member_names(const struct tls_secrets *tls, const struct tls_leaf *secret,
                                    struct text *to)
{
    const json_t *former = secret->data != NULL ? secret->data : secret->last_server;
    auto_text struct text prefix =
        text_newf(LIMIT_PATH, "*.%s.%s.svc.", tls->options->release, tls->ns);
    pki_append_dns_names(json_string_or_empty(former, "tls.crt"), text_str(&prefix),
                         tls->options->cluster_domain, to);
}

/* Returns a new certificate and its key, or NULL if the CA cannot issue a valid one. */
static json_t *make_leaf_secret_data(const struct tls_secrets *tls, const char *ca,
                                     const char *ca_key, const struct pki_leaf *leaf)
{
    struct pki_pair pair = { 0 };
    struct err err;
    json_t *json = NULL;
    const struct certificate_requirements needs = { .server = leaf->server,
                                                    .client = !leaf->server_only };
    if (pki_make_leaf(ca, ca_key, leaf, clock_wall(), &pair, &err) == ERR_OK &&
        certificate_check(&(struct http_tls_pem){ .ca = ca, .cert = pair.cert, .key = pair.key },
                          &needs, &err) == ERR_OK)
        json = json_pack("{s:s,s:s}", "tls.crt", pair.cert, "tls.key", pair.key);
    else
        warnings_report(
            tls->warnings, "SecretInvalid",
            "Secret %s is not written, because no valid certificate can be issued: %s. Correct tls.names or the Secret %s-ca",
            leaf->common_name, err.text, tls->options->release);
    pki_pair_done(&pair);
    return json;
}

static bool is_valid_for_members(const struct tls_secrets *tls, const json_t *data)
{
    const struct http_tls_pem pem = { .ca = json_string_or_empty(data, "ca.crt"),
                                      .cert = json_string_or_empty(data, "tls.crt"),
                                      .key = json_string_or_empty(data, "tls.key") };
    const struct options *options = tls->options;
    auto_text struct text host = text_newf(LIMIT_PATH, "%s-0.%s.%s.svc.%s", options->release,
                                           options->release, tls->ns, options->cluster_domain);
    const char *const hosts[] = { text_str(&host), NULL };
    const struct certificate_requirements needs = { .server = true, .hosts = hosts };
    struct err err;
    return certificate_check(&pem, &needs, &err) == ERR_OK;
}

bool tls_secrets_leaf_is_recognized(const struct tls_secrets *tls, const struct tls_leaf *secret)
{
    struct pki_facts leaf, ca;
    auto_text struct text generated = generated_ca_name(tls);
    if (!pki_read_certificate_info(json_string_or_empty(secret->data, "tls.crt"), &leaf))
        return false;
    if (text_equal(leaf.issuer, text_str(&generated)))
        return true;
    /* The CA is the user's, or was copied from a release of another name. */
    return pki_read_certificate_info(json_string_or_empty(secret->ca, "tls.crt"), &ca) &&
           text_equal(leaf.issuer, ca.common_name) &&
           (text_equal(leaf.common_name, secret->name) ||
            is_valid_for_members(tls, secret->server) ||
            text_starts_with(leaf.issuer, CA_NAME_PREFIX));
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

/* Returns true if the members accept certificates from `ca`. etcd trusts only the CAs that were in
 * ca.crt when it started. */
static bool members_trust_ca(const struct tls_secrets *tls, const struct tls_leaf *secret,
                             const char *ca)
{
    struct pki_facts facts;
    const char *bundle = json_string_or_empty(secret->server, "ca.crt");
    const char *last_bundle = json_string_or_empty(secret->last_server, "ca.crt");
    if (pki_read_certificate_info(bundle, &facts))
        return strstr(bundle, ca) != NULL;
    if (!tls->in_use)
        return true;
    if (pki_read_certificate_info(last_bundle, &facts))
        return strstr(last_bundle, ca) != NULL;
    /* Nothing is left to compare with. A CA that was generated to replace a lost one is newer than
     * the members. The age of the user's own CA tells nothing. */
    return pki_read_certificate_info(ca, &facts) &&
           text_starts_with(facts.common_name, CA_NAME_PREFIX) &&
           facts.from.ms + PKI_BACKDATE_MS <= tls->in_use_since.ms + CLOCK_SKEW_MS;
}

static bool may_issue(const struct tls_secrets *tls, const struct tls_leaf *secret, const char *ca)
{
    const char *release = tls->options->release;
    if (tls_secrets_is_from_other_ca(tls, secret->ca, secret->data))
        return false;
    /* A release without TLS may use <release>-server for its own purposes, and needs the others. */
    bool independent =
        tls_secrets_is_from_other_ca(tls, secret->ca, secret->server) &&
        (secret->data != NULL ? strstr(json_string_or_empty(secret->data, "ca.crt"), ca) != NULL
                              : !secret->deleted);
    if (independent || members_trust_ca(tls, secret, ca))
        return true;
    warnings_report(
        tls->warnings, "CertificateAuthority",
        "%s-ca is not the CA of the certificates in use, so they are not replaced or renewed. "
        "Restore that Secret or tls.mode=given, or delete %s-server, %s-client and any "
        "%s-pooler-tls, and then all pods at once",
        release, release, release, release);
    return false;
}

json_t *tls_secrets_leaf_updates(struct tls_secrets *tls, const struct tls_leaf *secret)
{
    const json_t *data = secret->data;
    bool pooler = secret->use == TLS_LEAF_POOLER;
    bool server = secret->use == TLS_LEAF_SERVER || pooler;
    const char *ca = json_string_at(secret->ca, "tls.crt");
    const char *ca_key = json_string_at(secret->ca, "tls.key");
    if (ca == NULL || ca_key == NULL || !may_issue(tls, secret, ca))
        return json_object();
    auto_text struct text names = text_new(LIMIT_HTTP_HEADER);
    if (pooler)
        add_pooler_alt_names(tls, &names);
    else if (server)
        add_server_alt_names(tls, &names);
    if (secret->use == TLS_LEAF_SERVER)
        add_former_member_names(tls, secret, &names);
    const struct pki_leaf leaf = { .common_name = secret->name,
                                   .names = server ? text_str(&names) : NULL,
                                   .server = server,
                                   .server_only = pooler };
    const char *cert = json_string_at(data, "tls.crt");
    bool due = cert == NULL || json_string_at(data, "tls.key") == NULL ||
               pki_leaf_needs_renewal(cert, ca, &leaf, clock_wall());
    json_t *updates = due ? make_leaf_secret_data(tls, ca, ca_key, &leaf) : json_object();
    if (updates == NULL)
        return json_object();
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
