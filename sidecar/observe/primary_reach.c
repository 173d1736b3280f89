#include "sidecar/observe/primary_reach.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "cluster/keys.h"
#include "loop/detached.h"
#include "json/json.h"

/* Each has the primary's name as its value. */
#define FIELD_CONNECTS "pgvigil_reaches"
#define FIELD_FAILS "pgvigil_cannot_reach"

enum { CONNECT_S = 3, ADDRESSES_MAX = 4, POSTGRES_PORT = 5432 };

struct primary_reach {
    struct loop *loop;
    bool witness;
    struct reach_tests tests;
    struct detached *running;
};

struct port_test {
    char conn_url[LIMIT_URL];
    struct url url;
    enum reach result;
};

/* PostgreSQL ignores a connection that sends nothing. An error of this node itself proves nothing. */
static enum reach try_address(const struct addrinfo *address)
{
    const struct timeval timeout = { .tv_sec = CONNECT_S };
    auto_close int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) != 0)
        return REACH_UNKNOWN;
    if (connect(fd, address->ai_addr, address->ai_addrlen) == 0)
        return REACH_CONNECTS;
    bool fails = errno == EINPROGRESS || errno == ETIMEDOUT || errno == ECONNREFUSED ||
                 errno == EHOSTUNREACH;
    return fails ? REACH_FAILS : REACH_UNKNOWN;
}

static void test_port(void *value)
{
    static const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct port_test *test = value;
    struct addrinfo *found;
    char port[LIMIT_NAME];
    (void)snprintf(port, sizeof(port), "%d", test->url.port != 0 ? test->url.port : POSTGRES_PORT);
    if (getaddrinfo(test->url.host, port, &hints, &found) != 0)
        return;
    const struct addrinfo *at = found;
    for (int n = 0; at != NULL && n < ADDRESSES_MAX && test->result != REACH_CONNECTS;
         n++, at = at->ai_next) {
        enum reach result = try_address(at);
        if (result != REACH_UNKNOWN)
            test->result = result;
    }
    freeaddrinfo(found);
}

static void on_tested(void *arg, const void *value)
{
    struct primary_reach *reach = arg;
    const struct port_test *test = value;
    reach_note_result(&reach->tests, test->conn_url, test->result);
    reach->running = detached_free(reach->running);
}

void primary_reach_update(struct primary_reach *reach, const struct view *view)
{
    struct port_test test = { .result = REACH_UNKNOWN };
    if (!reach_test_is_due(&reach->tests, view, reach->witness) || reach->running != NULL ||
        !url_parse(reach->tests.conn_url, &test.url))
        return;
    (void)text_copy(test.conn_url, sizeof(test.conn_url), reach->tests.conn_url);
    reach->running = detached_start(reach->loop, test_port, &test, sizeof(test), on_tested, reach);
}

void primary_reach_add_finding(const struct primary_reach *reach, json_t *key)
{
    enum reach finding = reach_finding(&reach->tests, reach->witness);
    if (finding != REACH_UNKNOWN)
        json_set_nonempty(key, finding == REACH_CONNECTS ? FIELD_CONNECTS : FIELD_FAILS,
                          reach->tests.leader);
}

static void read_findings(const struct cluster *cluster, const char *prefix, const char *self,
                          struct reach_reports *reports)
{
    struct cluster_key key = { .name = "" };
    while (cluster_next(cluster, prefix, key.name, &key)) {
        const char *name = key.name + strlen(prefix);
        if (strstr(key.value, FIELD_CONNECTS) == NULL && strstr(key.value, FIELD_FAILS) == NULL)
            continue;
        auto_json json_t *value = json_parse_or_null(key.value, key.len);
        reports->any_connects |= text_equal(json_string_at(value, FIELD_CONNECTS), self);
        if (!text_equal(json_string_at(value, FIELD_FAILS), self))
            continue;
        if (text_equal(prefix, KEY_WITNESS))
            (void)text_copy(reports->witness, sizeof(reports->witness), name);
        else
            names_add(&reports->standbys, name);
    }
}

void primary_reach_add_alarm(const struct cluster *cluster, const struct view *view,
                             struct alarms *alarms)
{
    struct reach_reports reports = { .any_connects = false };
    read_findings(cluster, KEY_MEMBERS, view->self, &reports);
    read_findings(cluster, KEY_WITNESS, view->self, &reports);
    reach_raise_alarm(alarms, view, &reports);
}

struct primary_reach *primary_reach_new(struct loop *loop, bool witness)
{
    struct primary_reach *reach = mem_struct(struct primary_reach);
    reach->loop = loop;
    reach->witness = witness;
    return reach;
}

struct primary_reach *primary_reach_free(struct primary_reach *reach)
{
    if (reach != NULL)
        detached_free(reach->running);
    free(reach);
    return NULL;
}
