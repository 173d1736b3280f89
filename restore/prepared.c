#include "restore/prepared.h"

#include "base/clean.h"
#include "base/file.h"
#include "postgres/twophase.h"
#include "restore/wal_records.h"

enum { RECORD_MAX = 256 }; /* a checkpoint's, with a page header */

static void on_record(void *start, const struct wal_record *record)
{
    twophase_read_record(start, record);
}

static enum err_code read_checkpoint(const struct recovery *recovery, const char *directory,
                                     struct twophase_start *start, struct err *err)
{
    char name[WAL_NAME_MAX], path[LIMIT_PATH], position[LSN_TEXT_MAX];
    uint64_t size = catalog_segment_size(&recovery->catalog);
    struct wal_file file = { start->timeline, start->checkpoint / size };
    for (; file.segment <= (start->checkpoint + RECORD_MAX) / size; file.segment++) {
        path_join(path, directory, wal_file_name(file, size, name));
        enum err_code code =
            repository_fetch(&recovery->options->source, &recovery->destination, name, path, err);
        bool needed = file.segment == start->checkpoint / size; /* the record may end in this one */
        if (code == ERR_CANCELLED || (code != ERR_OK && needed))
            return err_wrap(err, "could not fetch WAL file %s", name);
    }
    const struct waldump_query query = { directory, start->timeline, start->checkpoint,
                                         .only_first = true };
    enum err_code code = wal_records_read(recovery, &query, on_record, start, err);
    if (code != ERR_OK || start->next_xid != 0)
        return code;
    return err_set(
        err, ERR_SYSTEM,
        "pg_waldump could not read the backup's checkpoint at %s, which is needed to keep "
        "its prepared transactions; try again, or choose another backup",
        lsn_format(start->checkpoint, position));
}

enum err_code prepared_remove_future_files(const struct recovery *recovery, struct err *err)
{
    const char *data = recovery->destination.data;
    char directory[LIMIT_PATH];
    struct twophase_start start;
    if (!twophase_find_start(data, &start))
        return ERR_OK;
    path_join(directory, data, "pg_wal/pgsql_tmp.pgvigil_checkpoint");
    if (dir_make(directory, 0700, err) != ERR_OK)
        return err->code;
    enum err_code code = read_checkpoint(recovery, directory, &start, err);
    (void)dir_remove(directory, NULL);
    return code == ERR_OK ? twophase_remove_future_files(data, &start, err) : code;
}
