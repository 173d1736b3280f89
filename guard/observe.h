#pragma once
/* Implements `pgvigil-guard --status S`, which prints the status of the guard at socket S without
 * displacing the connected sidecar. Returns the exit status. */

int observe_main(const char *path);
