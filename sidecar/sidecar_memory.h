#pragma once
/* What the volume remembers of the store (S6), and what a person's accept makes of it. */
#include "sidecar/state/state_file.h"

struct sidecar;

/* When the sidecar is built: the file is read. */
void sidecar_read_memory(struct sidecar *sidecar);
/* effects.write_record. */
void sidecar_write_memory(struct sidecar *sidecar);
/* POST /pgvigil/accept; sidecar_api.c frees it. */
void sidecar_accept_new(struct sidecar *sidecar);
