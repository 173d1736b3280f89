#include "sidecar/postgres/slots/slot_files.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/postgres/storage/tree.h"

/* Offsets in PostgreSQL's ReplicationSlotOnDisk. The fields up to confirmed_flush have the same
 * offsets in all versions. */
enum { AT_CHECKSUM = 4, AT_VERSION = 8, AT_LENGTH = 12, HEADER = 16, MAGIC = 0x1051CA1 };
enum { AT_PERSISTENCY = HEADER + 68, AT_RESTART_LSN = HEADER + 80 };
enum { V5_SIZE = 200, V5_AT_PLUGIN = HEADER + 113, V5_AT_SYNCED = V5_AT_PLUGIN + 64 };

void slot_files_done(struct slot_files *files)
{
    free(files->item);
    *files = (struct slot_files){ .n = 0 };
}

static uint32_t read_uint32(const struct slot_file *file, size_t offset)
{
    uint32_t value;
    memcpy(&value, file->bytes + offset, sizeof(value));
    return value;
}

/* Computes the state file's CRC-32C, as PostgreSQL does. */
static uint32_t checksum_of(const struct slot_file *file)
{
    uint32_t crc = UINT32_MAX;
    for (size_t i = AT_VERSION; i < file->len; i++) {
        crc ^= file->bytes[i];
        for (int bit = 0; bit < 8; bit++)
            crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82F63B78u : 0);
    }
    return ~crc;
}

bool slot_file_is_intact(const struct slot_file *file)
{
    return file->len > HEADER && read_uint32(file, 0) == MAGIC &&
           read_uint32(file, AT_LENGTH) == file->len - HEADER &&
           read_uint32(file, AT_CHECKSUM) == checksum_of(file);
}

lsn_t slot_file_restart_lsn(const struct slot_file *file)
{
    lsn_t lsn;
    memcpy(&lsn, file->bytes + AT_RESTART_LSN, sizeof(lsn));
    return lsn;
}

lsn_t slot_files_oldest_lsn(const char *data_dir, const char *except)
{
    char slots[LIMIT_PATH], slot[LIMIT_PATH], path[LIMIT_PATH];
    const uint32_t persistent = 0;
    lsn_t oldest = UINT64_MAX, lsn;
    auto_dir struct dir dir = { 0 };
    if (dir_list(path_join(slots, data_dir, "pg_replslot"), &dir, NULL) != ERR_OK)
        return oldest;
    for (const char *name; (name = dir_next(&dir)) != NULL;) {
        auto_text struct text state = text_new(LIMIT_SLOT_STATE);
        path_join(path, path_join(slot, slots, name), "state");
        if (text_equal(name, except))
            continue;
        if (file_read(path, &state, NULL) != ERR_OK || state.len < AT_RESTART_LSN + sizeof(lsn) ||
            memcmp(state.data + AT_PERSISTENCY, &persistent, sizeof(persistent)) != 0)
            return 0;
        memcpy(&lsn, state.data + AT_RESTART_LSN, sizeof(lsn));
        if (lsn != LSN_NONE && lsn < oldest)
            oldest = lsn;
    }
    return oldest;
}

bool slot_file_clear_synced(struct slot_file *file, const char *plugin)
{
    if (file->len != V5_SIZE || read_uint32(file, AT_VERSION) != 5 ||
        strncmp((const char *)file->bytes + V5_AT_PLUGIN, plugin, LIMIT_NAME) != 0)
        return false;
    file->bytes[V5_AT_SYNCED] = 0;
    uint32_t checksum = checksum_of(file);
    memcpy(file->bytes + AT_CHECKSUM, &checksum, sizeof(checksum));
    return true;
}

/* Replaces or removes pg_replslot/<name> via <name>.tmp, which the server deletes at startup. */
static enum err_code write_slot_dir(const char *data_dir, const struct slot_file *file,
                                    struct err *err)
{
    char path[LIMIT_PATH + 128], temporary[LIMIT_PATH + 160], state[LIMIT_PATH + 192];
    snprintf(path, sizeof(path), "%s/pg_replslot/%s", data_dir, file->name);
    snprintf(temporary, sizeof(temporary), "%s.tmp", path);
    snprintf(state, sizeof(state), "%s/state", temporary);
    enum err_code code = dir_remove(temporary, err);
    if (code == ERR_OK && file_exists(path))
        code = dir_rename(path, temporary, err);
    if (code == ERR_OK)
        code = dir_remove(temporary, err);
    if (code != ERR_OK || file->len == 0)
        return code;
    code = dir_make(temporary, MODE_OF_PGDATA, err);
    if (code == ERR_OK)
        code = file_replace(state, (const char *)file->bytes, file->len, MODE_OF_PGDATA, err);
    return code == ERR_OK ? dir_rename(temporary, path, err) : code;
}

static const char *staged_snapshot_path(char buffer[LIMIT_PATH], const char *state_dir,
                                        const char *slot)
{
    char name[LIMIT_NAME + 16];
    snprintf(name, sizeof(name), "slot-%s.snap", slot);
    return path_join(buffer, state_dir, name);
}

enum err_code slot_snapshot_stage(const char *state_dir, const char *slot,
                                  const unsigned char *bytes, size_t len, struct err *err)
{
    char path[LIMIT_PATH];
    return file_replace(staged_snapshot_path(path, state_dir, slot), (const char *)bytes, len, 0600,
                        err);
}

static enum err_code install_snapshot(const char *data_dir, const char *state_dir,
                                      const struct slot_file *file, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text snapshot = text_new(LIMIT_SLOT_SNAPSHOT);
    enum err_code code =
        file_read(staged_snapshot_path(path, state_dir, file->name), &snapshot, err);
    if (code == ERR_OK)
        code = slot_snapshot_write(data_dir, slot_file_restart_lsn(file),
                                   (const unsigned char *)snapshot.data, snapshot.len, err);
    return code == ERR_OK ? file_remove(path, err) : code;
}

enum err_code slot_files_write(const char *data_dir, const char *state_dir,
                               const struct slot_files *files, struct err *err)
{
    enum err_code code = ERR_OK;
    for (size_t i = 0; code == ERR_OK && i < files->n; i++) {
        if (files->item[i].has_snapshot)
            code = install_snapshot(data_dir, state_dir, &files->item[i], err);
        if (code == ERR_OK)
            code = write_slot_dir(data_dir, &files->item[i], err);
    }
    return code;
}

enum err_code slot_snapshot_write(const char *data_dir, lsn_t lsn, const unsigned char *bytes,
                                  size_t len, struct err *err)
{
    char path[LIMIT_PATH + 64];
    snprintf(path, sizeof(path), "%s/pg_logical/snapshots/%X-%X.snap", data_dir,
             (unsigned)(lsn >> 32), (unsigned)lsn);
    return file_exists(path) ? ERR_OK
                             : file_replace(path, (const char *)bytes, len, MODE_OF_PGDATA, err);
}
