#include "sidecar/report/certificate_meter.h"

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/platform.h"
#include "http/certificate.h"
#include "settings/option.h"
#include "json/json.h"

enum { PERIOD_MS = 60000, SLACK_MS = 5000 };

/* The file that expires first, of those that need notice. */
struct notice {
    char path[LIMIT_PATH]; /* "": none */
    int64_t until_s;
    bool authorities, expired;
};

struct certificate_meter {
    struct loop *loop;
    struct config *const *config;
    const struct postgres *postgres;
    struct source *timer, *work;
    json_t *expiry;
    struct notice notice;
};

struct job {
    struct certificate_meter *meter;
    json_t *files; /* path to whether it lists authorities */
    json_t *expiry;
    struct notice notice;
};

static void free_job(void *arg)
{
    struct job *job = arg;
    json_decref(job->files);
    json_decref(job->expiry);
    free(job);
}

/* A CA takes precedence over a certificate that ends with it, which a renewal would not extend. */
static void note_validity(struct notice *notice, const char *path, bool authorities,
                          struct certificate_validity validity)
{
    int64_t now_s = clock_wall().ms / 1000;
    bool is_first = notice->path[0] == '\0' || validity.until_s < notice->until_s ||
                    (authorities && validity.until_s == notice->until_s);
    if (!is_first || !certificate_needs_notice(validity, now_s, platform_is_kubernetes()))
        return;
    *notice = (struct notice){ .until_s = validity.until_s,
                               .authorities = authorities,
                               .expired = validity.until_s < now_s };
    (void)text_copy(notice->path, sizeof(notice->path), path);
}

static void read_files(void *arg)
{
    struct job *job = arg;
    const char *path;
    json_t *authorities;
    json_object_foreach (job->files, path, authorities) {
        auto_text struct text pem = text_new(LIMIT_FILE);
        if (file_read(path, &pem, NULL) != ERR_OK)
            continue;
        const struct certificate_validity validity =
            certificate_validity_of(text_str(&pem), json_is_true(authorities));
        if (validity.until_s <= 0)
            continue;
        json_object_set_new(job->expiry, path, json_integer(validity.until_s));
        note_validity(&job->notice, path, json_is_true(authorities), validity);
    }
}

static void on_files_read(void *arg)
{
    struct job *job = arg;
    struct certificate_meter *meter = job->meter;
    json_decref(meter->expiry);
    meter->expiry = take(job->expiry);
    meter->notice = job->notice;
    meter->work = source_free(meter->work);
    free_job(job);
}

/* Either path may be NULL. */
static void add_files(json_t *files, const char *certificate, const char *authorities)
{
    json_object_set_new(files, authorities, json_true());
    json_object_set_new(files, certificate, json_false());
}

static const char *server_path(char buffer[LIMIT_PATH], const char *data_dir, const char *value)
{
    return value == NULL || value[0] == '/' ? value : path_join(buffer, data_dir, value);
}

static void add_server_files(json_t *files, const struct postgres *postgres, const char *data_dir)
{
    char cert_path[LIMIT_PATH], ca_path[LIMIT_PATH];
    const char *ssl = postgres_configured_value(postgres, "ssl");
    const char *cert = postgres_configured_value(postgres, "ssl_cert_file");
    const char *ca = postgres_configured_value(postgres, "ssl_ca_file");
    bool on;
    if (ssl != NULL && option_parse_bool(ssl, &on) && on)
        add_files(files, server_path(cert_path, data_dir, cert != NULL ? cert : "server.crt"),
                  server_path(ca_path, data_dir, ca));
}

static json_t *configured_files(const struct certificate_meter *meter)
{
    const struct config *config = *meter->config;
    const struct config_postgresql *pg = &config->postgresql;
    const struct config_login *logins[] = { &pg->superuser, &pg->replication, &pg->rewind,
                                            &pg->remote };
    json_t *files = json_object();
    if (config->tls.mode != CONFIG_TLS_OFF)
        add_files(files, config->tls.cert, config->tls.ca);
    add_files(files, config->restapi.certfile, config->restapi.cafile);
    add_files(files, config->ctl.certfile, config->ctl.cacert);
    add_files(files, config->etcd.cert, config->etcd.cacert);
    add_files(files, config->managed.cert, config->managed.ca);
    for (size_t i = 0; i < sizeof(logins) / sizeof(logins[0]); i++)
        add_files(files, logins[i]->sslcert, logins[i]->sslrootcert);
    if (meter->postgres != NULL)
        add_server_files(files, meter->postgres, pg->data_dir);
    return files;
}

static void on_timer(void *arg)
{
    struct certificate_meter *meter = arg;
    source_arm_with_slack(meter->timer, PERIOD_MS, SLACK_MS);
    if (meter->work != NULL)
        return;
    struct job *job = mem_struct(struct job);
    *job =
        (struct job){ .meter = meter, .files = configured_files(meter), .expiry = json_object() };
    meter->work = loop_work(meter->loop, read_files, on_files_read, free_job, job);
}

struct certificate_meter *certificate_meter_new(struct loop *loop, struct config *const *config,
                                                const struct postgres *postgres)
{
    struct certificate_meter *meter = mem_struct(struct certificate_meter);
    *meter = (struct certificate_meter){ .loop = loop, .config = config, .postgres = postgres };
    meter->timer = loop_timer(loop, on_timer, meter);
    source_arm_in(meter->timer, 0);
    return meter;
}

struct certificate_meter *certificate_meter_free(struct certificate_meter *meter)
{
    if (meter == NULL)
        return NULL;
    source_free(meter->timer);
    source_free(meter->work);
    json_decref(meter->expiry);
    free(meter);
    return NULL;
}

void certificate_meter_refresh(struct certificate_meter *meter)
{
    source_arm_in(meter->timer, 0);
}

static const char *remedy_of(const struct notice *notice)
{
    if (platform_is_kubernetes())
        return "Its renewal is overdue; read the release's Events, or check your issuer";
    return notice->authorities
               ? "Replace the CA, in the order of docs/configure/tls.md#replace-the-ca-on-plain-machines"
               : "Renew it. If init wrote it, run \"pgvigilctl init CLUSTER --renew\" beside that directory";
}

void certificate_meter_add_alarm(const struct certificate_meter *meter, struct alarms *alarms)
{
    char date[CLOCK_ISO_MAX];
    const struct notice *notice = &meter->notice;
    if (notice->path[0] == '\0')
        return;
    clock_iso((struct wall){ notice->until_s * 1000 }, date);
    alarm_raise(alarms, ALARM_CERTIFICATE_EXPIRING,
                "the %s in %.300s %s on %.10s, after which new connections fail. %s",
                notice->authorities ? "CA" : "certificate", notice->path,
                notice->expired ? "expired" : "expires", date, remedy_of(notice));
}

json_t *certificate_meter_read(const struct certificate_meter *meter)
{
    return meter->expiry;
}
