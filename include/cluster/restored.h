#pragma once
/* A file in the data directory of a cluster that was restored from a pgBackRest repository. It
 * names the restored backup's manifest, relative to backup/<stanza>. pgBackRest keeps that file
 * after the backup expires, so it identifies the source's repository. */
#define RESTORED_FILE "pgvigil.restored"
/* Since release 0.6.0: the system identifier and the first timeline of the restored cluster. */
#define RESTORED_AS_FILE RESTORED_FILE "_as"
