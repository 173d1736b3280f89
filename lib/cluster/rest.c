#include "cluster/rest.h"

#include "base/text.h"

bool rest_get_needs_login(const char *path)
{
    if (!text_starts_with(path, REST_PGVIGIL))
        return text_starts_with(path, REST_CONFIG);
    return !text_starts_with(path, REST_OPERATIONS) && !text_starts_with(path, REST_OVERVIEW) &&
           !text_equal(path, REST_ETCD) && !text_starts_with(path, REST_POOLER);
}
