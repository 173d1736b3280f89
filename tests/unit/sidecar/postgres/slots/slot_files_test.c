#include "base/file.h"
#include "sidecar/postgres/slots/slot_files.h"

#include <check.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

enum { AT_RESTART_LSN = 96, AT_PLUGIN = 129, AT_SYNCED = 193 };

/* PostgreSQL 17's layout, without a checksum yet. */
static struct slot_file synced_file(uint32_t version)
{
    const uint32_t header[] = { 0x1051CA1, 0, version, 184 };
    struct slot_file file = { .name = "cdc", .len = 200 };
    memcpy(file.bytes, header, sizeof(header));
    memcpy(file.bytes + AT_PLUGIN, "pgoutput", sizeof("pgoutput"));
    file.bytes[AT_SYNCED] = 1;
    return file;
}

START_TEST(only_a_known_format_is_edited)
{
    struct slot_file file = synced_file(6);
    ck_assert(!slot_file_clear_synced(&file, "pgoutput"));
    file = synced_file(5);
    ck_assert(!slot_file_is_intact(&file));
    ck_assert(!slot_file_clear_synced(&file, "wal2json"));
    ck_assert(slot_file_clear_synced(&file, "pgoutput"));
    ck_assert(file.bytes[AT_SYNCED] == 0 && slot_file_is_intact(&file));
    file.bytes[100] ^= 1;
    ck_assert(!slot_file_is_intact(&file));
}
END_TEST

START_TEST(slots_are_written_replaced_and_removed)
{
    char data[] = "/tmp/pgvigil-slot-files-XXXXXX", slots[LIMIT_PATH], state[LIMIT_PATH];
    struct slot_files files = { .n = 1, .item = &(struct slot_file){ .name = "cdc", .len = 1 } };
    bool empty;
    ck_assert_ptr_nonnull(mkdtemp(data));
    ck_assert_int_eq(dir_make(path_join(slots, data, "pg_replslot"), 0700, NULL), ERR_OK);
    for (int content = 'a'; content <= 'b'; content++) {
        auto_text struct text text = text_new(100);
        files.item[0].bytes[0] = (unsigned char)content;
        ck_assert_int_eq(slot_files_write(data, data, &files, NULL), ERR_OK);
        ck_assert_int_eq(file_read(path_join(state, slots, "cdc/state"), &text, NULL), ERR_OK);
        ck_assert(text.len == 1 && text.data[0] == content);
    }
    files.item[0].len = 0;
    ck_assert_int_eq(slot_files_write(data, data, &files, NULL), ERR_OK);
    ck_assert(dir_is_empty(slots, &empty, NULL) == ERR_OK && empty);
    ck_assert_int_eq(dir_remove(data, NULL), ERR_OK);
}
END_TEST

START_TEST(the_staged_snapshot_is_installed_with_its_slot)
{
    char data[] = "/tmp/pgvigil-slot-files-XXXXXX", path[LIMIT_PATH];
    const lsn_t restart_lsn = 0x10900002A;
    struct slot_file file = synced_file(5);
    struct slot_files files = { .n = 1, .item = &file };
    auto_text struct text text = text_new(100);
    memcpy(files.item[0].bytes + AT_RESTART_LSN, &restart_lsn, sizeof(restart_lsn));
    files.item[0].has_snapshot = true;
    ck_assert_ptr_nonnull(mkdtemp(data));
    ck_assert_int_eq(dir_make(path_join(path, data, "pg_replslot"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make_all(path_join(path, data, "pg_logical/snapshots"), 0700, NULL),
                     ERR_OK);
    ck_assert_int_ne(slot_files_write(data, data, &files, NULL), ERR_OK);
    ck_assert(!file_exists(path_join(path, data, "pg_replslot/cdc")));

    ck_assert_int_eq(slot_snapshot_stage(data, "cdc", (const unsigned char *)"a\0b", 3, NULL),
                     ERR_OK);
    ck_assert_int_eq(slot_files_write(data, data, &files, NULL), ERR_OK);
    path_join(path, data, "pg_logical/snapshots/1-900002A.snap");
    ck_assert_int_eq(file_read(path, &text, NULL), ERR_OK);
    ck_assert(text.len == 3 && memcmp(text.data, "a\0b", 3) == 0);
    ck_assert(!file_exists(path_join(path, data, "slot-cdc.snap")));
    ck_assert_int_eq(dir_remove(data, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slot files");
    TCase *tcase = tcase_create("files");
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, only_a_known_format_is_edited);
    tcase_add_test(tcase, slots_are_written_replaced_and_removed);
    tcase_add_test(tcase, the_staged_snapshot_is_installed_with_its_slot);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
