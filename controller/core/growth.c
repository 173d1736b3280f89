#include "controller/core/growth.h"

constexpr uint64_t MEBIBYTE = 1 << 20;
constexpr uint64_t GIBIBYTE = 1 << 30;

static bool reaches_threshold(const struct claim_wanted *wanted, uint64_t used, uint64_t size)
{
    return size > 0 && used >= size / 100 * wanted->threshold_percent;
}

/* Starts from the measured size, so that a measurement from before a step does not cause another. */
static uint64_t next_step(const struct claim_wanted *wanted, uint64_t size)
{
    uint64_t bytes = size + size / 100 * wanted->step_percent;
    uint64_t unit = size < GIBIBYTE ? MEBIBYTE : GIBIBYTE;
    return (bytes + unit - 1) / unit * unit;
}

static struct growth grow_to(uint64_t bytes, const struct claim_wanted *wanted, const char *reason)
{
    return (struct growth){ GROWTH_DUE, bytes < wanted->limit_bytes ? bytes : wanted->limit_bytes,
                            reason };
}

static struct growth decide_automatic(const struct claim_wanted *wanted,
                                      const struct member_storage *member,
                                      const struct member_storage *primary, enum claim_kind kind)
{
    uint64_t capacity = member->claims[kind].capacity_bytes, size = member->usage[kind].size;
    bool at_limit = capacity >= wanted->limit_bytes;
    if (!at_limit && primary != NULL && storage_has_own_file_system(primary, kind) &&
        primary->claims[kind].capacity_bytes > capacity &&
        reaches_threshold(wanted, storage_used_bytes(primary, kind), capacity))
        return grow_to(primary->claims[kind].capacity_bytes, wanted,
                       "the primary's data needs the space");
    if (size == 0)
        return (struct growth){ .state = GROWTH_PENDING, .reason = "its member reports no usage" };
    if (!reaches_threshold(wanted, storage_used_bytes(member, kind), size))
        return (struct growth){ .state = GROWTH_NONE };
    if (!storage_has_own_file_system(member, kind))
        return (struct growth){ .state = GROWTH_BLOCKED,
                                .reason =
                                    "it is a directory of a larger file system; free space there" };
    if (next_step(wanted, size) <= capacity)
        return (struct growth){ .state = GROWTH_PENDING };
    if (!at_limit)
        return grow_to(next_step(wanted, size), wanted,
                       "its usage has reached autoGrow.thresholdPercent");
    if (size < capacity - capacity / 10) /* measured before a last, smaller step */
        return (struct growth){ .state = GROWTH_PENDING };
    return (struct growth){ .state = GROWTH_BLOCKED,
                            .reason = "it has reached autoGrow.limit; raise that, or free space" };
}

struct growth growth_decide(const struct storage_view *storage, const struct member_storage *member,
                            const struct member_storage *primary, enum claim_kind kind)
{
    const struct claim *claim = &member->claims[kind];
    const struct claim_wanted *wanted = &storage->wanted[kind];
    struct growth growth = { .state = GROWTH_NONE };
    if (wanted->size_bytes == 0 || claim->capacity_bytes == 0 || claim->deleting)
        return growth;
    /* Kubernetes accepts a lower request after a failed expansion, so a mistake can be corrected. */
    bool corrects = claim->resize_error[0] != '\0' && claim->request_bytes > wanted->size_bytes;
    if (claim->capacity_bytes < wanted->size_bytes &&
        (claim->request_bytes < wanted->size_bytes || corrects))
        return (struct growth){ GROWTH_DUE, wanted->size_bytes, "that is the size in the values" };
    if (claim->request_bytes > claim->capacity_bytes)
        return (struct growth){ .state = GROWTH_PENDING };
    if (wanted->limit_bytes > 0)
        growth = decide_automatic(wanted, member, primary, kind);
    if (growth.state != GROWTH_NONE)
        return growth;
    if (!claim_has_wanted_class(claim, wanted))
        return (struct growth){ .state = GROWTH_MISMATCH, .reason = "another storage class" };
    if (claim->request_bytes > wanted->size_bytes && wanted->limit_bytes == 0)
        return (struct growth){ .state = GROWTH_MISMATCH, .reason = "a smaller size" };
    return growth;
}
