#include "pooler/test_login.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "pooler/console.h"
#include "pooler/files.h"

enum { PERIOD_MS = 15000, RETRY_MS = 3000, TIMEOUT_MS = 5000, FAILURES = 3 };

struct test_login {
    struct loop *loop;
    struct console *console; /* NULL: no test is running */
    struct mono due;         /* of the next test, or of the running one's result */
    const char *finding;     /* in the query's result; "": all is well */
    unsigned failures;       /* in a row */
    char failure[LIMIT_REASON];
};

static void finish_test(struct test_login *test, const char *error)
{
    const char *message = strstr(error, "FATAL:  "); /* after the socket's name */
    bool failed = error[0] != '\0';
    if (!failed && test->failures >= FAILURES)
        log_info("login: the test login works again");
    test->failures = failed ? test->failures + 1 : 0;
    if (test->failures == FAILURES)
        log_error("login: a test login fails, so clients probably cannot log in either: %s", error);
    (void)text_copy(test->failure, sizeof(test->failure),
                    message != NULL ? message + strlen("FATAL:  ") : error);
    test->console = console_free(test->console);
    test->due = mono_add(loop_now(test->loop), failed ? RETRY_MS : PERIOD_MS);
}

static void on_row(void *arg, const PGresult *row)
{
    struct test_login *test = arg;
    test->finding = text_equal(console_value(row, "standby"), "f")
                        ? ""
                        : "the primary's postgresql.connect_address leads to a standby";
}

static void on_event(void *arg, enum console_event event, const char *error)
{
    struct test_login *test = arg;
    if (event == CONSOLE_CONNECTED)
        console_send(test->console,
                     "SELECT pg_catalog.pg_is_in_recovery() AS standby FROM pg_catalog.pg_roles"
                     " WHERE rolname OPERATOR(pg_catalog.=) current_user"
                     " AND (EXISTS (SELECT FROM " POOLER_LOOKUP "('" POOLER_ROLE "')"
                     " WHERE username OPERATOR(pg_catalog.=) rolname)"
                     " OR rolsuper OR rolreplication)"); /* the function hides such a role */
    else
        finish_test(test, event == CONSOLE_DONE ? test->finding : error);
}

static void start_test(struct test_login *test, const struct pooler_config *config)
{
    test->finding = POOLER_LOOKUP " does not find the role " POOLER_ROLE;
    test->due = mono_add(loop_now(test->loop), TIMEOUT_MS);
    test->console = console_new(&(struct console_spec){ .loop = test->loop,
                                                        .dir = config->run_dir,
                                                        .port = config->clients.port,
                                                        .user = POOLER_ROLE,
                                                        .database = FILES_TEST_DATABASE,
                                                        .password = config->password,
                                                        .row = on_row,
                                                        .event = on_event,
                                                        .arg = test });
}

static bool accepts_own_password(const struct pooler_config *config)
{
    const char *type = pooler_config_setting(config, "auth_type");
    return !text_equal(type, "cert") && !text_equal(type, "pam") && !text_equal(type, "ldap");
}

void test_login_update(struct test_login *test, const struct pooler_config *config, bool serving)
{
    struct mono now = loop_now(test->loop);
    if (!serving || !accepts_own_password(config)) {
        test->console = console_free(test->console);
        test->failures = 0;
        test->due = mono_add(now, RETRY_MS);
    }
    if (mono_before(now, test->due))
        return;
    if (test->console != NULL)
        finish_test(test, "PgBouncer gets no response from the primary");
    else
        start_test(test, config);
}

const char *test_login_failure(const struct test_login *test)
{
    return test->failures >= FAILURES ? test->failure : "";
}

struct test_login *test_login_new(struct loop *loop)
{
    struct test_login *test = mem_struct(struct test_login);
    test->loop = loop;
    return test;
}

void test_login_free(struct test_login *test)
{
    if (test != NULL)
        console_free(test->console);
    free(test);
}
