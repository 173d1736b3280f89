#include "cluster/wal_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"

/* Each of these reads at a position and returns the next. NULL is a mismatch, and is passed on. */

static const char *expect(const char *at, const char *text)
{
    return at != NULL && text_starts_with(at, text) ? at + strlen(text) : NULL;
}

static const char *find(const char *at, const char *text)
{
    return expect(at != NULL ? strstr(at, text) : NULL, text);
}

static const char *skip(const char *at, const char *characters)
{
    return at != NULL ? at + strspn(at, characters) : NULL;
}

static const char *read_number(const char *at, uint32_t *number)
{
    at = skip(at, " ");
    const char *end = skip(at, "0123456789");
    if (at == NULL || end == at || strtoull(at, NULL, 10) > UINT32_MAX)
        return NULL;
    *number = (uint32_t)strtoull(at, NULL, 10);
    return end;
}

static const char *read_lsn(const char *at, lsn_t *lsn)
{
    char text[LSN_TEXT_MAX];
    const char *end = skip(at, "0123456789ABCDEF/");
    if (end == NULL || end - at >= LSN_TEXT_MAX)
        return NULL;
    (void)snprintf(text, sizeof(text), "%.*s", (int)(end - at), at);
    return lsn_parse(text, lsn) ? end : NULL;
}

static const char *read_transaction_end(const char *at, struct wal_record *record)
{
    size_t len = sizeof(record->ended_at) - 1;
    if (at == NULL || record->xid == 0 || strspn(at, "0123456789-:. ") < len)
        return NULL;
    memcpy(record->ended_at, at, len);
    return at + len;
}

static const char *read_checkpoint(const char *at, struct wal_record *record)
{
    uint32_t epoch = 0, xid = 0;
    at = read_lsn(expect(at, "redo "), &record->redo);
    at = read_number(find(at, "; xid "), &epoch);
    at = read_number(expect(at, ":"), &xid);
    record->next_xid = (uint64_t)epoch << 32 | xid;
    return expect(read_number(find(at, "; oldest running xid "), &record->oldest_running), ";");
}

static const char *read_row(const char *at, struct wal_record *record)
{
    at = read_number(skip(find(at, "off"), ":"), &record->row.offset); /* release 15 has no colon */
    at = read_number(find(at, "blkref #0: rel "), &record->row.tablespace);
    at = read_number(expect(at, "/"), &record->row.database);
    at = read_number(expect(at, "/"), &record->row.file);
    return read_number(expect(at, " blk "), &record->row.block);
}

static const char *read_details(const char *at, struct wal_record *record)
{
    switch (record->kind) { /* coverage: there is no other kind */
    case WAL_COMMIT:
    case WAL_ABORT:
        return read_transaction_end(at, record);
    case WAL_COMMIT_PREPARED:
    case WAL_ABORT_PREPARED:
        return read_transaction_end(expect(read_number(at, &record->xid), ": "), record);
    case WAL_CHECKPOINT:
        return read_checkpoint(at, record);
    case WAL_NEXT_OID:
        return read_number(at, &record->next_oid);
    case WAL_RUNNING_XACTS:
        return read_number(find(at, " oldestRunningXid "), &record->oldest_running);
    case WAL_DELETE_ROW:
    case WAL_OVERWRITE_ROW:
        return read_row(at, record);
    case WAL_MESSAGE:
    case WAL_OTHER:
    case WAL_PREPARE:
    case WAL_COPY_DATABASE:
    case WAL_DROP_DATABASE:
        break;
    }
    return at;
}

/* The absence of a record of Transaction or Database is evidence, so all their types are listed. An
 * empty type stands for a resource manager's remaining ones. */
static const struct {
    const char *manager, *type;
    enum wal_record_kind kind;
} types[] = {
    { "Transaction ", "COMMIT ", WAL_COMMIT },
    { "Transaction ", "ABORT ", WAL_ABORT },
    { "Transaction ", "COMMIT_PREPARED ", WAL_COMMIT_PREPARED },
    { "Transaction ", "ABORT_PREPARED ", WAL_ABORT_PREPARED },
    { "Transaction ", "PREPARE ", WAL_PREPARE },
    { "Transaction ", "ASSIGNMENT ", WAL_OTHER },
    { "Transaction ", "INVALIDATION ", WAL_OTHER },
    { "Database ", "CREATE_FILE_COPY ", WAL_COPY_DATABASE },
    { "Database ", "CREATE_WAL_LOG ", WAL_OTHER },
    { "Database ", "DROP ", WAL_DROP_DATABASE },
    { "XLOG ", "CHECKPOINT_ONLINE ", WAL_CHECKPOINT },
    { "XLOG ", "CHECKPOINT_SHUTDOWN ", WAL_CHECKPOINT },
    { "XLOG ", "NEXTOID ", WAL_NEXT_OID },
    { "XLOG ", "", WAL_OTHER },
    { "Standby ", "RUNNING_XACTS ", WAL_RUNNING_XACTS },
    { "Standby ", "", WAL_OTHER },
    { "Heap ", "DELETE ", WAL_DELETE_ROW },
    { "Heap ", "INPLACE ", WAL_OVERWRITE_ROW },
    { "Heap ", "", WAL_OTHER },
};

/* Only the details can contain a user's text, such as the name of a prepared transaction. */
static const char *read_header(const char *at, struct wal_record *record)
{
    lsn_t previous;
    at = skip(find(at, " len (rec/tot):"), " 0123456789");
    at = read_number(expect(at, "/"), &record->size);
    at = read_number(expect(at, ", tx:"), &record->xid);
    at = read_lsn(expect(at, ", lsn: "), &record->lsn);
    return expect(read_lsn(expect(at, ", prev "), &previous), ", desc: ");
}

static bool is_message(const char *line)
{
    return text_starts_with(line, "pg_waldump: ") ||
           text_starts_with(line, "first record is after ");
}

/* The name of a prepared transaction is followed by a colon and the time. */
static bool shows_end_of_name(const char *at)
{
    static const char pattern[] = "0000-00-00 00:00:00.000000";
    while ((at = find(at, ": ")) != NULL) {
        size_t i = 0;
        while (pattern[i] != '\0' &&
               (pattern[i] == '0' ? at[i] >= '0' && at[i] <= '9' : at[i] == pattern[i]))
            i++;
        if (pattern[i] == '\0')
            return true;
    }
    return false;
}

static void read_name(struct waldump_lines *lines, const char *part)
{
    size_t len = strlen(part) + 1;
    lines->name_left -= len < lines->name_left ? len : lines->name_left;
    lines->name_open &= !shows_end_of_name(part);
}

static void begin_name(struct waldump_lines *lines, const char *manager, const char *type)
{
    enum { GIDSIZE = 200, MAXFNAMELEN = 64 }; /* as in PostgreSQL, with the terminator */
    const char *gid = expect(manager, "Transaction ") != NULL ? expect(type, "PREPARE gid ") : NULL;
    const char *point = expect(manager, "XLOG ") != NULL ? expect(type, "RESTORE_POINT ") : NULL;
    *lines = (struct waldump_lines){ .name_left = 0 };
    if (gid == NULL && point == NULL)
        return;
    *lines = (struct waldump_lines){ gid != NULL ? GIDSIZE : MAXFNAMELEN, gid != NULL };
    read_name(lines, gid != NULL ? gid : point);
}

/* Once a name may have ended, a line with a header is a record, so that no name can hide one. */
bool wal_record_parse(struct waldump_lines *lines, const char *line, struct wal_record *ret_record)
{
    struct wal_record record = { .kind = WAL_MESSAGE };
    const char *manager = expect(line, "rmgr: "), *type = read_header(manager, &record);
    if (lines->name_left > 0 && (lines->name_open || type == NULL) &&
        (strlen(line) < lines->name_left || shows_end_of_name(line))) {
        read_name(lines, line);
        *ret_record = (struct wal_record){ .kind = WAL_MESSAGE };
        return lines->name_left > 0 || !lines->name_open;
    }
    begin_name(lines, manager, type);
    bool understood = is_message(line);
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (expect(manager, types[i].manager) != NULL && expect(type, types[i].type) != NULL) {
            record.kind = types[i].kind;
            understood = read_details(expect(type, types[i].type), &record) != NULL;
            break;
        }
    if (understood)
        *ret_record = record;
    return understood;
}

bool waldump_found_no_record(const char *output)
{
    return strstr(output, "pg_waldump: error: could not find a valid record after") != NULL;
}

bool waldump_reached_end(const char *output)
{
    return strstr(output, "pg_waldump: error: error in WAL record at") != NULL;
}

bool waldump_has_only_messages(const char *output)
{
    for (const char *line = output; line != NULL && *line != '\0'; line = find(line, "\n"))
        if (!is_message(line))
            return false;
    return true;
}

lsn_t waldump_statistics_end(const char *output)
{
    lsn_t lsn = LSN_NONE;
    const char *at = read_lsn(find(output, "WAL statistics between "), &lsn);
    return read_lsn(expect(at, " and "), &lsn) != NULL ? lsn : LSN_NONE;
}
