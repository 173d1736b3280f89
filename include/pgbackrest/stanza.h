#pragma once
/* The JSON of `pgbackrest info` for one stanza, from which all pointers are borrowed.
 *
 * Each stanza-upgrade begins a generation, which pgBackRest calls a database. It has its own
 * backups, WAL archive and timelines, and recovery never leads from one to the next. */
#include <jansson.h>
#include <stdint.h>

/* The key of an annotation on a backup whose primary reported damage (H2). Its value is "true". */
#define BACKUP_DAMAGED_ANNOTATION "pgvigil-damaged"
/* Likewise on a verified backup that has outlasted the retention. It and the earlier ones have only
 * the WAL that makes them consistent. */
#define BACKUP_OVERDUE_ANNOTATION "pgvigil-overdue"
/* Likewise on the full backup that a restore in place has caused. */
#define BACKUP_EXTRA_ANNOTATION "pgvigil-extra"
#define BACKUP_EXTRA_OF_TRY "try:" /* and the restored point: its value, except after an undo */

struct stanza {
    const json_t *json;
    const json_t *backups; /* of all generations, oldest first */
    size_t repositories;
    size_t missing;         /* repositories that do not have the stanza */
    const char *unreadable; /* the error of the first repository that is unreadable; NULL: none */
    int first_repo;         /* the number of the repository that a backup without --repo goes to */
    bool first_unreadable;
};

struct generation {
    int64_t id; /* ascends within a repository; 0: there is no such generation */
    uint64_t system_id;
    const char *version;   /* PostgreSQL's major version */
    const json_t *archive; /* with "id", "min" and "max"; may be NULL */
    bool current;          /* the one that takes new backups and WAL */
};

struct stanza stanza_from_info(const json_t *info);
/* Of several repositories the last one counts, which stanza-upgrade changes last. */
struct generation stanza_current_generation(const struct stanza *stanza);
/* The first repository's newest generation with this system identifier, or else with any. */
struct generation stanza_generation_in_first(const struct stanza *stanza, uint64_t system_id);
/* The system identifier in a repository that has never had this one; else `system_id`. */
uint64_t stanza_other_owner(const struct stanza *stanza, uint64_t system_id);
struct generation stanza_generation_of(const struct stanza *stanza, const json_t *backup);
/* A backup's annotation, or "". */
const char *stanza_annotation(const json_t *backup, const char *key);
/* True if a backup has pages with invalid checksums, or was taken from a damaged primary. */
bool stanza_backup_is_damaged(const json_t *backup);
