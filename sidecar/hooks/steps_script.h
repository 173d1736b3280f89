#pragma once
/* The operations of STEP_PRE_PROMOTE and STEP_BEFORE_STOP. Freeing one kills its script. */
#include "sidecar/core/step_op.h"
#include "sidecar/hooks/script.h"

bool steps_script_has(enum step_kind kind);
struct step_op *steps_script_start(struct scripts *scripts, const struct step_call *call);
