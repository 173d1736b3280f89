/* Implements --check-config. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "settings/data_dir.h"
#include "settings/files.h"
#include "settings/initdb.h"
#include "settings/parameters.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "settings/slots.h"
#include "json/json.h"

static void add_etcd_summary(struct text *report, const struct config *config)
{
    const struct config_managed_etcd *managed = &config->managed;
    if (config->etcd.external) {
        text_add(report, "external etcd at ");
        if (config->etcd.srv != NULL)
            text_addf(report, "the SRV records of %s%s", config->etcd.srv,
                      config->etcd.endpoints.n > 0 ? ", else " : "");
        for (size_t i = 0; i < config->etcd.endpoints.n; i++)
            text_addf(report, "%s%s", i == 0 ? "" : ", ", config->etcd.endpoints.item[i]);
        return;
    }
    text_add(report, "managed etcd with members ");
    for (size_t i = 0; i < managed->n; i++)
        text_addf(report, "%s%s", i == 0 ? "" : ", ", managed->members[i].name);
    if (managed->name == NULL)
        text_add(report, " (none on this node)");
}

/* Reports a login without a password. That is right for trust, but may be an oversight. */
static void warn_missing_password(struct text *report, const char *role,
                                  const struct config_login *login)
{
    if (login->password == NULL && login->sslcert == NULL)
        text_addf(report,
                  "postgresql.authentication.%s: no password; pg_hba.conf must allow %s to "
                  "connect without one\n",
                  role, login->username);
}

/* Only the running members can tell whether a cluster exists, so these are not errors. */
static void warn_no_new_cluster(struct text *report, const struct config *config,
                                const struct settings *settings, bool witness)
{
    if (config_tls_is_undecided(config))
        text_add(
            report,
            "pgvigil.tls.mode: not set, and without TLS anyone who reaches etcd can control "
            "the cluster. No new cluster is created with this file, and an existing one raises "
            "the alarm plaintext. Write the files with \"pgvigilctl init\", configure "
            "pgvigil.tls, or set the mode to off\n");
    if (!witness && text_equal(config->bootstrap.method, "initdb") &&
        initdb_would_trust(config, settings))
        text_add(report, "bootstrap: initdb is refused with this file, because every local account "
                         "could log in as the superuser. " INITDB_TRUST_REMEDY "\n");
}

static void warn_unusable_data_dir(struct text *report, const char *data_dir)
{
    struct err err;
    if (data_dir_check(data_dir, &err) != ERR_OK)
        text_addf(report, "postgresql.data_dir: %s %s\n", data_dir, err.text);
}

/* Reports parameters that PostgreSQL 17 would reject, as far as the built-in catalog shows, and one
 * that defeats synchronous_mode. */
static void warn_invalid_parameters(struct text *report, const struct settings *settings,
                                    const struct config *config)
{
    struct parameters parameters;
    const struct parameter_node node = { .primary = true };
    parameters_build(settings, config, &node, &parameters, report);
    for (size_t i = 0; i < parameters.n && settings->synchronous_mode != SYNC_OFF; i++) {
        const char *level = parameters_weak_commit_level(parameters.item[i].value);
        if (level != NULL && strcmp(parameters.item[i].name, "synchronous_commit") == 0)
            text_addf(report,
                      "postgresql.parameters: synchronous_commit: with %s, a failover can lose "
                      "commits despite synchronous_mode; remove it, or set it to on\n",
                      level);
    }
    parameters_done(&parameters);
}

static enum err_code check_settings(const struct config *config, bool witness, struct text *report,
                                    struct err *err)
{
    auto_json json_t *first = settings_default_config(config);
    struct settings *settings;
    enum err_code code = slot_settings_check(first, first, err);
    if (code == ERR_OK)
        code = settings_check_change(NULL, first, config, NULL, err);
    if (code == ERR_OK)
        code = settings_check_local(first, config, err);
    if (code == ERR_OK)
        code = settings_new(first, config, &settings, report, err);
    if (code != ERR_OK)
        return text_starts_with(err->text, "config: ") ? err_wrap(err, "bootstrap.dcs") : code;
    if (!witness) {
        warn_unusable_data_dir(report, config->postgresql.data_dir);
        warn_missing_password(report, "superuser", &config->postgresql.superuser);
        warn_missing_password(report, "replication", &config->postgresql.replication);
        warn_invalid_parameters(report, settings, config);
    }
    warn_no_new_cluster(report, config, settings, witness);
    text_addf(report, "%s is configured: member %s of cluster %s, REST on %s, ",
              witness ? "witness" : "data node", config->name, config->scope,
              config->restapi.listen);
    add_etcd_summary(report, config);
    text_addf(report, ", initial ttl %lld s\n", (long long)settings->ttl_s);
    settings_free(settings);
    return ERR_OK;
}

/* Checks that the TLS files are readable, assuming that the sidecar runs in this container as this
 * user. */
static enum err_code check_tls_files_readable(const struct config *config, struct err *err)
{
    const struct {
        const char *what, *path;
    } files[] = {
        { "restapi.certfile", config->restapi.certfile },
        { "restapi.keyfile", config->restapi.keyfile },
        { "restapi.cafile", config->restapi.cafile },
        { "ctl.cacert", config->ctl.cacert },
        { "ctl.certfile", config->ctl.certfile },
        { "ctl.keyfile", config->ctl.keyfile },
        { "etcd: cacert", config->etcd.cacert },
        { "etcd: cert", config->etcd.cert },
        { "etcd: key", config->etcd.key },
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        if (files[i].path != NULL && access(files[i].path, R_OK) != 0)
            return err_set(err, ERR_INVALID, "%s: %s: %s", files[i].what, files[i].path,
                           strerror(errno));
    return ERR_OK;
}

/* Checks the dynamic settings that the data directory's last manager has saved, if it has any. */
static void add_saved_problems(const char *data_dir, struct text *report, struct text *problems)
{
    auto_text struct text path = text_newf(LIMIT_PATH, "%s/" DATADIR_DYNAMIC, data_dir);
    auto_text struct text bytes = text_new(LIMIT_HTTP_BODY);
    auto_json json_t *saved = NULL;
    struct err err;
    enum err_code code = file_read(text_str(&path), &bytes, &err);
    if (code == ERR_OK)
        code = settings_parse(text_str(&bytes), bytes.len, &saved, &err);
    if (code != ERR_OK) {
        if (code != ERR_NOT_FOUND)
            text_addf(report, "the dynamic settings were not checked: %s\n", err.text);
        return;
    }
    struct settings_repair repair;
    const char *key;
    json_t *problem;
    settings_repair(saved, NULL, &repair);
    json_object_foreach (repair.problems, key, problem)
        text_addf(problems, "%s: %s. Change it with edit-config\n", text_str(&path),
                  json_string_at(problem, "error"));
    settings_repair_done(&repair);
}

/* A member starts despite these, but does not do what they say. */
static enum err_code check_unenforced_keys(const struct config *config, bool witness,
                                           struct text *report, struct err *err)
{
    auto_text struct text problems = text_new(LIMIT_FILE);
    if (config->refused != NULL)
        text_add(&problems, config->refused);
    if (!witness)
        add_saved_problems(config->postgresql.data_dir, report, &problems);
    if (problems.len == 0)
        return ERR_OK;
    text_add(report, text_str(&problems));
    return err_set(
        err, ERR_INVALID,
        "the settings above would not be enforced. A member starts without them, and raises config-invalid");
}

enum err_code settings_check(const char *path, bool witness, struct text *report, struct err *err)
{
    struct config *config;
    enum err_code code = config_load(path, witness, false, &config, report, err);
    if (code != ERR_OK)
        return code;
    code = check_tls_files_readable(config, err);
    if (code == ERR_OK)
        code = check_settings(config, witness, report, err);
    if (code == ERR_OK)
        code = check_unenforced_keys(config, witness, report, err);
    config_free(config);
    return code;
}
