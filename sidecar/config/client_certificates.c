#include "sidecar/config/client_certificates.h"

#include "base/clean.h"
#include "base/log.h"

static const char *configured_peer_ca(const struct config *config)
{
    return config->ctl.cacert != NULL ? config->ctl.cacert : config->restapi.cafile;
}

void client_certificates_warn(const struct config *config)
{
    if (config->restapi.certfile == NULL || config->ctl.insecure)
        return;
    auto_text struct text url = text_new(2 * LIMIT_URL);
    text_addf(&url, "https://%s", config->restapi.connect_address);
    if (configured_peer_ca(config) == NULL)
        log_warn("tls: the certificates of other members are not verified; set ctl.cacert");
    else if (http_tls_name_mismatch(config->restapi.certfile, text_str(&url)))
        log_warn("tls: restapi.certfile is not valid for restapi.connect_address %s, so other "
                 "members will reject it. Reissue it with that host in subjectAltName.",
                 config->restapi.connect_address);
}

static enum err_code load_for_etcd(const struct config *config, struct http_tls **ret_tls,
                                   struct err *err)
{
    const struct http_tls_files files = {
        .ca = config->etcd.cacert,
        .cert = config->etcd.cert,
        .key = config->etcd.key,
        .remedy = "etcd's certificate must be issued by the configured CA (etcd3.cacert or "
                  "pgvigil.etcd.ca) and have that host in subjectAltName.",
        .may_be_missing = config->tls.mode != CONFIG_TLS_OFF && !config->etcd.external,
    };
    return files.ca != NULL || files.cert != NULL ? http_tls_load(&files, ret_tls, err) : ERR_OK;
}

static enum err_code load_for_peers(const struct config *config, struct http_tls **ret_tls,
                                    struct err *err)
{
    const char *ca = configured_peer_ca(config);
    bool by_section =
        ca == NULL && config->restapi.certfile == NULL && config->tls.mode != CONFIG_TLS_OFF;
    if (by_section)
        ca = config->tls.ca; /* another member may have pgvigil.tls.restapi before this one */
    if (config->restapi.certfile == NULL && ca == NULL)
        return ERR_OK;
    const struct http_tls_files files = {
        .ca = ca,
        .cert = config->ctl.certfile,
        .key = config->ctl.keyfile,
        .key_password = config->ctl.keyfile_password,
        .insecure = config->ctl.insecure || ca == NULL,
        .remedy =
            by_section
                ? "That member's pgvigil.tls.cert must be issued by pgvigil.tls.ca and "
                  "have that host in subjectAltName. Reissue it."
                : "That member's restapi.certfile must be issued by ctl.cacert and have that host "
                  "in subjectAltName. Reissue it, or set ctl.insecure to skip verification.",
        .may_be_missing = by_section,
    };
    return http_tls_load(&files, ret_tls, err);
}

enum err_code client_certificates_load(const struct config *config,
                                       struct client_certificates *ret_certificates,
                                       struct err *err)
{
    struct client_certificates loaded = { NULL, NULL };
    enum err_code code = load_for_etcd(config, &loaded.etcd, err);
    if (code == ERR_OK)
        code = load_for_peers(config, &loaded.peers, err);
    if (code == ERR_OK)
        *ret_certificates = loaded;
    else
        http_tls_free(loaded.etcd);
    return code;
}
