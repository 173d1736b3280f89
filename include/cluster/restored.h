#pragma once
/* A file in the data directory of a cluster that was restored from a pgBackRest repository. It
 * names the restored backup's manifest, relative to backup/<stanza>. pgBackRest keeps that file
 * after the backup expires, so it identifies the source's repository. */
#define RESTORED_FILE "pgvigil.restored"
/* The system identifier and the first timeline of the restored cluster. It can be absent. */
#define RESTORED_AS_FILE RESTORED_FILE "_as"

/* Files beside the new data directory of a restore in place. The sidecar writes the statements that
 * set its roles' passwords. pgvigil-restore writes the new and the abandoned timeline and, in a
 * second line, where recovery stopped, once the
 * directory is complete and durable. */
#define RESTORE_SQL_FILE "roles.sql"
#define RESTORE_RESULT_FILE "timelines"
/* Beside those: the cluster's dynamic settings, if a predecessor's are to be compared with them. */
#define RESTORE_SETTINGS_FILE "settings.json"

/* <data_dir>.abandoned/<ID> is the data directory that the restore with this ID has replaced. */
#define ABANDONED_SUFFIX ".abandoned"
/* Files in such a directory. The first has the ID, and identifies it wherever it is moved. The second
 * exists if pg_rewind had not finished on it. No *.signal is carried into another directory. */
#define ABANDONED_FILE "abandoned.signal"
#define INCOMPLETE_FILE "incomplete.signal"
