#pragma once
/* Reads and writes state.json for the state machine (core/election/record.h), and logs failures. */
#include "loop/loop.h"
#include "sidecar/core/machine.h"

struct recorder;

struct recorder_spec {
    struct loop *loop;
    const char *state_dir;       /* copied */
    const struct record *record; /* the state machine's content of the file; borrowed */
    machine_send_fn *send;
    void *arg;
};

/* Creates the recorder, and starts reading state.json. */
struct recorder *recorder_new(const struct recorder_spec *spec);
struct recorder *recorder_free(struct recorder *recorder);
/* Starts writing state.json, and reports the outcome to the state machine. */
void recorder_write_state_file(struct recorder *recorder);
