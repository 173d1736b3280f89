#include "postgres/twophase.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/dir.h"
#include "base/file.h"
#include "base/limits.h"

enum { NAME_DIGITS = 16 };

static const char *next_state_file(struct dir *dir)
{
    for (const char *name; (name = dir_next(dir)) != NULL;)
        if (strlen(name) == NAME_DIGITS && strspn(name, "0123456789ABCDEF") == NAME_DIGITS)
            return name;
    return NULL;
}

/* If the directory is unreadable, the removal reports that. */
static bool may_have_state_files(const char *data)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    return dir_list_if_exists(path_join(path, data, "pg_twophase"), &dir, NULL) != ERR_OK ||
           next_state_file(&dir) != NULL;
}

bool twophase_find_start(const char *data, struct twophase_start *ret_start)
{
    char path[LIMIT_PATH], redo[LSN_TEXT_MAX], checkpoint[LSN_TEXT_MAX];
    char timeline[sizeof("00000001")];
    auto_text struct text label = text_new(LIMIT_FILE);
    if (!may_have_state_files(data) ||
        file_read(path_join(path, data, "backup_label"), &label, NULL) != ERR_OK ||
        sscanf(text_str(&label), "START WAL LOCATION: %17s (file %8s%*s CHECKPOINT LOCATION: %17s",
               redo, timeline, checkpoint) != 3)
        return false;
    *ret_start = (struct twophase_start){ .timeline = (uint32_t)strtoul(timeline, NULL, 16) };
    return lsn_parse(redo, &ret_start->redo) && lsn_parse(checkpoint, &ret_start->checkpoint);
}

void twophase_read_record(struct twophase_start *start, const struct wal_record *record)
{
    if (record->kind == WAL_CHECKPOINT && record->redo == start->redo)
        start->next_xid = record->next_xid;
}

enum err_code twophase_remove_future_files(const char *data, const struct twophase_start *start,
                                           struct err *err)
{
    char directory[LIMIT_PATH], path[LIMIT_PATH];
    if (start->next_xid == 0)
        return err_set(
            err, ERR_NOT_FOUND,
            "could not read the checkpoint of backup_label. If PostgreSQL now logs \"removing future two-phase state file\", this copy lacks a prepared transaction");
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list(path_join(directory, data, "pg_twophase"), &dir, err);
    for (const char *name; code == ERR_OK && (name = next_state_file(&dir)) != NULL;)
        if (strtoull(name, NULL, 16) >= start->next_xid)
            code = file_remove(path_join(path, directory, name), err);
    return code == ERR_OK ? dir_fsync(directory, err) : code;
}
