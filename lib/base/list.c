#include "base/list.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

void *list_grow(void *items, size_t *capacity, size_t n, size_t size)
{
    if (n <= *capacity)
        return items;
    if (n > SIZE_MAX / 2 / size)
        abort();
    *capacity = n + n / 2;
    return mem_grow(items, *capacity * size);
}

/* The index of the first item that does not sort before `name`. */
static size_t lower_bound(const char *items, size_t n, size_t size, const char *name)
{
    size_t low = 0;
    while (low < n) {
        size_t middle = low + (n - low) / 2;
        if (strcmp(items + middle * size, name) < 0)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

void *named_search(const void *items, size_t n, size_t size, const char *name)
{
    size_t at = lower_bound(items, n, size, name);
    if (at == n)
        return NULL;
    char *item = (char *)(uintptr_t)items + at * size;
    return strcmp(item, name) == 0 ? item : NULL;
}

void *named_insert(void *items, size_t *n, size_t size, const char *name)
{
    size_t at = lower_bound(items, *n, size, name);
    char *item = (char *)items + at * size;
    if (at < *n && strcmp(item, name) == 0)
        return item;
    memmove(item + size, item, (*n - at) * size);
    memset(item, 0, size);
    (void)text_copy(item, LIMIT_NAME, name);
    ++*n;
    return item;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

void named_sort(void *items, size_t n, size_t size)
{
    if (n > 1)
        qsort(items, n, size, compare_names);
}
