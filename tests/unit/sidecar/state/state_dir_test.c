/* Which state directory each of two instances in one parent directory gets. */
#include "base/file.h"
#include "sidecar/state/state_dir.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clean.h"
#include "guard/frame.h"

static char root[64];

static void setup(void)
{
    (void)snprintf(root, sizeof(root), "/tmp/pgvigil-state-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
}

static void teardown(void)
{
    (void)file_remove_tree(root, NULL);
}

static void put(const char *dir, const char *name, const char *content)
{
    char folder[LIMIT_PATH], path[LIMIT_PATH];
    (void)mkdir(path_join(folder, root, dir), 0700);
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, folder, name), content, strlen(content), 0600, NULL),
        ERR_OK);
}

/* `more`: further keys of the pgvigil section, each followed by a comma. */
static struct config *load(const char *name, const char *data, const char *more)
{
    char path[LIMIT_PATH];
    struct config *config = NULL;
    struct err err = { .code = ERR_OK };
    auto_text struct text yaml = text_new(LIMIT_FILE);
    text_addf(&yaml,
              "scope: s\nname: %s\nrestapi: {listen: 'h:1', connect_address: 'h:1'}\n"
              "postgresql: {listen: '*:2', connect_address: 'h:2', data_dir: %s/%s}\n"
              "pgvigil: {%s etcd: {data_dir: %s/etcd/%s, members: [",
              name, root, data, more, root, name);
    for (int c = 'a'; c <= 'c'; c++)
        text_addf(
            &yaml,
            "{name: %c, peer_url: 'http://%c:3', client_url: 'http://%c:4', api_url: 'http://%c:1'},",
            c, c, c, c);
    text_add(&yaml, "]}}\n");
    put(".", "c.yml", text_str(&yaml));
    ck_assert_msg(config_load(path_join(path, root, "c.yml"), false, false, &config, &yaml, &err) ==
                      ERR_OK,
                  "%s", err.text);
    return config;
}

/* `dir` NULL: the instance is refused. */
static void expect(const char *name, const char *data, const char *more, const char *dir)
{
    struct err err;
    struct config *config = load(name, data, more);
    ck_assert_int_eq(state_dir_claim(config, &err), dir != NULL ? ERR_OK : ERR_CONFLICT);
    if (dir != NULL) {
        ck_assert_str_eq(config->state_dir + strlen(root) + 1, dir);
        struct config *reloaded = load(name, data, more);
        state_dir_keep_on_reload(config, reloaded);
        ck_assert_ptr_null(config_changed_identity_key(config, reloaded));
        ck_assert(text_starts_with(reloaded->postgresql.pgpass, config->state_dir));
        config_free(reloaded);
    }
    config_free(config);
}

START_TEST(new_instances_share_nothing)
{
    struct err err;
    expect("a", "a", "", "a.pgvigil");
    expect("b", "b", "", "b.pgvigil");
    struct config *a = load("a", "a", ""), *b = load("b", "b", "");
    ck_assert_int_eq(state_dir_claim(b, &err), ERR_OK);
    ck_assert_int_eq(state_dir_claim(a, &err), ERR_OK);
    ck_assert_str_eq(a->managed.marker_dir + strlen(root), "/etcd/pgvigil");
    ck_assert_str_eq(b->managed.marker_dir + strlen(root), "/etcd/b.pgvigil");
    config_free(a);
    config_free(b);
}
END_TEST

START_TEST(existing_state_stays_with_its_instance)
{
    static const char *const evidence[][3] = { { "a", "postgresql.conf", "# pgvigil" },
                                               { "a", "patroni.dynamic.json", "{}" },
                                               { "a.new", "pgvigil", "" },
                                               { "pgvigil", "state.json",
                                                 "{\"members\":{\"b\":\"url\"}}" } };
    put("pgvigil", "state.json", "{}");
    put("b", "PG_VERSION", "17");
    put(evidence[_i][0], evidence[_i][1], evidence[_i][2]);
    expect("b", "b", "", "b.pgvigil");
    expect("a", "a", "", "pgvigil");
    expect("c", "c", "", "c.pgvigil");
    expect("a", "a", "", "pgvigil");
}
END_TEST

START_TEST(state_follows_a_move_but_not_a_copy)
{
    put("pgvigil", "state.json", "{}");
    expect("a", "a", "", "pgvigil");
    put("moved", "PG_VERSION", "17");
    expect("a", "moved", "", "pgvigil");
    expect("a", "copy", "", "copy.pgvigil");
}
END_TEST

START_TEST(external_guard_keeps_its_lock_path)
{
    char more[LIMIT_PATH];
    (void)snprintf(more, sizeof(more), "guard: {postgres_socket: %s/s},", root);
    expect("a", "a", more, "pgvigil");
    expect("b", "b", more, "b.pgvigil");
}
END_TEST

START_TEST(configured_directory_is_not_shared)
{
    char more[LIMIT_PATH];
    (void)snprintf(more, sizeof(more), "state_dir: %s/state,", root);
    expect("a", "x/a", more, "state");
    expect("b", "x/b", more, NULL);
    expect("c", "x/.//a/", more, "state");
}
END_TEST

/* Root may write anywhere, so this runs as another user. */
START_TEST(an_unwritable_parent_sends_the_state_elsewhere)
{
    char path[LIMIT_PATH], parent[LIMIT_PATH], first[LIMIT_PATH];
    const uid_t stranger = 54321;
    if (geteuid() == 0) {
        ck_assert_int_eq(chown(root, stranger, stranger), 0);
        ck_assert_int_eq(setuid(stranger), 0);
    }
    ck_assert_int_eq(setenv("HOME", path_join(path, root, "home"), 1), 0);
    ck_assert_int_eq(dir_make_all(path_join(path, root, "mnt/data"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(chmod(path_join(parent, root, "mnt"), 0500), 0);
    struct config *config = load("a", "mnt/data", "");
    ck_assert_int_eq(state_dir_claim(config, NULL), ERR_OK);
    ck_assert(!text_starts_with(config->state_dir, parent));
    ck_assert(file_exists(path_join(path, config->state_dir, "owner.json")));
    (void)text_copy(first, sizeof(first), config->state_dir);
    config_free(config);
    ck_assert_int_eq(chmod(parent, 0700), 0);
    config = load("a", "mnt/data", "");
    ck_assert_int_eq(state_dir_claim(config, NULL), ERR_OK);
    ck_assert_str_eq(config->state_dir, first);
    config_free(config);
    ck_assert_int_eq(dir_remove(first, NULL), ERR_OK);
}
END_TEST

START_TEST(state_is_refused_inside_a_fixed_directory)
{
    char more[LIMIT_PATH], link[LIMIT_PATH];
    put("volume", "PG_VERSION", "17\n");
    ck_assert_int_eq(symlink("volume", path_join(link, root, "data")), 0);
    (void)snprintf(more, sizeof(more), "state_dir: %s/volume/state,", root);
    struct config *config = load("a", "data", more);
    ck_assert_int_eq(state_dir_claim(config, NULL), ERR_INVALID);
    ck_assert(!file_exists(config->state_dir));
    config_free(config);
}
END_TEST

static const struct {
    size_t size;
    uint32_t flags;
    enum err_code result;
} guards[] = {
    { sizeof(struct proto_status), PROTO_HAS_COMMANDS, ERR_OK },
    { sizeof(struct proto_status) + 8, PROTO_HAS_COMMANDS, ERR_OK },
    { sizeof(struct proto_status), 0, ERR_REFUSED },
    { offsetof(struct proto_status, log_lines_dropped), PROTO_HAS_COMMANDS,
      ERR_REFUSED }, /* 1.1.0 */
};

[[noreturn]] static void answer_as_a_guard(int listener, size_t size, uint32_t flags)
{
    char buffer[256];
    const struct proto_status status[2] = { { .flags = flags } };
    int fd = accept(listener, NULL, NULL);
    (void)recv(fd, buffer, sizeof(buffer), 0);
    struct frame_out out = frame_begin(buffer, sizeof(buffer), PROTO_VERSION, PROTO_STATUS, 0);
    frame_put(&out, status, size);
    _exit(send(fd, buffer, frame_end(&out), 0) < 0);
}

START_TEST(an_outdated_guard_is_refused)
{
    char more[LIMIT_PATH];
    struct err err = { .code = ERR_OK };
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    (void)snprintf(more, sizeof(more), "state_dir: %s,", root);
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/guard.sock", root);
    auto_close int listener = socket(AF_UNIX, SOCK_SEQPACKET, 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    ck_assert_int_eq(listen(listener, 1), 0);
    pid_t guard = fork();
    if (guard == 0)
        answer_as_a_guard(listener, guards[_i].size, guards[_i].flags);
    struct config *config = load("a", "data", more);
    ck_assert_int_eq(state_dir_check_guards(config, &err), guards[_i].result);
    ck_assert(guards[_i].result == ERR_OK || strstr(err.text, "upgrade to 1.2.0 first") != NULL);
    int status;
    ck_assert(waitpid(guard, &status, 0) == guard && status == 0);
    config_free(config);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("state_dir");
    TCase *tcase = tcase_create("claim");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, new_instances_share_nothing);
    tcase_add_loop_test(tcase, existing_state_stays_with_its_instance, 0, 4);
    tcase_add_test(tcase, state_follows_a_move_but_not_a_copy);
    tcase_add_test(tcase, external_guard_keeps_its_lock_path);
    tcase_add_test(tcase, configured_directory_is_not_shared);
    tcase_add_test(tcase, an_unwritable_parent_sends_the_state_elsewhere);
    tcase_add_test(tcase, state_is_refused_inside_a_fixed_directory);
    tcase_add_loop_test(tcase, an_outdated_guard_is_refused, 0, sizeof(guards) / sizeof(guards[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
