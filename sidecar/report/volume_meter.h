#pragma once
/* Periodically measures the size and free space of a directory's file system, in the thread
 * pool. */
#include "loop/loop.h"
#include "sidecar/core/health/space.h"

struct volume_meter;

struct volume_meter *volume_meter_new(struct loop *loop, const char *path);
/* Accepts NULL; returns NULL. */
struct volume_meter *volume_meter_free(struct volume_meter *meter);
/* Returns the last measurement, or size 0 if `meter` is NULL or has no recent one. */
struct volume volume_meter_read(const struct volume_meter *meter);
