#include "controller/core/channel_binding.h"

#include <check.h>

#include "sidecar/postgres/conf/client_tls.h"
#include "tests/unit/support/suite.h"

#define MARKED "host all all all scram-sha-256 " CLIENT_TLS_MARK
#define SECURED "hostssl all all all scram-sha-256"

static const struct {
    const char *first, *last;
    bool required, binds;
} files[] = {
    { "local all postgres peer", MARKED, true, true },
    { "host all pgvigil_pooler all reject", SECURED, false, true },
    { "# host all all all md5", SECURED, false, true },
    { "local all postgres peer", MARKED, false, false },
    { "hostssl all app 10.0.0.0/8 md5", SECURED, true, false },
    { "hostssl all app all cert # not scram-sha-256", MARKED, true, false },
    { "hostnossl all app all scram-sha-256", MARKED, true, false },
    { "include more.conf", MARKED, true, false },
    { "local all postgres peer", "host all all all scram-sha-256", true, false },
};

START_TEST(binding_needs_tls_and_scram_for_every_client)
{
    struct hba_survey survey = { false };
    hba_survey_add(&survey, files[_i].first);
    hba_survey_add(&survey, files[_i].last);
    ck_assert(hba_survey_allows_binding(&survey, files[_i].required) == files[_i].binds);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("channel_binding");
    TCase *tests = tcase_create("pg_hba");
    tcase_add_loop_test(tests, binding_needs_tls_and_scram_for_every_client, 0,
                        sizeof(files) / sizeof(files[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
