#include "settings/password.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clean.h"
#include "settings/config.h"
#include "tests/unit/support/suite.h"

/* The file lasts as long as the test's process. */
static void make_file(const char *content, size_t len, char ret_path[64])
{
    int fd = memfd_create("password", 0);
    ck_assert_int_eq(write(fd, content, len), (ssize_t)len);
    (void)snprintf(ret_path, 64, "/proc/self/fd/%d", fd);
}

#define BYTES(text) text, sizeof(text) - 1

static const struct {
    const char *content;
    size_t len;
    const char *password; /* NULL: refused */
} files[] = {
    { BYTES("plain"), "plain" },
    { BYTES(" \u00e4:'\\ \r\n"), " \u00e4:'\\ " },
    { BYTES(""), NULL },
    { BYTES("\n"), NULL },
    { BYTES("hunter2\nb"), NULL },
    { BYTES("hunter2\0b"), NULL },
    { BYTES("hunter2\xff"), NULL },
};

START_TEST(a_file_holds_one_line_of_text)
{
    char path[64];
    struct err err = { .code = ERR_OK };
    auto_free char *password = NULL;
    make_file(files[_i].content, files[_i].len, path);
    ck_assert_int_eq(password_read_file(path, &password, &err),
                     files[_i].password != NULL ? ERR_OK : ERR_INVALID);
    ck_assert_pstr_eq(password, files[_i].password);
    ck_assert_ptr_null(strstr(err.text, "hunter2"));
}
END_TEST

START_TEST(the_length_is_limited)
{
    char text[PASSWORD_MAX + 2] = "";
    auto_free char *password = NULL;
    memset(text, 'x', PASSWORD_MAX + 1);
    ck_assert_int_eq(password_trim_and_validate(text, &password, NULL), ERR_INVALID);
    ck_assert_int_eq(password_trim_and_validate(text + 1, &password, NULL), ERR_OK);
}
END_TEST

START_TEST(a_file_overrides_the_password_and_a_missing_one_is_an_error)
{
    char path[64];
    struct config *config = NULL;
    struct err err;
    auto_text struct text warnings = text_new(LIMIT_FILE);
    make_file(BYTES("from-file\n"), path);
    setenv(
        "PGVIGIL_CONFIGURATION",
        "{name: a, scope: s, etcd3: {host: 'e:2379'},"
        " restapi: {listen: 'a:8008', connect_address: 'a:8008', authentication: {username: u, password: p}},"
        " postgresql: {listen: '*:5432', connect_address: 'a:5432', data_dir: /v/data}}",
        1);
    setenv("PGVIGIL_RESTAPI_PASSWORD_FILE", path, 1);
    setenv("PGVIGIL_SUPERUSER_PASSWORD_FILE", path, 1);
    ck_assert_msg(config_load(NULL, false, false, &config, &warnings, &err) == ERR_OK, "%s",
                  err.text);
    ck_assert_str_eq(config->ctl.password, "from-file");
    ck_assert_str_eq(config->postgresql.rewind.password, "from-file");
    config_free(config);
    setenv("PGVIGIL_REPLICATION_PASSWORD_FILE", "/nonexistent", 1);
    ck_assert_int_eq(config_load(NULL, false, false, &config, &warnings, &err), ERR_INVALID);
    ck_assert_ptr_nonnull(strstr(err.text, "replication.password_file"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("password");
    TCase *tcase = tcase_create("password");
    tcase_add_loop_test(tcase, a_file_holds_one_line_of_text, 0, sizeof(files) / sizeof(files[0]));
    tcase_add_test(tcase, the_length_is_limited);
    tcase_add_test(tcase, a_file_overrides_the_password_and_a_missing_one_is_an_error);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
