#pragma once
/* pgvigil-sidecar --replay VIEW.json. */

/* Prints rule, action and reason for a recorded view. Returns the exit status. */
int replay_file(const char *path);
