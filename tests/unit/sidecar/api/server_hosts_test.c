/* Host names of the allow-list, with a DNS of our own: it answers when it is told to. */
#include "sidecar/api/server.h"

#include <check.h>
#include <dlfcn.h>
#include <netdb.h>
#include <semaphore.h>
#include <stdlib.h>

#include "../../support/api_stub.h"
#include "../../support/until.h"
#include "base/text.h"
#include "loop/loop.h"
#include "tests/unit/support/suite.h"

static sem_t asked, told;
static int lookups;

/* In place of the C library's, for the names of this test. */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **ret_list)
{
    static int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    if (host == NULL || !text_starts_with(host, "slow-")) {
        *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
        return real(host, service, hints, ret_list);
    }
    lookups++;
    sem_post(&asked);
    sem_wait(&told);
    return EAI_AGAIN;
}

static const struct api_state *stub_state(void *arg)
{
    struct api_stub *stub = arg;
    return &stub->state;
}

static bool was_asked(void *)
{
    return sem_trywait(&asked) == 0;
}

/* The process ends once the pool has: it waits for the name that is under way, not for the others. */
START_TEST(the_end_waits_for_one_name)
{
    const char *const names[] = { "slow-1", "slow-2", "slow-3", "slow-4" };
    struct err err;
    struct api_stub stub;
    struct api_control control = { 0 };
    struct api_server *server = NULL;
    struct loop *loop = loop_new();
    sem_init(&asked, 0, 0);
    sem_init(&told, 0, 0);
    api_stub_leader(&stub);
    struct api_server_spec spec = {
        .loop = loop,
        .settings = { .host = "127.0.0.1", .n_allowlist = 4, .allowlist = names },
        .state = stub_state,
        .state_arg = &stub,
        .control = &control
    };
    ck_assert_int_eq(api_server_new(&spec, &server, &err), ERR_OK);
    ck_assert(until(loop, was_asked, NULL, 10000));
    api_server_free(server);
    for (int i = 0; i < 4; i++)
        sem_post(&told);
    loop_free(loop);
    ck_assert_int_eq(lookups, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("api/server_hosts");
    TCase *tcase = tcase_create("hosts");
    tcase_add_test(tcase, the_end_waits_for_one_name);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
