#pragma once
/* POST /pgvigil/relocate on a member that has started normally. It reports the facts that
 * "pgvigilctl relocate" needs to choose the first leader, and changes nothing. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* `machine` is borrowed. */
void relocation_progress_install(struct machine *machine, struct api_control *control);
