#pragma once
/* Turns the output of pgBackRest into the status of pgvigil-backup, and the facts for backup/core. */
#include <jansson.h>
#include <stdint.h>

#include "backup/core/keep.h"
#include "base/err.h"
#include "cluster/lsn.h"
#include "pgbackrest/stanza.h"

/* Summarizes the JSON of `pgbackrest info` as the key "catalog" of the status. `archived_since` is
 * where uninterrupted archiving began. `history` maps the primary's timelines, oldest first and
 * named as in WAL files, to the LSN where each ends; it may be NULL. Errors: ERR_NOT_FOUND (no
 * stanza), ERR_CONFLICT (the repository is another cluster's), ERR_REFUSED. */
enum err_code output_parse_catalog(const json_t *info, uint64_t system_id, lsn_t archived_since,
                                   json_t *history, json_t **ret_catalog, struct err *err);
/* True if the backup ends past the position at which the cluster left its timeline, by a restore in
 * place or a failover to a lagging standby. */
bool output_is_abandoned(const struct stanza *stanza, const json_t *backup, json_t *history);
struct keep_facts output_keep_facts(const json_t *catalog);
/* True if an entry of the catalog's "backups" ended within the recoverable window. */
bool output_is_in_window(const json_t *catalog, const json_t *entry);
/* Returns a new array with the labels for which keep_releases_try is true, oldest first. `verified`
 * is the label of the last verified backup, or "", and `restore` that key of the instructions. */
json_t *output_abandoned_tries(const json_t *catalog, const json_t *restore, const char *verified);
/* True if the catalog's latest backup is known to be of another cluster than `cluster`, such as the
 * one that it was restored from. */
bool output_is_of_other_cluster(const json_t *catalog, const char *cluster);
/* The highest timeline that has a history file in the JSON of `pgbackrest repo-ls`; 0: none. */
uint32_t output_newest_timeline(json_t *listing);
/* True if the history file `text` of timeline `tli` has another fork point than the primary's
 * `history`. */
bool output_history_differs(uint32_t tli, const char *text, json_t *history);
/* Copies the known keys of a verification result, with truncated strings. New reference; NULL if
 * `result` is not valid. */
json_t *output_parse_verification(const json_t *result);

/* Returns the new value of BACKUP_PROMOTIONS_ANNOTATION for the catalog's latest backup, or NULL if
 * it is up to date or belongs to another cluster. */
json_t *output_updated_promotions(const json_t *catalog, const char *cluster, json_t *history);
