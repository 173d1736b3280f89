#pragma once
/* Loads the Kubernetes API address and credentials, from the service account inside a cluster or
 * from a kubeconfig outside. Reading the files blocks, so reloads of rotated tokens and CAs run in
 * the thread pool. */
#include <stddef.h>

#include "base/err.h"

struct kube_config {
    char *server; /* "https://10.96.0.1:443", without a trailing slash */
    char *ns;     /* default namespace; NULL if not specified */
    char *token;  /* NULL: none */
    char *ca;     /* PEM; NULL to use the system's CAs */
    char *cert;   /* PEM; NULL: none */
    char *key;
    bool insecure;
};

/* Loads the first file in KUBECONFIG if that is set, else the service account. The caller frees the
 * result. Fails with the errors of file_read, or with ERR_INVALID, naming the file and key. */
enum err_code kube_config_load(struct kube_config **ret_config, struct err *err);
/* Parses a kubeconfig. Relative paths in it are resolved against `directory`. */
enum err_code kube_config_parse(const char *bytes, size_t len, const char *name,
                                const char *directory, struct kube_config **ret_config,
                                struct err *err);
bool kube_config_equal(const struct kube_config *a, const struct kube_config *b);
/* Zeroes the token and key before freeing them. Accepts NULL and returns NULL. */
struct kube_config *kube_config_free(struct kube_config *config);
