/* Collects what the login Secrets say about the cluster, and has them rewritten when it changes. */
#include "base/clean.h"
#include "controller/controller_internal.h"
#include "controller/core/client_timeout.h"
#include "http/certificate.h"

static void rewrite_secrets(struct controller *controller)
{
    secrets_refresh(controller->secrets);
    roles_refresh(controller->roles);
}

void controller_logins_set_service(struct controller *controller, const json_t *service)
{
    struct login_facts *facts = &controller->logins;
    const char *address = json_text_at_path(service, "spec.clusterIP");
    if (!text_is_address(address))
        address = "";
    /* A deleted Service frees its address for a stranger. One that was never seen may be yet to come. */
    if (facts->address_known ? text_equal(facts->address, address) : service == NULL)
        return;
    facts->address_known = true;
    (void)text_copy(facts->address, sizeof(facts->address), address);
    rewrite_secrets(controller);
}

void controller_logins_set_cluster(struct controller *controller,
                                   const struct cluster_view *cluster)
{
    int64_t timeout_ms = client_timeout_ms(cluster);
    struct login_facts *facts = &controller->logins;
    if (timeout_ms == 0 || cluster->n_members == 0) /* only members report on TLS */
        return;
    bool binds = hba_survey_allows_binding(&cluster->hba,
                                           cluster->requires_tls && controller->tls.seen.any_on);
    if (timeout_ms == facts->timeout_ms && binds == facts->binds_channel)
        return;
    facts->timeout_ms = timeout_ms;
    facts->binds_channel = binds;
    rewrite_secrets(controller);
}

static enum login_reads choose_reads(const struct controller *controller,
                                     const struct http_tls_pem *server)
{
    const struct options *options = controller->options;
    if (!options->read_service)
        return LOGIN_READS_TWO_HOSTS;
    if (options->certificates == CERTIFICATES_OFF)
        return LOGIN_READS_SERVICE;
    if (server == NULL || server->cert == NULL)
        return LOGIN_READS_UNKNOWN;
    auto_text struct text host =
        text_newf(LIMIT_PATH, LOGIN_READS_HOST, options->release, controller->ns);
    const char *const hosts[] = { text_str(&host), NULL };
    const struct certificate_requirements needs = { .server = true, .hosts = hosts };
    struct err err;
    return certificate_check(server, &needs, &err) == ERR_OK ? LOGIN_READS_SERVICE
                                                             : LOGIN_READS_TWO_HOSTS;
}

void controller_logins_set_certificate(struct controller *controller,
                                       const struct http_tls_pem *server)
{
    enum login_reads reads = choose_reads(controller, server);
    if (reads == controller->logins.reads)
        return;
    controller->logins.reads = reads;
    rewrite_secrets(controller);
}
