#pragma once
/* The CPU priority of PostgreSQL, its tools and users' scripts. The sidecar, the guards and etcd keep
 * the one that they were started with, which should be ten levels higher. The systemd units raise
 * that one. A container cannot, so the images lower this one. */
#include <stdlib.h>

#define WORKLOAD_NICE_VARIABLE "PGVIGIL_WORKLOAD_NICE"

enum { NICE_LEAST = -20, NICE_MOST = 19 };

/* Returns the variable's value, or 0 without a valid one, but never less than `managers_nice`. */
static inline int priority_workload_nice(int managers_nice)
{
    const char *text = getenv(WORKLOAD_NICE_VARIABLE);
    char *end = NULL;
    long value = text != NULL ? strtol(text, &end, 10) : 0;
    if ((end != NULL && *end != 0) || value < NICE_LEAST || value > NICE_MOST)
        value = 0;
    return value > managers_nice ? (int)value : managers_nice;
}
