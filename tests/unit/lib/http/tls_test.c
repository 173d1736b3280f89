/* Which certificates the HTTP client and the REST server accept from each other. */
#include <check.h>
#include <stdio.h>

#include "base/text.h"
#include "http/http.h"
#include "sidecar/api/server.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/pki.h"
#include "tests/unit/support/suite.h"

static struct pki ours, other;
static struct loop *loop;
static struct api_stub stub;
static struct api_control control;
static struct api_settings settings;
static struct api_server *server;
static struct http_tls_files files;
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
    settings = (struct api_settings){ .host = "127.0.0.1",
                                      .certfile = ours.cert,
                                      .keyfile = ours.key,
                                      .cafile = ours.ca,
                                      .verify_client = API_VERIFY_REQUIRED };
    files =
        (struct http_tls_files){ .ca = ours.ca, .cert = ours.client_cert, .key = ours.client_key };
    const struct api_server_spec spec = {
        .loop = loop, .settings = settings, .state = state, .control = &control
    };
    ck_assert_int_eq(api_server_new(&spec, &server, &err), ERR_OK);
}

static void teardown(void)
{
    api_server_free(server);
    loop_free(loop);
    pki_done(&ours);
    pki_done(&other);
}

static void on_done(void *arg, const struct http_result *result)
{
    *(int *)arg = result->status;
    (void)text_copy(err.text, sizeof(err.text), result->error);
    loop_stop(loop);
}

static int status_from(const char *host)
{
    char url[100];
    int status = -1;
    struct http_tls *tls = NULL;
    struct http *http = http_new(loop, 4000);
    (void)snprintf(url, sizeof(url), "https://%s:%d/liveness", host, api_server_port(server));
    http_set_loopback_host(http, url);
    ck_assert_int_eq(http_tls_load(&files, &tls, &err), ERR_OK);
    http_start(http, &(struct http_request){ .url = url, .tls = tls, .timeout_ms = 5000 }, on_done,
               &status);
    loop_run(loop);
    http_free(http);
    http_tls_free(tls);
    return status;
}

START_TEST(name_and_issuer_are_verified)
{
    ck_assert_int_eq(status_from("127.0.0.1"), 200);
    ck_assert_int_eq(status_from("a.test"), 0);
    ck_assert_ptr_nonnull(strstr(err.text, "a.test"));
    files.ca = other.ca;
    files.remedy = "Reissue it.";
    ck_assert_int_eq(status_from("127.0.0.1"), 0);
    files.insecure = true;
    ck_assert_int_eq(status_from("a.test"), 200);
}
END_TEST

START_TEST(replaced_ca_is_no_longer_trusted)
{
    settings.cafile = other.ca;
    ck_assert_int_eq(api_server_reload(server, &settings, &err), ERR_OK);
    ck_assert_int_eq(status_from("127.0.0.1"), 0);
    files.cert = other.client_cert;
    files.key = other.client_key;
    ck_assert_int_eq(status_from("127.0.0.1"), 200);
}
END_TEST

START_TEST(files_are_checked)
{
    struct http_tls *tls = NULL;
    ck_assert(!http_tls_name_mismatch(other.cert, "https://127.0.0.1:8008"));
    ck_assert(http_tls_name_mismatch(other.cert, "https://a.test:8008"));
    ck_assert(http_tls_name_mismatch(other.cert, "https://[::1]:8008"));
    ck_assert(!http_tls_name_mismatch(other.cert, "https://"));
    ck_assert(!http_tls_name_mismatch("/nonexistent", "https://a.test"));
    pki_spoil(&other);
    files.ca = other.cert;
    ck_assert_int_eq(http_tls_load(&files, &tls, &err), ERR_INVALID);
}
END_TEST

int main(void)
{
    http_setup();
    Suite *suite = suite_create("tls");
    TCase *tcase = tcase_create("tls");
    tcase_set_timeout(tcase, 20);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, name_and_issuer_are_verified);
    tcase_add_test(tcase, replaced_ca_is_no_longer_trusted);
    tcase_add_test(tcase, files_are_checked);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
