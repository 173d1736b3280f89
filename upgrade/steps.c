#include "upgrade/steps.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "cluster/upgrade.h"
#include "postgres/carry.h"
#include "program/progress.h"
#include "upgrade/cause.h"
#include "upgrade/servers.h"
#include "upgrade/slots.h"
#include "upgrade/tool.h"

enum { JOBS_MAX = 4 };

/* One syncfs is much faster than an fsync for each of thousands of files. */
enum err_code steps_sync_cluster(const char *data, struct err *err)
{
    char wal[LIMIT_PATH];
    enum err_code code = dir_sync_filesystem(data, err);
    return code == ERR_OK ? dir_sync_filesystem(path_join(wal, data, "pg_wal/"), err) : code;
}

/* ---- prepare ---- */

static long control_number(const struct text *output, const char *label)
{
    const char *line = strstr(text_str(output), label);
    return line != NULL ? strtol(line + strlen(label), NULL, 10) : -1;
}

static enum err_code read_format(const struct upgrade_options *options,
                                 struct storage_format *ret_format, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_FILE);
    command_add(&command, "%s/pg_controldata", options->old_bin);
    command_add(&command, "%s", options->old_data);
    enum err_code code = subprocess_run_checked(&command, NULL, &output, err);
    if (code != ERR_OK)
        return code;
    long checksums = control_number(&output, "Data page checksum version:");
    long segment_bytes = control_number(&output, "Bytes per WAL segment:");
    if (checksums < 0 || segment_bytes <= 0)
        return err_set(err, ERR_PROTOCOL,
                       "pg_controldata shows no checksum version or segment size");
    *ret_format = (struct storage_format){ checksums != 0, (int)(segment_bytes >> 20) };
    return ERR_OK;
}

void steps_begin_initdb(const char *bin, int major, const char *user, struct storage_format format,
                        struct command_line *command)
{
    command_add(command, "%s/initdb", bin);
    command_add(command, "--username=%s", user);
    command_add(command, "--auth=reject");
    command_add(command, "--no-sync");
    command_add(command, "--wal-segsize=%d", format.segment_mb);
    if (format.checksums)
        command_add(command, "--data-checksums");
    else if (major >= 18)
        command_add(command, "--no-data-checksums");
    /* A container may see huge pages that it is not allowed to use. */
    if (major >= 16)
        command_add(command, "--set=huge_pages=off");
}

enum err_code steps_prepare(const struct upgrade_options *options, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    struct storage_format format = { .checksums = false };
    struct stat old, new;
    int major = 0;
    if (stat(options->old_data, &old) != 0)
        return err_errno(err, errno, "could not read %s", options->old_data);
    enum err_code code = read_format(options, &format, err);
    if (code == ERR_OK)
        code = postgres_bin_read_major(options->new_bin, &major, err);
    if (code != ERR_OK)
        return code;
    steps_begin_initdb(options->new_bin, major, options->user, format, &command);
    command_add(&command, "--pgdata=%s", options->new_data);
    /* pg_upgrade replaces these. Until then, this encoding accepts the name of any role. */
    command_add(&command, "--locale=C");
    command_add(&command, "--encoding=SQL_ASCII");
    if ((old.st_mode & S_IRGRP) != 0)
        command_add(&command, "--allow-group-access");
    if (options->new_wal != NULL)
        command_add(&command, "--waldir=%s", options->new_wal);
    code = subprocess_run_checked(&command, NULL, NULL, err);
    if (code == ERR_OK && stat(options->new_data, &new) == 0 && new.st_dev != old.st_dev)
        return err_set(err, ERR_INVALID, "%s and %s must be on one file system for hard links",
                       options->old_data, options->new_data);
    return code == ERR_OK ? steps_sync_cluster(options->new_data, err) : code;
}

/* ---- run ---- */

struct side {
    const char *name, *bin, *data;
    const char *settings;
    int major;
    char options[LIMIT_PATH]; /* of its servers */
};

static enum err_code read_data_major(struct side *side, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text version = text_new(LIMIT_NAME);
    if (!file_is_absent(path_join(path, side->data, "postmaster.pid")))
        return err_set(err, ERR_CONFLICT, "the server in %s has not been shut down cleanly",
                       side->data);
    enum err_code code = file_read(path_join(path, side->data, "PG_VERSION"), &version, err);
    side->major = (int)strtol(text_str(&version), NULL, 10);
    return code;
}

static void add_path(struct text *conf, const char *name, const char *path)
{
    text_addf(conf, "%s '", name);
    for (; *path != '\0'; path++)
        text_addf(conf, *path == '\'' ? "'%c" : "%c", *path);
    text_add(conf, "'\n");
}

/* Both servers get the real parameters, so that one that the new version rejects fails before the
 * commit. Those files may name the old data_directory. A background worker could write to linked
 * files (U1). */
static enum err_code add_side(struct side *side, const char *config_dir, const char *private_dir,
                              struct command_line *command, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text conf = text_new(LIMIT_FILE);
    add_path(&conf, "include", path_join(path, config_dir, "postgresql.conf"));
    add_path(&conf, "data_directory", side->data);
    command_add(command, "--%s-bindir=%s", side->name, side->bin);
    command_add(command, "--%s-datadir=%s", side->name, side->data);
    (void)snprintf(side->options, sizeof(side->options),
                   "-c config_file=%s/%s"
                   " -c archive_command= -c synchronous_standby_names= -c max_worker_processes=0"
                   " -c logging_collector=off -c log_destination=stderr -c lc_messages=C%s%s%s",
                   private_dir, side->name, side->settings,
                   side->major >= 15 ? " -c archive_library=" : "",
                   side->major >= 17 ? " -c synchronized_standby_slots=" : "");
    command_add(command, "--%s-options=%s -c hba_file=%s/pg_hba.conf", side->name, side->options,
                private_dir);
    return file_replace_in_directory(private_dir, side->name, &conf, err);
}

static int count_jobs(void)
{
    cpu_set_t cpus;
    int count = sched_getaffinity(0, sizeof(cpus), &cpus) == 0 ? CPU_COUNT(&cpus) : 1;
    return count < JOBS_MAX ? count : JOBS_MAX;
}

/* Keeps what pg_upgrade has printed since the last step that succeeded, as one line. */
static int keep_last_step(void *arg, const char *line)
{
    struct text *step = arg;
    size_t len = strlen(line);
    if (text_starts_with(line, "---") || (len >= 3 && strcmp(line + len - 3, " ok") == 0) ||
        text_equal(line, "ok")) {
        text_clear(step);
        return 0;
    }
    for (line += strspn(line, " "); *line != '\0'; line += len + strspn(line + len, " ")) {
        len = strcspn(line, " ");
        text_addf(step, "%s%.*s", step->len > 0 ? " " : "", (int)len, line);
    }
    return 0;
}

static enum err_code report_failure(const char *new_data, const char *step, int status,
                                    struct err *err)
{
    static const char *const pointers[] = { " *failure*", " A list of", " Failure, exiting", NULL };
    auto_text struct text cause = text_new(LIMIT_LOG_LINE);
    int len = (int)strlen(step);
    cause_from_pg_upgrade(new_data, &cause);
    for (const char *const *pointer = pointers; *pointer != NULL; pointer++) {
        const char *found = strstr(step, *pointer);
        if (found != NULL && found - step < len)
            len = (int)(found - step);
    }
    if (cause.len == 0)
        return err_set(err, ERR_REFUSED, "pg_upgrade exited with status %d: %.*s", status, len,
                       step);
    progress_print("pg_upgrade: %.*s", len, step);
    if (cause.len > LIMIT_REASON)
        progress_print("pg_upgrade: %s", text_str(&cause));
    const char *fatal = strstr(step, " fatal ");
    return err_set(err, ERR_REFUSED, "pg_upgrade failed: %.*s%s (%.*s)", LIMIT_REASON,
                   text_str(&cause), cause.len > LIMIT_REASON ? "..." : "",
                   fatal != NULL ? (int)(fatal - step) : len, step);
}

static enum err_code run_pg_upgrade(const struct upgrade_options *options,
                                    const struct command_line *command, struct err *err)
{
    auto_text struct text step = text_new(LIMIT_LOG_LINE);
    /* pg_upgrade handles no signal. Its servers are in other process groups. */
    const struct subprocess_spec spec = { command,          NULL,  NULL,
                                          keep_last_step,   &step, .stop_signal = SIGKILL,
                                          .own_group = true };
    int status = 0;
    enum err_code code = subprocess_run(&spec, &status, err);
    if (servers_stop(options->old_data, options->new_data, err) != ERR_OK)
        return ERR_TIMEOUT;
    if (code == ERR_OK && status != 0)
        return report_failure(options->new_data, text_str(&step), status, err);
    return code;
}

/* Starts a server as pg_upgrade does: -b keeps autovacuum and subscriptions from running. */
static enum err_code start_side(const struct side *side, const char *private_dir, bool trusting,
                                struct err *err)
{
    auto_text struct text options = text_newf(
        LIMIT_FILE, "-b -p 5432 -k %s -c listen_addresses= -c max_slot_wal_keep_size=-1 %s",
        private_dir, side->options);
    if (trusting)
        text_addf(&options, " -c hba_file=%s/pg_hba.conf", private_dir);
    tool_set_session(side->major);
    tool_use_database("template1");
    return servers_start(side->bin, side->data, text_str(&options), err) == ERR_OK
               ? ERR_OK
               : err_wrap(err, "PostgreSQL %d does not start", side->major);
}

/* Returns `code` unless the stop fails. */
static enum err_code stop_side(const struct side *side, enum err_code code, struct err *err)
{
    if (servers_stop(side->data, side->data, err) != ERR_OK)
        return ERR_TIMEOUT;
    return code == ERR_OK ? servers_check_clean_stop(side->bin, side->data, err) : code;
}

/* Until the stop, clients could still change a setting or a position. */
static enum err_code examine_old_side(const struct side *old, const char *private_dir,
                                      const char *lost_slots, struct inventory *inventory,
                                      struct err *err)
{
    auto_text struct text lost = text_new(LIMIT_FILE);
    enum err_code code = start_side(old, private_dir, true, err);
    if (code == ERR_OK)
        code = inventory_take_cluster(inventory, old->bin, err);
    if (code == ERR_OK)
        code = slots_find_losses(old->bin, inventory, &lost, err);
    code = stop_side(old, code, err);
    if (code != ERR_OK || lost.len == 0 || old->major < UPGRADE_KEEPS_SLOTS_FROM)
        return code;
    if (lost_slots != NULL)
        return slots_set_aside(old->data, &lost, lost_slots, err);
    return err_set(err, ERR_REFUSED,
                   "logical slot %s has changes that its consumer has not confirmed; see "
                   "docs/operate/major-upgrade.md#logical-slots, or accept \"slots\" to lose it",
                   text_str(&lost));
}

/* Writes only to shared catalogs, which are not linked (U1). The second start loads the real
 * pg_hba.conf, which must not fail for the first time after the commit. */
static enum err_code complete_new_side(const struct side *new, const char *private_dir,
                                       struct inventory *inventory, struct err *err)
{
    enum err_code code = ERR_OK;
    if (inventory->commands.len + inventory->warnings.len > 0)
        code = start_side(new, private_dir, true, err);
    if (code == ERR_OK)
        code = inventory_carry(inventory, new->bin, err);
    if (code == ERR_OK)
        code = inventory_store_warnings(inventory, new->bin, err);
    code = stop_side(new, code, err);
    return code == ERR_OK ? stop_side(new, start_side(new, private_dir, false, err), err) : code;
}

enum err_code steps_run(const struct upgrade_options *options, const char *private_dir,
                        struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    /* With archive_mode off, the old server would discard WAL that waits for the archive. It
     * also keeps the WAL of the slots that are set aside, which an undo puts back. */
    struct side old = { "old", options->old_bin, options->old_data, " -c wal_keep_size=100TB" };
    struct side new = { "new", options->new_bin, options->new_data, " -c archive_mode=off" };
    enum err_code code = read_data_major(&old, err);
    if (code == ERR_OK)
        code = read_data_major(&new, err);
    if (code == ERR_OK && new.major <= old.major)
        return err_set(err, ERR_INVALID, "%s has version %d, which is not newer than %d", new.data,
                       new.major, old.major);
    command_add(&command, "%s/pg_upgrade", new.bin);
    command_add(&command, "--link");
    command_add(&command, "--no-sync");
    command_add(&command, "--jobs=%d", count_jobs());
    command_add(&command, "--username=%s", options->user);
    command_add(&command, "--socketdir=%s", private_dir);
    tool_use_private_server(private_dir, options->user, old.major);
    auto_inventory struct inventory inventory = inventory_new(
        (struct inventory_scope){ INVENTORY_UPGRADE, old.major, new.major, options->member_slots });
    if (options->warning != NULL)
        inventory_warn(&inventory, "%s", options->warning);
    if (code == ERR_OK)
        code = add_side(&old, old.data, private_dir, &command, err);
    if (code == ERR_OK)
        code = add_side(&new, old.data, private_dir, &command, err);
    if (code == ERR_OK)
        code = carry_other_files(old.data, new.data, err);
    if (code == ERR_OK)
        code = examine_old_side(&old, private_dir, options->lost_slots, &inventory, err);
    if (code == ERR_OK)
        code = run_pg_upgrade(options, &command, err);
    if (code == ERR_OK)
        code = complete_new_side(&new, private_dir, &inventory, err);
    return code == ERR_OK ? steps_sync_cluster(new.data, err) : code;
}
