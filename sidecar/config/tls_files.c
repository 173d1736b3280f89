#include "sidecar/config/tls_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "http/certificate.h"
#include "json/json.h"

/* ---- the certificate ---- */

struct hosts {
    size_t n;
    char name[4][LIMIT_URL];
    const char *list[5];
};

static void add_host(struct hosts *hosts, const char *host)
{
    (void)text_copy(hosts->name[hosts->n], LIMIT_URL, host);
    hosts->list[hosts->n] = hosts->name[hosts->n];
    hosts->n++;
}

static void collect_certificate_hosts(const struct config *config, struct hosts *hosts)
{
    struct url url;
    char host[LIMIT_URL];
    int port;
    const char *address = config->postgresql.connect_address;
    if (address != NULL && config_split_address(address, 0, host, &port))
        add_host(hosts, host);
    if (config_rest_shares_certificate(config) &&
        config_split_address(config->restapi.connect_address, 0, host, &port))
        add_host(hosts, host);
    for (size_t i = 0; i < config->managed.n; i++) {
        const struct config_member *member = &config->managed.members[i];
        if (!text_equal(member->name, config->managed.name))
            continue;
        if (url_parse(member->peer_url, &url))
            add_host(hosts, url.host);
        if (url_parse(member->client_url, &url))
            add_host(hosts, url.host);
    }
}

/* PostgreSQL refuses to start if the key file's permissions are too wide. */
static enum err_code check_key_mode(const char *path, struct err *err)
{
    struct stat status;
    if (stat(path, &status) != 0 || (status.st_mode & (status.st_uid == 0 ? 0037 : 0077)) == 0)
        return ERR_OK;
    return err_set(err, ERR_INVALID,
                   "%s has group or world access; PostgreSQL needs mode 0600, or 0640 if root "
                   "owns it",
                   path);
}

static enum err_code check_certificate(const struct config *config, char ret_ca[TLS_DIGEST_MAX],
                                       struct err *err)
{
    auto_text struct text ca = text_new(LIMIT_FILE);
    auto_text struct text cert = text_new(LIMIT_FILE);
    auto_text struct text key = text_new(LIMIT_FILE);
    if (file_read(config->tls.ca, &ca, err) != ERR_OK ||
        file_read(config->tls.cert, &cert, err) != ERR_OK ||
        file_read(config->tls.key, &key, err) != ERR_OK)
        return ERR_INVALID;
    struct hosts hosts = { 0 };
    collect_certificate_hosts(config, &hosts);
    const struct http_tls_pem pem = { .ca = text_str(&ca),
                                      .cert = text_str(&cert),
                                      .key = text_str(&key) };
    const struct certificate_requirements needs = { .server = true,
                                                    .client = config->managed.n > 0,
                                                    .hosts = hosts.list };
    certificate_digest(pem.ca, ret_ca, TLS_DIGEST_MAX);
    enum err_code code = certificate_check(&pem, &needs, err);
    if (key.len > 0)
        explicit_bzero(key.data, key.len);
    if (code != ERR_OK)
        return err_wrap(err, "%s", config->tls.cert);
    return config->postgresql.data_dir != NULL ? check_key_mode(config->tls.key, err) : ERR_OK;
}

struct tls_certificate tls_certificate_read(const struct config *config)
{
    struct tls_certificate certificate = { 0 };
    struct err err;
    if (check_certificate(config, certificate.ca, &err) != ERR_OK)
        (void)text_copy(certificate.problem, sizeof(certificate.problem), err.text);
    return certificate;
}

/* ---- tls.json ---- */

#define RECORD_FILE "tls.json"

enum { RECORD_BYTES = 128, RETRY_MS = 10000 };

struct write_job {
    struct tls_record *owner;
    char path[LIMIT_PATH];
    char content[RECORD_BYTES];
    struct err err;
};

struct tls_record {
    struct loop *loop;
    char path[LIMIT_PATH];
    char written[RECORD_BYTES];
    struct source *work;
    struct mono not_before;
};

static void format_tls_state_file(const struct tls_state *state, char ret_content[RECORD_BYTES])
{
    (void)snprintf(ret_content, RECORD_BYTES, "{\"verified\": %s, \"on\": %s, \"rest\": %s}\n",
                   state->stage >= TLS_STAGE_VERIFIED ? "true" : "false",
                   state->stage == TLS_STAGE_ON ? "true" : "false",
                   state->rest == TLS_REST_CLOSED ? "true" : "false");
}

static struct tls_state read_tls_state_file(const char *path)
{
    auto_text struct text content = text_new(LIMIT_FILE);
    auto_json json_t *json = NULL;
    struct err err;
    enum err_code code = file_read(path, &content, &err);
    if (code == ERR_OK)
        code = json_parse(text_str(&content), content.len, path, &json, &err);
    if (code != ERR_OK && code != ERR_NOT_FOUND)
        log_warn("tls: %s; learning the state from the other members", err.text);
    struct tls_state state = { .stage = TLS_STAGE_PLAIN };
    if (json_true_at(json, "verified"))
        state.stage = TLS_STAGE_VERIFIED;
    if (json_true_at(json, "on"))
        state.stage = TLS_STAGE_ON;
    if (json_true_at(json, "rest"))
        state.rest = TLS_REST_CLOSED;
    return state;
}

enum err_code tls_record_check_may_disable(const struct config *config, struct err *err)
{
    char path[LIMIT_PATH];
    if (config->managed.cert != NULL ||
        read_tls_state_file(path_join(path, config->state_dir, RECORD_FILE)).stage <
            TLS_STAGE_VERIFIED)
        return ERR_OK;
    return err_set(err, ERR_CONFLICT,
                   "this member's cluster uses TLS, which cannot be turned off; restore "
                   "pgvigil.tls (chart: tls.mode). For a different cluster, delete %s",
                   path);
}

struct tls_record *tls_record_new(struct loop *loop, const char *state_dir,
                                  struct tls_state *ret_state)
{
    struct tls_record *record = mem_struct(struct tls_record);
    record->loop = loop;
    *ret_state = read_tls_state_file(path_join(record->path, state_dir, RECORD_FILE));
    format_tls_state_file(ret_state, record->written);
    return record;
}

struct tls_record *tls_record_free(struct tls_record *record)
{
    if (record != NULL)
        source_free(record->work); /* the job frees itself */
    free(record);
    return NULL;
}

static void write_tls_state_file(void *arg)
{
    struct write_job *job = arg;
    (void)file_replace(job->path, job->content, strlen(job->content), 0600, &job->err);
}

static void on_tls_state_written(void *arg)
{
    struct write_job *job = arg;
    struct tls_record *record = job->owner;
    record->work = source_free(record->work);
    if (job->err.code == ERR_OK) {
        memcpy(record->written, job->content, sizeof(record->written));
    } else {
        log_warn("tls: %s; will retry", job->err.text);
        record->not_before = mono_add(loop_now(record->loop), RETRY_MS);
    }
    free(job);
}

void tls_record_update(struct tls_record *record, const struct tls_state *state)
{
    char content[RECORD_BYTES] = "";
    format_tls_state_file(state, content);
    if (record->work != NULL || strcmp(content, record->written) == 0 ||
        mono_before(loop_now(record->loop), record->not_before))
        return;
    struct write_job *job = mem_struct(struct write_job);
    job->owner = record;
    memcpy(job->path, record->path, sizeof(job->path));
    memcpy(job->content, content, sizeof(job->content));
    record->work = loop_work(record->loop, write_tls_state_file, on_tls_state_written, free, job);
}
