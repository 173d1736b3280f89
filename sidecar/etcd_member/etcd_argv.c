#include "sidecar/etcd_member/etcd_argv.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"

enum {
    QUICK_TTL_MS = 6000, /* below this ttl, raft elections must be faster too */
    SNAPSHOT_COUNT = 10000,
};

/* A host name becomes 0.0.0.0. Go then listens on both address families, or on the only one that
 * the kernel has, whereas [::] would fail on nodes without IPv6. */
void etcd_listen_url(const char *url, char ret_listen[LIMIT_URL])
{
    struct url parts;
    if (!url_parse(url, &parts) || strchr(parts.host, ':') != NULL || text_is_address(parts.host))
        (void)text_copy(ret_listen, LIMIT_URL, url);
    else if (parts.port != 0)
        (void)snprintf(ret_listen, LIMIT_URL, "%s://0.0.0.0:%d", parts.scheme, parts.port);
    else
        (void)snprintf(ret_listen, LIMIT_URL, "%s://0.0.0.0", parts.scheme);
}

__attribute__((format(printf, 2, 3))) static void add_arg(struct etcd_argv *argv,
                                                          const char *format, ...)
{
    assert(argv->n < LIMIT_ARGV);
    struct text arg = text_new(LIMIT_FRAME);
    va_list args;
    va_start(args, format);
    text_vaddf(&arg, format, args);
    va_end(args);
    argv->args[argv->n++] = text_take(&arg);
    argv->args[argv->n] = NULL;
}

static void add_url_args(struct etcd_argv *argv, const struct config_member *self,
                         enum member_listens listens)
{
    char listen[LIMIT_URL], secure[LIMIT_URL];
    etcd_listen_url(self->client_url, listen);
    memcpy(secure, listen, sizeof(secure));
    member_url_set_scheme(secure, true);
    if (listens == MEMBER_LISTENS_BOTH) /* etcd serves TLS and plaintext on one port */
        add_arg(argv, "--listen-client-urls=%s,%s", listen, secure);
    else
        add_arg(argv, "--listen-client-urls=%s", listen);
    add_arg(argv, "--advertise-client-urls=%s", self->client_url);
    etcd_listen_url(self->peer_url, listen);
    add_arg(argv, "--listen-peer-urls=%s", listen);
    add_arg(argv, "--initial-advertise-peer-urls=%s", self->peer_url);
}

static void add_cluster_args(struct etcd_argv *argv, const struct etcd_argv_spec *spec,
                             const struct config_member *self)
{
    if (spec->begin == ETCD_BEGIN_JOIN) {
        add_arg(argv, "--initial-cluster=%s", spec->initial_cluster);
        add_arg(argv, "--initial-cluster-state=existing");
        return;
    }
    /* With existing data, etcd ignores the --initial-* options but checks that its own name is
     * listed. */
    add_arg(argv, "--initial-cluster=%s=%s", self->name, self->peer_url);
    add_arg(argv, "--initial-cluster-state=%s", spec->begin == ETCD_BEGIN_NEW ? "new" : "existing");
    if (spec->begin == ETCD_BEGIN_NEW)
        add_arg(argv, "--initial-cluster-token=%s", spec->token);
    if (spec->begin == ETCD_BEGIN_FORCE)
        add_arg(argv, "--force-new-cluster");
}

/* etcd would compare a peer's certificate with the source address of its connection, which the kernel
 * chooses: an interface's first address, or a temporary one of IPv6. That check keeps nobody out,
 * because the client port admits every certificate of the same CA. */
static const char *any_source_address_option(int series)
{
    return series >= member_series_parse("3.6")
               ? "--peer-skip-client-san-verification"
               : "--experimental-peer-skip-client-san-verification";
}

static void add_tls_args(struct etcd_argv *argv, const struct etcd_argv_spec *spec)
{
    const struct config_managed_etcd *managed = spec->managed;
    if (managed->cert == NULL)
        return;
    add_arg(argv, "--cert-file=%s", managed->cert);
    add_arg(argv, "--peer-cert-file=%s", managed->cert);
    if (managed->key != NULL) {
        add_arg(argv, "--key-file=%s", managed->key);
        add_arg(argv, "--peer-key-file=%s", managed->key);
    }
    if (managed->ca == NULL)
        return;
    add_arg(argv, "--trusted-ca-file=%s", managed->ca);
    add_arg(argv, "--peer-trusted-ca-file=%s", managed->ca);
    add_arg(argv, "--client-cert-auth");
    add_arg(argv, "--peer-client-cert-auth");
    add_arg(argv, "%s", any_source_address_option(spec->series));
}

/* Adds the options for election timing, compaction and the quota (E5). fsync stays on. */
static void add_tuning_args(struct etcd_argv *argv, const struct etcd_argv_spec *spec)
{
    bool quick = spec->ttl_ms < QUICK_TTL_MS;
    add_arg(argv, "--heartbeat-interval=%d", quick ? 50 : 200);
    add_arg(argv, "--election-timeout=%d", quick ? 500 : 1000);
    add_arg(argv, "--auto-compaction-mode=periodic");
    add_arg(argv, "--auto-compaction-retention=10m");
    add_arg(argv, "--quota-backend-bytes=%d", ETCD_QUOTA_BYTES);
    add_arg(argv, "--snapshot-count=%d", SNAPSHOT_COUNT);
    add_arg(argv, "--log-level=warn");
    if (spec->learners_option != NULL)
        add_arg(argv, "%s=2", spec->learners_option);
}

void etcd_argv_build(const struct etcd_argv_spec *spec, struct etcd_argv *ret_argv)
{
    const struct config_member *configured = config_own_member(spec->managed);
    assert(configured != NULL);
    char peer_url[LIMIT_URL], client_url[LIMIT_URL];
    (void)text_copy(peer_url, sizeof(peer_url), configured->peer_url);
    (void)text_copy(client_url, sizeof(client_url), configured->client_url);
    if (spec->listens == MEMBER_LISTENS_PLAIN || spec->listens == MEMBER_LISTENS_BOTH) {
        member_url_set_scheme(peer_url, false);
        member_url_set_scheme(client_url, false);
    }
    const struct config_member *self = &(struct config_member){ .name = configured->name,
                                                                .peer_url = peer_url,
                                                                .client_url = client_url };
    *ret_argv = (struct etcd_argv){ 0 };
    add_arg(ret_argv, "%s", spec->program);
    add_arg(ret_argv, "--name=%s", self->name);
    add_arg(ret_argv, "--data-dir=%s", spec->managed->data_dir);
    add_url_args(ret_argv, self, spec->listens);
    add_cluster_args(ret_argv, spec, self);
    add_tuning_args(ret_argv, spec);
    if (spec->listens != MEMBER_LISTENS_PLAIN)
        add_tls_args(ret_argv, spec);
}

void etcd_argv_done(struct etcd_argv *argv)
{
    for (size_t at = 0; at < argv->n; at++)
        free(argv->args[at]);
    *argv = (struct etcd_argv){ 0 };
}

/* True for HTTP_PROXY, https_proxy and the like, which would divert etcd's peer traffic. */
static bool is_proxy_variable(const char *entry)
{
    static const char suffix[] = "_proxy";
    size_t len = strcspn(entry, "=");
    return len >= strlen(suffix) &&
           strncasecmp(entry + len - strlen(suffix), suffix, strlen(suffix)) == 0;
}

size_t etcd_env(char *const *from, const char *ret_env[ETCD_ENV_MAX + 1])
{
    static const char *const foreign[] = { "ETCD_", "PATRONI_", "PGVIGIL_", "PG" };
    size_t n = 0;
    for (; *from != NULL && n < ETCD_ENV_MAX; from++) {
        bool drop = is_proxy_variable(*from);
        for (size_t at = 0; at < sizeof(foreign) / sizeof(foreign[0]); at++)
            drop = drop || text_starts_with(*from, foreign[at]);
        if (!drop)
            ret_env[n++] = *from;
    }
    ret_env[n] = NULL;
    return n;
}
