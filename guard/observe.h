#pragma once
/* Implements `pgvigil-guard --status S`, which prints the status of the guard at socket S. It
 * connects as an observer, so the connected sidecar is not fenced. */

/* Returns the exit status. */
int observe_main(const char *path);
