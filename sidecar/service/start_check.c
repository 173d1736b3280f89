#include "sidecar/service/start_check.h"

#include <errno.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "settings/settings.h"
#include "sidecar/api/server.h"
#include "sidecar/config/client_certificates.h"
#include "sidecar/config/tls_files.h"
#include "json/json.h"

/* ---- the configuration and the passwords ---- */

static enum err_code check_first_settings(const struct config *config, struct err *err)
{
    auto_json json_t *first = settings_default_config(config);
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct settings *settings;
    enum err_code code = settings_new(first, config, &settings, &warnings, err);
    if (code == ERR_OK)
        settings_free(settings);
    return code;
}

static bool is_position(const char *part)
{
    return text_starts_with(part, "line ") && part[strspn(part, "linecoum, 0123456789")] == '\0';
}

/* An error is a chain of parts, such as "FILE: KEY: what is wrong". Only the first that is a position
 * or a known key is kept, and a reason of the system. */
static void describe_without_values(const char *what, const char *error,
                                    char ret_text[ERR_TEXT_MAX])
{
    const char *const reasons[] = { strerror(EACCES), strerror(ENOENT), "does not exist",
                                    "no such file" };
    auto_text struct text text = text_newf(ERR_TEXT_MAX - 1, "%s", what);
    auto_free char *parts = mem_strdup(error);
    for (char *part = parts, *end; (end = strstr(part, ": ")) != NULL; part = end + 2) {
        *end = '\0';
        if (is_position(part) || option_find(option_table(), part) != NULL) {
            text_addf(&text, ", at %s", part);
            break;
        }
    }
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
        if (strstr(error, reasons[i]) != NULL) {
            text_addf(&text, " (%s)", reasons[i]);
            break;
        }
    (void)text_copy(ret_text, ERR_TEXT_MAX, text_str(&text));
}

/* ---- the certificates ---- */

static enum err_code check_sidecars_certificates(const struct config *config, struct err *err)
{
    char host[LIMIT_URL];
    struct api_settings rest;
    struct client_certificates certificates;
    enum err_code code = client_certificates_load(config, &certificates, err);
    if (code != ERR_OK)
        return code;
    http_tls_free(certificates.etcd);
    http_tls_free(certificates.peers);
    code = api_settings_from_config(config, host, &rest, err);
    return code == ERR_OK ? api_settings_check_certificate(&rest, err) : code;
}

static enum err_code check_tls_section(const struct start_check *check, struct config *config,
                                       struct err *err)
{
    if (config->tls.mode != CONFIG_TLS_OFF && check->uses_tls) {
        const struct tls_certificate certificate = tls_certificate_read(config);
        if (certificate.problem[0] != '\0')
            return err_set(err, ERR_INVALID, "pgvigil.tls: %s", certificate.problem);
    }
    if (config->tls.mode != CONFIG_TLS_OFF || check->state_dir[0] == '\0')
        return ERR_OK;
    free(config->state_dir);
    config->state_dir = mem_strdup(check->state_dir);
    return tls_record_check_may_disable(config, err);
}

struct start_problem start_check_run(const struct start_check *check)
{
    struct start_problem problem = { .cause = "" };
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    const char *path = check->config_path[0] != '\0' ? check->config_path : NULL;
    struct config *config = NULL;
    struct err err = { .code = ERR_OK };
    if (config_load(path, check->witness, false, &config, &warnings, &err) != ERR_OK ||
        check_first_settings(config, &err) != ERR_OK)
        describe_without_values("the configuration file", err.text, problem.public_cause);
    else if (check_sidecars_certificates(config, &err) != ERR_OK ||
             check_tls_section(check, config, &err) != ERR_OK)
        describe_without_values("the files for TLS", err.text, problem.public_cause);
    if (problem.public_cause[0] != '\0')
        (void)text_copy(problem.cause, sizeof(problem.cause), err.text);
    config_free(config);
    return problem;
}
