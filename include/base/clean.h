#pragma once
/* Scope-bound ownership. A variable declared with an auto_ attribute is released at the end of its
 * scope, unless take() has moved its value out. Destructors accept NULL and partly built
 * objects. */
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"

static inline void clean_free(void *p)
{
    free(*(void **)p);
}

static inline void clean_close(const int *fd)
{
    if (*fd >= 0)
        close(*fd);
}

#define auto_free __attribute__((cleanup(clean_free)))
#define auto_close __attribute__((cleanup(clean_close)))
#define auto_text __attribute__((cleanup(text_done)))

/* Transfers ownership: returns the pointer and sets the variable to NULL. */
#define take(pointer)                                                                              \
    ({                                                                                             \
        typeof(pointer) taken_ = (pointer);                                                        \
        (pointer) = NULL;                                                                          \
        taken_;                                                                                    \
    })

static inline int take_fd(int *fd)
{
    int taken = *fd;
    *fd = -1;
    return taken;
}
