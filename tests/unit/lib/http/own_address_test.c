/* This machine's address for a host name, with a getaddrinfo that the test controls. */
#include "http/own_address.h"

#include <arpa/inet.h>
#include <check.h>
#include <netdb.h>
#include <stdatomic.h>
#include <string.h>

#include "base/limits.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static atomic_int dns_error;
static atomic_bool includes_ours;

/* The first address is from a range for documentation, which no machine has. */
int getaddrinfo(const char *, const char *, const struct addrinfo *, struct addrinfo **ret_list)
{
    static const char *const texts[] = { "203.0.113.1", "127.0.0.1" };
    static thread_local struct sockaddr_in addresses[2];
    static thread_local struct addrinfo list[2];
    for (size_t i = 0; i < 2; i++) {
        addresses[i].sin_family = AF_INET;
        inet_pton(AF_INET, texts[i], &addresses[i].sin_addr);
        list[i] = (struct addrinfo){ .ai_family = AF_INET,
                                     .ai_addrlen = sizeof(addresses[i]),
                                     .ai_addr = (void *)&addresses[i] };
    }
    list[0].ai_next = includes_ours ? &list[1] : NULL;
    *ret_list = list;
    return dns_error;
}

void freeaddrinfo(struct addrinfo *)
{
}

static char found[LIMIT_NAME];
static struct err failure;

static void on_done(void *, const char *address, const struct err *err)
{
    if (address != NULL)
        text_copy(found, sizeof(found), address);
    else
        failure = *err;
}

static bool is_found(void *)
{
    return found[0] != '\0';
}

static const struct {
    int dns_error;
    enum err_code code;
    const char *text;
} failures[] = {
    { EAI_AGAIN, ERR_TIMEOUT, "could not resolve db1" },
    { EAI_NONAME, ERR_INVALID, "could not resolve db1" },
    { 0, ERR_INVALID, "db1 does not resolve to an address of this machine" },
};

START_TEST(a_failure_is_reported_and_retried)
{
    struct loop *loop = loop_new();
    found[0] = '\0';
    dns_error = failures[_i].dns_error;
    includes_ours = false;
    struct own_address *lookup = own_address_start(loop, "db1", on_done, NULL);
    own_address_wait(lookup, 10000);
    ck_assert_int_eq(failure.code, failures[_i].code);
    ck_assert_ptr_nonnull(strstr(failure.text, failures[_i].text));
    own_address_wait(lookup, 10000); /* no look-up is running */
    ck_assert(!is_found(NULL));

    dns_error = 0;
    includes_ours = true;
    ck_assert(until(loop, is_found, NULL, 10000));
    ck_assert_str_eq(found, "127.0.0.1");
    own_address_free(lookup);
    loop_free(loop);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("http/own_address");
    TCase *tcase = tcase_create("own_address");
    tcase_set_timeout(tcase, 30);
    tcase_add_loop_test(tcase, a_failure_is_reported_and_retried, 0,
                        (int)(sizeof(failures) / sizeof(failures[0])));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
