#include "ctl/compare/pages.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/mem.h"
#include "ctl/core/row_versions.h"

enum {
    SQL_MAX = 2048,
    SLICES_TEXT_MAX = RANGE_PAGES_MAX / SLICE_PAGES * 12 + 2,
    N_READINGS = 4,
};

/* A query for the hashes of the slice that begins at page s.page. concat() calls the types' output
 * functions, and no cast that a user has defined. OFFSET 0 keeps it a TID range scan. */
static struct text hashes_query(const char *table)
{
    /* VACUUM overwrites rows of these two in place, outside any transaction. */
    bool in_place =
        text_equal(table, "pg_catalog.pg_class") || text_equal(table, "pg_catalog.pg_database");
    return text_newf(SQL_MAX,
                     "SELECT hashtextextended(concat(t.ctid, t.xmin, ROW(t.%s)), 0) AS hash"
                     " FROM ONLY %s t WHERE t.ctid >= format('(%%s,0)', s.page)::tid"
                     " AND t.ctid < format('(%%s,0)', s.page + %d)::tid OFFSET 0",
                     in_place ? "oid" : "*", table, SLICE_PAGES);
}

/* Both members are read at once. Equal digests need no wait for replay; the first pages of the
 * other slices are added to `slices`. */
static enum err_code find_unequal_slices(struct reader readers[N_SIDES], struct page_range range,
                                         struct text *slices, int64_t *rows, struct err *err)
{
    auto_text struct text hashes = hashes_query(range.table);
    auto_text struct text sql = text_newf(
        SQL_MAX,
        "SELECT s.page, d.* FROM generate_series(%" PRId64 "::int8, %" PRId64 ", %d) s(page),"
        " LATERAL (SELECT count(*), sum(hash) FROM (%s) h) d ORDER BY 1",
        range.first, range.first + range.count - 1, SLICE_PAGES, text_str(&hashes));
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

static enum err_code read_versions(struct reader *reader, const char *sql, const char *slices,
                                   struct row_versions *ret_versions, struct err *err)
{
    auto_result PGresult *rows = NULL;
    enum err_code code = reader_query(reader, sql, PARAMETERS(slices), &rows, err);
    if (code != ERR_OK)
        return code;
    ret_versions->count = (size_t)PQntuples(rows);
    ret_versions->hashes = mem_array(ret_versions->count + 1, sizeof(int64_t));
    for (int i = 0; i < PQntuples(rows); i++)
        ret_versions->hashes[i] = strtoll(PQgetvalue(rows, i, 0), NULL, 10);
    return ERR_OK;
}

/* Reads leader, standby, leader, standby; see row_versions.h. */
static enum err_code compare_versions(struct reader readers[N_SIDES], const char *table,
                                      const char *slices, int64_t ret_only_on[N_SIDES],
                                      struct err *err)
{
    auto_text struct text hashes = hashes_query(table);
    auto_text struct text sql = text_newf(
        SQL_MAX,
        "SELECT hash FROM unnest(string_to_array($1, ',')::int8[]) s(page), LATERAL (%s) h ORDER BY 1",
        text_str(&hashes));
    struct row_versions seen[N_READINGS] = { { NULL } };
    enum err_code code = ERR_OK;
    for (int i = 0; i < N_READINGS && code == ERR_OK; i++) {
        if (i > 0)
            code = reader_catch_up(&readers[i % N_SIDES], &readers[(i - 1) % N_SIDES], err);
        if (code == ERR_OK)
            code = read_versions(&readers[i % N_SIDES], text_str(&sql), slices, &seen[i], err);
    }
    for (int side = 0; side < N_SIDES && code == ERR_OK; side++)
        ret_only_on[side] =
            (int64_t)row_versions_count_missing(seen[side], seen[side + 1], seen[side + 2]);
    for (int i = 0; i < N_READINGS; i++)
        free(seen[i].hashes);
    return code;
}

enum err_code pages_compare(struct reader readers[N_SIDES], struct page_range range,
                            struct row_counts *counts, struct err *err)
{
    auto_text struct text slices = text_new(SLICES_TEXT_MAX);
    struct row_counts found = { 0 };
    enum err_code code = find_unequal_slices(readers, range, &slices, &found.rows, err);
    if (code == ERR_OK && slices.len > 0)
        code = compare_versions(readers, range.table, text_str(&slices), found.only_on, err);
    /* The text of a row also depends on the catalog, in which a name can change and change back. */
    if (code == ERR_OK && found.only_on[SIDE_LEADER] + found.only_on[SIDE_STANDBY] > 0)
        code = compare_versions(readers, range.table, text_str(&slices), found.only_on, err);
    if (code != ERR_OK)
        return code;
    counts->rows += found.rows;
    for (int side = 0; side < N_SIDES; side++)
        counts->only_on[side] += found.only_on[side];
    return ERR_OK;
}
