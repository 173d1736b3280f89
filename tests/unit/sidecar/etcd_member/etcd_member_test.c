/* The membership over real guards and real etcd: formed, replaced, recovered, stopped (E1 to E4). */
#include "sidecar/etcd_member/etcd_member.h"

#include <check.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../support/loopback.h"
#include "etcd/kv.h"
#include "guard/guard.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

enum { NODES = 3, LOOK_MS = 20, CONNECTIONS = 32 };

struct node;

/* One request to a node's /pgvigil/etcd. */
struct connection {
    struct node *node;
    int fd; /* 0: free */
    struct source *readable;
};

struct node {
    char name[8];
    char dir[128];
    char data_dir[160], state_dir[160], socket[160], lock[160];
    pid_t guard;
    int api; /* listens */
    struct source *accepting;
    struct config config;
    struct etcd *etcd;
    struct etcd_member *membership; /* NULL: the node is down */
};

static struct {
    char root[64];
    struct loop *loop;
    struct http *http;
    size_t n;
    struct config_member members[NODES];
    struct node nodes[NODES];
    struct connection connections[CONNECTIONS];
} world;

static struct guard the_guard;

/* --- the REST API of a node, as far as it is asked --- */

static void answer(void *arg, int)
{
    struct connection *connection = arg;
    char request[4096];
    char head[256];
    if (recv(connection->fd, request, sizeof(request), 0) > 0 &&
        connection->node->membership != NULL) {
        const char *body = etcd_member_status(connection->node->membership)->peer_status;
        (void)snprintf(head, sizeof(head),
                       "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n",
                       strlen(body));
        (void)send(connection->fd, head, strlen(head), MSG_NOSIGNAL);
        (void)send(connection->fd, body, strlen(body), MSG_NOSIGNAL);
    }
    connection->readable = source_free(connection->readable);
    close(connection->fd);
    connection->fd = 0;
}

static void accept_one(void *arg, int)
{
    struct node *node = arg;
    int fd = accept4(node->api, NULL, NULL, SOCK_CLOEXEC);
    for (size_t at = 0; at < CONNECTIONS && fd >= 0; at++) {
        struct connection *connection = &world.connections[at];
        if (connection->fd != 0)
            continue;
        *connection = (struct connection){ .node = node, .fd = fd };
        connection->readable = loop_fd(world.loop, fd, LOOP_READ, answer, connection);
        return;
    }
    close(fd);
}

static char *url_of_free_port(void)
{
    char url[64];
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%d", loopback_free_port());
    return strdup(url);
}

/* --- nodes --- */

static void nothing(void *)
{
}

static void remove_dir(const char *path)
{
    pid_t pid = fork();
    if (pid == 0) {
        (void)execlp("rm", "rm", "-rf", path, NULL);
        _exit(1);
    }
    (void)waitpid(pid, NULL, 0);
}

static void make_dir(const char *path)
{
    pid_t pid = fork();
    if (pid == 0) {
        (void)execlp("mkdir", "mkdir", "-p", path, NULL);
        _exit(1);
    }
    (void)waitpid(pid, NULL, 0);
}

static void node_start(struct node *node)
{
    make_dir(node->dir);
    node->guard = fork();
    if (node->guard == 0) {
        const struct guard_options options = { .socket_path = node->socket,
                                               .lock_path = node->lock,
                                               .no_deadline = true,
                                               .grace_ms = 4000 };
        _exit(guard_main(&the_guard, &options));
    }
    node->membership = etcd_member_new(&(struct etcd_member_spec){
        .loop = world.loop,
        .config = &node->config,
        .etcd = node->etcd,
        .http = world.http,
        .guard_path = "/nowhere",
        .ttl_ms = 3000,
        .changed = nothing,
    });
}

/* At once: etcd dies with its guard. */
static void node_kill(struct node *node)
{
    node->membership = etcd_member_free(node->membership);
    if (node->guard > 0) {
        (void)kill(node->guard, SIGKILL);
        (void)waitpid(node->guard, NULL, 0);
    }
    node->guard = 0;
}

static void make_node(size_t at)
{
    static const char *const names[NODES] = { "n1", "n2", "w" };
    struct node *node = &world.nodes[at];
    struct config_member *member = &world.members[at];
    char url[64];
    int port = 0;
    (void)snprintf(node->name, sizeof(node->name), "%s", names[at]);
    char dir[sizeof(node->dir)];
    (void)snprintf(dir, sizeof(dir), "%s/%s", world.root, names[at]);
    (void)text_copy(node->dir, sizeof(node->dir), dir);
    (void)snprintf(node->data_dir, sizeof(node->data_dir), "%s/etcd", dir);
    (void)snprintf(node->state_dir, sizeof(node->state_dir), "%s/pgvigil", dir);
    (void)snprintf(node->socket, sizeof(node->socket), "%s/s", dir);
    (void)snprintf(node->lock, sizeof(node->lock), "%s/lock", dir);
    node->api = loopback_listen(&port);
    node->accepting = loop_fd(world.loop, node->api, LOOP_READ, accept_one, node);
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%d", port);
    *member =
        (struct config_member){ node->name, url_of_free_port(), url_of_free_port(), strdup(url) };
}

static void make_config(struct node *node)
{
    static char bin[] = "etcd", scope[] = "test";
    const char *urls[NODES + 1] = { NULL };
    node->config = (struct config){ .name = node->name,
                                    .scope = scope,
                                    .state_dir = node->state_dir,
                                    .etcd_socket = node->socket };
    node->config.tree = json_pack("{s:{s:{s:s}}}", "pgvigil", "tls", "mode", "off");
    node->config.managed.name = node->name;
    node->config.managed.n = world.n;
    node->config.managed.data_dir = node->data_dir;
    node->config.managed.bin = bin;
    for (size_t at = 0; at < world.n; at++) {
        node->config.managed.members[at] = world.members[at];
        urls[at] = world.members[at].client_url;
    }
    node->etcd = etcd_new(world.loop, world.http, &(struct etcd_config){ .endpoints = urls });
}

static void world_begin(size_t n)
{
    (void)snprintf(world.root, sizeof(world.root), "/tmp/membership-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(world.root));
    world.loop = loop_new();
    world.http = http_new(world.loop, 5000);
    world.n = n;
    for (size_t at = 0; at < n; at++)
        make_node(at);
    for (size_t at = 0; at < n; at++)
        make_config(&world.nodes[at]);
}

static void world_end(void)
{
    for (size_t at = 0; at < world.n; at++) {
        struct node *node = &world.nodes[at];
        node_kill(node);
        etcd_free(node->etcd);
        json_decref(node->config.tree);
        source_free(node->accepting);
        close(node->api);
        free(world.members[at].peer_url);
        free(world.members[at].client_url);
        free(world.members[at].api_url);
    }
    for (size_t at = 0; at < CONNECTIONS; at++) {
        source_free(world.connections[at].readable);
        if (world.connections[at].fd != 0)
            close(world.connections[at].fd);
    }
    http_free(world.http);
    loop_free(world.loop);
    remove_dir(world.root);
    memset(&world, 0, sizeof(world));
}

/* --- waiting --- */

static const struct etcd_member_status *status(size_t at)
{
    return etcd_member_status(world.nodes[at].membership);
}

static bool all_voters(void)
{
    for (size_t at = 0; at < world.n; at++) {
        if (world.nodes[at].membership == NULL || !status(at)->voter ||
            status(at)->voters != (int)world.n ||
            strstr(status(at)->peer_status, "\"mark\": true") == NULL)
            return false;
    }
    return true;
}

static bool first_alone(void)
{
    return status(0)->voter && status(0)->voters == 1;
}

/* E4: every member's mark tells that the quorum was made anew, by the time of the order. */
static bool all_of_one_generation(void)
{
    static const char key[] = "\"generation\": ";
    long long first = 0;
    for (size_t at = 0; at < world.n; at++) {
        const char *word = strstr(status(at)->peer_status, key);
        long long generation = word == NULL ? 0 : strtoll(word + sizeof(key) - 1, NULL, 10);
        if (generation == 0 || (at > 0 && generation != first))
            return false;
        first = generation;
    }
    return true;
}

static bool first_without_quorum(void)
{
    return status(0)->warning != NULL && strstr(status(0)->warning, "no quorum") != NULL;
}

static bool first_waits(void)
{
    return status(0)->warning != NULL && strstr(status(0)->warning, "waiting for w's") != NULL;
}

static bool first_stopped(void)
{
    return etcd_member_stop(world.nodes[0].membership);
}

static bool first_has_pgdata(void)
{
    return strstr(status(0)->peer_status, "\"pgdata\": true") != NULL;
}

static void stop_loop(void *arg)
{
    loop_stop(arg);
}

static void go_on(void)
{
    struct source *timer = loop_timer(world.loop, stop_loop, world.loop);
    source_arm_in(timer, LOOK_MS);
    loop_run(world.loop);
    source_free(timer);
}

static void wait_until(bool (*look)(void), const char *what, int ms)
{
    int left_ms = ms;
    for (; !look() && left_ms > 0; left_ms -= LOOK_MS)
        go_on();
    size_t up = 0;
    while (up + 1 < world.n && world.nodes[up].membership == NULL)
        up++;
    ck_assert_msg(left_ms > 0, "%s: not within %d ms; %s says %s", what, ms, world.nodes[up].name,
                  status(up)->peer_status);
}

/* --- tests --- */

/* E1, E2: one member alone is founded, goes on with its data, and is stopped through its guard. */
START_TEST(alone)
{
    world_begin(1);
    node_start(&world.nodes[0]);
    wait_until(all_voters, "founded", 15000);
    node_kill(&world.nodes[0]);
    node_start(&world.nodes[0]);
    wait_until(all_voters, "started with its data", 15000);
    wait_until(first_stopped, "stopped", 8000);
    world_end();
}
END_TEST

/* E1: a log without an entry is all that is left of an etcd that was killed while it was founded: it would
 * never have a leader. */
START_TEST(half_founded)
{
    char path[192], file[256];
    world_begin(1);
    (void)snprintf(path, sizeof(path), "%s/member/wal", world.nodes[0].data_dir);
    (void)snprintf(file, sizeof(file), "%s/0000000000000000-0000000000000000.wal", path);
    make_dir(path);
    int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_ge(fd, 0);
    close(fd);
    node_start(&world.nodes[0]);
    wait_until(all_voters, "founded again", 15000);
    world_end();
}
END_TEST

static bool first_is_troubled(void)
{
    return status(0)->warning != NULL &&
           strstr(status(0)->warning, "cannot use the etcd data") != NULL;
}

static bool first_is_marked(void)
{
    return status(0)->warning == NULL && status(0)->voter &&
           strstr(status(0)->peer_status, "\"member\": \"0\"") == NULL;
}

/* E1: a mark that could not be written is written once the disk takes it, without a restart. */
START_TEST(mark_is_written_later)
{
    char path[192], in_the_way[200];
    world_begin(1);
    struct node *node = &world.nodes[0];
    node_start(node);
    wait_until(first_is_marked, "founded", 15000);
    (void)snprintf(path, sizeof(path), "%s/mark.json", node->state_dir);
    (void)snprintf(in_the_way, sizeof(in_the_way), "%s.tmp", path);
    node_kill(node);
    /* The same cluster, but no member: whole on every volume, and to be written anew. */
    FILE *file = fopen(path, "r+");
    ck_assert_ptr_nonnull(file);
    char mark[256] = "";
    ck_assert_ptr_nonnull(fgets(mark, sizeof(mark), file));
    char *member = strstr(mark, "\"member\": \"");
    ck_assert_ptr_nonnull(member);
    ck_assert_int_eq(fseek(file, 0, SEEK_SET), 0);
    (void)fprintf(file, "%.*s\"member\": \"0\"}%*s\n", (int)(member - mark), mark, 100, "");
    (void)fclose(file);
    ck_assert_int_eq(mkdir(in_the_way, 0700), 0);
    node_start(node);
    wait_until(first_is_troubled, "the mark cannot be written", 15000);
    ck_assert_int_eq(rmdir(in_the_way), 0);
    wait_until(first_is_marked, "written", 15000);
    world_end();
}
END_TEST

/* E4: a data directory that was made while etcd runs is told of: recover-quorum asks for it. */
START_TEST(pgdata_comes_later)
{
    world_begin(1);
    char pgdata[160], file[192];
    (void)snprintf(pgdata, sizeof(pgdata), "%s/data", world.nodes[0].dir);
    (void)snprintf(file, sizeof(file), "%s/PG_VERSION", pgdata);
    world.nodes[0].config.postgresql.data_dir = pgdata;
    node_start(&world.nodes[0]);
    wait_until(all_voters, "founded", 15000);
    ck_assert(!first_has_pgdata());
    ck_assert_int_eq(mkdir(pgdata, 0700), 0);
    int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_ge(fd, 0);
    close(fd);
    wait_until(first_has_pgdata, "told of PGDATA", 15000);
    world_end();
}
END_TEST

static void on_put(void *arg, const struct etcd_write_result *result)
{
    *(bool *)arg = result->outcome.code == ERR_OK;
}

/* With the entry after it every member has on disk that the one before was committed: killed sooner, who just
 * learned of the others does not know them any more. */
static void commit_two(void)
{
    for (int left = 2; left > 0; left--) {
        bool done = false;
        const struct etcd_put put = { .key = "x", .value = "" };
        struct etcd_call *call = etcd_put(world.nodes[0].etcd, &put,
                                          (struct etcd_options){ 5000, ETCD_ANY }, on_put, &done);
        for (int looks = 0; !done && looks < 250; looks++)
            go_on();
        ck_assert(done);
        etcd_call_free(call);
    }
}

static bool others_vote(void)
{
    return status(1)->voter && status(2)->voter;
}

static bool others_know_themselves(void)
{
    return strstr(status(1)->peer_status, "waiting for n1's") != NULL &&
           strstr(status(2)->peer_status, "waiting for n1's") != NULL;
}

static bool first_stays_down(void)
{
    return status(0)->warning != NULL &&
           strstr(status(0)->warning, "votes in the previous one") != NULL;
}

static void order(size_t at, bool join, int wanted)
{
    struct text body = text_new(LIMIT_LOG_LINE * 4);
    const struct recovery_request order = { .join = join, .force = true };
    int got = etcd_member_recover(world.nodes[at].membership, order, &body);
    ck_assert_msg(got == wanted, "%d: %s", got, text_str(&body));
    text_done(&body);
}

/* E1: formation waits for the third and says so. E3: an empty witness is replaced and votes again.
 * E4: without quorum nothing happens until a person orders it; the others then join anew. */
START_TEST(three)
{
    world_begin(NODES);
    node_start(&world.nodes[0]);
    node_start(&world.nodes[1]);
    wait_until(first_waits, "waits for the third", 15000);
    node_start(&world.nodes[2]);
    wait_until(all_voters, "formed", 40000);

    node_kill(&world.nodes[2]);
    remove_dir(world.nodes[2].dir);
    node_start(&world.nodes[2]);
    wait_until(all_voters, "witness replaced", 60000);

    for (size_t at = 1; at < NODES; at++) {
        node_kill(&world.nodes[at]);
        remove_dir(world.nodes[at].dir);
    }
    wait_until(first_without_quorum, "no quorum", 30000);
    struct text body = text_new(LIMIT_LOG_LINE * 4);
    struct etcd_member *first = world.nodes[0].membership;
    ck_assert_int_eq(etcd_member_recover(first, (struct recovery_request){ .member = "w" }, &body),
                     400);
    ck_assert_int_eq(etcd_member_recover(first, (struct recovery_request){ .member = "n1" }, &body),
                     202);
    text_done(&body);
    wait_until(first_alone, "recovered", 20000);
    node_start(&world.nodes[1]);
    node_start(&world.nodes[2]);
    wait_until(all_voters, "whole again", 60000);
    wait_until(all_of_one_generation, "one generation", 10000);

    commit_two();
    /* A person gives up the others; they come back while the new quorum is away, and are the former one. */
    node_kill(&world.nodes[1]);
    node_kill(&world.nodes[2]);
    wait_until(first_without_quorum, "no quorum", 30000);
    order(0, false, 202);
    wait_until(first_alone, "recovered", 20000);
    node_kill(&world.nodes[0]); /* before its mark tells, or after */
    node_start(&world.nodes[1]);
    node_start(&world.nodes[2]);
    wait_until(others_vote, "the former quorum", 30000);
    node_start(&world.nodes[0]);
    wait_until(first_stays_down, "no second cluster", 15000);
    order(0, true, 202);
    wait_until(all_voters, "whole again", 60000);
    wait_until(all_of_one_generation, "one generation", 10000);
    world_end();
}
END_TEST

static bool orders_are_settled(void)
{
    return strstr(status(1)->peer_status, "\"founds\"") == NULL &&
           strstr(status(2)->peer_status, "\"founds\"") == NULL;
}

/* Once it has heard that the other gave way. */
static bool orders_again(void)
{
    struct text body = text_new(LIMIT_LOG_LINE * 4);
    int got = etcd_member_recover(world.nodes[1].membership,
                                  (struct recovery_request){ .force = true }, &body);
    text_done(&body);
    return got == 202;
}

static bool others_vote_alone(void)
{
    return status(1)->voter && status(1)->voters == 1;
}

/* E4: two orders at the same time found no two clusters: both give way, and one order more is enough. */
START_TEST(two_orders_at_once)
{
    world_begin(NODES);
    node_start(&world.nodes[1]);
    node_start(&world.nodes[2]);
    wait_until(others_know_themselves, "looked at their disks", 15000);
    order(1, false, 202);
    order(2, false, 202);
    go_on(); /* both have said so */
    wait_until(orders_are_settled, "settled", 15000);
    ck_assert(!status(1)->voter && !status(2)->voter);
    wait_until(orders_again, "one order more", 15000);
    wait_until(others_vote_alone, "founded", 20000);
    world_end();
}
END_TEST

int main(void)
{
    json_setup();
    http_setup();
    Suite *suite = suite_create("membership");
    TCase *quick = tcase_create("alone");
    tcase_add_test(quick, alone);
    tcase_add_test(quick, half_founded);
    tcase_add_test(quick, mark_is_written_later);
    tcase_set_timeout(quick, 60);
    suite_add_tcase(suite, quick);
    TCase *slow = suite_add_slow(suite, "three", 240);
    tcase_add_test(slow, pgdata_comes_later);
    tcase_add_test(slow, three);
    tcase_add_test(slow, two_orders_at_once);
    return suite_run(suite);
}
