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
        "SELECT hashtextextended(concat(t.ctid, t.xmin, ROW(t.%s)), 0) AS hash"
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

/* Both members are read at once. Equal digests need no wait for replay; the first slots of the
 * other slices are added to `slices`. */
static enum err_code find_unequal_slices(struct reader readers[N_SIDES], struct page_range range,
                                         struct text *slices, int64_t *rows, struct err *err)
{
    auto_text struct text hashes = hashes_query(range);
    auto_text struct text sql = text_newf(
        SQL_MAX,
        "SELECT s.slot, d.* FROM generate_series(%" PRId64 "::int8, %" PRId64 ", %d) s(slot),"
        " LATERAL (SELECT count(*), sum(hash) FROM (%s) h) d ORDER BY 1",
        range.slots.first, range.slots.first + range.slots.count - 1, SLICE_SLOTS,
        text_str(&hashes));
    restrict_query(&readers[SIDE_LEADER], range, "slot int8, count int8, digest numeric", &sql);
    for (int side = 0; side < N_SIDES; side++)
        reader_send(&readers[side], text_str(&sql), NULL);
    auto_result PGresult *ours = NULL;
    auto_result PGresult *theirs = NULL;
    enum err_code standby = reader_receive(&readers[SIDE_STANDBY], &theirs, err);
    enum err_code leader = reader_receive(&readers[SIDE_LEADER], &ours, err);
    if (leader == ERR_SYSTEM && standby != ERR_OK)
        return ERR_CONFLICT;
    if (leader != ERR_OK || standby != ERR_OK)
        return leader != ERR_OK ? leader : standby;
    for (int i = 0; i < PQntuples(ours); i++) {
        *rows += strtoll(PQgetvalue(ours, i, 1), NULL, 10);
        if (!text_equal(PQgetvalue(ours, i, 2), PQgetvalue(theirs, i, 2)))
            text_addf(slices, "%s%s", slices->len > 0 ? "," : "", PQgetvalue(ours, i, 0));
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
    struct mono began = clock_mono();
    enum err_code code = find_unequal_slices(readers, range, &slices, &found.rows, err);
    int64_t took_ms = mono_diff(clock_mono(), began);
    if (code == ERR_OK && slices.len > 0)
        code = compare_versions(readers, range, text_str(&slices), found.only_on, err);
    /* The text of a row also depends on the catalog, in which a name can change and change back. */
    if (code == ERR_OK && found.only_on[SIDE_LEADER] + found.only_on[SIDE_STANDBY] > 0)
        code = compare_versions(readers, range, text_str(&slices), found.only_on, err);
    if (code != ERR_OK)
        return code;
    *ret_took_ms = took_ms;
    counts->rows += found.rows;
    for (int side = 0; side < N_SIDES; side++)
        counts->only_on[side] += found.only_on[side];
    return ERR_OK;
}
