/* Steps that start the postmaster through the guard, which is its parent.
 *
 * 1. pg_start_standby or pg_start_primary sets the role.
 * 2. wait_for_scan polls for a current scan, and refuses an unusable directory.
 * 3. check_version_and_write refuses a release that is unsafe in synchronous mode, and has a
 *    backup's future two-phase files removed (step_twophase.c).
 * 4. write_files chooses the signal file, and writes and validates the files (step_conf.c).
 * 5. after_files_written tries the commit library (step_preload.c).
 * 6. send_start asks the guard. after_start repeats that while the guard runs another program. */
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/steps/step_conf.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_preload.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/steps/step_twophase.h"
#include "sidecar/postgres/version.h"

enum { POLL_MS = 10, RETRY_MS = 50 };

struct start {
    struct commit_library *library;
};

static void send_start(struct pg_op *op);

static void after_start(struct pg_op *op, enum err_code code, const struct err *err)
{
    /* The guard is running a short program, such as pg_controldata. Retry when it has finished. */
    if (code == ERR_REFUSED && tools_busy(op->server->tools) && !op_deadline_passed(op)) {
        op_run_after(op, RETRY_MS, send_start);
        return;
    }
    if (op_fail_if_error(op, code, err))
        return;
    conf_note_start(op->conf);
    op_done(op);
}

static void send_start(struct pg_op *op)
{
    bool primary = op->step.kind == STEP_START_PRIMARY;
    auto_arguments struct arguments argv = { .n = 0 };
    pg_make_postmaster_argv(op, primary, &argv);
    pg_add_commit_library(op, &argv);
    /* No client may connect to the server, or promote it, before its recovery ends. */
    if (op_state(op, struct write_request)->signal == CONF_SIGNAL_RECOVERY) {
        arguments_add(&argv, "--hot_standby=off");
        arguments_add(&argv, "--recovery_target_action=promote");
    }
    if (conf_role(op->conf)->started_held)
        arguments_add(&argv, "--recovery_target_timeline=current");
    const char *env[TOOLS_ENV_MAX + 1];
    env[tools_environment(op->server->tools, env)] = NULL;
    const struct guard_start start = {
        .argv = (const char *const *)argv.item,
        .env = env,
        .cwd = op->server->paths.parent,
        .primary = primary,
        .cookie = primary ? op->cookie : (struct guard_cookie){ 0 },
    };
    op_start_postmaster(op, &start, after_start);
}

static void after_files_written(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (op_handle_write_result(op, code, err))
        pg_try_commit_library(op, op_state(op, struct start)->library, send_start);
}

/* Every start passes here, with the files as they are now. A hold is the default (W3). */
static enum conf_signal signal_file_for(const struct pg_op *op)
{
    if (op->step.kind != STEP_START_PRIMARY)
        return (op->found->last_run.held && !op->step.admits) || op->step.holds
                   ? CONF_SIGNAL_HELD
                   : CONF_SIGNAL_STANDBY;
    return op->found->dir.restoring ? CONF_SIGNAL_RECOVERY : CONF_SIGNAL_NONE;
}

static void write_files(struct pg_op *op)
{
    struct write_request *request = op_state(op, struct write_request);
    request->signal = signal_file_for(op);
    request->starting = true;
    struct conf_role role = *conf_role(op->conf);
    role.started_held = request->signal == CONF_SIGNAL_HELD;
    role.held_on = role.started_held ? controldata_timeline(&op->found->control) : 0;
    role.without_archive =
        op->step.defers_archive && !role.started_held && !scan_result_in_backup(op->found);
    conf_set_role(op->conf, &role);
    if (role.started_held)
        log_info(
            "this member has diverged or was a primary, and stays on timeline %u until it leads or its files have been compared",
            role.held_on);
    conf_use_listen_address(op->conf);
    pg_write_and_validate_conf(op, *request, after_files_written);
}

/* Writes the configuration, unless synchronous mode is on and this minor release may ignore
 * synchronous_standby_names just after a start. */
static void check_version_and_write(struct pg_op *op)
{
    int version = tools_version(op->server->tools);
    bool synchronous = op->server->settings->synchronous_mode != SYNC_OFF;
    if (version == 0 || !synchronous || version_has_sync_startup_fix(version)) {
        pg_remove_future_twophase_files(op, write_files);
        return;
    }
    tools_set_version(op->server->tools,
                      0); /* look it up again, since the administrator may upgrade it */
    op_fail(op, ERR_REFUSED,
            "PostgreSQL %d.%d may acknowledge commits before it applies "
            "synchronous_standby_names; update it to a release of May 2025 or later, "
            "or set synchronous_mode to off",
            version / 10000, version % 10000);
}

/* Waits for a current scan of the data directory, which a clone or rewind may just have changed. */
static void wait_for_scan(struct pg_op *op)
{
    const struct scan_state *scan = datadir_scan_state(op->scan);
    if (!scan->dir_known || fallback_waits_for_start_error(op->conf)) {
        op_run_after(op, POLL_MS, wait_for_scan);
        return;
    }
    if (scan->result.dir.dir != DATA_DIR_VALID) {
        op_fail(op, ERR_INVALID, "%s",
                scan->result.dir.error[0] != '\0' ? scan->result.dir.error
                                                  : "there is no data directory");
        return;
    }
    if (scan->result.dir.rewinding) {
        op_fail(
            op, ERR_INVALID,
            "pg_rewind was interrupted or rejected, and has left %s unusable; clone this member "
            "again with \"pgvigilctl reinit\"",
            op->server->paths.data);
        return;
    }
    pg_ensure_version_known(op, check_version_and_write);
}

static bool prepare_start_or_fail(struct pg_op *op, struct commit_library *library)
{
    op_state(op, struct start)->library = library;
    conf_save_previous_role(op->conf);
    if (op_guard(op)->child == GUARD_CHILD_NONE) {
        /* keeps a scan from replacing the new role with the one on disk */
        pg_begin_conf_write(op);
        return true;
    }
    op_fail(op, ERR_CONFLICT, "PostgreSQL is already running");
    return false;
}

/* Starts a standby, with an empty synchronous_standby_names (S2). If there is no member to follow,
 * the previous upstream is kept, so that the standby can get its WAL if that member returns. */
void pg_start_standby(struct pg_op *op, struct slot_upkeep *slots, struct commit_library *library)
{
    struct conf_role role = *conf_role(op->conf);
    if (!prepare_start_or_fail(op, library))
        return;
    role.standby = true;
    role.sync_names = SYNC_NAMES_EMPTY;
    role.sync_names_list = (struct names){ .n = 0 };
    role.cancel_blocking_queries = false;
    if (op->host[0] != '\0' || op->remote) {
        memcpy(role.upstream, op->step.name, sizeof(role.upstream));
        memcpy(role.upstream_host, op->host, sizeof(role.upstream_host));
        role.upstream_port = op->port;
    } else if (op->step.name[0] != '\0') {
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
        return;
    } else if (op->nostream) {
        role.upstream[0] = role.upstream_host[0] = '\0';
    }
    conf_set_role(op->conf, &role);
    op_state(op, struct write_request)->slots = slots;
    wait_for_scan(op);
}

/* Starts a primary, with synchronous_standby_names on disk that covers the /sync key (S2). */
void pg_start_primary(struct pg_op *op, struct commit_library *library)
{
    if (!prepare_start_or_fail(op, library))
        return;
    struct conf_role role = { .sync_names = op->step.sync_names,
                              .sync_names_list = op->step.names,
                              .sync_names_any = op->step.any };
    if (op->step.sync_names == SYNC_NAMES_EMPTY && op->step.names.n > 0)
        role.sync_names = SYNC_NAMES_LIST;
    conf_set_role(op->conf, &role);
    wait_for_scan(op);
}
