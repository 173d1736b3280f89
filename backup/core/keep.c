#include "backup/core/keep.h"

bool keep_all_backups(struct keep_facts facts)
{
    return facts.just_upgraded || facts.verification_failed || (facts.damaged && facts.has_sound);
}

static bool is_of_original(const struct full_backups *all, size_t at)
{
    for (size_t i = at + 1; i < all->n; i++)
        if (all->backup[i].extra && all->backup[i].timeline <= all->original)
            return false;
    return all->backup[at].timeline <= all->original;
}

bool keep_releases_try(const struct full_backups *all, size_t at)
{
    bool of_try = false, has_base = false;
    for (size_t i = 0; i <= at; i++) {
        const struct full_backup *backup = &all->backup[i];
        of_try = backup->abandoned && (backup->extra ? backup->begins_try : of_try);
        has_base |= !backup->abandoned && !backup->damaged && backup->in_window;
    }
    return of_try && has_base && !all->backup[at].verified &&
           all->backup[at].timeline < all->restored && !is_of_original(all, at);
}
