#pragma once
/* A dry run counts a new claim on top of the one that it replaces. This judges a quota's refusal as
 * if the old claim were gone. */
#include "controller/core/storage.h"

struct quota_swap {
    uint64_t old_bytes, new_bytes;
    bool same_class;
    uint64_t earlier_growth_bytes; /* of the member's claims that are swapped before this one */
};

/* Returns true if `message` is a ResourceQuota's refusal, and each limit that it names has room for
 * the swap. Any other text gives false. */
bool quota_admits_swap(const char *message, struct quota_swap swap);
