#include "restore/lineage.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"

/* Evidence that a timeline may belong to a restored copy. */
struct suspicion {
    const struct branch *branch; /* the suspect timeline or its ancestor; NULL if there is none */
    /* The timeline that continued in parallel; NULL if the only evidence is that `branch` began at
     * a recovery target. */
    const struct branch *rival;
};

const struct branch *lineage_find_timeline(const struct lineage *lineage, uint32_t tli)
{
    for (size_t i = 0; i < lineage->n; i++)
        if (lineage->branches[i].history.tli == tli)
            return &lineage->branches[i];
    return NULL;
}

uint32_t lineage_abandoned_before(const struct branch *branch, const struct catalog *catalog)
{
    const struct restore_mark *mark = &branch->restore;
    for (size_t i = 0; i < catalog->n; i++)
        if (catalog->backups[i].tli < mark->timeline && catalog->backups[i].began.ms > mark->at.ms)
            return 0;
    return mark->timeline;
}

const struct branch *lineage_find_abandoned(const struct lineage *lineage, uint32_t tli)
{
    const struct branch *branch = lineage_find_timeline(lineage, tli);
    return branch != NULL && branch->restore.left < tli
               ? lineage_find_timeline(lineage, branch->restore.left)
               : NULL;
}

uint32_t lineage_timeline_at(const struct lineage *lineage, uint32_t tli, struct wall time)
{
    for (size_t i = lineage->n; i-- > 0;) {
        const struct branch *branch = &lineage->branches[i];
        if (branch->history.tli == tli && time.ms < branch->restore.at.ms &&
            lineage_find_abandoned(lineage, tli) != NULL)
            tli = branch->restore.left;
    }
    return tli;
}

static const struct timeline_entry *find_fork_from(const struct branch *branch, uint32_t tli)
{
    for (uint32_t i = 0; i < branch->history.n; i++)
        if (branch->history.entries[i].tli == tli)
            return &branch->history.entries[i];
    return NULL;
}

enum err_code lineage_check_time(const struct lineage *lineage, uint32_t tli, struct wall time,
                                 struct err *err)
{
    const struct branch *branch = lineage_find_timeline(lineage, tli);
    if (branch == NULL || time.ms >= branch->restore.at.ms)
        return ERR_OK;
    for (size_t i = lineage->n; i-- > 0;) {
        const struct branch *other = &lineage->branches[i];
        if (other->history.tli < branch->restore.left && other->restore.timeline != 0 &&
            other->restore.at.ms <= time.ms &&
            find_fork_from(branch, other->restore.timeline) == NULL)
            return err_set(
                err, ERR_CONFLICT,
                "the archive has no WAL of timeline %u, so it does not show which data served at that time; set the timeline to %u for an earlier restore's data, or to %u",
                branch->restore.left, other->history.tli, tli);
    }
    return ERR_OK;
}

/* Returns the end time of the newest backup on this timeline or a descendant, or 0 if none. */
static struct wall last_backup_time(const struct lineage *lineage, const struct catalog *catalog,
                                    uint32_t tli)
{
    for (size_t i = catalog->n; i-- > 0;) {
        const struct backup *backup = &catalog->backups[i];
        const struct branch *on = lineage_find_timeline(lineage, backup->tli);
        if (backup->tli == tli || (on != NULL && find_fork_from(on, tli) != NULL))
            return backup->ended;
    }
    return (struct wall){ 0 };
}

/* True if the timeline has a segment that starts at or after `lsn`. After a failover, the former
 * primary may still archive the segment that contains the switch point, but rarely a later one. */
static bool has_segment_past(const struct branch *branch, lsn_t lsn, uint64_t segment_size)
{
    struct wal_file file;
    return wal_file_parse(branch->last_segment, segment_size, &file) &&
           file.segment * segment_size >= lsn;
}

/* Returns when WAL that continues `parent` past `fork` was last archived, including WAL on
 * timelines that forked from `parent` later. */
static struct wall parent_last_archived(const struct lineage *lineage, const struct branch *parent,
                                        lsn_t fork)
{
    struct wall until = parent->last_archived;
    for (size_t i = 0; i < lineage->n; i++) {
        const struct branch *other = &lineage->branches[i];
        const struct timeline_entry *entry = find_fork_from(other, parent->history.tli);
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

/* True if the parent timeline has later WAL segments than `branch` and all its descendants. */
static bool parent_has_later_wal(const struct lineage *lineage, const struct branch *branch,
                                 const struct branch *parent, uint64_t segment_size)
{
    for (size_t i = 0; i < lineage->n; i++) {
        const struct branch *other = &lineage->branches[i];
        if ((other == branch || find_fork_from(other, branch->history.tli) != NULL) &&
            last_segment(other, segment_size) >= last_segment(parent, segment_size))
            return false;
    }
    return true;
}

/* Looks for evidence that timeline `index` belongs to a restored copy of the cluster. `suspicions`
 * holds the results for the timelines before it. */
static struct suspicion find_copy_evidence(const struct lineage *lineage,
                                           const struct catalog *catalog,
                                           const struct suspicion *suspicions, size_t index)
{
    const struct branch *branch = &lineage->branches[index];
    struct wall backed_up_at = last_backup_time(lineage, catalog, branch->history.tli);
    int64_t since_ms = MAX(backed_up_at.ms, branch->created.ms);
    if (branch->created.ms == 0 || branch->history.n == 0)
        return (struct suspicion){ NULL, NULL };
    bool recorded = catalog_records_promotion(catalog, &branch->history);
    /* What a restore in place has abandoned is no rival. */
    uint32_t first = lineage_abandoned_before(branch, catalog);
    for (size_t i = index; i-- > 0 && lineage->branches[i].history.tli >= first;) {
        const struct branch *other = &lineage->branches[i];
        const struct timeline_entry *fork = find_fork_from(branch, other->history.tli);
        if (fork != NULL && suspicions[i].branch != NULL)
            return suspicions[i];
        bool concurrent =
            fork != NULL ? has_segment_past(other, fork->switch_at, catalog_segment_size(catalog))
                         : suspicions[i].branch == NULL && backed_up_at.ms == 0 &&
                               other->history.tli >= branch->history.entries[0].tli;
        struct wall until = other->last_archived;
        if (fork != NULL && until.ms >= branch->created.ms)
            until = parent_last_archived(lineage, other, fork->switch_at);
        bool outrun = fork != NULL && backed_up_at.ms == 0 &&
                      parent_has_later_wal(lineage, branch, other, catalog_segment_size(catalog));
        if (concurrent && !recorded && (until.ms >= since_ms || outrun))
            return (struct suspicion){ branch, other };
    }
    return (struct suspicion){ branch->history.targeted && backed_up_at.ms == 0 ? branch : NULL,
                               NULL };
}

static struct suspicion *find_all_copy_evidence(const struct lineage *lineage,
                                                const struct catalog *catalog)
{
    struct suspicion *suspicions = mem_array(lineage->n + 1, sizeof(*suspicions));
    for (size_t i = 0; i < lineage->n; i++)
        suspicions[i] = find_copy_evidence(lineage, catalog, suspicions, i);
    return suspicions;
}

/* True if the timeline is known to be a restored copy's: after it was created, the cluster took its
 * latest backup on another branch of the history. */
static bool is_restored_copy(const struct branch *branch, struct suspicion suspicion,
                             const struct catalog *catalog)
{
    const struct backup *latest = &catalog->backups[catalog->n - 1];
    return suspicion.rival != NULL && !backup_leads_to_timeline(latest, &branch->history) &&
           latest->began.ms >= suspicion.branch->created.ms;
}

static enum err_code report_ambiguous_timeline(const struct branch *branch,
                                               struct suspicion suspicion, struct err *err)
{
    char lsn[LSN_TEXT_MAX], at[CLOCK_ISO_MAX];
    const struct timeline *history = &suspicion.branch->history;
    const struct timeline_entry *fork = &history->entries[history->n - 1];
    uint32_t other = suspicion.rival != NULL ? suspicion.rival->history.tli : fork->tli;
    return err_set(err, ERR_CONFLICT,
                   "timeline %u may be that of a restored copy: it left timeline %u at %s on "
                   "%.19sZ, %s. Set the target's timeline to %u if it is a copy's, or to %u if the "
                   "cluster was promoted to it",
                   history->tli, fork->tli, lsn_format(fork->switch_at, lsn),
                   clock_iso(suspicion.branch->created, at),
                   suspicion.rival != NULL ? "and the archive has other WAL after that"
                                           : "at a recovery target",
                   other, branch->history.tli);
}

enum err_code lineage_choose_timeline(const struct lineage *lineage, const struct catalog *catalog,
                                      uint32_t *ret_tli, struct err *err)
{
    auto_free struct suspicion *suspicions = find_all_copy_evidence(lineage, catalog);
    const struct backup *latest = &catalog->backups[catalog->n - 1];
    for (size_t i = lineage->n; i-- > 0;) {
        const struct branch *branch = &lineage->branches[i];
        if (is_restored_copy(branch, suspicions[i], catalog))
            continue;
        if (suspicions[i].branch != NULL)
            return report_ambiguous_timeline(branch, suspicions[i], err);
        /* Check the history too, because file times prove nothing in a copied repository. */
        if (!backup_leads_to_timeline(latest, &branch->history) &&
            latest->tli >= lineage_abandoned_before(branch, catalog) &&
            !(latest->began.ms < branch->created.ms &&
              catalog_records_promotion(catalog, &branch->history)))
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

enum err_code lineage_check_timeline(const struct lineage *lineage, const struct catalog *catalog,
                                     uint32_t tli, struct err *err)
{
    auto_free struct suspicion *suspicions = find_all_copy_evidence(lineage, catalog);
    const struct branch *branch = lineage_find_timeline(lineage, tli);
    if (branch == NULL || suspicions[branch - lineage->branches].branch == NULL)
        return ERR_OK;
    return report_ambiguous_timeline(branch, suspicions[branch - lineage->branches], err);
}
