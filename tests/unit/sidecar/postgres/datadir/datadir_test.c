/* The data directory and <data>.new: what is ours, what is a person's, what a crash leaves. */
#include "base/file.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/datadir/manual_restore.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/scan.h"
#include "sidecar/postgres/datadir/staging.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "tests/unit/support/suite.h"

static char folder[64];
static struct pg_paths place;

static void setup(void)
{
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-datadir-%d", (int)getpid());
    ck_assert_int_eq(mkdir(folder, 0700), 0);
    place = (struct pg_paths){ .port = 5432 };
    snprintf(place.parent, sizeof(place.parent), "%s", folder);
    snprintf(place.data, sizeof(place.data), "%s/data", folder);
    snprintf(place.conf_dir, sizeof(place.conf_dir), "%s/data", folder);
    snprintf(place.state_dir, sizeof(place.state_dir), "%s/pgvigil", folder);
    snprintf(place.pgpass, sizeof(place.pgpass), "%s/pgvigil/pgpass", folder);
    snprintf(place.rewinding, sizeof(place.rewinding), "%s/pgvigil/rewinding", folder);
    snprintf(place.post_bootstrap, sizeof(place.post_bootstrap), "%s/pgvigil/post_bootstrap",
             folder);
    snprintf(place.staging, sizeof(place.staging), "%s/data.new", folder);
    snprintf(place.staging_data, sizeof(place.staging_data), "%s/data.new/data", folder);
    snprintf(place.staging_marker, sizeof(place.staging_marker), "%s/data.new/pgvigil", folder);
    snprintf(place.staging_done, sizeof(place.staging_done), "%s/data.new/complete", folder);
    ck_assert_int_eq(mkdir(place.state_dir, 0700), 0);
}

static void teardown(void)
{
    ck_assert_int_eq(dir_remove(folder, NULL), ERR_OK);
}

static void put(const char *directory, const char *name, const char *content)
{
    char path[LIMIT_PATH];
    path_join(path, directory, name);
    ck_assert_int_eq(file_replace(path, content, strlen(content), 0600, NULL), ERR_OK);
}

static void make_cluster(const char *directory)
{
    char path[LIMIT_PATH];
    ck_assert_int_eq(dir_make(directory, 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(path_join(path, directory, "global"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(path_join(path, directory, "pg_wal"), 0700, NULL), ERR_OK);
    put(directory, "PG_VERSION", "17\n");
    put(directory, "global/pg_control", "x");
}

static enum data_dir look(void)
{
    struct datadir dir;
    datadir_inspect(&place, &dir);
    ck_assert(dir.dir != DATA_DIR_BROKEN || dir.error[0] != '\0');
    return dir.dir;
}

/* Nothing, an empty directory, a cluster, and what is none. */
START_TEST(test_kinds)
{
    ck_assert_int_eq(look(), DATA_DIR_EMPTY);
    ck_assert_int_eq(mkdir(place.data, 0700), 0);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY);
    put(place.data, "letter", "of a person");
    ck_assert_int_eq(look(), DATA_DIR_BROKEN);
    make_cluster(place.data);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
}
END_TEST

/* Where a data directory's links lead: the WAL and the tablespaces of two major versions. */
struct elsewhere {
    char wal[LIMIT_PATH];
    char ours[LIMIT_PATH];
    char theirs[LIMIT_PATH];
};

static void make_linked_cluster(const char *directory, struct elsewhere *ret_elsewhere)
{
    char space[LIMIT_PATH];
    char link[LIMIT_PATH];
    path_join(ret_elsewhere->wal, folder, "wal");
    path_join(space, folder, "space");
    make_cluster(directory);
    ck_assert_int_eq(rmdir(path_join(link, directory, "pg_wal")), 0);
    ck_assert_int_eq(symlink(ret_elsewhere->wal, link), 0);
    ck_assert_int_eq(dir_make(ret_elsewhere->wal, 0700, NULL), ERR_OK);
    put(ret_elsewhere->wal, "000000010000000000000001", "x");
    ck_assert_int_eq(dir_make(path_join(link, directory, "pg_tblspc"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(space, 0700, NULL), ERR_OK);
    path_join(ret_elsewhere->ours, space, "PG_17_202406281");
    path_join(ret_elsewhere->theirs, space, "PG_16_202307071");
    ck_assert_int_eq(dir_make(ret_elsewhere->ours, 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(ret_elsewhere->theirs, 0700, NULL), ERR_OK);
    put(ret_elsewhere->ours, "1", "x");
    ck_assert_int_eq(symlink(space, path_join(link, directory, "pg_tblspc/16400")), 0);
}

static void check_gone(const struct elsewhere *elsewhere)
{
    bool empty = false;
    ck_assert_int_eq(dir_is_empty(elsewhere->wal, &empty, NULL), ERR_OK);
    ck_assert(empty && !file_exists(elsewhere->ours) && file_exists(elsewhere->theirs));
}

/* What a data directory has elsewhere goes with it, and nothing else that lies there. */
START_TEST(test_links)
{
    struct elsewhere elsewhere;
    make_linked_cluster(place.data, &elsewhere);
    ck_assert_int_eq(staging_remove_data_dir(&place, NULL), ERR_OK);
    ck_assert(!file_exists(place.data));
    check_gone(&elsewhere);
}
END_TEST

/* pg_basebackup fills the tablespaces first and links to them last. What lay there before it is nobody's to
 * delete, nor is anything once it has refused a folder. */
START_TEST(test_tablespaces_of_a_clone)
{
    struct elsewhere elsewhere;
    char folders[2 * LIMIT_PATH];
    char before[LIMIT_PATH];
    char links[LIMIT_PATH];
    ck_assert_int_eq(dir_make(path_join(before, folder, "before"), 0700, NULL), ERR_OK);
    put(before, "PG_17_1", "x");
    snprintf(folders, sizeof(folders), "%s/space/PG_17_\n%s/PG_17_\n", folder, before);
    path_join(before, folder, "before/PG_17_1");
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    ck_assert_int_eq(staging_begin_attempt(&place, true, NULL), ERR_OK);
    ck_assert_int_eq(staging_record_tablespaces(&place, folders, NULL), ERR_OK);
    make_linked_cluster(place.staging_data, &elsewhere);
    ck_assert_int_eq(dir_remove(path_join(links, place.staging_data, "pg_tblspc"), NULL), ERR_OK);
    ck_assert_int_eq(staging_begin_attempt(&place, true, NULL), ERR_OK);
    ck_assert(!file_exists(place.staging_data));
    check_gone(&elsewhere);
    ck_assert(file_exists(before));
    ck_assert_int_eq(dir_remove(elsewhere.theirs, NULL), ERR_OK);
    ck_assert_int_eq(staging_record_tablespaces(&place, folders, NULL), ERR_OK);
    make_linked_cluster(place.staging_data, &elsewhere);
    ck_assert_int_eq(staging_record_tablespaces(&place, "", NULL), ERR_OK);
    ck_assert_int_eq(staging_remove(&place, NULL), ERR_OK);
    ck_assert(file_exists(elsewhere.ours) && file_exists(before));
}
END_TEST

/* Once a clone is in place, what it has elsewhere is in use. */
START_TEST(test_tablespaces_are_adopted)
{
    struct elsewhere elsewhere;
    char folders[LIMIT_PATH];
    path_join(folders, folder, "space/PG_17_");
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    ck_assert_int_eq(staging_begin_attempt(&place, true, NULL), ERR_OK);
    ck_assert_int_eq(staging_record_tablespaces(&place, folders, NULL), ERR_OK);
    make_linked_cluster(place.staging_data, &elsewhere);
    ck_assert_int_eq(staging_mark_complete(&place, "clone", NULL), ERR_OK);
    ck_assert_int_eq(staging_install(&place, NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
    ck_assert(!file_exists(place.staging) && file_exists(elsewhere.ours));
}
END_TEST

/* `cp -a` of a backup brings links to the backup's own tablespaces: a restore that failed takes none of
 * them away, whether the next attempt follows at once or after a crash. */
START_TEST(test_links_of_a_command)
{
    struct elsewhere elsewhere;
    char segment[LIMIT_PATH];
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    ck_assert_int_eq(staging_begin_attempt(&place, true, NULL), ERR_OK);
    ck_assert_int_eq(staging_begin_attempt(&place, false, NULL), ERR_OK);
    make_linked_cluster(place.staging_data, &elsewhere);
    path_join(segment, elsewhere.wal, "000000010000000000000001");
    ck_assert_int_eq(staging_begin_attempt(&place, false, NULL), ERR_OK);
    ck_assert(!file_exists(place.staging_data));
    ck_assert(file_exists(segment) && file_exists(elsewhere.ours));
    make_linked_cluster(place.staging_data, &elsewhere);
    ck_assert_int_eq(staging_remove(&place, NULL), ERR_OK);
    ck_assert(!file_exists(place.staging));
    ck_assert(file_exists(segment) && file_exists(elsewhere.ours));
}
END_TEST

static struct last_run last_run(const struct scan_result *found)
{
    return last_run_of(&found->control, &found->timeline, found->dir.signal,
                       found->dir.backup_label);
}

START_TEST(test_interrupted_recovery_keeps_the_signal)
{
    char path[LIMIT_PATH];
    make_cluster(place.data);
    put(place.data, "standby.signal", "");
    path_join(path, place.data, "standby.signal");
    for (int attempt = 0; attempt < 2; attempt++) {
        ck_assert_int_eq(standby_signal_move_aside(place.data, NULL), ERR_OK);
        ck_assert(!file_exists(path) && standby_signal_read(place.data) == STANDBY_SIGNAL_HELD);
    }
    ck_assert_int_eq(standby_signal_put_back(place.data, NULL), ERR_OK);
    ck_assert_int_eq(standby_signal_ensure(place.data, NULL), ERR_OK);
    ck_assert(file_exists(path) && standby_signal_read(place.data) == STANDBY_SIGNAL_HELD);
    ck_assert_int_eq(standby_signal_move_aside(place.data, NULL), ERR_OK);
    ck_assert_int_eq(standby_signal_write(place.data, STANDBY_SIGNAL_ABSENT, NULL), ERR_OK);
    ck_assert_int_eq(standby_signal_read(place.data), STANDBY_SIGNAL_ABSENT);
}
END_TEST

/* A base backup's pg_control is that of the primary it was taken of. */
START_TEST(test_copy_was_no_primary)
{
    struct scan_result found = { .control_known = true, .control.state = CONTROL_IN_PRODUCTION };
    make_cluster(place.data);
    datadir_inspect(&place, &found.dir);
    ck_assert(last_run(&found).was_primary);
    put(place.data, "backup_label", "START WAL LOCATION: 0/2000028\n");
    put(place.data, "standby.signal", "");
    datadir_inspect(&place, &found.dir);
    ck_assert(!last_run(&found).was_primary);
}
END_TEST

static const struct {
    const char *files[3], *auto_conf;
    bool untouched;
} restores[] = {
    { { "recovery.signal" }, "", true },
    { { "recovery.signal", "standby.signal" }, "" },
    { { "recovery.signal", "standby.signal" }, "recovery_target_lsn = '0/1'\n", true },
    { { "backup_label" }, "", true },
    { { "standby.signal" }, " Recovery_Target_Time='2026-01-01'", true },
    { { "standby.signal", "backup_label" },
      "recovery_target = ''\nrecovery_target_timeline = 'latest'\n#recovery_target_lsn = '0/1'\n" },
    { { NULL }, "recovery_target_name = 'long ago'\n" },
};

START_TEST(test_restored_by_hand)
{
    struct datadir dir;
    make_cluster(place.data);
    for (const char *const *name = restores[_i].files; *name != NULL; name++)
        put(place.data, *name, "");
    put(place.data, "postgresql.auto.conf", restores[_i].auto_conf);
    datadir_inspect(&place, &dir);
    ck_assert_int_eq(dir.dir, restores[_i].untouched ? DATA_DIR_BROKEN : DATA_DIR_VALID);
    ck_assert_int_eq(manual_restore_check(&place, NULL) != ERR_OK, restores[_i].untouched);
    ck_assert_int_eq(manual_restore_reset_to_standby(place.data, NULL), ERR_OK);
    datadir_inspect(&place, &dir);
    ck_assert(dir.dir == DATA_DIR_VALID && dir.signal == STANDBY_SIGNAL_EMPTY);
}
END_TEST

/* Only the recovery of bootstrap.method is resumed. */
START_TEST(test_restoring)
{
    struct datadir dir;
    make_cluster(place.data);
    put(place.data, "recovery.signal", "");
    datadir_inspect(&place, &dir);
    ck_assert(!dir.restoring);
    put(place.state_dir, "post_bootstrap", "");
    datadir_inspect(&place, &dir);
    ck_assert(dir.restoring);
}
END_TEST

/* A postmaster that somebody else started holds no lock of ours; the number alone says nothing. */
START_TEST(test_used_by_others)
{
    char pid[32];
    struct err err = { .code = ERR_OK };
    make_cluster(place.data);
    ck_assert_int_eq(datadir_check_unused(&place, &err), ERR_OK);
    snprintf(pid, sizeof(pid), "%d\n", (int)getpid());
    put(place.data, "postmaster.pid", pid);
    ck_assert_int_eq(datadir_check_unused(&place, &err), ERR_OK);
    ck_assert_int_eq(chdir(place.data), 0);
    ck_assert_int_eq(datadir_check_unused(&place, &err), ERR_CONFLICT);
    ck_assert_ptr_nonnull(strstr(err.text, "stop it"));
    ck_assert_int_eq(chdir("/"), 0);
}
END_TEST

/* What was a plain directory at the start must not be renamed once it is a mount point. */
START_TEST(test_mount_point)
{
    struct datadir dir;
    snprintf(place.data, sizeof(place.data), "/proc");
    datadir_inspect(&place, &dir);
    ck_assert_int_eq(dir.dir, DATA_DIR_BROKEN);
}
END_TEST

/* A link whose target is missing may be a volume that is not mounted. */
START_TEST(test_link)
{
    char real[LIMIT_PATH];
    ck_assert_int_eq(symlink(path_join(real, folder, "real"), place.data), 0);
    place.fixed = true;
    ck_assert_int_eq(look(), DATA_DIR_BROKEN);
    make_cluster(real);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
}
END_TEST

/* initdb into <data>.new, the word that it is complete, the rename. */
START_TEST(test_fresh)
{
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY);
    make_cluster(place.staging_data);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY); /* killed in the middle: not complete */
    ck_assert_int_eq(staging_install(&place, NULL), ERR_NOT_FOUND);
    ck_assert_int_eq(staging_mark_complete(&place, "initdb", NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_STAGED);
    ck_assert_int_eq(mkdir(place.data, 0700), 0);
    ck_assert_int_eq(staging_install(&place, NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
    ck_assert(!file_exists(place.staging));
    ck_assert_int_eq(staging_install(&place, NULL), ERR_OK); /* idempotent */
}
END_TEST

/* "A `<data>.new` that carries our mark is ours to delete", and no other. */
START_TEST(test_not_ours)
{
    struct err err = { .code = ERR_OK };
    ck_assert_int_eq(mkdir(place.staging, 0700), 0);
    put(place.staging, "letter", "of a person");
    ck_assert_int_eq(staging_prepare(&place, &err), ERR_REFUSED);
    ck_assert_int_eq(staging_remove(&place, &err), ERR_REFUSED);
    make_cluster(place.data);
    ck_assert_int_eq(staging_remove_data_dir(&place, &err), ERR_REFUSED);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
}
END_TEST

/* A clone is never renamed over data. */
START_TEST(test_adopt_over_data)
{
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    make_cluster(place.staging_data);
    ck_assert_int_eq(staging_mark_complete(&place, "clone", NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY); /* only an initdb waits to be chosen */
    make_cluster(place.data);
    ck_assert_int_eq(staging_install(&place, NULL), ERR_REFUSED);
    ck_assert(file_exists(place.staging_data));
}
END_TEST

/* Data that is told to go goes as a whole, also when that was cut short before. */
START_TEST(test_remove_data)
{
    char removed[LIMIT_PATH];
    make_cluster(place.data);
    ck_assert_int_eq(staging_prepare(&place, NULL), ERR_OK);
    ck_assert_int_eq(dir_rename(place.data, path_join(removed, place.staging, "removed"), NULL),
                     ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY); /* the crash */
    ck_assert_int_eq(staging_remove_data_dir(&place, NULL), ERR_OK);
    ck_assert(!file_exists(place.staging));
    make_cluster(place.data);
    ck_assert_int_eq(staging_remove_data_dir(&place, NULL), ERR_OK);
    ck_assert(!file_exists(place.data));
    ck_assert(!file_exists(place.staging));
}
END_TEST

/* Timelines are compared by content: the file is read, and timeline 1 has none. */
START_TEST(test_history)
{
    struct timeline timeline;
    struct err err = { .code = ERR_OK };
    make_cluster(place.data);
    ck_assert_int_eq(datadir_history(&place, 1, &timeline, &err), ERR_OK);
    ck_assert_uint_eq(timeline.n, 0);
    ck_assert_int_eq(datadir_history(&place, 17, &timeline, &err), ERR_NOT_FOUND);
    put(place.data, "pg_wal/00000011.history", "1\t0/3000000\tno recovery target specified\n");
    ck_assert_int_eq(datadir_history(&place, 17, &timeline, &err), ERR_OK);
    ck_assert_uint_eq(timeline.tli, 17);
    ck_assert_uint_eq(timeline.entries[0].switch_at, 0x3000000);
    put(place.data, "pg_wal/00000011.history", "what\n");
    ck_assert_int_eq(datadir_history(&place, 17, &timeline, &err), ERR_PROTOCOL);
}
END_TEST

static bool conf_differs(const struct pg_paths *where, const struct conf_files *files)
{
    struct conf_survey *survey = conf_survey_new(where, files, CONF_RUNNING);
    bool differs = survey->differs || conf_auxiliary_files_differ(where, files);
    conf_survey_free(survey);
    return differs;
}

static bool starts_without_workers(const struct conf_files *files, enum conf_signal signal)
{
    char path[LIMIT_PATH];
    struct text text = text_new(LIMIT_FILE);
    const struct conf_write write = {
        .paths = &place, .files = files, .signal = signal, .starting = true
    };
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert_int_eq(file_read(path_join(path, place.data, "postgresql.auto.conf"), &text, NULL),
                     ERR_OK);
    bool held = strstr(text_str(&text), "max_logical_replication_workers") != NULL;
    text_done(&text);
    return held;
}

/* An interrupted bootstrap starts as a standby, and is then promoted. */
START_TEST(subscriptions_are_held_until_the_member_follows)
{
    char conf[] = CONF_FILE_HEADER "\n";
    struct conf_files files = { .conf = conf };
    make_cluster(place.data);
    put(place.data, "postgresql.conf", "");
    put(place.data, "postgresql.auto.conf", "");
    ck_assert_int_eq(held_subscriptions_begin(&place, NULL), ERR_OK);
    ck_assert(starts_without_workers(&files, CONF_SIGNAL_HELD));
    ck_assert(starts_without_workers(&files, CONF_SIGNAL_STANDBY));
    files.follows = true;
    ck_assert(!starts_without_workers(&files, CONF_SIGNAL_STANDBY));
}
END_TEST

/* The original is kept and included; what would win over us is taken out; 0700 before a start. */
START_TEST(test_conf_write)
{
    char conf[] = CONF_FILE_HEADER "\n";
    const struct conf_files files = { .conf = conf };
    struct conf_write write = {
        .paths = &place, .files = &files, .signal = CONF_SIGNAL_STANDBY, .starting = true
    };
    struct text text = text_new(LIMIT_FILE);
    char path[LIMIT_PATH];
    struct stat st;
    make_cluster(place.data);
    ck_assert_int_eq(chmod(place.data, 02770), 0);
    put(place.data, "postgresql.conf", "port = 1\n");
    put(place.data, "postgresql.auto.conf",
        "work_mem = '1MB'\nprimary_conninfo = 'x'\nsynchronous_standby_names = ''\n"
        "restore_command = 'x'\n");
    put(place.data, "recovery.signal", "");
    write.signal = CONF_SIGNAL_RECOVERY;
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(file_exists(path_join(path, place.data, "recovery.signal")));
    ck_assert_int_eq(file_read(path_join(path, place.data, "postgresql.auto.conf"), &text, NULL),
                     ERR_OK);
    ck_assert_str_eq(text_str(&text), "work_mem = '1MB'\nrestore_command = 'x'\n");
    text_clear(&text);
    write.signal = CONF_SIGNAL_STANDBY;
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!conf_differs(&place, &files));
    ck_assert_int_eq(stat(place.data, &st), 0);
    ck_assert_uint_eq(st.st_mode & 0777, 0700);
    ck_assert_int_eq(chmod(place.data, 0750), 0);
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert_int_eq(stat(path_join(path, place.data, "postgresql.conf"), &st), 0);
    ck_assert_uint_eq(st.st_mode & 0777, 0640);
    ck_assert_int_eq(file_read(path_join(path, place.data, "postgresql.base.conf"), &text, NULL),
                     ERR_OK);
    ck_assert_str_eq(text_str(&text), "port = 1\n");
    text_clear(&text);
    ck_assert_int_eq(file_read(path_join(path, place.data, "postgresql.auto.conf"), &text, NULL),
                     ERR_OK);
    ck_assert_str_eq(text_str(&text), "work_mem = '1MB'\n");
    ck_assert(file_exists(path_join(path, place.data, "standby.signal")));
    write.signal = CONF_SIGNAL_NONE;
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!file_exists(path_join(path, place.data, "standby.signal")));
    put(place.data, "postgresql.conf", "edited\n");
    ck_assert(conf_differs(&place, &files));
    text_done(&text);
}
END_TEST

/* What a killed node leaves: the number of its postmaster may be any process's by now. A socket's lock that
 * names another PGDATA is another server's. */
START_TEST(test_leftovers)
{
    char conf[] = CONF_FILE_HEADER "\n";
    const struct conf_files files = { .conf = conf };
    struct conf_write write = {
        .paths = &place, .files = &files, .signal = CONF_SIGNAL_NONE, .starting = true
    };
    char words[3 * LIMIT_PATH];
    char pid[LIMIT_PATH];
    char lock[LIMIT_PATH];
    make_cluster(place.data);
    path_join(pid, place.data, "postmaster.pid");
    path_join(lock, folder, ".s.PGSQL.5432.lock");
    snprintf(words, sizeof(words), "47\n%s\n1700000000\n5432\n%s\n", place.data, folder);
    put(place.data, "postmaster.pid", words);
    put(folder, ".s.PGSQL.5432.lock", words);
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(file_exists(pid) && file_exists(lock)); /* somebody may run */
    write.exclusive = true;
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!file_exists(pid) && !file_exists(lock));
    put(place.data, "postmaster.pid", words);
    put(folder, ".s.PGSQL.5432.lock", "47\n/somebody/elses\n");
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!file_exists(pid) && file_exists(lock));
    put(place.data, "postmaster.pid", "47\n"); /* cut short */
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!file_exists(pid));
}
END_TEST

START_TEST(socket_locks_are_found_without_a_pid_file)
{
    char conf[3 * LIMIT_PATH], words[2 * LIMIT_PATH], foreign[LIMIT_PATH], own[LIMIT_PATH];
    const struct conf_files files = { .conf = conf };
    struct conf_write write = { .paths = &place, .files = &files, .starting = true };
    make_cluster(place.data);
    snprintf(conf, sizeof(conf),
             CONF_FILE_HEADER "\nport = '5433'\nunix_socket_directories = '%s, \"%s\"'\n",
             place.data, folder);
    snprintf(words, sizeof(words), "47\n%s/.\n", place.data);
    put(place.data, ".s.PGSQL.5433.lock", "47\n/somebody/elses\n");
    put(folder, ".s.PGSQL.5433.lock", words);
    path_join(foreign, place.data, ".s.PGSQL.5433.lock");
    path_join(own, folder, ".s.PGSQL.5433.lock");
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(file_exists(foreign) && file_exists(own));
    write.exclusive = true;
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(file_exists(foreign) && !file_exists(own));
    put(folder, ".s.PGSQL.5433.lock", "");
    ck_assert_int_eq(conf_write(&write, NULL), ERR_OK);
    ck_assert(!file_exists(own));
}
END_TEST

/* Ceilings are errors with a name; a missing file is not a broken one. */
START_TEST(test_files)
{
    struct err err = { .code = ERR_OK };
    struct text text = text_new(4);
    char path[LIMIT_PATH];
    ck_assert_int_eq(file_read(path_join(path, folder, "none"), &text, &err), ERR_NOT_FOUND);
    put(folder, "long", "too long");
    ck_assert_int_eq(file_read(path_join(path, folder, "long"), &text, &err), ERR_LIMIT);
    ck_assert_uint_eq(text.len, 0);
    ck_assert_int_eq(file_remove(path, &err), ERR_OK);
    ck_assert_int_eq(file_remove(path, &err), ERR_OK);
    ck_assert_int_eq(file_replace("/nowhere/at/all", "x", 1, 0600, &err), ERR_SYSTEM);
    ck_assert_int_eq(dir_sync_filesystem(folder, &err), ERR_OK);
    ck_assert_int_eq(dir_sync_filesystem("/nowhere/at/all", &err), ERR_SYSTEM);
    text_done(&text);
}
END_TEST

static void put_segment(const char *name, lsn_t position)
{
    char path[LIMIT_PATH];
    const uint64_t page[] = { 0x10000D116, position };
    path_join(path, place.data, name);
    ck_assert_int_eq(file_replace(path, (const char *)page, sizeof(page), 0600, NULL), ERR_OK);
    ck_assert_int_eq(truncate(path, 16 << 20), 0);
}

/* A standby that starts needs each segment from its checkpoint on, of the timeline that its end is on. */
START_TEST(test_wal_end)
{
    const struct controldata control = { .segment_size = 16 << 20,
                                         .checkpoint = 0xFE000028,
                                         .redo = 0xFE000028,
                                         .checkpoint_tli = 1,
                                         .minimum_recovery_end = 0x104000000,
                                         .minimum_recovery_tli = 2 };
    struct wal_end end;
    make_cluster(place.data);
    ck_assert_int_eq(datadir_wal_end(&place, &control, &end, NULL), ERR_NOT_FOUND);
    put(place.data, "pg_wal/00000002.history", "1\t0/FF000100\tno recovery target specified\n");
    ck_assert_int_eq(datadir_wal_end(&place, &control, &end, NULL), ERR_OK);
    ck_assert_uint_eq(end.position, 0xFE000000);
    put_segment("pg_wal/0000000100000000000000FE", 0xFE000000);
    put_segment("pg_wal/0000000100000000000000FF", 0xFF000000); /* of before the fork only */
    put_segment("pg_wal/000000020000000100000000", 0x100000000);
    put_segment("pg_wal/000000020000000100000001", 0xFD000000); /* an old one, to be used again */
    put_segment("pg_wal/000000020000000100000002", 0x102000000);
    ck_assert_int_eq(datadir_wal_end(&place, &control, &end, NULL), ERR_OK);
    ck_assert_uint_eq(end.position, 0xFF000000);
    put_segment("pg_wal/0000000200000000000000FF", 0xFF000000);
    ck_assert_int_eq(datadir_wal_end(&place, &control, &end, NULL), ERR_OK);
    ck_assert_uint_eq(end.position, 0x101000000);
}
END_TEST

START_TEST(the_retry_interval_is_overridden_only_while_the_archive_is_read)
{
    static const char own[] = "wal_retrieve_retry_interval = '1ms'\n";
    char conf[] = "wal_retrieve_retry_interval = '5min'\n";
    struct conf_files files = { .conf = conf, .reads_to_end = true };
    make_cluster(place.data);
    put(place.data, "postgresql.auto.conf", own);
    struct conf_survey *survey = conf_survey_new(&place, &files, CONF_RUNNING);
    ck_assert(survey->auto_differs && text_starts_with(text_str(&survey->auto_conf), own));
    ck_assert_ptr_nonnull(strstr(text_str(&survey->auto_conf), "'5min'"));
    put(place.data, "postgresql.auto.conf", text_str(&survey->auto_conf));
    conf_survey_free(survey);
    survey = conf_survey_new(&place, &files, CONF_RUNNING);
    ck_assert(!survey->auto_differs);
    conf_survey_free(survey);
    files.reads_to_end = false;
    survey = conf_survey_new(&place, &files, CONF_RUNNING);
    ck_assert_str_eq(text_str(&survey->auto_conf), own);
    conf_survey_free(survey);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("datadir");
    TCase *tcase = tcase_create("a folder of its own");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_kinds);
    tcase_add_test(tcase, test_link);
    tcase_add_test(tcase, test_links);
    tcase_add_test(tcase, test_tablespaces_of_a_clone);
    tcase_add_test(tcase, test_tablespaces_are_adopted);
    tcase_add_test(tcase, test_links_of_a_command);
    tcase_add_test(tcase, test_interrupted_recovery_keeps_the_signal);
    tcase_add_test(tcase, test_copy_was_no_primary);
    tcase_add_test(tcase, test_restoring);
    tcase_add_loop_test(tcase, test_restored_by_hand, 0, sizeof(restores) / sizeof(restores[0]));
    tcase_add_test(tcase, test_used_by_others);
    tcase_add_test(tcase, test_mount_point);
    tcase_add_test(tcase, test_fresh);
    tcase_add_test(tcase, test_not_ours);
    tcase_add_test(tcase, test_adopt_over_data);
    tcase_add_test(tcase, test_remove_data);
    tcase_add_test(tcase, test_history);
    tcase_add_test(tcase, test_conf_write);
    tcase_add_test(tcase, subscriptions_are_held_until_the_member_follows);
    tcase_add_test(tcase, test_leftovers);
    tcase_add_test(tcase, socket_locks_are_found_without_a_pid_file);
    tcase_add_test(tcase, test_files);
    tcase_add_test(tcase, test_wal_end);
    tcase_add_test(tcase, the_retry_interval_is_overridden_only_while_the_archive_is_read);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
