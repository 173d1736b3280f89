/* The phases of a scan:
 *
 * 1. start_scan (inspect_directory) classifies the data directory. Without data it continues at 5.
 * 2. locate_programs finds PostgreSQL's programs, unless those of this version are known.
 * 3. run_controldata reads the control file. After a failure, on_controldata returns to 2 if that
 *    was skipped. If a program cannot be run, abort_scan begins again after RETRY_MS.
 * 4. load_history reads the timeline history.
 * 5. finish_scan publishes the result, or begins again if a rescan was requested meanwhile.
 *
 * While PostgreSQL is down, the scan is repeated every few seconds, because an administrator may
 * have repaired the directory. */
#include "sidecar/postgres/datadir/scan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/conf/conf_saved.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/programs.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { RESCAN_MS = 5000, RETRY_MS = 500, CONTROL_MS = 10000 };

struct datadir_scan {
    struct datadir_scan_spec spec;
    struct scan_state state;
    struct scan_result partial; /* partial result of the running scan, hidden from decisions */
    bool wanted;
    bool running;
    bool scanned; /* a scan has completed since the sidecar started */
    struct source *work;
    struct tool_call *tool;
    struct source *timer; /* repeats the scan while PostgreSQL is down */

    bool wal_read, fork_checked;
    lsn_t wal_verified_to;
    struct fork_check fork;
};

struct scan_job {
    struct datadir_scan *scan;
    struct pg_paths paths;
    bool at_rest; /* neither a server nor a step uses the directory */
    struct datadir dir;
    uint32_t tli, newest_history;
    struct timeline timeline, later_history;
    uint64_t segment_size;
    uint32_t later_wal;
    bool on_later_history;
    char *config;
    json_t *saved;
    enum err_code code;
    struct err err;
};

static void start_scan(void *arg);
static void finish_scan(struct datadir_scan *scan);
static void locate_programs(struct datadir_scan *scan);

static struct scan_job *new_job(struct datadir_scan *scan)
{
    struct scan_job *job = mem_struct(struct scan_job);
    job->scan = scan;
    job->paths = scan->spec.server->paths;
    const struct guard_status *guard = guard_client_status(scan->spec.server->guard);
    job->at_rest = !scan->state.dir_known && guard->lock_held && guard->child == GUARD_CHILD_NONE;
    return job;
}

static void free_job(void *arg)
{
    struct scan_job *job = arg;
    free(job->config);
    json_decref(job->saved);
    free(job);
}

/* A history file without entries only reserves its number. */
static void read_later_histories(struct scan_job *job)
{
    char wal[LIMIT_PATH], name[WAL_NAME_MAX];
    struct timeline later;
    uint64_t size = job->segment_size;
    path_join(wal, job->paths.data, "pg_wal");
    for (uint32_t tli = job->tli + 1;
         size != 0 && tli <= job->newest_history && tli - job->tli <= LIMIT_TIMELINES; tli++) {
        if (datadir_history(&job->paths, tli, &later, NULL) != ERR_OK || later.n == 0)
            continue;
        const struct wal_file first = { tli, later.entries[later.n - 1].switch_at / size };
        job->later_history = later;
        job->on_later_history =
            wal_segment_matches_name(wal, wal_file_name(first, size, name), size);
        if (job->on_later_history)
            job->later_wal = tli;
    }
}

static void read_history(void *arg)
{
    struct scan_job *job = arg;
    job->code = timelines_newest(job->paths.data, &job->newest_history, &job->err);
    if (job->code == ERR_OK)
        job->code = datadir_history(&job->paths, job->tli, &job->timeline, &job->err);
    read_later_histories(job);
}

/* The only mark of a hold can be in postgresql.conf. Like standby.signal, the recovery.signal of a
 * bootstrap shows that no promotion has begun. */
static void find_last_run(struct scan_result *found)
{
    struct datadir *dir = &found->dir;
    if (dir->signal == STANDBY_SIGNAL_EMPTY && !dir->conf.started_held &&
        dir->conf.crashed_on == controldata_timeline(&found->control))
        dir->signal = STANDBY_SIGNAL_HELD;
    found->last_run =
        last_run_of(&found->control, &found->timeline,
                    dir->restoring ? STANDBY_SIGNAL_EMPTY : dir->signal, dir->backup_label);
}

static void on_history(void *arg)
{
    struct scan_job *job = arg;
    struct datadir_scan *scan = job->scan;
    scan->work = source_free(scan->work);
    scan->partial.newest_history = job->newest_history;
    scan->partial.later_history = job->later_history;
    scan->partial.on_later_history = job->on_later_history;
    scan->partial.later_wal = job->later_wal;
    if (job->code == ERR_OK)
        scan->partial.timeline = job->timeline;
    else
        log_debug("could not read the timeline history: %s", job->err.text);
    find_last_run(&scan->partial);
    finish_scan(job->scan);
    free_job(job);
}

static void load_history(struct datadir_scan *scan)
{
    struct scan_job *job = new_job(scan);
    job->tli = controldata_timeline(&scan->partial.control);
    job->segment_size = scan->partial.control.segment_size;
    if (scan->partial.dir.staged)
        text_copy(job->paths.data, sizeof(job->paths.data), scan->spec.server->paths.staging_data);
    scan->work = loop_work(scan->spec.server->loop, read_history, on_history, free_job, job);
}

/* Marks the directory as broken: pg_control is corrupt or of another PostgreSQL version. */
static void set_control_file_error(struct datadir_scan *scan, const char *why)
{
    struct datadir *dir = &scan->partial.dir;
    snprintf(scan->state.last_error, sizeof(scan->state.last_error), "%.500s", why);
    if (dir->dir == DATA_DIR_VALID) {
        dir->dir = DATA_DIR_BROKEN;
        snprintf(dir->error, sizeof(dir->error), "%.200s: %.300s", scan->spec.server->paths.data,
                 why);
    }
}

/* Logs why a program could not be run: the guard does not hold the lock (G3), or the program is
 * missing or timed out. An unreachable guard is reported by a rule instead. */
static void log_program_not_run(struct datadir_scan *scan, const struct tool_result *result,
                                const char *why)
{
    const char *bin_dir = scan->spec.server->config->postgresql.bin_dir;
    bool locked_out = !guard_client_status(scan->spec.server->guard)->lock_held;
    char text[sizeof(scan->state.last_error)];
    if (result->code == ERR_REFUSED && locked_out)
        snprintf(text, sizeof(text),
                 "another guard or its child holds the lock on this data directory; only "
                 "one may use it. See the guard's log for the process ID");
    else if (result->code == ERR_TIMEOUT)
        snprintf(text, sizeof(text), "%.500s", why);
    else
        snprintf(text, sizeof(text), "%.250s (postgresql.bin_dir is %.200s)", why,
                 bin_dir != NULL ? bin_dir : "not set");
    if (strcmp(text, scan->state.last_error) != 0)
        log_error("%s; retrying", text);
    memcpy(scan->state.last_error, text, sizeof(text));
}

/* Ends the scan without a result, and schedules a retry. */
static void abort_scan(struct datadir_scan *scan)
{
    scan->state.dir_known = false;
    scan->running = false;
    source_arm_in(scan->timer, RETRY_MS);
    pg_server_changed(scan->spec.server);
}

/* True if any error came from the program, or from executing it, and not from the guard. */
static bool is_program_failure(const struct tool_result *result)
{
    return result->code == ERR_OK || result->code == ERR_SYSTEM;
}

static void on_controldata(void *arg, const struct tool_result *result)
{
    struct datadir_scan *scan = arg;
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "pg_controldata", &err);
    bool ran = result->code == ERR_OK && result->exit_code != 127;
    bool corrupt = strstr(result->output, "Calculated CRC checksum does not match") != NULL;
    if (code == ERR_OK && corrupt)
        code = err_set(&err, ERR_INVALID, "global/pg_control is corrupt (its checksum is wrong)");
    if (code == ERR_OK)
        code = controldata_parse(result->output, &scan->partial.control, &err);
    scan->tool = tool_call_free(scan->tool);
    scan->partial.control_known = code == ERR_OK;
    /* The programs may have been replaced since they were looked up. */
    if (code != ERR_OK && !scan->partial.programs_located && is_program_failure(result)) {
        locate_programs(scan);
        return;
    }
    if (code != ERR_OK && !ran) {
        if (result->code != ERR_UNREACHABLE)
            log_program_not_run(scan, result, err.text);
        abort_scan(scan);
        return;
    }
    scan->state.last_error[0] = '\0';
    if (code == ERR_OK) {
        load_history(scan);
        return;
    }
    set_control_file_error(scan, err.text);
    finish_scan(scan);
}

static void run_controldata(struct datadir_scan *scan)
{
    bool staged = scan->partial.dir.staged;
    const char *const args[] = { staged ? scan->spec.server->paths.staging_data
                                        : scan->spec.server->paths.data,
                                 NULL };
    scan->tool = pg_server_run_program(scan->spec.server, "pg_controldata", args, CONTROL_MS,
                                       on_controldata, scan);
}

/* Checks the programs' major version, then runs pg_controldata. One of another version would report
 * the directory as corrupt. */
static void check_version_and_read_control(struct datadir_scan *scan)
{
    struct scan_result *result = &scan->partial;
    struct err err = { .code = ERR_OK };
    if (result->dir.dir == DATA_DIR_STAGED ||
        programs_check_version(scan->spec.server, result->dir.major, "the data directory", &err) ==
            ERR_OK) {
        run_controldata(scan);
        return;
    }
    result->wrong_version = true;
    result->dir.dir = DATA_DIR_BROKEN;
    text_copy(result->dir.error, sizeof(result->dir.error), err.text);
    scan->state.last_error[0] = '\0';
    finish_scan(scan);
}

static void on_programs_located(void *arg, const struct tool_result *result)
{
    struct datadir_scan *scan = arg;
    struct err err = { .code = ERR_OK };
    enum err_code code =
        programs_store_lookup(scan->spec.server, result, scan->partial.dir.major, &err);
    scan->tool = tool_call_free(scan->tool);
    if (code == ERR_OK) {
        check_version_and_read_control(scan);
        return;
    }
    if (result->code != ERR_UNREACHABLE)
        log_program_not_run(scan, result, err.text);
    if (is_program_failure(result))
        tools_set_version(scan->spec.server->tools, 0);
    /* The usual cause is a bin_dir that names the version of the previous image. */
    if (is_program_failure(result) && scan->partial.dir.major != 0)
        alarm_raise(scan->spec.server->alarms, ALARM_VERSION_MISMATCH,
                    "the data directory needs PostgreSQL %d, which cannot be run: %s. Restore the "
                    "image (helm rollback) or packages, or correct postgresql.bin_dir",
                    scan->partial.dir.major, scan->state.last_error);
    abort_scan(scan);
}

static void locate_programs(struct datadir_scan *scan)
{
    struct tool_spec spec = programs_lookup_command(scan->spec.server);
    scan->partial.programs_located = true;
    scan->tool = pg_server_run_program(scan->spec.server, spec.program, spec.args, CONTROL_MS,
                                       on_programs_located, scan);
}

static void inspect_directory(void *arg)
{
    struct scan_job *job = arg;
    if (job->at_rest)
        job->code = standby_signal_put_back(job->paths.data, &job->err);
    datadir_inspect(&job->paths, &job->dir);
    if (job->dir.dir != DATA_DIR_VALID)
        return;
    job->config = datadir_read_dynamic_config(&job->paths);
    job->saved = conf_saved_read(&job->paths);
}

static void on_directory_inspected(void *arg)
{
    struct scan_job *job = arg;
    struct datadir_scan *scan = job->scan;
    scan->work = source_free(scan->work);
    if (job->code != ERR_OK)
        log_warn("could not put standby.signal back, so do not start PostgreSQL by hand: %s",
                 job->err.text);
    scan->partial = (struct scan_result){ .dir = job->dir };
    if (job->dir.dir == DATA_DIR_EMPTY) /* the error was about a directory that is gone */
        scan->state.last_error[0] = '\0';
    free(scan->state.config);
    scan->state.config = take(job->config);
    scan->spec.inspected(scan->spec.arg, job->saved);
    free_job(job);
    if (scan->partial.dir.dir != DATA_DIR_VALID && scan->partial.dir.dir != DATA_DIR_STAGED)
        finish_scan(scan);
    else if (programs_match_version(scan->spec.server, scan->partial.dir.major))
        check_version_and_read_control(scan);
    else
        locate_programs(scan);
}

static void start_scan(void *arg)
{
    struct datadir_scan *scan = arg;
    if (scan->running)
        return;
    /* Postpone a periodic scan. The guard runs one program at a time, and pg_rewind can take longer
     * than the timeout of pg_controldata. */
    if (!scan->wanted && tools_busy(scan->spec.server->tools)) {
        source_arm_in(scan->timer, RESCAN_MS);
        return;
    }
    scan->wanted = false;
    scan->running = true;
    scan->work = loop_work(scan->spec.server->loop, inspect_directory, on_directory_inspected,
                           free_job, new_job(scan));
}

static void update_restore_alarm(struct datadir_scan *scan, const char *evidence)
{
    if (evidence == NULL)
        alarm_clear(scan->spec.server->alarms, ALARM_MANUAL_RESTORE);
    else
        alarm_raise(scan->spec.server->alarms, ALARM_MANUAL_RESTORE,
                    "the data directory was restored by hand (it has %s) and is left untouched. To "
                    "go back in time, use \"pgvigilctl restore\" or bootstrap.method: restore "
                    "(docs/backup/restore.md). To discard it and rejoin, run "
                    "\"pgvigilctl reinit %s\"",
                    evidence, scan->spec.server->config->name);
}

static void finish_scan(struct datadir_scan *scan)
{
    const struct datadir *dir = &scan->state.result.dir;
    scan->running = false;
    if (scan->wanted) {
        start_scan(scan);
        return;
    }
    scan->state.result = scan->partial;
    update_restore_alarm(scan, dir->manual_restore);
    if (!scan->state.dir_known && dir->dir == DATA_DIR_BROKEN && dir->error[0] != '\0')
        log_error("cannot start PostgreSQL on this data directory: %s", dir->error);
    if (!scan->scanned && dir->dir == DATA_DIR_VALID &&
        text_equal(scan->spec.server->config->bootstrap.method, "restore"))
        log_info("restore: skipped, because this member has data; a restore never replaces data");
    scan->scanned = true;
    scan->state.dir_known = true;
    scan->spec.finished(scan->spec.arg);
    if (scan->spec.server->state == PG_DOWN)
        source_arm_in(scan->timer, RESCAN_MS);
    pg_server_changed(scan->spec.server);
}

struct datadir_scan *datadir_scan_new(const struct datadir_scan_spec *spec)
{
    struct datadir_scan *scan = mem_struct(struct datadir_scan);
    scan->spec = *spec;
    scan->timer = loop_timer(spec->server->loop, start_scan, scan);
    return scan;
}

void datadir_scan_free(struct datadir_scan *scan)
{
    source_free(scan->work);
    source_free(scan->timer);
    tool_call_free(scan->tool);
    free(scan->state.config);
    free(scan);
}

void datadir_rescan(struct datadir_scan *scan)
{
    if (!scan->spec.server->paths_valid)
        return;
    scan->state.dir_known = false;
    scan->wanted = true;
    if (!scan->running)
        source_arm_in(scan->timer, 0);
}

void datadir_refresh(struct datadir_scan *scan)
{
    if (scan->state.dir_known && !scan->running)
        source_arm_in(scan->timer, 0);
}

void datadir_changed(struct datadir_scan *scan)
{
    datadir_forget_wal_checks(scan);
    datadir_rescan(scan);
    pg_server_changed(scan->spec.server);
}

void datadir_set_verified_lsn(struct datadir_scan *scan, lsn_t verified_to)
{
    scan->wal_read = true;
    scan->wal_verified_to = verified_to;
    pg_server_changed(scan->spec.server);
}

void datadir_set_fork_check_result(struct datadir_scan *scan, struct fork_check result)
{
    scan->fork_checked = true;
    scan->fork = result;
    pg_server_changed(scan->spec.server);
}

void datadir_forget_wal_checks(struct datadir_scan *scan)
{
    scan->wal_read = scan->fork_checked = false;
    scan->fork = (struct fork_check){ .ends_by = LSN_NONE };
}

const struct scan_state *datadir_scan_state(const struct datadir_scan *scan)
{
    return &scan->state;
}

void datadir_scan_fill_view(const struct datadir_scan *scan, struct pg_view *pg)
{
    pg->dir = scan->state.dir_known ? scan->state.result.dir.dir : DATA_DIR_UNKNOWN;
    if (!scan->spec.server->paths_valid)
        pg->dir = DATA_DIR_BROKEN;
    pg->down.wrong_version = scan->state.dir_known && scan->state.result.wrong_version;
    if (pg->down.wrong_version) { /* the member may have missed an upgrade */
        pg->system_id = scan->state.result.dir.system_id;
        pg->down.rewinding = scan->state.result.dir.rewinding;
    }
    pg->down.restored_by_hand =
        scan->state.dir_known && scan->state.result.dir.manual_restore != NULL;
    pg->in_recovery = scan->state.result.dir.signal != STANDBY_SIGNAL_ABSENT;
    if (!scan->state.dir_known || !scan->state.result.control_known)
        return;
    pg->system_id = scan->state.result.control.system_id;
    pg->timeline = scan->state.result.timeline;
    pg->position = controldata_wal_position(&scan->state.result.control);
    pg->down.clean_stop = scan->state.result.last_run.clean_stop;
    pg->down.was_primary = scan->state.result.last_run.was_primary;
    pg->down.wal_reset = scan->state.result.control.wal_minimal;
    pg->held = scan->state.result.last_run.held;
    pg->down.at_checkpoint = scan->state.result.control.checkpoint == pg->position;
    pg->down.just_promoted = scan->state.result.control.checkpoint_tli != pg->timeline.tli;
    pg->down.rewinding = scan->state.result.dir.rewinding;
    pg->down.restoring = scan->state.result.dir.restoring;
    pg->down.wal_read = scan->wal_read;
    pg->down.wal_verified_to = scan->wal_read ? scan->wal_verified_to : LSN_NONE;
    pg->down.fork_checked = scan->fork_checked;
    pg->down.ends_by = scan->fork.ends_by;
    pg->down.continues_at = scan->fork.continues_at;
    pg->down.files_match = scan->fork.files_match;
    pg->down.ends_early = scan->fork.ends_early;
    pg->down.searched_for = scan->fork.searched_for;
    pg->down.delayed = scan->fork.delayed;
    pg->later_wal = scan->state.result.later_wal;
    pg->down.later_history = scan->state.result.later_history;
    pg->down.on_later_history = scan->state.result.on_later_history;
    pg->in_backup = scan_result_in_backup(&scan->state.result);
}
