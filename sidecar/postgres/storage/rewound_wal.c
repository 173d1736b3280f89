#include "sidecar/postgres/storage/rewound_wal.h"

#include <errno.h>
#include <fcntl.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { SEGMENT_HEADER = 40 }; /* pg_waldump reads it from any file in pg_wal */

struct segment {
    char path[LIMIT_PATH], done[LIMIT_PATH];
};

static struct segment fork_segment(const struct pg_paths *paths, const struct rewound_wal *rewound,
                                   uint32_t tli)
{
    uint64_t size = rewound->segment_size;
    struct segment segment;
    char name[WAL_NAME_MAX], wal[LIMIT_PATH];
    wal_file_name((struct wal_file){ tli, rewound->fork.switch_at / size }, size, name);
    auto_text struct text done = text_newf(LIMIT_PATH, "archive_status/%s.done", name);
    path_join(segment.path, path_join(wal, paths->data, "pg_wal"), name);
    path_join(segment.done, wal, text_str(&done));
    return segment;
}

/* The newest history file may only reserve a number. */
enum err_code rewound_wal_read_source_history(const struct pg_paths *paths,
                                              struct timeline_entry fork,
                                              struct timeline *ret_history, struct err *err)
{
    uint32_t newest;
    enum err_code code = timelines_newest(paths->data, &newest, err);
    if (code != ERR_OK)
        return code;
    for (uint32_t tli = newest; tli > fork.tli; tli--)
        if (datadir_history(paths, tli, ret_history, NULL) == ERR_OK &&
            timeline_span_of(ret_history, fork.tli).end >= fork.switch_at)
            return ERR_OK;
    *ret_history = (struct timeline){ .tli = fork.tli };
    return ERR_OK;
}

/* Recovery tries this file before any of the old timeline. It is what a stream that broke at the
 * fork would have left, so recovery waits there for the rest. Under the name of an even later timeline,
 * it would make recovery refuse to stream. */
static enum err_code ensure_stand_in(const struct pg_paths *paths,
                                     const struct rewound_wal *rewound, struct err *err)
{
    static const struct timespec epoch[2];
    struct timeline source;
    uint64_t size = rewound->segment_size, offset = rewound->fork.switch_at % size;
    lsn_t fork = rewound->fork.switch_at, end = fork - offset + size;
    enum err_code listed = rewound_wal_read_source_history(paths, rewound->fork, &source, err);
    if (listed != ERR_OK || timeline_span_of(&source, rewound->fork.tli).end != fork)
        return listed;
    const struct segment own =
        fork_segment(paths, rewound, datadir_segment_timeline(&rewound->history, end));
    const struct segment next =
        fork_segment(paths, rewound, datadir_segment_timeline(&source, fork + 1));
    const struct segment last =
        fork_segment(paths, rewound, datadir_segment_timeline(&source, end));
    if (!file_exists(own.path) || file_exists(next.path) || file_exists(last.path))
        return ERR_OK;
    enum err_code code = file_replace_unsynced(next.done, "", 0, MODE_OF_PGDATA, err);
    if (code == ERR_OK)
        code = file_copy(own.path, next.path, err);
    if (code == ERR_OK)
        code = wal_zero_from(next.path, offset != 0 ? offset : SEGMENT_HEADER, size, err);
    if (code == ERR_OK && utimensat(AT_FDCWD, next.path, epoch, 0) != 0)
        return err_errno(err, errno, "could not set the time of %s", next.path);
    return code;
}

enum err_code rewound_wal_erase(const struct pg_paths *paths, const struct rewound_wal *rewound,
                                struct err *err)
{
    const struct timeline_entry fork = rewound->fork;
    const struct segment old = fork_segment(paths, rewound, fork.tli);
    /* Otherwise this member left the timeline at the fork, and the rest of it is the source's. */
    bool continued = timeline_span_of(&rewound->history, fork.tli).end > fork.switch_at;
    enum err_code code = ensure_stand_in(paths, rewound, err);
    if (code != ERR_OK || !continued || !file_exists(old.path))
        return code;
    /* The archive may have the whole file, and would reject this one. */
    if (fork.switch_at % rewound->segment_size != 0)
        (void)file_replace_unsynced(old.done, "", 0, MODE_OF_PGDATA, NULL);
    return wal_trim(paths, fork.tli, rewound->segment_size, fork.switch_at, err);
}
