#include "sidecar/postgres/storage/leftovers.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/postgres/storage/tree.h"

enum {
    FIRST_USER_OID = 16384,
    OID_BLOCK = 8192, /* a checkpoint's next OID is at most this far ahead of the counter */
    /* A number that is further ahead dates from before the counter wrapped around. */
    OID_HORIZON = 1 << 26,
    XACTS_PER_FILE = 1 << 20,
    XACT_FILES = 1 << 12,
    XACT_ABORTED = 2,
    ABORTS_MAX = 256,
    FILES_PART_MAX = LEFTOVERS_QUERY_MAX - 8000, /* the last query also has the aborts */
};

struct walk {
    const char *data;
    uint32_t first_oid, oid_limit; /* what may have been assigned since the checkpoint */
    unsigned tablespaces;
    const char *directory; /* of the current row */
    size_t query_at;       /* where the current query begins */
    struct leftovers *found;
    struct err *err;
};

typedef enum err_code visit_fn(struct walk *walk, const char *path, const char *name);

/* Visits the entries with names that PostgreSQL gives. `directory` is relative to the data. */
static enum err_code visit_entries(struct walk *walk, const char *directory, visit_fn *visit)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list(path_join(path, walk->data, directory), &dir, walk->err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (name[strspn(name, "0123456789_PGinit")] == '\0')
            code = visit(walk, path_join(path, directory, name), name);
    return code;
}

static void begin_query(struct walk *walk)
{
    walk->query_at = walk->found->sql.len;
    text_add(&walk->found->sql, "SELECT NOT EXISTS (SELECT FROM (VALUES ('base','.");
}

static void end_files(struct walk *walk)
{
    text_add(&walk->found->sql, "')) v (d, names), unnest(string_to_array(names, ' ')) f"
                                " WHERE (pg_stat_file(d || '/' || f, true)).size IS NULL)");
}

static bool is_query_full(const struct walk *walk)
{
    return walk->found->sql.len - walk->query_at > FILES_PART_MAX;
}

/* A row has a directory, and the names that must exist in it. The first is its own. */
static void begin_row(struct walk *walk, const char *directory)
{
    if (is_query_full(walk)) {
        end_files(walk);
        text_add(&walk->found->sql, "\n");
        begin_query(walk);
    }
    walk->directory = directory;
    text_addf(&walk->found->sql, "'),('%s','.", directory);
}

static void add_file(struct walk *walk, const char *name)
{
    if (is_query_full(walk))
        begin_row(walk, walk->directory);
    text_addf(&walk->found->sql, " %s", name);
}

static bool is_unreserved(const struct walk *walk, const char *name)
{
    uint32_t number = (uint32_t)strtoul(name, NULL, 10);
    return number >= FIRST_USER_OID && number - walk->oid_limit < OID_HORIZON;
}

/* An empty main fork is harmless, and remains of every dropped relation until a checkpoint. An init
 * fork, although empty, makes recovery reset the relation of its number. */
static enum err_code visit_relation(struct walk *walk, const char *path, const char *name)
{
    char absolute[LIMIT_PATH], *fork;
    struct stat st;
    uint32_t number = (uint32_t)strtoul(name, &fork, 10);
    bool recent =
        number >= FIRST_USER_OID && number - walk->first_oid < walk->oid_limit - walk->first_oid;
    if (!recent && !is_unreserved(walk, name))
        return ERR_OK;
    if (stat(path_join(absolute, walk->data, path), &st) != 0)
        return err_errno(walk->err, errno, "could not stat %s", path);
    if (*fork == '\0' && st.st_size == 0)
        return ERR_OK;
    if (is_unreserved(walk, name))
        (void)text_copy(walk->found->unreserved, LIMIT_PATH, path);
    else
        add_file(walk, name);
    return ERR_OK;
}

static enum err_code visit_database(struct walk *walk, const char *path, const char *name)
{
    if (is_unreserved(walk, name))
        (void)text_copy(walk->found->unreserved, LIMIT_PATH, path);
    begin_row(walk, path);
    return visit_entries(walk, path, visit_relation);
}

static enum err_code visit_version(struct walk *walk, const char *path, const char *name)
{
    if (!text_starts_with(name, "PG_"))
        return ERR_OK;
    walk->tablespaces++;
    begin_row(walk, path);
    return visit_entries(walk, path, visit_database);
}

static enum err_code visit_tablespace(struct walk *walk, const char *path, const char *name)
{
    if (is_unreserved(walk, name))
        (void)text_copy(walk->found->unreserved, LIMIT_PATH, path);
    return visit_entries(walk, path, visit_version);
}

/* Appends the last transactions from `xid` on that pg_xact shows as aborted. Only the last can be
 * missing from the WAL. */
static enum err_code add_aborted(const char *data, uint64_t xid, struct text *sql, struct err *err)
{
    uint64_t last[ABORTS_MAX], n = 0;
    char path[LIMIT_PATH], name[LIMIT_NAME];
    for (int files = 0; files < XACT_FILES; files++) {
        auto_text struct text file = text_new(LIMIT_FILE);
        (void)snprintf(name, sizeof(name), "pg_xact/%04X", (uint32_t)xid / XACTS_PER_FILE);
        if (file_is_absent(path_join(path, data, name)))
            break;
        enum err_code code = file_read(path, &file, err);
        if (code != ERR_OK)
            return code;
        uint64_t first = xid - xid % XACTS_PER_FILE;
        for (; (xid - first) / 4 < file.len; xid++)
            if (((unsigned char)file.data[(xid - first) / 4] >> (xid % 4 * 2) & 3) == XACT_ABORTED)
                last[n++ % ABORTS_MAX] = xid;
        xid = first + XACTS_PER_FILE;
    }
    for (size_t i = 0; i < n && i < ABORTS_MAX; i++)
        text_addf(sql, "%s%" PRIu64, i > 0 ? "," : "", last[i]);
    return ERR_OK;
}

uint32_t leftovers_advance_oid_limit(uint32_t limit, uint32_t next)
{
    return next - limit < OID_HORIZON ? next : limit;
}

enum err_code leftovers_find(const char *data, const struct controldata *control,
                             uint32_t oid_limit, struct leftovers *found, struct err *err)
{
    struct walk walk = { data, control->next_oid - OID_BLOCK, oid_limit, .found = found,
                         .err = err };
    begin_query(&walk);
    enum err_code code = visit_database(&walk, "global", "");
    if (code == ERR_OK)
        code = visit_entries(&walk, "base", visit_database);
    if (code == ERR_OK)
        code = visit_entries(&walk, "pg_tblspc", visit_tablespace);
    end_files(&walk);
    text_addf(&found->sql,
              " AND (SELECT count(*) FROM pg_ls_dir('pg_tblspc', false, false) t,"
              " pg_ls_dir('pg_tblspc/' || t, true, false) v WHERE v ~ '^PG_[0-9_]+$') = %u"
              " AND NOT EXISTS (SELECT FROM unnest('{",
              walk.tablespaces);
    if (code == ERR_OK)
        code = add_aborted(data, control->next_xid, &found->sql, err);
    text_add(&found->sql, "}'::int8[]) x WHERE txid_status(x) IS DISTINCT FROM 'aborted')");
    if (code == ERR_OK && found->sql.overflow)
        return err_set(err, ERR_LIMIT, "too many new relations to compare");
    return code;
}
