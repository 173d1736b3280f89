#pragma once
/* The entry point of each step's operation (op.h). */

struct pg_op;
typedef void op_fn(struct pg_op *op);

op_fn pg_start_standby, pg_start_primary, pg_stop_fast, pg_kill_tree, pg_hand_over,
    pg_suspend_fencing;
op_fn pg_initdb, pg_install_new_cluster, pg_create_roles, pg_post_bootstrap, pg_reach_leader,
    pg_base_backup, pg_remove_data, pg_recover, pg_rewind, pg_read_wal, pg_check_wal_past_fork,
    pg_trim_wal;
op_fn pg_follow, pg_end_replay_blockers, pg_set_sync_names, pg_write_conf, pg_reload, pg_slots;
op_fn pg_promote, pg_checkpoint, pg_verify_commit_completes, pg_verify_commit_waits, pg_read_flush,
    pg_wake_waiters;
op_fn pg_archive_wal, pg_check_disk_space, pg_set_aside, pg_bypass_archive;
op_fn pg_stop_unmanaged;
op_fn pg_seal_wal;

/* Called repeatedly while the fast shutdown of a primary is awaited, to stop the processes that
 * delay it. */
op_fn pg_expedite_stop;
/* Called repeatedly during a fast shutdown. Sets postgres->shutdown_at once the shutdown checkpoint
 * is complete. */
op_fn pg_watch_shutdown;
