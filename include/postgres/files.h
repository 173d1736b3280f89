#pragma once
/* Names of the data directory files that both the sidecar and pgvigil-restore use. */
#include "settings/files.h"

/* The last settings with which PostgreSQL worked. */
#define CONF_SAVED_FILE "pgvigil.last-good.json"
/* The beginning of a configuration file that the sidecar has generated. */
#define CONF_FILE_HEADER "# Written by pgvigil"
#define CONF_CHECKSUM "# checksum: " /* begins that file's last line */

enum { CONF_FILE_MAX = 1 << 24 }; /* bytes of a configuration file that is read or generated */
