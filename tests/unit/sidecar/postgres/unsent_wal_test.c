/* The messages and files by which a standby gets a crashed primary's unsent WAL (W1). */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "sidecar/postgres/unsent_wal/seal.h"
#include "sidecar/postgres/unsent_wal/tail.h"
#include "tests/unit/support/suite.h"

enum { SEGMENT = 1 << 20, FIRST = SEGMENT, RECEIVED = FIRST + 2 * WAL_PAGE + 104 };

static char root[32];

static void make_root(void)
{
    text_copy(root, sizeof(root), "/tmp/unsent-wal-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    ck_assert_int_eq(chdir(root), 0);
    ck_assert_int_eq(system("mkdir -p old/archive_status new/archive_status"), 0);
}

static void remove_root(void)
{
    ck_assert_int_eq(system("rm -r old new"), 0);
    ck_assert_int_eq(rmdir(root), 0);
}

/* Writes recycled segments 1 to `last`, with WAL of `filler` up to `end`. */
static void write_wal(const char *folder, unsigned last, lsn_t end, char filler)
{
    static char bytes[SEGMENT];
    char path[64];
    for (lsn_t start = FIRST; start <= (lsn_t)last * SEGMENT; start += SEGMENT) {
        memset(bytes, filler, SEGMENT);
        for (lsn_t page = start; page < start + SEGMENT; page += WAL_PAGE)
            memcpy(bytes + (page - start) + 8, &page, sizeof(page));
        size_t valid = end > start ? end - start : 0;
        if (valid < SEGMENT)
            memset(bytes + valid, '?', SEGMENT - valid);
        snprintf(path, sizeof(path), "%s/0000000100000000%08X", folder,
                 (unsigned)(start / SEGMENT));
        auto_close int fd = open(path, O_WRONLY | O_CREAT, 0600);
        ck_assert_int_eq(write(fd, bytes, SEGMENT), SEGMENT);
    }
}

static enum err_code transfer(lsn_t *from)
{
    enum err_code code = ERR_OK;
    for (bool more = true; more && code == ERR_OK;) {
        struct err err;
        struct wal_tail tail = { "old", SEGMENT, 1, *from, text_new(TAIL_PIECE_MAX), false };
        code = wal_tail_read(&tail, &err);
        text_copy(tail.directory, sizeof(tail.directory), "new");
        if (code == ERR_OK)
            code = wal_tail_append(&tail, &err);
        if (code == ERR_OK)
            *from = wal_tail_end(&tail);
        more = wal_tail_may_continue(&tail);
        text_done(&tail.piece);
    }
    return code;
}

static const lsn_t ranges[][2] = {
    { RECEIVED, FIRST + 5 * WAL_PAGE },      { FIRST + 48, FIRST + WAL_PAGE },
    { FIRST + WAL_PAGE, FIRST + WAL_PAGE },  { RECEIVED, 2 * SEGMENT + WAL_PAGE },
    { 2 * SEGMENT, 2 * SEGMENT + WAL_PAGE }, { RECEIVED, 3 * SEGMENT },
};

START_TEST(both_end_up_with_the_same_wal)
{
    lsn_t from = ranges[_i][0];
    write_wal("old", 2, ranges[_i][1], 'w');
    write_wal("new", 2, from, 'w');
    ck_assert_int_eq(transfer(&from), ERR_OK);
    ck_assert_uint_eq(from, ranges[_i][1]);
    ck_assert_int_eq(system("diff -r -x archive_status old new"), 0);
}
END_TEST

START_TEST(doubt_ends_the_transfer)
{
    lsn_t from = RECEIVED;
    write_wal("new", 1, RECEIVED, 'w');
    ck_assert_int_ne(transfer(&from), ERR_OK);
    write_wal("old", 1, RECEIVED + WAL_PAGE, 'x');
    ck_assert_int_eq(transfer(&from), ERR_CONFLICT);
    write_wal("old", 1, RECEIVED - 8, 'w');
    ck_assert_int_eq(transfer(&from), ERR_CONFLICT);
    write_wal("old", 1, RECEIVED + WAL_PAGE, 'w');
    ck_assert_int_eq(system("touch old/archive_status/000000010000000000000001.done"), 0);
    ck_assert_int_eq(transfer(&from), ERR_REFUSED);
    write_wal("old", 1, RECEIVED, 'w');
    ck_assert_int_eq(system("diff -r -x archive_status old new"), 0);

    write_wal("old", 2, 2 * SEGMENT + WAL_PAGE, 'w');
    ck_assert_int_ne(transfer(&from), ERR_OK);
    ck_assert_uint_eq(from, 2 * SEGMENT);
    ck_assert_int_eq(access("new/archive_status/000000010000000000000001.done", F_OK), 0);
    ck_assert_int_ne(access("new/000000010000000000000002", F_OK), 0);
}
END_TEST

START_TEST(a_message_opens_only_unchanged_and_in_its_context)
{
    static struct seal_secret secret, other_token, other_password, no_password, no_token;
    seal_derive_secret("", "secret", &no_token);
    seal_derive_secret("token", "secret", &secret);
    other_token = other_password = secret; /* another source replaces a valid secret */
    seal_derive_secret("other", "secret", &other_token);
    seal_derive_secret("token", "other", &other_password);
    seal_derive_secret("token", NULL, &no_password);
    const struct seal_context right = { &secret, true, 1, 100 };
    const struct seal_context wrong[] = {
        { &other_token, true, 1, 100 }, { &other_password, true, 1, 100 },
        { &no_password, true, 1, 100 }, { &secret, false, 1, 100 },
        { &secret, true, 2, 100 },      { &secret, true, 1, 108 },
    };
    auto_text struct text plain = text_newf(99, "%.*s", _i, "WAL");
    auto_text struct text sealed = text_new(99);
    auto_text struct text opened = text_new(99);
    ck_assert(!seal_message(&(struct seal_context){ .secret = &no_token }, &plain, &sealed));
    ck_assert(seal_message(&right, &plain, &sealed));
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        ck_assert(!seal_open(&wrong[i], sealed.data, &opened));
    for (size_t i = 1; i <= sealed.len; i++)
        ck_assert(!seal_open(&right, sealed.data + i, &opened));
    ck_assert(seal_open(&right, sealed.data, &opened));
    ck_assert_str_eq(text_str(&opened), text_str(&plain));
    sealed.data[sealed.len - 4] = sealed.data[sealed.len - 4] == 'A' ? 'B' : 'A';
    ck_assert(!seal_open(&right, sealed.data, &opened));
}
END_TEST

START_TEST(authentication_is_never_weaker_than_that_of_replication)
{
    static struct config config;
    static char any[] = "x", verify[] = "verify-full";
    struct config_login *login = &config.postgresql.replication;
    ck_assert(!seal_is_sufficient(&config));
    login->password = any;
    ck_assert(seal_is_sufficient(&config) && !seal_needs_https(&config));
    login->sslmode = verify;
    config.restapi.certfile = any;
    ck_assert(!seal_is_sufficient(&config));
    config.ctl.cacert = any;
    ck_assert(seal_is_sufficient(&config) && seal_needs_https(&config));
    login->sslcert = any;
    ck_assert(!seal_is_sufficient(&config));
    config.restapi.verify_client = CONFIG_VERIFY_OPTIONAL;
    ck_assert(seal_is_sufficient(&config));
    config.ctl.insecure = true;
    ck_assert(!seal_is_sufficient(&config));
    config.tls.use.enforce = true;
    ck_assert(seal_is_sufficient(&config) && !seal_needs_https(&config));
    config.etcd.external = true;
    ck_assert(!seal_is_sufficient(&config));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/unsent_wal");
    TCase *tests = tcase_create("transfer");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, make_root, remove_root);
    tcase_add_loop_test(tests, both_end_up_with_the_same_wal, 0,
                        sizeof(ranges) / sizeof(ranges[0]));
    tcase_add_test(tests, doubt_ends_the_transfer);
    tcase_add_loop_test(tests, a_message_opens_only_unchanged_and_in_its_context, 0, 4);
    tcase_add_test(tests, authentication_is_never_weaker_than_that_of_replication);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
