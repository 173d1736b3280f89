#pragma once
/* Allocation functions that abort when out of memory, so callers need not check for NULL. A crash
 * is safe, because the guard process still fences PostgreSQL when the lease ends (L3). */
#include <stddef.h>

void *mem_new(size_t size);                 /* zeroed */
void *mem_array(size_t count, size_t size); /* zeroed; aborts on overflow */
void *mem_grow(void *pointer, size_t size); /* realloc */
char *mem_strdup(const char *string);       /* returns NULL for NULL */
char *mem_strndup(const char *string, size_t len);

#define mem_struct(type) ((type *)mem_new(sizeof(type)))
