/* Clients and the REST server while TLS is being turned on, and the check of a certificate. */
#include <check.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/file.h"
#include "http/certificate.h"
#include "sidecar/api/server.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/pki.h"
#include "tests/unit/support/suite.h"

static struct pki ours, other;
static struct loop *loop;
static struct http *http;
static struct http_tls *tls;
static struct api_stub stub;
static struct api_control control;
static struct api_server *server;
static struct err err;

static const struct api_state *state(void *)
{
    return &stub.state;
}

static void setup(void)
{
    pki_init(&ours);
    pki_init(&other);
    api_stub_standby(&stub);
    loop = loop_new();
    http = http_new(loop, 4000);
    server = NULL;
    ck_assert_int_eq(http_tls_load(&(struct http_tls_files){ .ca = ours.ca }, &tls, &err), ERR_OK);
}

static void teardown(void)
{
    http_free(http);
    http_tls_free(tls);
    api_server_free(server);
    loop_free(loop);
    pki_done(&ours);
    pki_done(&other);
}

static void serve(const struct pki *pki)
{
    const struct api_server_spec spec = { .loop = loop,
                                          .settings = { .host = "127.0.0.1",
                                                        .certfile = pki ? pki->cert : NULL,
                                                        .keyfile = pki ? pki->key : NULL,
                                                        .may_serve_plaintext = true },
                                          .state = state,
                                          .control = &control };
    ck_assert_int_eq(api_server_new(&spec, &server, &err), ERR_OK);
}

static void on_done(void *arg, const struct http_result *result)
{
    *(bool *)arg = result->status != 0;
    (void)text_copy(err.text, sizeof(err.text), result->error);
    loop_stop(loop);
}

static bool answers(const char *scheme, struct http_request request)
{
    char url[100];
    bool answered = false;
    (void)snprintf(url, sizeof(url), "%s://127.0.0.1:%d/liveness", scheme, api_server_port(server));
    request.url = url;
    request.tls = tls;
    request.timeout_ms = 5000;
    struct http_call *call = http_start(http, &request, on_done, &answered);
    loop_run(loop);
    http_call_free(call);
    return answered;
}

static const struct http_request get = { 0 };
static const struct http_request post = { .method = "POST", .body = "{}", .body_len = 2 };

START_TEST(client_falls_back_only_while_allowed)
{
    serve(NULL);
    ck_assert(!answers("https", get));
    http_tls_allow_plaintext(tls, true);
    ck_assert(answers("https", post));
    ck_assert(answers("https", get));
    ck_assert(!answers("https", (struct http_request){ .tls_only = true }));
    ck_assert(!answers("https", (struct http_request){ .user = "a", .password = "secret" }));
    http_tls_allow_plaintext(tls, false);
    ck_assert(!answers("https", get));
}
END_TEST

START_TEST(failed_fallback_reports_the_handshake)
{
    serve(&other);
    http_tls_allow_plaintext(tls, true);
    ck_assert(!answers("https", get));
    ck_assert(strstr(err.text, "certificate") != NULL || strstr(err.text, "SSL") != NULL);
    api_server_set_plaintext(server, API_PLAINTEXT_READS);
    ck_assert(answers("https", get));
}
END_TEST

START_TEST(server_closes_plaintext_on_open_connections_too)
{
    serve(&ours);
    api_server_set_plaintext(server, API_PLAINTEXT_READS);
    ck_assert(answers("http", get) && !answers("http", post));
    api_server_set_plaintext(server, API_PLAINTEXT_ALL);
    ck_assert(answers("http", post) && answers("http", get));
    api_server_set_plaintext(server, API_PLAINTEXT_NONE);
    ck_assert(!answers("http", get) && answers("https", get));
}
END_TEST

static bool is_fit(const char *ca_file, const char *key_file, const char *host)
{
    auto_text struct text ca = text_new(10000);
    auto_text struct text cert = text_new(10000);
    auto_text struct text key = text_new(10000);
    (void)file_read(ca_file, &ca, &err);
    (void)file_read(ours.cert, &cert, &err);
    (void)file_read(key_file, &key, &err);
    const struct http_tls_pem pem = { .ca = text_str(&ca),
                                      .cert = text_str(&cert),
                                      .key = text_str(&key) };
    const struct certificate_requirements needs = { true, true, (const char *[]){ host, NULL } };
    return certificate_check(&pem, &needs, &err) == ERR_OK;
}

START_TEST(certificate_needs_its_ca_key_and_host)
{
    ck_assert_msg(is_fit(ours.ca, ours.key, "127.0.0.1"), "%s", err.text);
    ck_assert(!is_fit(other.ca, ours.key, "127.0.0.1"));
    ck_assert(!is_fit(ours.key, ours.key, "127.0.0.1"));
    ck_assert(!is_fit(ours.ca, other.key, "127.0.0.1"));
    ck_assert(!is_fit(ours.ca, ours.key, "a.test"));
    pki_spoil(&ours);
    ck_assert(!is_fit(ours.ca, ours.key, "127.0.0.1"));
}
END_TEST

static void digest(const char *first, const char *second, char ret_digest[17])
{
    auto_text struct text pem = text_new(10000);
    (void)file_read(first, &pem, &err);
    (void)file_read(second, &pem, &err);
    certificate_digest(text_str(&pem), ret_digest, 17);
}

START_TEST(digest_ignores_the_order)
{
    char a[17], b[17];
    digest(ours.ca, other.ca, a);
    digest(other.ca, ours.ca, b);
    ck_assert_str_eq(a, b);
    digest(ours.ca, ours.key, b);
    ck_assert(strlen(b) == 16 && strcmp(a, b) != 0);
    digest(ours.key, ours.key, b);
    ck_assert_str_eq(b, "");
}
END_TEST

int main(void)
{
    http_setup();
    Suite *suite = suite_create("plaintext");
    TCase *tcase = tcase_create("plaintext");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, client_falls_back_only_while_allowed);
    tcase_add_test(tcase, failed_fallback_reports_the_handshake);
    tcase_add_test(tcase, server_closes_plaintext_on_open_connections_too);
    tcase_add_test(tcase, certificate_needs_its_ca_key_and_host);
    tcase_add_test(tcase, digest_ignores_the_order);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
