#pragma once
/* Runs the user's scripts as children of the sidecar, each in its own process group. Logs their
 * output and their results, and remembers failures for the alarm. */
#include "cluster/alarm.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/plan/step_op.h"

enum script_slot {
    SCRIPT_PRE_PROMOTE,
    SCRIPT_CALLBACK,
    SCRIPT_RELOAD,
    SCRIPT_BEFORE_STOP,
    SCRIPT_SLOT_MAX
};

struct scripts {
    struct loop *loop;
    struct config *const *config;                /* points to the owner's current configuration */
    char failure[SCRIPT_SLOT_MAX][LIMIT_REASON]; /* of each slot's last run; "": none */
};

struct script_spec {
    enum script_slot slot;
    const char *name; /* for messages; static */
    const char *command;
    const char *const *args; /* appended to the command; NULL-terminated, or NULL */
    step_done_fn *done;      /* once, from the loop; may free the script */
    void *arg;
};

struct script;

struct script *script_start(struct scripts *scripts, const struct script_spec *spec);
/* Returns 0 if the script could not be started or has exited. */
int script_pid(const struct script *script);
/* Kills its process group if it still runs. Accepts NULL; returns NULL. */
struct script *script_free(struct script *script);

void scripts_add_alarm(const struct scripts *scripts, struct alarms *alarms);
void scripts_forget_failures(struct scripts *scripts);

/* The operations of STEP_PRE_PROMOTE and STEP_BEFORE_STOP. Freeing one kills its script. */
bool steps_script_handles(enum step_kind kind);
struct step_op *steps_script_start(struct scripts *scripts, const struct step_call *call);
