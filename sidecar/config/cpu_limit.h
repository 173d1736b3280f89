#pragma once
/* Whether our container has a CPU limit (L3 wants a larger margin then). Kubernetes may set one that no
 * configuration knows of, by a LimitRange. */
#include <stdbool.h>

#define CPU_LIMIT_FILE "/sys/fs/cgroup/cpu.max"

/* `path`: "<quota or max> <period>", of cgroup v2. False where it cannot be read. */
bool cpu_limit_is_set(const char *path);
