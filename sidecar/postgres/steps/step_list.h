#pragma once
/* The entry point of each step's operation (op.h). */

struct pg_op;
typedef void op_fn(struct pg_op *op);

op_fn pg_start_standby, pg_start_primary, pg_stop_fast, pg_kill_tree, pg_hand_over,
    pg_lift_deadline;
op_fn pg_initdb, pg_adopt_new, pg_create_roles, pg_post_bootstrap, pg_reach_leader, pg_base_backup,
    pg_remove_data, pg_recover, pg_rewind, pg_read_wal, pg_seek_end, pg_trim_wal;
op_fn pg_follow, pg_end_blockers, pg_set_ssn, pg_write_conf, pg_reload, pg_slots;
op_fn pg_promote, pg_checkpoint, pg_probe_free, pg_probe_waits, pg_read_flush, pg_wake_waiters;
op_fn pg_archive_wal, pg_check_room, pg_set_aside, pg_bypass_archive;
op_fn pg_stop_unmanaged;
op_fn pg_seal_wal;

/* Called repeatedly while the fast shutdown of a primary is awaited, to stop the processes that
 * delay it. */
op_fn pg_hurry_stop;
/* Called repeatedly during a fast shutdown. Sets postgres->shutdown_at once the shutdown checkpoint
 * is complete. */
op_fn pg_watch_shutdown;
