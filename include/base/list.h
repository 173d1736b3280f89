#pragma once
/* Arrays on the heap that grow by need. The owner keeps the pointer, the count and the capacity (`room`), all
 * zero at first, and frees the pointer. Adding an item invalidates pointers to the others.
 *
 * The `named_` operations are for items that begin with `char name[LIMIT_NAME]` and are sorted by it. */
#include <stddef.h>

#include "base/limits.h"

void *list_grow(void *items, size_t *room, size_t n, size_t size);
/* Makes room for `n` items. */
#define list_reserve(items, room, n) ((items) = list_grow((items), &(room), (n), sizeof(*(items))))
/* A new last item, not initialized. */
#define list_append(items, n, room) (list_reserve(items, room, (n) + 1), &(items)[(n)++])

void *named_search(const void *items, size_t n, size_t size, const char *name);
void *named_insert(void *items, size_t *n, size_t size, const char *name);
void named_sort(void *items, size_t n, size_t size);

/* The item of this name, or NULL. */
#define named_find(items, n, name)                                                                 \
    ((__typeof__(&(items)[0]))named_search((items), (n), sizeof(*(items)), (name)))
/* The item of this name. A new one is zero except for its name, which must fit. */
#define named_add(items, n, room, name)                                                            \
    (list_reserve(items, room, (n) + 1),                                                           \
     (__typeof__(items))named_insert((items), &(n), sizeof(*(items)), (name)))
