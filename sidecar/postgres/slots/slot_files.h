#pragma once
/* Files of logical slots that a standby copies from the primary. Writing them may block. */
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "cluster/lsn.h"

/* The content of a slot's file pg_replslot/<name>/state. */
struct slot_file {
    char name[LIMIT_NAME];
    size_t len; /* 0: the slot is to be removed */
    unsigned char bytes[LIMIT_SLOT_STATE];
    bool has_snapshot; /* the decoding snapshot at its restart_lsn is staged */
};

/* Owns its array. A zero-initialized struct is an empty list. */
struct slot_files {
    size_t n, capacity;
    struct slot_file *item;
};

void slot_files_done(struct slot_files *files);

/* Checks magic, length and checksum. A damaged state file would keep the server from starting. */
bool slot_file_is_intact(const struct slot_file *file);
lsn_t slot_file_restart_lsn(const struct slot_file *file);
/* The lowest saved restart_lsn of the slots other than `except`; UINT64_MAX if there is none. It is
 * 0 while a slot is temporary or unreadable, as during its synchronization. Blocks. */
lsn_t slot_files_oldest_lsn(const char *data_dir, const char *except);
/* Clears the `synced` flag: a promoted standby's slots keep it, and a standby cannot advance such a
 * slot. Returns false and changes nothing if the format is not that of PostgreSQL 17 to 19. */
bool slot_file_clear_synced(struct slot_file *file, const char *plugin);

/* Installs or removes the slots; the server must be stopped. Each is old, new or absent after a
 * crash. */
enum err_code slot_files_write(const char *data_dir, const char *state_dir,
                               const struct slot_files *files, struct err *err);
/* Saves a slot's decoding snapshot in the state directory for slot_files_write(). In the data
 * directory, a restartpoint would remove it before the server has loaded the slot. */
enum err_code slot_snapshot_stage(const char *state_dir, const char *slot,
                                  const unsigned char *bytes, size_t len, struct err *err);
/* Writes the decoding snapshot for `lsn`, unless the server already has one. */
enum err_code slot_snapshot_write(const char *data_dir, lsn_t lsn, const unsigned char *bytes,
                                  size_t len, struct err *err);
