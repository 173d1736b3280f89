#include "restore/lineage.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"

/* Why a branch may be a copy's. */
struct doubt {
    const struct branch *branch; /* itself or an ancestor; NULL: no doubt */
    const struct branch *rival;  /* went on beside it; NULL: it only began at a recovery target */
};

const struct branch *lineage_find(const struct lineage *lineage, uint32_t tli)
{
    for (size_t i = 0; i < lineage->n; i++)
        if (lineage->branches[i].history.tli == tli)
            return &lineage->branches[i];
    return NULL;
}

static const struct timeline_entry *left(const struct branch *branch, uint32_t tli)
{
    for (uint32_t i = 0; i < branch->history.n; i++)
        if (branch->history.entries[i].tli == tli)
            return &branch->history.entries[i];
    return NULL;
}

/* When the newest backup of this branch or a descendant ended; 0: there is none. */
static struct wall backed_up(const struct lineage *lineage, const struct catalog *catalog,
                             uint32_t tli)
{
    for (size_t i = catalog->n; i-- > 0;) {
        const struct backup *backup = &catalog->backups[i];
        const struct branch *on = lineage_find(lineage, backup->tli);
        if (backup->tli == tli || (on != NULL && left(on, tli) != NULL))
            return backup->ended;
    }
    return (struct wall){ 0 };
}

/* A former primary archives the segment that contains the switch point late, but none after it. */
static bool continues_past(const struct branch *branch, lsn_t lsn, uint64_t segment_size)
{
    struct wal_file file;
    return wal_file_parse(branch->last_segment, segment_size, &file) &&
           file.segment * segment_size >= lsn;
}

/* When the WAL that continues `parent` past `fork` was last archived, also after later promotions. */
static struct wall continued_until(const struct lineage *lineage, const struct branch *parent,
                                   lsn_t fork)
{
    struct wall until = parent->last_archived;
    for (size_t i = 0; i < lineage->n; i++) {
        const struct branch *other = &lineage->branches[i];
        const struct timeline_entry *entry = left(other, parent->history.tli);
        if (entry != NULL && entry->switch_at > fork && other->last_archived.ms > until.ms)
            until = other->last_archived;
    }
    return until;
}

static uint64_t last_segment(const struct branch *branch, uint64_t segment_size)
{
    struct wal_file file;
    return wal_file_parse(branch->last_segment, segment_size, &file) ? file.segment : 0;
}

/* The parent has later WAL than the branch and all its descendants. This needs no file times. */
static bool is_outrun(const struct lineage *lineage, const struct branch *branch,
                      const struct branch *parent, uint64_t segment_size)
{
    for (size_t i = 0; i < lineage->n; i++) {
        const struct branch *other = &lineage->branches[i];
        if ((other == branch || left(other, branch->history.tli) != NULL) &&
            last_segment(other, segment_size) >= last_segment(parent, segment_size))
            return false;
    }
    return true;
}

/* `doubts` are those of the branches before it. */
static struct doubt doubt_of(const struct lineage *lineage, const struct catalog *catalog,
                             const struct doubt *doubts, size_t index)
{
    const struct branch *branch = &lineage->branches[index];
    struct wall vouched = backed_up(lineage, catalog, branch->history.tli);
    int64_t since_ms = vouched.ms > branch->created.ms ? vouched.ms : branch->created.ms;
    if (branch->created.ms == 0 || branch->history.n == 0)
        return (struct doubt){ NULL, NULL };
    for (size_t i = index; i-- > 0;) {
        const struct branch *other = &lineage->branches[i];
        const struct timeline_entry *fork = left(branch, other->history.tli);
        if (fork != NULL && doubts[i].branch != NULL)
            return doubts[i];
        bool beside = fork != NULL
                          ? continues_past(other, fork->switch_at, catalog_segment_size(catalog))
                          : doubts[i].branch == NULL && vouched.ms == 0 &&
                                other->history.tli >= branch->history.entries[0].tli;
        struct wall until = other->last_archived;
        if (fork != NULL && until.ms >= branch->created.ms)
            until = continued_until(lineage, other, fork->switch_at);
        bool outrun = fork != NULL && vouched.ms == 0 &&
                      is_outrun(lineage, branch, other, catalog_segment_size(catalog));
        if (beside && (until.ms >= since_ms || outrun))
            return (struct doubt){ branch, other };
    }
    return (struct doubt){ branch->history.targeted && vouched.ms == 0 ? branch : NULL, NULL };
}

static struct doubt *find_doubts(const struct lineage *lineage, const struct catalog *catalog)
{
    struct doubt *doubts = mem_array(lineage->n + 1, sizeof(*doubts));
    for (size_t i = 0; i < lineage->n; i++)
        doubts[i] = doubt_of(lineage, catalog, doubts, i);
    return doubts;
}

/* The cluster took its latest backup elsewhere when this branch already existed. */
static bool is_foreign(const struct branch *branch, struct doubt doubt,
                       const struct catalog *catalog)
{
    const struct backup *latest = &catalog->backups[catalog->n - 1];
    return doubt.rival != NULL && !catalog_leads_to(latest, &branch->history) &&
           latest->began.ms >= doubt.branch->created.ms;
}

static enum err_code name_choice(const struct branch *branch, struct doubt doubt, struct err *err)
{
    char lsn[LSN_TEXT_MAX], at[CLOCK_ISO_MAX];
    const struct timeline *history = &doubt.branch->history;
    const struct timeline_entry *fork = &history->entries[history->n - 1];
    uint32_t other = doubt.rival != NULL ? doubt.rival->history.tli : fork->tli;
    return err_set(err, ERR_CONFLICT,
                   "timeline %u may be that of a restored copy: it left timeline %u at %s on "
                   "%.19sZ, %s. Set the target's timeline to %u if it is a copy's, or to %u if the "
                   "cluster was promoted to it",
                   history->tli, fork->tli, lsn_format(fork->switch_at, lsn),
                   clock_iso(doubt.branch->created, at),
                   doubt.rival != NULL ? "and the archive has other WAL after that"
                                       : "at a recovery target",
                   other, branch->history.tli);
}

enum err_code lineage_choose(const struct lineage *lineage, const struct catalog *catalog,
                             uint32_t *ret_tli, struct err *err)
{
    auto_free struct doubt *doubts = find_doubts(lineage, catalog);
    const struct backup *latest = &catalog->backups[catalog->n - 1];
    for (size_t i = lineage->n; i-- > 0;) {
        const struct branch *branch = &lineage->branches[i];
        if (is_foreign(branch, doubts[i], catalog))
            continue;
        if (doubts[i].branch != NULL)
            return name_choice(branch, doubts[i], err);
        /* The times of a repository that was copied say nothing. */
        if (!catalog_leads_to(latest, &branch->history))
            return err_set(
                err, ERR_CONFLICT,
                "the latest backup, on timeline %u, does not lead to timeline %u. One of "
                "them may be that of a restored copy; set the target's timeline to the "
                "cluster's",
                latest->tli, branch->history.tli);
        *ret_tli = branch->history.tli;
        return ERR_OK;
    }
    return err_set(err, ERR_INVALID, "the repository has backups but no archived WAL");
}

enum err_code lineage_check(const struct lineage *lineage, const struct catalog *catalog,
                            uint32_t tli, struct err *err)
{
    auto_free struct doubt *doubts = find_doubts(lineage, catalog);
    const struct branch *branch = lineage_find(lineage, tli);
    if (branch == NULL || doubts[branch - lineage->branches].branch == NULL)
        return ERR_OK;
    return name_choice(branch, doubts[branch - lineage->branches], err);
}
