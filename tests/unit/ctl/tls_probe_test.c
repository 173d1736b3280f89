/* Reading certificates from files, and from loopback servers that misbehave. */
#include "ctl/doctor/tls_probe.h"

#include <check.h>
#include <netinet/in.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "tests/unit/support/pki.h"
#include "tests/unit/support/suite.h"

static int listen_on_loopback(char ret_port[8])
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&address, len), 0);
    ck_assert_int_eq(listen(fd, 1), 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    snprintf(ret_port, 8, "%d", ntohs(address.sin_port));
    return fd;
}

START_TEST(silent_server_times_out)
{
    char port[8];
    auto_close int fd = listen_on_loopback(port);
    (void)fd;
    ck_assert_int_eq(tls_probe_finish(tls_probe_start("127.0.0.1", port, _i == 1, 100)).outcome,
                     TLS_FAILED);
}
END_TEST

START_TEST(only_n_means_plaintext)
{
    char port[8], request[8];
    auto_close int fd = listen_on_loopback(port);
    struct tls_probe probe = tls_probe_start("127.0.0.1", port, true, 20000);
    auto_close int client = accept(fd, NULL, NULL);
    ck_assert_int_eq(read(client, request, sizeof(request)), 8);
    ck_assert_int_eq(write(client, &"NES"[_i], 1), 1);
    shutdown(client, SHUT_WR);
    ck_assert_int_eq(tls_probe_finish(probe).outcome, _i == 0 ? TLS_PLAINTEXT : TLS_FAILED);
}
END_TEST

START_TEST(files)
{
    struct pki pki;
    pki_init(&pki);
    struct tls_result result = tls_read_file(pki.cert, false);
    ck_assert_int_eq(result.outcome, TLS_FOUND);
    ck_assert_int_le(result.not_before, clock_wall().ms / 1000);
    ck_assert_int_gt(result.not_after, clock_wall().ms / 1000);
    ck_assert_int_eq(tls_read_file(pki.key, false).outcome, TLS_FAILED);
    pki_done(&pki);
    ck_assert_int_eq(tls_read_file(pki.cert, false).outcome, TLS_FAILED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tls_probe");
    TCase *tcase = tcase_create("probe");
    tcase_set_timeout(tcase, 30);
    tcase_add_loop_test(tcase, silent_server_times_out, 0, 2);
    tcase_add_loop_test(tcase, only_n_means_plaintext, 0, 3);
    tcase_add_test(tcase, files);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
