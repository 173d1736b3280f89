#pragma once
/* Tests from time to time what a new client needs: PgBouncer accepts a login, opens a connection to
 * a writable server, and can look up a password there. The result is only reported. */
#include "loop/loop.h"
#include "pooler/config.h"

struct test_login;

struct test_login *test_login_new(struct loop *loop);
void test_login_free(struct test_login *test); /* accepts NULL */

/* Call at least once a second. Unless the pooler is `serving`, nothing is tested or reported. */
void test_login_update(struct test_login *test, const struct pooler_config *config, bool serving);
/* Why several tests in a row have failed, or "". */
const char *test_login_failure(const struct test_login *test);
