#pragma once
/* The validity period of the certificates that a server presents or a file holds. Nothing is
 * verified, and nothing but the TLS handshake is sent. */
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"

enum tls_outcome { TLS_FAILED, TLS_PLAINTEXT, TLS_FOUND };

struct tls_result {
    enum tls_outcome outcome;
    int64_t not_before, not_after; /* seconds since 1970 */
    char error[ERR_TEXT_MAX];
};

struct tls_probe {
    pid_t pid;
    int fd;
};

/* Starts reading a server's certificates in a child process, which the timeout kills, so that
 * neither DNS nor the handshake can block. With `postgres`, sends an SSLRequest first. */
struct tls_probe tls_probe_start(const char *host, const char *port, bool postgres,
                                 int64_t timeout_ms);
/* Waits for the probe. The result describes the certificate in the chain that expires first. */
struct tls_result tls_probe_finish(struct tls_probe probe);

/* For a CA file, returns the certificate that expires last, because the file holds both the old and
 * the new CA during a rotation. For any other file, returns the one that expires first. */
struct tls_result tls_read_file(const char *path, bool ca);
