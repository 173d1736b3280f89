#include "sidecar/state/recorder.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/state/state_file.h"

struct recorder {
    struct recorder_spec spec;
    struct state_file *file;
};

static void on_state_read(void *arg, enum err_code code, const struct dcs_memory *memory,
                          const struct err *err)
{
    const struct recorder *recorder = arg;
    if (code != ERR_OK)
        log_error("state: %s; this member cannot become primary. Repair the state file and "
                  "restart the sidecar",
                  err->text);
    recorder->spec.send(recorder->spec.arg,
                        &(struct machine_event){ MACHINE_RECORD_LOADED,
                                                 .loaded = { code == ERR_OK ? memory : NULL } });
}

struct recorder *recorder_new(const struct recorder_spec *spec)
{
    struct recorder *recorder = mem_struct(struct recorder);
    recorder->spec = *spec;
    recorder->file = state_file_new(spec->loop, spec->state_dir);
    state_file_read(recorder->file, on_state_read, recorder);
    return recorder;
}

struct recorder *recorder_free(struct recorder *recorder)
{
    if (recorder == NULL)
        return NULL;
    state_file_free(recorder->file);
    free(recorder);
    return NULL;
}

static void on_state_written(void *arg, enum err_code code, const struct dcs_memory *,
                             const struct err *err)
{
    const struct recorder *recorder = arg;
    /* A full or read-only volume fails every write, so log only the first failure. */
    if (code != ERR_OK && !state_record_write_is_failing(recorder->spec.record))
        log_error("state: %s; this member cannot become primary until the state file is written. "
                  "Check that its volume is writable and not full",
                  err->text);
    const struct machine_event event = {
        MACHINE_RECORDED, .recorded = { loop_now(recorder->spec.loop), code == ERR_OK }
    };
    recorder->spec.send(recorder->spec.arg, &event);
}

void recorder_write_state_file(struct recorder *recorder)
{
    state_file_write(recorder->file, &recorder->spec.record->writing, on_state_written, recorder);
}
