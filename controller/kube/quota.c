#include "controller/kube/quota.h"

#include <string.h>

#include "base/text.h"
#include "controller/kube/quantity.h"

/* Reads one entry of "name=amount,name=amount", and moves `list` behind it. */
static bool read_entry(const char **list, char name[LIMIT_PATH], uint64_t *ret_amount)
{
    size_t length = strcspn(*list, ", ");
    if (length >= LIMIT_PATH)
        return false;
    (void)text_copy(name, length + 1, *list);
    *list += length + ((*list)[length] == ',');
    char *amount = strchr(name, '=');
    if (amount == NULL)
        return false;
    *amount++ = '\0';
    *ret_amount = quantity_parse(amount);
    return *ret_amount > 0 || text_equal(amount, "0");
}

static bool has_room(const char *resource, uint64_t used, uint64_t limit, struct quota_swap swap)
{
    if (!swap.same_class && strstr(resource, ".storageclass.") != NULL)
        return false;
    if (strstr(resource, "requests.storage") == NULL)
        return used <= limit; /* the number of claims */
    return used + swap.earlier_growth_bytes + swap.new_bytes <= limit + swap.old_bytes;
}

/* "exceeded quota: q, requested: a=1,b=1Gi, used: a=4,b=9Gi, limited: a=4,b=9Gi" */
bool quota_admits_swap(const char *message, struct quota_swap swap)
{
    static const char used_mark[] = ", used: ", limit_mark[] = ", limited: ";
    const char *uses = strstr(message, used_mark), *limits = strstr(message, limit_mark);
    if (strstr(message, "exceeded quota: ") == NULL || uses == NULL || limits == NULL ||
        swap.old_bytes == 0)
        return false;
    uses += strlen(used_mark);
    limits += strlen(limit_mark);
    do {
        char resource[LIMIT_PATH], limited[LIMIT_PATH];
        uint64_t used, limit;
        if (!read_entry(&uses, resource, &used) || !read_entry(&limits, limited, &limit) ||
            !text_equal(resource, limited) || !has_room(resource, used, limit, swap))
            return false;
    } while (*limits != '\0');
    return true;
}
