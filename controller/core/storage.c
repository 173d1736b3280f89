#include "controller/core/storage.h"

#include <string.h>

const char *claim_kind_name(enum claim_kind kind)
{
    static const char *const names[] = {
        [CLAIM_DATA] = "data", [CLAIM_WAL] = "wal", [CLAIM_ETCD] = "etcd"
    };
    return names[kind];
}

bool claim_has_wanted_class(const struct claim *claim, const struct claim_wanted *wanted)
{
    return wanted->class[0] == '\0' || strcmp(claim->class, wanted->class) == 0;
}

bool storage_has_own_file_system(const struct member_storage *member, enum claim_kind kind)
{
    uint64_t capacity = member->claims[kind].capacity_bytes, size = member->usage[kind].size;
    return size > 0 && size <= capacity + capacity / 10;
}

uint64_t storage_used_bytes(const struct member_storage *member, enum claim_kind kind)
{
    return member->usage[kind].size - member->usage[kind].free;
}

bool storage_exceeds(const struct member_storage *member, enum claim_kind kind, uint64_t bytes)
{
    return storage_has_own_file_system(member, kind) &&
           storage_used_bytes(member, kind) > bytes / 100 * STORAGE_FIT_PERCENT;
}

const struct claim *storage_deleted_claim(const struct member_storage *member)
{
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
        if (member->claims[kind].deleting && member->claims[kind].capacity_bytes > 0)
            return &member->claims[kind];
    return NULL;
}
