/* The section pgvigil.tls: one certificate for managed etcd and PostgreSQL. */
#include "config_sections.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "json/json.h"

static void replace_string(char **field, const char *value)
{
    free(*field);
    *field = mem_strdup(value);
}

static enum err_code make_https(char **url, struct err *err)
{
    if (!text_starts_with(*url, "http:"))
        return ERR_OK;
    if (strlen(*url) + 1 >= LIMIT_URL)
        return err_set(err, ERR_INVALID, "pgvigil.etcd.members: %s is too long", *url);
    struct text secure = text_newf(LIMIT_URL, "https%s", *url + strlen("http"));
    free(*url);
    *url = text_take(&secure);
    return ERR_OK;
}

static enum err_code apply_tls_to_managed_etcd(struct config *config, struct err *err)
{
    struct config_managed_etcd *managed = &config->managed;
    if (managed->cert != NULL || managed->key != NULL || managed->ca != NULL)
        return err_set(err, ERR_INVALID,
                       "pgvigil.tls replaces pgvigil.etcd.cert, key and ca; remove those");
    replace_string(&managed->cert, config->tls.cert);
    replace_string(&managed->key, config->tls.key);
    replace_string(&managed->ca, config->tls.ca);
    for (size_t i = 0; i < managed->n; i++)
        if (make_https(&managed->members[i].peer_url, err) != ERR_OK ||
            make_https(&managed->members[i].client_url, err) != ERR_OK)
            return ERR_INVALID;
    return ERR_OK;
}

static bool is_absolute(const char *path)
{
    return path != NULL && path[0] == '/';
}

static bool has_no_tls_options(const struct config_login *login)
{
    return login->sslmode == NULL && login->sslrootcert == NULL;
}

static bool states_mode(const struct config *config)
{
    const json_t *mode = json_at_path(config->tree, "pgvigil.tls.mode");
    return mode != NULL && !json_is_null(mode);
}

bool config_tls_is_undecided(const struct config *config)
{
    const struct config_managed_etcd *managed = &config->managed;
    bool closed = managed->cert != NULL && managed->ca != NULL;
    for (size_t i = 0; i < managed->n; i++)
        closed &= text_starts_with(managed->members[i].peer_url, "https:") &&
                  text_starts_with(managed->members[i].client_url, "https:");
    return managed->n > 0 && !closed && !states_mode(config);
}

enum err_code config_complete_tls(struct config *config, struct err *err)
{
    struct config_tls *tls = &config->tls;
    const struct config_postgresql *pg = &config->postgresql;
    if (tls->mode == CONFIG_TLS_OFF) {
        tls->restapi = false;
        bool forgotten = json_at_path(config->tree, "pgvigil.tls.mode") == NULL &&
                         (tls->cert != NULL || tls->key != NULL || tls->ca != NULL);
        return forgotten ? err_set(err, ERR_INVALID,
                                   "pgvigil.tls.mode: missing; set it to require, auto or off")
                         : ERR_OK;
    }
    if (!is_absolute(tls->cert) || !is_absolute(tls->key) || !is_absolute(tls->ca))
        return err_set(err, ERR_INVALID, "pgvigil.tls: set cert, key and ca to absolute paths");
    tls->sets_replication = has_no_tls_options(&pg->replication);
    tls->sets_rewind =
        has_no_tls_options(pg->rewind.username != NULL ? &pg->rewind : &pg->superuser);
    return config->managed.n > 0 ? apply_tls_to_managed_etcd(config, err) : ERR_OK;
}

static void set_login_sslmode(struct config_login *login, const struct config_tls *tls)
{
    replace_string(&login->sslmode, tls->use.verify ? "verify-full" : NULL);
    replace_string(&login->sslrootcert, tls->use.verify ? tls->ca : NULL);
}

bool config_use_tls(struct config *config, const struct config_tls_use *use)
{
    struct config_tls *tls = &config->tls;
    const struct config_tls_use before = tls->use;
    tls->use = *use;
    if (before.verify != use->verify && tls->sets_replication)
        set_login_sslmode(&config->postgresql.replication, tls);
    if (before.verify != use->verify && tls->sets_rewind)
        set_login_sslmode(&config->postgresql.rewind, tls);
    return before.offer != use->offer || before.verify != use->verify ||
           before.enforce != use->enforce;
}

bool config_rest_shares_certificate(const struct config *config)
{
    return config->tls.restapi && config->restapi.certfile == NULL;
}

const char *config_rest_scheme(const struct config *config)
{
    const struct config_managed_etcd *managed = &config->managed;
    if (config_rest_shares_certificate(config) && managed->n > 0 &&
        text_starts_with(managed->members[0].api_url, "https:"))
        return "https";
    return config->restapi.certfile != NULL && !config->tls.use.http ? "https" : "http";
}
