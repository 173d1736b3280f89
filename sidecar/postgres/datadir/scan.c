/* A scan classifies the data directory, locates PostgreSQL's programs, runs pg_controldata and
 * reads the timeline history. While PostgreSQL is down, it is repeated every few seconds, because
 * an administrator may have repaired the directory. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/conf/conf_saved.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/programs.h"

enum { RESCAN_MS = 5000, RETRY_MS = 500, CONTROL_MS = 10000 };

struct scan_job {
    struct postgres *postgres;
    struct pg_paths paths;
    struct datadir dir;
    uint32_t tli;
    struct timeline timeline;
    char *config;
    json_t *saved;
    enum err_code code;
    struct err err;
};

static void start_scan(void *arg);
static void finish_scan(struct postgres *postgres);
static void locate_programs(struct postgres *postgres);

static struct scan_job *new_job(struct postgres *postgres)
{
    struct scan_job *job = mem_struct(struct scan_job);
    job->postgres = postgres;
    job->paths = postgres->paths;
    return job;
}

static void free_job(void *arg)
{
    struct scan_job *job = arg;
    free(job->config);
    json_decref(job->saved);
    free(job);
}

/* ---- history ---- */

static void read_history(void *arg)
{
    struct scan_job *job = arg;
    job->code = datadir_history(&job->paths, job->tli, &job->timeline, &job->err);
}

static void on_history(void *arg)
{
    struct scan_job *job = arg;
    struct datadir_scan *scan = &job->postgres->scan;
    scan->work = source_free(scan->work);
    if (job->code == ERR_OK)
        scan->partial.timeline = job->timeline;
    else
        log_debug("could not read the timeline history: %s", job->err.text);
    finish_scan(job->postgres);
    free_job(job);
}

static void load_history(struct postgres *postgres)
{
    struct scan_job *job = new_job(postgres);
    job->tli = controldata_timeline(&postgres->scan.partial.control);
    if (postgres->scan.partial.dir.staged)
        text_copy(job->paths.data, sizeof(job->paths.data), postgres->paths.staging_data);
    postgres->scan.work = loop_work(postgres->parts.loop, read_history, on_history, free_job, job);
}

/* ---- pg_controldata ---- */

/* pg_controldata ran but could not read the file, which is corrupt or of another PostgreSQL
 * version. */
static void set_control_file_error(struct postgres *postgres, const char *why)
{
    struct datadir *dir = &postgres->scan.partial.dir;
    snprintf(postgres->scan.last_error, sizeof(postgres->scan.last_error), "%.500s", why);
    if (dir->dir == DATA_DIR_VALID) {
        dir->dir = DATA_DIR_BROKEN;
        snprintf(dir->error, sizeof(dir->error), "%.200s: %.300s", postgres->paths.data, why);
    }
}

/* Logs why a program could not be run: the guard does not hold the lock (G3), or the program is
 * missing or timed out. An unreachable guard is reported by a rule instead. */
static void log_program_not_run(struct postgres *postgres, const struct tool_result *result,
                                const char *why)
{
    struct datadir_scan *scan = &postgres->scan;
    const char *bin_dir = postgres->parts.config->postgresql.bin_dir;
    bool locked_out = !guard_client_status(postgres->parts.guard)->lock_held;
    char text[sizeof(scan->last_error)];
    if (result->code == ERR_REFUSED && locked_out)
        snprintf(text, sizeof(text),
                 "another guard or its child holds the lock on this data directory; only "
                 "one may use it. See the guard's log for the process ID");
    else if (result->code == ERR_TIMEOUT)
        snprintf(text, sizeof(text), "%.500s", why);
    else
        snprintf(text, sizeof(text), "%.250s (postgresql.bin_dir is %.200s)", why,
                 bin_dir != NULL ? bin_dir : "not set");
    if (strcmp(text, scan->last_error) != 0)
        log_error("%s; retrying", text);
    memcpy(scan->last_error, text, sizeof(text));
}

/* Ends the scan without a result, and schedules a retry. */
static void abort_scan(struct postgres *postgres)
{
    struct datadir_scan *scan = &postgres->scan;
    scan->dir_known = false;
    scan->running = false;
    source_arm_in(scan->timer, RETRY_MS);
    postgres_notify_changed(postgres);
}

/* The program failed or could not be executed; the guard itself is fine. */
static bool is_program_failure(const struct tool_result *result)
{
    return result->code == ERR_OK || result->code == ERR_SYSTEM;
}

static void on_controldata(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct datadir_scan *scan = &postgres->scan;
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
        locate_programs(postgres);
        return;
    }
    if (code != ERR_OK && !ran) {
        if (result->code != ERR_UNREACHABLE)
            log_program_not_run(postgres, result, err.text);
        abort_scan(postgres);
        return;
    }
    scan->last_error[0] = '\0';
    if (code == ERR_OK) {
        load_history(postgres);
        return;
    }
    set_control_file_error(postgres, err.text);
    finish_scan(postgres);
}

static void run_controldata(struct postgres *postgres)
{
    bool staged = postgres->scan.partial.dir.staged;
    const char *const args[] = { staged ? postgres->paths.staging_data : postgres->paths.data,
                                 NULL };
    const struct tool_spec spec = {
        .program = "pg_controldata",
        .args = args,
        .deadline = mono_add(loop_now(postgres->parts.loop), CONTROL_MS),
        .done = on_controldata,
        .arg = postgres,
    };
    postgres->scan.tool = tools_run(postgres->tools, &spec);
}

/* ---- the programs ---- */

/* The version is checked first, because another major version's pg_controldata would report the
 * directory as corrupt. */
static void check_programs(struct postgres *postgres)
{
    struct scan_result *result = &postgres->scan.partial;
    struct err err = { .code = ERR_OK };
    if (result->dir.dir == DATA_DIR_STAGED ||
        programs_check(postgres, result->dir.major, "the data directory", &err) == ERR_OK) {
        run_controldata(postgres);
        return;
    }
    result->wrong_version = true;
    result->dir.dir = DATA_DIR_BROKEN;
    text_copy(result->dir.error, sizeof(result->dir.error), err.text);
    postgres->scan.last_error[0] = '\0';
    finish_scan(postgres);
}

static void on_programs_located(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct datadir_scan *scan = &postgres->scan;
    struct err err = { .code = ERR_OK };
    enum err_code code = programs_store_lookup(postgres, result, scan->partial.dir.major, &err);
    scan->tool = tool_call_free(scan->tool);
    if (code == ERR_OK) {
        check_programs(postgres);
        return;
    }
    if (result->code != ERR_UNREACHABLE)
        log_program_not_run(postgres, result, err.text);
    if (is_program_failure(result))
        postgres->binary_version = 0;
    /* The usual cause is a bin_dir that names the version of the previous image. */
    if (is_program_failure(result) && scan->partial.dir.major != 0)
        alarm_raise(&postgres->alarms, ALARM_VERSION_MISMATCH,
                    "the data directory needs PostgreSQL %d, which cannot be run: %s. Restore the "
                    "image (helm rollback) or packages, or correct postgresql.bin_dir",
                    scan->partial.dir.major, scan->last_error);
    abort_scan(postgres);
}

static void locate_programs(struct postgres *postgres)
{
    struct tool_spec spec = programs_lookup(postgres);
    spec.deadline = mono_add(loop_now(postgres->parts.loop), CONTROL_MS);
    spec.done = on_programs_located;
    spec.arg = postgres;
    postgres->scan.partial.programs_located = true;
    postgres->scan.tool = tools_run(postgres->tools, &spec);
}

/* ---- the directory ---- */

static void inspect_directory(void *arg)
{
    struct scan_job *job = arg;
    datadir_inspect(&job->paths, &job->dir);
    if (job->dir.dir != DATA_DIR_VALID)
        return;
    job->config = datadir_config(&job->paths);
    job->saved = conf_saved_read(&job->paths);
}

static void on_directory_inspected(void *arg)
{
    struct scan_job *job = arg;
    struct postgres *postgres = job->postgres;
    struct datadir_scan *scan = &postgres->scan;
    scan->work = source_free(scan->work);
    scan->partial = (struct scan_result){ .dir = job->dir };
    free(scan->config);
    scan->config = take(job->config);
    fallback_loaded(postgres, job->saved);
    free_job(job);
    if (scan->partial.dir.dir != DATA_DIR_VALID && scan->partial.dir.dir != DATA_DIR_STAGED)
        finish_scan(postgres);
    else if (programs_match_version(postgres, scan->partial.dir.major))
        check_programs(postgres);
    else
        locate_programs(postgres);
}

static void start_scan(void *arg)
{
    struct postgres *postgres = arg;
    struct datadir_scan *scan = &postgres->scan;
    if (scan->running)
        return;
    /* Postpone a periodic scan. The guard runs one program at a time, and pg_rewind can take longer
     * than the timeout of pg_controldata. */
    if (!scan->wanted && tools_busy(postgres->tools)) {
        source_arm_in(scan->timer, RESCAN_MS);
        return;
    }
    scan->wanted = false;
    scan->running = true;
    scan->work = loop_work(postgres->parts.loop, inspect_directory, on_directory_inspected,
                           free_job, new_job(postgres));
}

static void update_restore_alarm(struct postgres *postgres, const char *evidence)
{
    if (evidence == NULL)
        alarm_clear(&postgres->alarms, ALARM_MANUAL_RESTORE);
    else
        alarm_raise(&postgres->alarms, ALARM_MANUAL_RESTORE,
                    "the data directory was restored by hand (it has %s) and is left untouched. To "
                    "go back in time, restore into a new cluster with bootstrap.method: restore "
                    "(docs/restore.md). To discard it and rejoin, run \"pgvigilctl reinit %s\"",
                    evidence, postgres->parts.config->name);
}

static void finish_scan(struct postgres *postgres)
{
    struct datadir_scan *scan = &postgres->scan;
    const struct datadir *dir = &scan->result.dir;
    scan->running = false;
    if (scan->wanted) {
        start_scan(postgres);
        return;
    }
    scan->result = scan->partial;
    update_restore_alarm(postgres, dir->manual_restore);
    if (!scan->dir_known && dir->dir == DATA_DIR_BROKEN)
        log_error("cannot start PostgreSQL on this data directory: %s", dir->error);
    if (!scan->scanned && dir->dir == DATA_DIR_VALID &&
        text_equal(postgres->parts.config->bootstrap.method, "restore"))
        log_info("restore: skipped, because this member has data; a restore never replaces data");
    scan->scanned = true;
    scan->dir_known = true;
    postgres->pending_round = 0; /* the minimum parameter values in pg_control may have changed */
    conf_load_role_from_disk(postgres);
    if (postgres->state == PG_DOWN)
        source_arm_in(scan->timer, RESCAN_MS);
    postgres_notify_changed(postgres);
}

void datadir_scan_init(struct postgres *postgres)
{
    postgres->scan.timer = loop_timer(postgres->parts.loop, start_scan, postgres);
    datadir_rescan(postgres);
}

void datadir_scan_done(struct postgres *postgres)
{
    source_free(postgres->scan.work);
    source_free(postgres->scan.timer);
    tool_call_free(postgres->scan.tool);
    free(postgres->scan.config);
}

void datadir_rescan(struct postgres *postgres)
{
    postgres->scan.dir_known = false;
    postgres->scan.wanted = true;
    if (!postgres->scan.running)
        source_arm_in(postgres->scan.timer, 0);
}

void postgres_data_changed(struct postgres *postgres)
{
    postgres->wal_read = postgres->fork_checked = false;
    if (postgres->paths_valid)
        datadir_rescan(postgres);
    postgres_notify_changed(postgres);
}
