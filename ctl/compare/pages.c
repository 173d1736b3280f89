#include "ctl/compare/pages.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "ctl/core/row_versions.h"

enum {
    SLICES_TEXT_MAX = RANGE_SLOTS_MAX / SLICE_SLOTS * 16,
    SQL_MAX = 2048 + SLICES_TEXT_MAX,
    N_READINGS = 4,
};

/* A query for the hashes of the slice that begins at s.slot. concat() calls the types' output
 * functions, and no cast that a user has defined. OFFSET 0 keeps it a TID range scan. */
static struct text hashes_query(struct page_range range)
{
    const char *table = range.table;
    /* VACUUM overwrites rows of these two in place, outside any transaction. */
    bool in_place =
        text_equal(table, "pg_catalog.pg_class") || text_equal(table, "pg_catalog.pg_database");
    auto_text struct text end = text_newf(SQL_MAX, "least(s.slot + %d, %" PRId64 ")", SLICE_SLOTS,
                                          range.slots.first + range.slots.count);
    return text_newf(
        SQL_MAX,
        "SELECT hashtextextended(concat(t.ctid, t.xmin, ROW(t.%s)), 0) AS hash, t.xmin AS creator"
        " FROM ONLY %s t WHERE t.ctid >= format('(%%s,%%s)', s.slot / %d, s.slot %% %d)::tid"
        " AND t.ctid < format('(%%s,%%s)', %s / %d, %s %% %d)::tid OFFSET 0",
        in_place ? "oid" : "*", table, PAGE_SLOTS, PAGE_SLOTS, text_str(&end), PAGE_SLOTS,
        text_str(&end), PAGE_SLOTS);
}

/* Bounds the privileges of a query, and the time for which it blocks DDL and replay. */
static void restrict_query(const struct reader *leader, struct page_range range,
                           const char *columns, struct text *sql)
{
    confine_query(leader, range.privileges, columns, sql);
    if (range.slots.count == 1)
        return;
    auto_text struct text query = *sql;
    *sql = text_newf(LIMIT_FILE, "SET LOCAL statement_timeout = %d; %s", RANGE_LIMIT_MS,
                     text_str(&query));
}

/* The columns of a slice's digest. */
enum { FIRST_SLOT, SNAPSHOT, N_ROWS, DIGEST, N_OLD_ROWS };

static int64_t number_at(const PGresult *digests, int slice, int column)
{
    return strtoll(PQgetvalue(digests, slice, column), NULL, 10);
}

/* Rows are old if they are from transactions before `xmin`; 0: none is. */
static struct text digests_query(const struct reader *leader, struct page_range range,
                                 uint32_t xmin)
{
    auto_text struct text hashes = hashes_query(range);
    struct text sql = text_newf(
        SQL_MAX,
        "SELECT s.slot, (SELECT pg_current_snapshot()::text), d.*"
        " FROM generate_series(%" PRId64 "::int8, %" PRId64 ", %d) s(slot),"
        " LATERAL (SELECT count(*), sum(hash),"
        " count(*) FILTER (WHERE %u <> 0 AND age(creator) > age('%u'::xid)) AS older FROM (%s) h) d ORDER BY 1",
        range.slots.first, range.slots.first + range.slots.count - 1, SLICE_SLOTS, xmin, xmin,
        text_str(&hashes));
    restrict_query(leader, range,
                   "slot int8, snapshot text, count int8, digest numeric, older int8", &sql);
    return sql;
}

/* The standby is read first, because a read on the leader logs page images, which replace the
 * standby's pages. Equal digests need no wait for replay; the first slots of the other slices are
 * added to `slices`. */
static enum err_code find_unequal_slices(struct reader readers[N_SIDES], struct page_range range,
                                         PGresult **theirs, struct text *slices, int64_t *rows,
                                         struct err *err)
{
    auto_text struct text sql = digests_query(&readers[SIDE_LEADER], range, 0);
    auto_result PGresult *ours = NULL;
    enum err_code standby = reader_query(&readers[SIDE_STANDBY], text_str(&sql), NULL, theirs, err);
    if (standby != ERR_OK && standby != ERR_SYSTEM)
        return standby;
    enum err_code leader = reader_query(&readers[SIDE_LEADER], text_str(&sql), NULL, &ours, err);
    if (leader == ERR_SYSTEM && standby != ERR_OK)
        return ERR_CONFLICT;
    if (leader != ERR_OK || standby != ERR_OK)
        return leader != ERR_OK ? leader : standby;
    for (int i = 0; i < PQntuples(ours); i++) {
        *rows += number_at(ours, i, N_ROWS);
        if (!text_equal(PQgetvalue(ours, i, DIGEST), PQgetvalue(*theirs, i, DIGEST)))
            text_addf(slices, "%s%s", slices->len > 0 ? "," : "", PQgetvalue(ours, i, FIRST_SLOT));
    }
    return ERR_OK;
}

/* Finds the differences that such page images have removed since the standby's first reading. No
 * commit can add rows of transactions that had ended by then, and without one no row can change. */
static enum err_code count_overwritten(struct reader readers[N_SIDES], struct page_range range,
                                       const PGresult *before, int64_t only_on[N_SIDES],
                                       struct err *err)
{
    char *colon;
    const char *snapshot = PQgetvalue(before, 0, SNAPSHOT); /* "xmin:xmax:" */
    uint64_t xmin = strtoull(snapshot, &colon, 10);
    auto_text struct text sql = digests_query(&readers[SIDE_LEADER], range, (uint32_t)xmin);
    auto_result PGresult *after = NULL;
    enum err_code code = reader_query(&readers[SIDE_STANDBY], text_str(&sql), NULL, &after, err);
    if (code != ERR_OK)
        return code;
    bool no_commit = *colon == ':' && strtoull(colon + 1, NULL, 10) == xmin &&
                     text_equal(snapshot, PQgetvalue(after, 0, SNAPSHOT));
    for (int i = 0; i < PQntuples(after); i++) {
        int64_t gained =
            number_at(after, i, no_commit ? N_ROWS : N_OLD_ROWS) - number_at(before, i, N_ROWS);
        if (gained > 0)
            only_on[SIDE_LEADER] += gained;
        else if (no_commit &&
                 !text_equal(PQgetvalue(before, i, DIGEST), PQgetvalue(after, i, DIGEST)))
            only_on[SIDE_STANDBY] += gained < 0 ? -gained : 1;
    }
    return ERR_OK;
}

static enum err_code read_versions(struct reader *reader, const char *sql,
                                   struct row_versions *ret_versions, struct err *err)
{
    auto_result PGresult *rows = NULL;
    enum err_code code = reader_query(reader, sql, NULL, &rows, err);
    if (code != ERR_OK)
        return code;
    ret_versions->count = (size_t)PQntuples(rows);
    ret_versions->hashes = mem_array(ret_versions->count + 1, sizeof(int64_t));
    for (int i = 0; i < PQntuples(rows); i++)
        ret_versions->hashes[i] = strtoll(PQgetvalue(rows, i, 0), NULL, 10);
    return ERR_OK;
}

/* Reads leader, standby, leader, standby; see row_versions.h. */
static enum err_code compare_versions(struct reader readers[N_SIDES], struct page_range range,
                                      const char *slices, int64_t ret_only_on[N_SIDES],
                                      struct err *err)
{
    auto_text struct text hashes = hashes_query(range);
    auto_text struct text sql = text_newf(
        SQL_MAX, "SELECT hash FROM unnest('{%s}'::int8[]) s(slot), LATERAL (%s) h ORDER BY 1",
        slices, text_str(&hashes));
    restrict_query(&readers[SIDE_LEADER], range, "hash int8", &sql);
    struct row_versions seen[N_READINGS] = { { NULL } };
    enum err_code code = ERR_OK;
    for (int i = 0; i < N_READINGS && code == ERR_OK; i++) {
        if (i > 0)
            code = reader_catch_up(&readers[i % N_SIDES], &readers[(i - 1) % N_SIDES], err);
        if (code == ERR_OK)
            code = read_versions(&readers[i % N_SIDES], text_str(&sql), &seen[i], err);
    }
    for (int side = 0; side < N_SIDES && code == ERR_OK; side++)
        ret_only_on[side] =
            (int64_t)row_versions_count_missing(seen[side], seen[side + 1], seen[side + 2]);
    for (int i = 0; i < N_READINGS; i++)
        free(seen[i].hashes);
    return code;
}

enum err_code pages_compare(struct reader readers[N_SIDES], struct page_range range,
                            struct row_counts *counts, int64_t *ret_took_ms, struct err *err)
{
    auto_text struct text slices = text_new(SLICES_TEXT_MAX);
    struct row_counts found = { 0 };
    auto_result PGresult *first_reading = NULL;
    struct mono began = clock_mono();
    enum err_code code =
        find_unequal_slices(readers, range, &first_reading, &slices, &found.rows, err);
    int64_t took_ms = mono_diff(clock_mono(), began);
    if (code == ERR_OK && slices.len > 0)
        code = compare_versions(readers, range, text_str(&slices), found.only_on, err);
    /* The text of a row also depends on the catalog, in which a name can change and change back. */
    if (code == ERR_OK && found.only_on[SIDE_LEADER] + found.only_on[SIDE_STANDBY] > 0)
        code = compare_versions(readers, range, text_str(&slices), found.only_on, err);
    if (code == ERR_OK && slices.len > 0 &&
        found.only_on[SIDE_LEADER] + found.only_on[SIDE_STANDBY] == 0)
        code = count_overwritten(readers, range, first_reading, found.only_on, err);
    if (code != ERR_OK)
        return code;
    *ret_took_ms = took_ms;
    counts->rows += found.rows;
    for (int side = 0; side < N_SIDES; side++)
        counts->only_on[side] += found.only_on[side];
    return ERR_OK;
}
