/* Relative paths, and the flags of replica methods. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "settings/methods.h"
#include "tests/unit/support/suite.h"

static char root[64];

static void put(const char *path, const char *content)
{
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(content, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}

static void setup(void)
{
    (void)text_copy(root, sizeof(root), "/tmp/pgvigil-paths-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    ck_assert_int_eq(chdir(root), 0);
    ck_assert_int_eq(mkdir("cwd", 0700), 0);
    ck_assert_int_eq(chdir("cwd"), 0);
}

static void teardown(void)
{
    ck_assert_int_eq(chdir("/"), 0);
    (void)file_remove_tree(root, NULL);
}

static struct config *load(const char *postgresql)
{
    struct config *config = NULL;
    struct err err = { .code = ERR_OK };
    auto_text struct text yaml = text_new(LIMIT_FILE);
    text_addf(&yaml,
              "scope: s\nname: n\nrestapi: {listen: 'h:1', connect_address: 'h:1'}\n"
              "etcd3: {host: 'h:3'}\npostgresql: {listen: '*:2', connect_address: 'h:2', %s}\n",
              postgresql);
    put("c.yml", text_str(&yaml));
    enum err_code code = config_load("c.yml", false, false, &config, &yaml, &err);
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    return config;
}

static const char *below_root(const char *path)
{
    ck_assert_msg(text_starts_with(path, root), "%s is not in %s", path, root);
    return path + strlen(root);
}

START_TEST(paths_start_at_the_working_directory)
{
    struct config *config = load("data_dir: ./data//pg0/, bin_dir: ../bin, pgpass: pass");
    ck_assert_str_eq(below_root(config->postgresql.data_dir), "/cwd/data/pg0");
    ck_assert_str_eq(below_root(config->postgresql.bin_dir), "/bin");
    ck_assert_str_eq(below_root(config->postgresql.pgpass), "/cwd/pass");
    ck_assert_str_eq(config->backup.bin, "pgbackrest");
    config_free(config);
    config = load("data_dir: ../../../../../pgdata, bin_dir: ''");
    ck_assert_str_eq(config->postgresql.data_dir, "/pgdata");
    ck_assert_ptr_null(config->postgresql.bin_dir);
    config_free(config);
}
END_TEST

START_TEST(files_that_postgresql_finds_itself_stay_relative)
{
    static const char yaml[] = "data_dir: data, custom_conf: my.conf, authentication: "
                               "{replication: {sslcert: crt, sslkey: key, sslrootcert: system}}";
    put("crt", "");
    put("system", "");
    put("my.conf", "");
    struct config *config = load(yaml);
    ck_assert_str_eq(below_root(config->postgresql.custom_conf), "/cwd/my.conf");
    ck_assert_str_eq(below_root(config->postgresql.replication.sslcert), "/cwd/crt");
    ck_assert_str_eq(config->postgresql.replication.sslkey, "key");
    ck_assert_str_eq(config->postgresql.replication.sslrootcert, "system");
    config_free(config);
    ck_assert_int_eq(mkdir("data", 0700), 0);
    put("data/my.conf", "");
    config = load(yaml);
    ck_assert_str_eq(config->postgresql.custom_conf, "my.conf");
    config_free(config);
}
END_TEST

START_TEST(flags_are_read_as_people_write_them)
{
    struct config *config =
        load("data_dir: d, create_replica_methods: [a, basebackup], a: {keep_data: True, "
             "no_params: 1, no_leader: 'false'}, b: {no_leader: '1'}, c: {no_master: 1}");
    const struct method a = method_for_replica(config, "a");
    ck_assert(a.keep_data && a.no_params && !a.no_leader && !a.basebackup);
    ck_assert(method_for_replica(config, "b").no_leader);
    ck_assert(method_for_replica(config, "c").no_leader);
    ck_assert(!methods_work_without_leader(config, &config->postgresql.create_replica_methods));
    ck_assert(!methods_are_all_unknown(config, &config->postgresql.create_replica_methods));
    ck_assert(!methods_are_all_unknown(config, &(struct text_list){ 0 }));
    config_free(config);
    config = load("data_dir: d, create_replica_methods: [x, y]");
    ck_assert(methods_are_all_unknown(config, &config->postgresql.create_replica_methods));
    config_free(config);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("config_paths");
    TCase *tests = tcase_create("paths");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, paths_start_at_the_working_directory);
    tcase_add_test(tests, files_that_postgresql_finds_itself_stay_relative);
    tcase_add_test(tests, flags_are_read_as_people_write_them);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
