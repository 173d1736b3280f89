#pragma once
/* The size and free space of a file system, in bytes. */
#include <stdint.h>

struct volume {
    uint64_t size; /* 0: not measured */
    uint64_t free;
    uint64_t inodes; /* 0: the file system has no fixed number */
    uint64_t free_inodes;
};

/* Measures the file system of `path`, and may block on the disk. Blocks reserved for root count
 * toward neither size nor free space, as in df's "Use%". */
struct volume volume_measure(const char *path);
