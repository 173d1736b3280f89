#pragma once
/* WAL files that are not archived yet: those marked .ready in pg_wal, and those in the spool,
 * <data>.unarchived. A standby deletes .ready files at a restartpoint, and a rewind or clone
 * replaces pg_wal, so a former primary saves them in the spool. All functions except those that
 * build a name or shell text block: thread pool only. */
#include "base/text.h"
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/paths.h"

/* The spool's directory name. It is safe to substitute for %p without quoting. */
const char *spool_name(const struct pg_paths *paths, char ret_name[LIMIT_PATH]);
const char *spool_path(char buffer[LIMIT_PATH], const struct pg_paths *paths);
/* Appends the path of a spooled file, for %p, to `path`. Appends the shell commands that must run
 * before it is used to `script`. */
void spool_shell_path(const struct pg_paths *paths, const char *name, struct text *script,
                      struct text *path);
/* Appends archive_command or restore_command with its placeholders substituted, as a subshell
 * command for a script that runs in PGDATA. */
void archive_shell_command(const char *command, const char *path, const char *name,
                           struct text *to);

struct spool_query {
    uint64_t segment_size;
    uint32_t tli;             /* the timeline whose oldest unarchived segment is wanted */
    char after[WAL_NAME_MAX]; /* the scan returns the spooled file that follows this name */
};

struct spool_scan {
    bool readable; /* archive_status and the spool could be read */
    unsigned ready, spooled;
    char oldest_ready[WAL_NAME_MAX];
    int64_t oldest_ready_age_s;
    uint64_t oldest_ready_segment; /* UINT64_MAX: none */
    bool history_ready;
    /* The first spooled file that sorts after `after`, wrapping around. */
    char next_spooled[WAL_NAME_MAX];
    /* Oldest ready or spooled segment of `tli`; UINT64_MAX: none. */
    uint64_t oldest_of_timeline;
};

void spool_scan(const struct pg_paths *paths, const struct spool_query *query,
                struct spool_scan *ret_scan);
/* The newest segment that is marked .ready or .done; "" if there is none. */
void wal_newest_complete_segment(const struct pg_paths *paths, char ret_name[WAL_NAME_MAX]);
/* The last segment of its timeline before `newest` that has neither mark, as after a crash at its end;
 * "" if there is none, and `newest` if that is unknown. */
void wal_newest_missed_segment(const struct pg_paths *paths, const char *newest,
                               char ret_name[WAL_NAME_MAX]);

/* Saves a .ready file of the directory `wal` in the spool and marks it .done. When space is short,
 * a segment whose name sorts before `redo` is moved instead of copied. NULL `name`: all .ready
 * files. `keeps_slots`: no rewind or clone follows, so the slots still need their WAL. */
#define SPOOL_MOVE_ANY "G" /* a `redo` that lets spool_save move any segment */
enum err_code spool_save(const struct pg_paths *paths, const char *wal, const char *name,
                         const char *redo, bool keeps_slots, struct err *err);
enum err_code spool_remove(const struct pg_paths *paths, const char *name, struct err *err);

/* Marks a .ready file as .done, or all .ready files if `name` is NULL. */
enum err_code wal_mark_done(const char *wal, const char *name, struct err *err);
enum err_code wal_mark_ready(const char *wal, const char *name, struct err *err);
bool wal_is_ready(const char *wal, const char *name);
/* Is the file marked .ready or .done? */
bool wal_is_marked(const char *wal, const char *name);
void wal_mark_unmarked_done(const char *wal, const char *name);
/* On a standby: marks the segments before `end` that have no status as .done. pg_basebackup and
 * pg_rewind leave such segments, and after a promotion PostgreSQL would archive them a second
 * time. */
void wal_mark_received_done(const char *wal, uint64_t segment_size, uint64_t end);
/* On a primary: marks these complete segments as .ready if they have no status. A crash can leave such
 * a segment, and PostgreSQL marks it only when a checkpoint wants to remove it. */
enum err_code wal_mark_missed_ready(const char *wal, uint64_t segment_size,
                                    struct wal_range complete, struct err *err);
