#include "backup/core/keep.h"

bool keep_all_backups(struct keep_facts facts)
{
    return facts.just_upgraded || facts.verification_failed || (facts.damaged && facts.has_sound);
}

/* `first` is the first backup after a restore. The last restore's original never qualifies. */
static bool is_superseded_reset(const struct full_backups *all, size_t first)
{
    bool before_original = false;
    for (size_t i = first; i < all->n; i++) {
        if (!all->backup[i].extra || all->backup[i].timeline > all->original)
            continue;
        if (!all->backup[i].same_point)
            return false;
        before_original = i > first;
    }
    return before_original;
}

static bool begins_expendable_try(const struct full_backups *all, size_t first)
{
    return all->backup[first].begins_try && all->original != 0 &&
           (all->backup[first].timeline > all->original || is_superseded_reset(all, first));
}

bool keep_releases_try(const struct full_backups *all, size_t at)
{
    bool of_try = false, has_base = false;
    for (size_t i = 0; i <= at; i++) {
        const struct full_backup *backup = &all->backup[i];
        of_try = backup->abandoned && (backup->extra ? begins_expendable_try(all, i) : of_try);
        has_base |= !backup->abandoned && !backup->damaged && backup->in_window;
    }
    return of_try && has_base && !all->backup[at].verified &&
           all->backup[at].timeline < all->restored;
}
