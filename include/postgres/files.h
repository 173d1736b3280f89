#pragma once
/* Names of the data directory files that both the sidecar and pgvigil-restore use. */

/* The last /config seen in etcd. Patroni also reads and writes it. */
#define DATADIR_DYNAMIC "patroni.dynamic.json"
/* The dynamic settings of the cluster from whose backup this one was restored (settings/source.h). */
#define DATADIR_SOURCE_SETTINGS "pgvigil.source-settings.json"
/* The last settings with which PostgreSQL worked. */
#define CONF_SAVED_FILE "pgvigil.last-good.json"
/* The beginning of a configuration file that the sidecar has generated. */
#define CONF_FILE_HEADER "# Written by pgvigil"
#define CONF_CHECKSUM "# checksum: " /* begins that file's last line */

enum { CONF_FILE_MAX = 1 << 24 }; /* bytes of a configuration file that is read or generated */
