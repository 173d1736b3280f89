#include "sidecar/postgres/stall/disk_check.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"

enum { VOLUME_WAL, VOLUME_DATA, VOLUME_STATE, VOLUME_MAX };

struct test_write {
    char directory[LIMIT_PATH];
    bool passed;
};

/* On a file system without unnamed files, such as NFS, the directory is synchronized instead. */
static void write_and_sync(void *value)
{
    struct test_write *job = value;
    auto_close int file = open(job->directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (file >= 0) {
        job->passed = write(file, "", 1) == 1 && fdatasync(file) == 0;
        return;
    }
    auto_close int directory = open(job->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    job->passed = directory >= 0 && fsync(directory) == 0;
}

void disk_check_end(struct disk_check *check)
{
    check->write = detached_free(check->write);
    check->since = (struct mono){ 0 };
}

static void on_written(void *arg, const void *value);

static void begin_write(struct disk_check *check)
{
    const struct pg_paths *paths = check->paths;
    struct test_write job = { .passed = false };
    if (check->volume == VOLUME_WAL)
        path_join(job.directory, paths->data, "pg_wal");
    else
        (void)text_copy(job.directory, sizeof(job.directory),
                        check->volume == VOLUME_DATA ? paths->data : paths->state_dir);
    check->write =
        detached_start(check->loop, write_and_sync, &job, sizeof(job), on_written, check);
    mono_track_since(&check->since, check->write != NULL, loop_now(check->loop));
}

static void on_written(void *arg, const void *value)
{
    struct disk_check *check = arg;
    bool passed = ((const struct test_write *)value)->passed;
    disk_check_end(check);
    if (passed && ++check->volume < VOLUME_MAX)
        begin_write(check);
    else
        check->done(check->arg, passed);
}

void disk_check_begin(struct disk_check *check)
{
    check->volume = VOLUME_WAL;
    begin_write(check);
}
