#include "backup/core/keep.h"

bool keep_all_backups(struct keep_facts facts)
{
    return facts.just_upgraded || facts.verification_failed || (facts.damaged && facts.has_sound);
}

/* A backup that follows the target on the original's timeline is abandoned too, but is no try's. */
bool keep_releases_try(const struct full_backup *backups, size_t at)
{
    bool of_try = false, has_base = false;
    for (size_t i = 0; i <= at; i++) {
        of_try = backups[i].abandoned && (backups[i].extra || of_try);
        has_base |= !backups[i].abandoned && !backups[i].damaged && backups[i].in_window;
    }
    return of_try && has_base && !backups[at].verified;
}
