#pragma once
/* The entry point of each step's operation. */
#include "http/http.h"
#include "sidecar/postgres/commit_library.h"
#include "sidecar/postgres/declared/declared.h"
#include "sidecar/postgres/postmaster.h"
#include "sidecar/postgres/probe/upstream.h"
#include "sidecar/postgres/slots/slot_upkeep.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/storage/archiver.h"
#include "sidecar/postgres/unmanaged.h"

op_fn pg_promote, pg_list_timelines, pg_read_archive;
op_fn pg_install_new_cluster, pg_create_roles, pg_check_leader_reachable, pg_recover, pg_rewind,
    pg_verify_local_wal, pg_check_archive, pg_check_wal_past_fork;
op_fn pg_end_replay_blockers, pg_set_sync_names, pg_write_conf, pg_reload, pg_apply_slot_plan;
op_fn pg_checkpoint, pg_verify_commit_completes, pg_verify_commit_waits, pg_query_flush_lsn,
    pg_wake_waiting_commits;
op_fn pg_check_disk_space, pg_move_data_aside, pg_mark_last_segment_ready;

void pg_start_primary(struct pg_op *op, struct commit_library *library);
void pg_start_standby(struct pg_op *op, struct slot_upkeep *slots, struct commit_library *library);
void pg_archive_wal(struct pg_op *op, struct archiver *archiver);
void pg_stop_fast(struct pg_op *op, struct postmaster *postmaster);
void pg_kill_tree(struct pg_op *op, struct postmaster *postmaster);
void pg_stop_unmanaged(struct pg_op *op, struct unmanaged *unmanaged);
/* Sets `created` if the data is new, and did not exist before the cluster. */
void pg_post_bootstrap(struct pg_op *op, const struct declared *declared, bool *created);
void pg_follow_upstream(struct pg_op *op, struct upstream *upstream);
void pg_fetch_wal(struct pg_op *op, struct http *http, const struct http_tls *tls);
/* Is a write of pg_fetch_wal still in progress, even if its step has ended? */
bool pg_is_appending_wal(void);
/* *import_was_long is kept from one attempt to the next; see import_note_failure. */
void pg_initdb(struct pg_op *op, bool *import_was_long);
/* *clear_orphans: the next clone may move away the tablespace files that a lost PGDATA has left.
 * pg_remove_data sets it, and pg_base_backup resets it. */
void pg_remove_data(struct pg_op *op, bool *clear_orphans);
void pg_base_backup(struct pg_op *op, bool *clear_orphans);
/* Computes which member slots pg_apply_slot_plan will create and drop. `now` is the time of the
 * view. */
void pg_plan_slots(struct pg_op *op, struct slots *slots, struct mono now);
/* Gives pg_check_wal_past_fork the history to compare with, which may be NULL. */
void pg_plan_fork_search(struct pg_op *op, const struct timeline *history);
op_fn pg_check_leftovers; /* the end of STEP_CHECK_WAL_PAST_FORK */
/* Writes the password file and looks up the version, for a program that connects to a member. */
void pg_prepare_connection(struct pg_op *op, op_fn *next);

/* pg_basebackup's --waldir, or NULL. The caller frees it. */
char *pg_configured_waldir(const struct pg_op *op);

/* step_upgrade.c. The first two need pg_plan_upgrade. */
struct upgrade_survey;
op_fn pg_prepare_upgrade, pg_run_upgrade, pg_move_upgrade_files;
void pg_plan_upgrade(struct pg_op *op, const struct upgrade_survey *survey,
                     const struct view *view);

/* step_histories.c */
struct archive_survey;
void pg_plan_histories(struct pg_op *op, struct archive_survey *survey, const struct view *view);
op_fn pg_fetch_histories, pg_reject_history;
