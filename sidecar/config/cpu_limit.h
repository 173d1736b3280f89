#pragma once
/* Detects a CPU limit on this container, which requires a larger fencing margin (L3). Kubernetes
 * may set one through a LimitRange, without the configuration showing it. */
#include <stdbool.h>

#define CPU_LIMIT_FILE "/sys/fs/cgroup/cpu.max"

/* `path` is a cgroup v2 file that contains "<quota or max> <period>". Returns false if it cannot be
 * read. */
bool cpu_limit_is_set(const char *path);
