/* H1: which failed logins count against the server. */
#include "sidecar/core/health/login_fault.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static const struct {
    const char *sqlstate, *message;
    enum login_fault fault;
    char file[16];
} failures[] = {
    { "58P01", "FATAL:  could not open shared memory segment", LOGIN_FAULT_SERVER },
    { "55000", "FATAL:  (translated)", LOGIN_FAULT_SERVER, "dsa.c" },
    { "42501", "FATAL:  (translated)", LOGIN_FAULT_SERVER, "md.c" },
    { "42501", "FATAL:  (translated) base/5", LOGIN_FAULT_SERVER, "postinit.c" },
    { "53200", "FATAL:  out of memory", LOGIN_FAULT_EXHAUSTED },
    { "", "could not fork new process for connection", LOGIN_FAULT_EXHAUSTED },
    { "", "server sent an error response during SSL exchange", LOGIN_FAULT_EXHAUSTED },
    { "", "server closed the connection unexpectedly", LOGIN_FAULT_SERVER },
    { "53300", "FATAL:  sorry, too many clients already", LOGIN_FAULT_NONE },
    { "57P03", "FATAL:  the database system is starting up", LOGIN_FAULT_NONE },
    { "28P01", "FATAL:  password authentication failed", LOGIN_FAULT_ACCESS },
    { "28000", "FATAL:  no pg_hba.conf entry for user \"u\", database \"d\"", LOGIN_FAULT_ACCESS },
    { "", "SSL error: certificate verify failed", LOGIN_FAULT_ACCESS },
    { "3D000", "FATAL:  database \"d\" does not exist", LOGIN_FAULT_ACCESS },
    { "55000", "FATAL:  cannot connect to invalid database \"d\"", LOGIN_FAULT_ACCESS },
    { "42501", "FATAL:  permission denied for database \"d\"", LOGIN_FAULT_ACCESS },
    { "42501", "FATAL:  permission denied for database \"base/d\"", LOGIN_FAULT_ACCESS },
    { "42501", "FATAL:  permission denied for database \"base/\"", LOGIN_FAULT_ACCESS },
};

START_TEST(only_a_failure_that_every_client_shares_is_the_servers)
{
    ck_assert_int_eq(login_fault_classify(ERR_REFUSED, failures[_i].sqlstate, failures[_i].file,
                                          failures[_i].message),
                     failures[_i].fault);
}
END_TEST

START_TEST(another_database_is_tried_only_after_a_refusal)
{
    ck_assert(login_fault_may_be_database("connection to server failed: FATAL:  Datenbank"));
    ck_assert(!login_fault_may_be_database("connection to server failed: timeout expired"));
    ck_assert(login_fault_may_be_database("ERROR:  permission denied for function"));
    ck_assert(!login_fault_may_be_database(
        "connection to server failed: FATAL:  x\npassword retrieved from file"));
}
END_TEST

START_TEST(a_login_that_hangs_is_no_evidence)
{
    ck_assert_int_eq(login_fault_classify(ERR_TIMEOUT, "", "", ""), LOGIN_FAULT_SLOW);
}
END_TEST

START_TEST(only_lost_shared_memory_calls_for_a_restart)
{
    ck_assert(login_fault_ends_with_restart(
        "FATAL:  58P01: could not open shared memory segment \"/PostgreSQL.123\""));
    ck_assert(!login_fault_ends_with_restart("FATAL:  58P01: could not open file \"base/5/1259\""));
    ck_assert(!login_fault_ends_with_restart(
        "FATAL:  53100: could not resize shared memory segment \"/PostgreSQL.123\""));
}
END_TEST

START_TEST(an_error_that_names_nothing_shared_may_concern_one_database)
{
    ck_assert(login_fault_may_be_confined("22023", "postinit.c", "locale is incompatible"));
    ck_assert(login_fault_may_be_confined("58P01", "md.c", "could not open \"base/5/1259\""));
    ck_assert(!login_fault_may_be_confined("58P01", "md.c", "could not open \"global/1260\""));
    ck_assert(!login_fault_may_be_confined("58P01", "dsm_impl.c", "no shared memory segment"));
    ck_assert(!login_fault_may_be_confined("28000", "auth.c", "no pg_hba.conf entry"));
    ck_assert(!login_fault_may_be_confined("", "", "server closed the connection"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("login_fault");
    TCase *tests = tcase_create("login_fault");
    tcase_add_loop_test(tests, only_a_failure_that_every_client_shares_is_the_servers, 0,
                        sizeof(failures) / sizeof(failures[0]));
    tcase_add_test(tests, a_login_that_hangs_is_no_evidence);
    tcase_add_test(tests, another_database_is_tried_only_after_a_refusal);
    tcase_add_test(tests, only_lost_shared_memory_calls_for_a_restart);
    tcase_add_test(tests, an_error_that_names_nothing_shared_may_concern_one_database);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
