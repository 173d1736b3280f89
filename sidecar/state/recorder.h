#pragma once
/* Reads and writes the state file for the machine (core/record.h), and logs failures. */
#include "loop/loop.h"
#include "sidecar/core/machine.h"

struct recorder;

struct recorder_spec {
    struct loop *loop;
    const char *state_dir;       /* copied */
    const struct record *record; /* the machine's; borrowed */
    machine_send_fn *send;
    void *arg;
};

/* Begins to read the file. */
struct recorder *recorder_new(const struct recorder_spec *spec);
struct recorder *recorder_free(struct recorder *recorder);
/* Carries out effects.write_record: writes the state file. */
void recorder_write(struct recorder *recorder);
