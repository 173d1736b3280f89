#pragma once
/* Growable arrays on the heap. The owner keeps the pointer, the count and the capacity, all
 * initially zero, and frees the pointer. Adding an item invalidates pointers to the others.
 *
 * The `named_` operations are for items that begin with `char name[LIMIT_NAME]` and are sorted by
 * it. */
#include <stddef.h>

#include "base/limits.h"

void *list_grow(void *items, size_t *capacity, size_t n, size_t size);
/* Makes room for `n` items. */
#define list_reserve(items, capacity, n)                                                           \
    ((items) = list_grow((items), &(capacity), (n), sizeof(*(items))))
/* Appends an uninitialized item and returns a pointer to it. */
#define list_append(items, n, capacity) (list_reserve(items, capacity, (n) + 1), &(items)[(n)++])

void *named_search(const void *items, size_t n, size_t size, const char *name);
void *named_insert(void *items, size_t *n, size_t size, const char *name);
void named_sort(void *items, size_t n, size_t size);

/* Returns the item with this name, or NULL. */
#define named_find(items, n, name)                                                                 \
    ((typeof(&(items)[0]))named_search((items), (n), sizeof(*(items)), (name)))
/* Finds or inserts the item with this name, which must fit. A new item is otherwise zeroed. */
#define named_add(items, n, capacity, name)                                                        \
    (list_reserve(items, capacity, (n) + 1),                                                       \
     (typeof(items))named_insert((items), &(n), sizeof(*(items)), (name)))
