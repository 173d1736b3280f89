#pragma once
/* Names of the files in a data directory that hold dynamic settings. */

/* The last /config seen in etcd. Patroni also reads and writes it. */
#define DATADIR_DYNAMIC "patroni.dynamic.json"
/* The dynamic settings of the cluster from whose backup this one was restored (settings/source.h). */
#define DATADIR_SOURCE_SETTINGS "pgvigil.source-settings.json"
