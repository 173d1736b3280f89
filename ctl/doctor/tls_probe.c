#include "ctl/doctor/tls_probe.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>

#include "base/clean.h"

static struct tls_result failed_result(const char *why)
{
    struct tls_result result = { .outcome = TLS_FAILED };
    text_copy(result.error, sizeof(result.error), why);
    return result;
}

static void merge_validity_period(struct tls_result *result, const X509 *certificate, bool latest)
{
    struct tm from, until;
    if (ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &from) != 1 ||
        ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &until) != 1)
        return;
    int64_t not_after = timegm(&until);
    if (result->outcome != TLS_FOUND ||
        (latest ? not_after > result->not_after : not_after < result->not_after))
        *result = (struct tls_result){ .outcome = TLS_FOUND,
                                       .not_before = timegm(&from),
                                       .not_after = not_after };
}

struct tls_result tls_read_file(const char *path, bool ca)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return failed_result(strerror(errno));
    struct tls_result result = failed_result("the file contains no certificate");
    X509 *certificate;
    while ((certificate = PEM_read_X509(file, NULL, NULL, NULL)) != NULL) {
        merge_validity_period(&result, certificate, ca);
        X509_free(certificate);
    }
    ERR_clear_error();
    fclose(file);
    return result;
}

/* Notes the chain's earliest expiry, before the server can reject us for having no client
 * certificate. A root at the end of the chain does not count, because clients use their own
 * copy. */
static int on_certificate_chain(X509_STORE_CTX *store, void *arg)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_untrusted(store);
    for (int i = 0; i < sk_X509_num(chain); i++)
        if (i == 0 || X509_self_signed(sk_X509_value(chain, i), 0) != 1)
            merge_validity_period(arg, sk_X509_value(chain, i), false);
    return 1;
}

static struct tls_result handshake(int fd, const char *host)
{
    struct tls_result result = failed_result("the TLS handshake failed");
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == NULL)
        return result;
    SSL_CTX_set_cert_verify_callback(context, on_certificate_chain, &result);
    SSL *ssl = SSL_new(context);
    if (ssl != NULL && SSL_set_fd(ssl, fd) == 1) {
        if (!text_is_address(host))
            SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                     (void *)(uintptr_t)host);
        /* The second call waits for the server's close_notify; otherwise it would log a reset. */
        if (SSL_connect(ssl) == 1 && SSL_shutdown(ssl) == 0)
            (void)SSL_shutdown(ssl);
    }
    SSL_free(ssl);
    SSL_CTX_free(context);
    return result;
}

static struct tls_result negotiate_tls(int fd, const char *host, bool postgres)
{
    static const unsigned char ssl_request[] = { 0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f };
    char answer = 'S';
    if (postgres && (write(fd, ssl_request, sizeof(ssl_request)) != sizeof(ssl_request) ||
                     read(fd, &answer, 1) != 1))
        return failed_result("the server closed the connection");
    if (answer == 'N')
        return (struct tls_result){ .outcome = TLS_PLAINTEXT };
    return answer == 'S' ? handshake(fd, host)
                         : failed_result("the server refused the SSL request");
}

static struct tls_result connect_and_read_certificates(const char *host, const char *port,
                                                       bool postgres)
{
    struct addrinfo *list;
    int rc = getaddrinfo(host, port, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &list);
    if (rc != 0)
        return failed_result(gai_strerror(rc));
    struct tls_result result = failed_result("the host has no address");
    for (const struct addrinfo *at = list; at != NULL && result.outcome == TLS_FAILED;
         at = at->ai_next) {
        auto_close int fd = socket(at->ai_family, SOCK_STREAM, 0);
        bool connected = fd >= 0 && connect(fd, at->ai_addr, at->ai_addrlen) == 0;
        result = connected ? negotiate_tls(fd, host, postgres) : failed_result(strerror(errno));
    }
    freeaddrinfo(list);
    return result;
}

static void arm_kill_timer(int64_t ms)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGALRM, SIG_DFL);
    signal(SIGPIPE, SIG_IGN);
    const struct itimerval limit = { .it_value = { ms / 1000, ms % 1000 * 1000 } };
    setitimer(ITIMER_REAL, &limit, NULL);
}

struct tls_probe tls_probe_start(const char *host, const char *port, bool postgres,
                                 int64_t timeout_ms)
{
    int pipe_fds[2];
    if (pipe(pipe_fds) != 0)
        return (struct tls_probe){ .pid = -1, .fd = -1 };
    pid_t pid = fork();
    if (pid == 0) {
        arm_kill_timer(timeout_ms);
        struct tls_result result = connect_and_read_certificates(host, port, postgres);
        _exit(write(pipe_fds[1], &result, sizeof(result)) == sizeof(result) ? 0 : 1);
    }
    close(pipe_fds[1]);
    return (struct tls_probe){ .pid = pid, .fd = pipe_fds[0] };
}

struct tls_result tls_probe_finish(struct tls_probe probe)
{
    auto_close int fd = probe.fd;
    if (probe.pid < 0)
        return failed_result("could not start a process for the handshake");
    struct tls_result result;
    ssize_t n = TEMP_FAILURE_RETRY(read(fd, &result, sizeof(result)));
    (void)TEMP_FAILURE_RETRY(waitpid(probe.pid, NULL, 0));
    return n == sizeof(result) ? result : failed_result("timed out");
}
