/* Validates user-provided certificates and applies the decisions of core/tls_gate.h. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/keys.h"
#include "cluster/tls_json.h"
#include "controller/controller_internal.h"
#include "controller/members/values.h"
#include "etcd/table.h"
#include "http/certificate.h"

enum { REPEAT_MS = 1800000 /* Kubernetes drops an Event after an hour */ };

static enum err_code check_certificate_secret(const struct controller *controller,
                                              const char *suffix, const struct http_tls_pem *pem,
                                              const struct certificate_requirements *needs,
                                              struct err *err)
{
    const char *release = controller->options->release;
    if (pem->cert == NULL)
        return err_set(err, ERR_NOT_FOUND, "Secret %s-%s does not exist or has no tls.crt", release,
                       suffix);
    return certificate_check(pem, needs, err) == ERR_OK
               ? ERR_OK
               : err_wrap(err, "Secret %s-%s", release, suffix);
}

/* Validates the server and client Secrets, each against its own ca.crt and the other's. */
static enum err_code check_user_certificates(const struct controller *controller,
                                             const struct secrets_own *own, struct err *err)
{
    char first[LIMIT_PATH], second[LIMIT_PATH], witness[LIMIT_PATH];
    bool managed = controller->options->etcd_negotiates;
    const char *release = controller->options->release, *domain = text_str(&controller->domain);
    (void)snprintf(first, sizeof(first), "%s-0%s", release, domain);
    (void)snprintf(second, sizeof(second), "%s-1%s", release, domain);
    (void)snprintf(witness, sizeof(witness), "%s-witness%s", release, domain);
    const char *const hosts[] = { first, second, managed ? witness : NULL, NULL };
    const struct certificate_requirements as_server = { .server = true,
                                                        .client = managed,
                                                        .hosts = hosts };
    const struct certificate_requirements as_client = { .client = true };
    struct http_tls_pem server = own->server;
    struct http_tls_pem client = { .ca = own->ca, .cert = own->cert, .key = own->key };
    if (check_certificate_secret(controller, "server", &server, &as_server, err) != ERR_OK ||
        check_certificate_secret(controller, "client", &client, &as_client, err) != ERR_OK)
        return ERR_INVALID;
    server.ca = own->ca;
    client.ca = own->server.ca;
    if (certificate_check(&server, &as_server, err) != ERR_OK ||
        certificate_check(&client, &as_client, err) != ERR_OK)
        return err_set(err, ERR_INVALID, "Secrets %s-server and %s-client are from different CAs",
                       release, release);
    return ERR_OK;
}

void controller_check_user_certificates(struct controller *controller,
                                        const struct secrets_own *own)
{
    struct err err;
    char *problem = controller->tls.problem;
    problem[0] = '\0';
    if (own->given && check_user_certificates(controller, own, &err) != ERR_OK)
        (void)snprintf(problem, sizeof(controller->tls.problem),
                       "cannot use TLS: %.200s; correct the Secret or run helm rollback", err.text);
}

static struct tls_survey summarize_member_tls(const struct dcs *dcs)
{
    struct tls_survey survey = { 0 };
    const struct etcd_entry *entry = NULL;
    while (dcs != NULL && (entry = dcs_next(dcs, KEY_MEMBERS, entry ? entry->name : "")) != NULL) {
        const struct tls_report report = tls_report_from_json(entry->value);
        tls_survey_add(&survey, &report);
    }
    return survey;
}

static void warn_with_event(struct controller *controller, const char *reason, const char *text)
{
    struct controller_tls *tls = &controller->tls;
    struct mono now = loop_now(controller->loop);
    if (strcmp(tls->reported, text) == 0 && mono_diff(now, tls->reported_at) < REPEAT_MS)
        return;
    (void)text_copy(tls->reported, sizeof(tls->reported), text);
    tls->reported_at = now;
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = reason }, "tls: %s", text);
    controller_write_event(controller, reason, true, text);
}

struct tls_gate controller_evaluate_tls_mode(struct controller *controller, bool holds_lease)
{
    struct controller_tls *tls = &controller->tls;
    struct tls_survey survey = summarize_member_tls(controller->dcs);
    /* Remember that a member has used TLS even after its key expires; TLS is never turned off. */
    survey.any_on = tls->seen.any_on |= survey.any_on;
    survey.any_verified = tls->seen.any_verified |= survey.any_verified;
    survey.any_https = tls->seen.any_https |= survey.any_https;
    http_tls_allow_plaintext(controller->etcd_tls,
                             controller->options->etcd_negotiates && !survey.any_on);
    enum tls_mode mode =
        controller->values != NULL ? values_tls_mode(controller->values) : TLS_MODE_UNKNOWN;
    struct tls_gate gate = tls_gate_decide(mode, &survey, tls->problem);
    if (holds_lease && gate.refusal != NULL)
        warn_with_event(controller, "TlsRefused", gate.refusal);
    else if (holds_lease && tls->problem[0] != '\0')
        warn_with_event(controller, "SecretInvalid", tls->problem);
    else if (holds_lease && mode == TLS_MODE_INHERITED)
        warn_with_event(
            controller, "Plaintext",
            "this cluster does not use TLS, because --reuse-values kept the former default "
            "tls.mode=off. Turn TLS on online with helm upgrade --reuse-values --set tls.mode=require");
    else
        tls->reported[0] = '\0';
    return gate;
}
