#pragma once
/* POST /pgvigil/relocate on a member that is not held: what "pgvigilctl relocate" needs to choose the first
 * leader. Changes nothing. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* `machine` is borrowed. */
void progress_install(struct machine *machine, struct api_control *control);
