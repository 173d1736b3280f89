#pragma once
/* Measures a directory's file system now and then, off the event loop. */
#include "loop/loop.h"
#include "sidecar/core/space.h"

struct volume_meter;

struct volume_meter *volume_meter_new(struct loop *loop, const char *path);
/* NULL is fine; returns NULL. */
struct volume_meter *volume_meter_free(struct volume_meter *meter);
/* Size 0 if `meter` is NULL or has no recent measurement. */
struct volume volume_meter_read(const struct volume_meter *meter);
