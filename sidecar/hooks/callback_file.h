#pragma once
/* <state_dir>/callbacks.json records the state last reported to the callbacks, for the next sidecar
 * process. It is valid only until the machine reboots, and so needs no fsync. Both functions
 * block. */
#include "base/err.h"
#include "sidecar/core/upkeep/callback.h"

struct callback_record {
    struct callback_state state;
    int pid; /* process ID of the unfinished callback; 0: none is running */
};

/* Returns the saved state, or zeros if the file is missing, damaged or from an earlier boot. Kills
 * a callback that the previous sidecar left running, so that it cannot undo a later one. */
struct callback_state callback_file_take_over(const char *state_dir);
enum err_code callback_file_write(const char *state_dir, const struct callback_record *record,
                                  struct err *err);
