#include "restore/server.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/volume.h"
#include "postgres/data_sync.h"
#include "postgres/session_settings.h"
#include "program/postgres_bin.h"
#include "program/progress.h"

enum { SPARE_PREPARED = 100 }; /* the source may have raised max_prepared_transactions since */
enum { SHORTAGES_MAX = 5, DEFAULT_CONNECTIONS = 100, FREE_MIN = 24 << 20 };

static int print_line(void *, const char *line)
{
    progress_print("%s", line);
    return 0;
}

static enum err_code capture_output(const struct server *server, const char *program,
                                    const char *argument, struct text *output, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    const struct subprocess_spec spec = { &command, NULL, output, print_line };
    int status;
    command_add(&command, "%s%s", server->bin_dir, program);
    command_add(&command, "%s", argument);
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code == ERR_OK && status != 0)
        return err_set(err, ERR_SYSTEM, "%s exited with status %d", program, status);
    return code;
}

/* Without programs of the backups' version, the caller finds out what those in PATH are. */
enum err_code server_read_major(struct server *server, int *ret_major, struct err *err)
{
    char found[LIMIT_PATH];
    const char *bin = server->options->bin_dir;
    if (bin == NULL) {
        enum err_code code = postgres_bin_find(server->version, NULL, found, err);
        if (code != ERR_OK && code != ERR_NOT_FOUND)
            return code;
        bin = code == ERR_OK ? found : "";
    }
    auto_text struct text prefix = text_new(LIMIT_PATH);
    text_addf(&prefix, "%s%s", bin, bin[0] != '\0' ? "/" : "");
    if (!text_copy(server->bin_dir, LIMIT_PATH, text_str(&prefix)))
        return err_set(err, ERR_LIMIT, "the path of PostgreSQL's programs is too long: %s", bin);
    return postgres_bin_read_major(bin, ret_major, err);
}

/* During a major upgrade, the chart's image is newer than the backups. */
#define PREVIOUS_BIN "/usr/pgsql-previous/bin/"

enum err_code server_find_programs(struct server *server, const char *version, struct err *err)
{
    int found = 0;
    server->version = (int)strtol(version, NULL, 10);
    enum err_code code = server_read_major(server, &found, err);
    if (code == ERR_OK && found > server->version && server->options->command == COMMAND_VERIFY &&
        file_exists(PREVIOUS_BIN "postgres")) {
        (void)text_copy(server->bin_dir, LIMIT_PATH, PREVIOUS_BIN);
        code = postgres_bin_read_major(PREVIOUS_BIN, &found, err);
    }
    if (code == ERR_OK && found != server->version)
        return err_set(err, ERR_INVALID,
                       "the backups are of PostgreSQL %s, but the programs are version %d; use "
                       "the same major version (postgresql.bin_dir; Helm: postgres.image)",
                       version, found);
    return code;
}

/* ---- server configuration -------------------------------------------------------------------- */

/* Settings that isolate the private server. With hot_standby off, recovery does not need the
 * source's max_connections and similar limits. */
static const char isolation[] = "listen_addresses = ''\n"
                                "port = 5432\n"
                                "archive_mode = off\n"
                                "hot_standby = off\n"
                                "max_wal_senders = 0\n"
                                "max_worker_processes = 0\n"
                                "max_logical_replication_workers = 0\n"
                                "autovacuum = off\n"
                                "wal_log_hints = on\n"
                                "superuser_reserved_connections = 0\n"
                                "dynamic_shared_memory_type = mmap\n"
                                "recovery_target_action = promote\n"
                                "lc_messages = C\n"
                                "log_timezone = UTC\n"
                                "log_checkpoints = off\n"
                                "log_line_prefix = '" SERVER_LOG_PREFIX "'\n";

static void add_setting(struct text *conf, const char *name, const char *value)
{
    text_addf(conf, "%s = '", name);
    for (; *value != '\0'; value++)
        text_addf(conf, strchr("'\\\n", *value) != NULL ? "\\%03o" : "%c", *value);
    text_add(conf, "'\n");
}

static void add_recovery_target(const struct server *server, struct text *conf)
{
    static const char *const names[] = { [TARGET_TIME] = "recovery_target_time",
                                         [TARGET_LSN] = "recovery_target_lsn",
                                         [TARGET_NAME] = "recovery_target_name" };
    const struct target *target = &server->options->target;
    if (target->kind == TARGET_CONSISTENT)
        text_add(conf, "fsync = off\n");
    if (target->kind == TARGET_CONSISTENT || target->kind == TARGET_BACKUP)
        text_add(conf, "recovery_target = immediate\n");
    else if (target->kind != TARGET_LATEST)
        add_setting(conf, names[target->kind], target->text);
    text_addf(conf, "recovery_target_inclusive = %s\n", target->exclusive ? "off" : "on");
    if (server->timeline == 0)
        text_add(conf, "recovery_target_timeline = current\n");
    else
        text_addf(conf, "recovery_target_timeline = '%u'\n", server->timeline);
}

enum err_code server_read_control(const struct server *server, const char *data,
                                  struct controldata *ret_control, struct err *err)
{
    auto_text struct text output = text_new(LIMIT_FILE);
    enum err_code code = capture_output(server, "pg_controldata", data, &output, err);
    return code == ERR_OK ? controldata_parse(text_str(&output), ret_control, err) : code;
}

static long long higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* pg_control follows the source's settings as their changes are replayed. */
static enum err_code read_limits(struct server *server, struct err *err)
{
    const struct controldata known = server->limits;
    struct controldata *limits = &server->limits;
    enum err_code code = server_read_control(server, server->destination->data, limits, err);
    limits->max_connections = higher(limits->max_connections, known.max_connections);
    limits->max_prepared_transactions =
        higher(limits->max_prepared_transactions, known.max_prepared_transactions);
    limits->max_locks_per_transaction =
        higher(limits->max_locks_per_transaction, known.max_locks_per_transaction);
    return code;
}

bool server_raise_limits(struct server *server)
{
    const char *error = server->log.error;
    int64_t prepared = server->limits.max_prepared_transactions;
    bool lacks_locks = text_starts_with(error, "out of shared memory");
    if ((!lacks_locks && !text_starts_with(error, "maximum number of prepared transactions")) ||
        read_limits(server, NULL) != ERR_OK)
        return false;
    if (lacks_locks ? ++server->shortages > SHORTAGES_MAX
                    : server->limits.max_prepared_transactions == prepared)
        return false;
    server->log = (struct server_log){ .ready = false };
    progress_print("restoring again, with higher limits for prepared transactions and their locks");
    return true;
}

/* The settings without which recovery fails or loses something, by PostgreSQL's source files.
 * rmgr.c also needs the libraries of custom resource managers. */
static void add_recovery_needs(const struct server *server, struct text *conf)
{
    const struct controldata *limits = &server->limits;
    /* In place, this server's WAL will be the cluster's. So it stays for the archiver, which has no
     * command here, and should not make a standby that replays it need higher limits. */
    bool in_place = server->options->command == COMMAND_IN_PLACE;
    /* With "on", the recovery of an undo would delete the WAL that awaits archiving. */
    if (server->options->undo != NULL)
        text_add(conf, "archive_mode = always\n");
    else if (in_place)
        text_add(conf, "archive_mode = on\n");
    /* twophase.c */
    text_addf(conf, "max_prepared_transactions = %lld\n",
              higher(limits->max_prepared_transactions + (in_place ? 0 : SPARE_PREPARED),
                     (int64_t)options_number(server->options->prepared)));
    /* lock.c and predicate.c: prepared transactions take their locks again. The size of those tables
 * also depended on settings that pg_control lacks. */
    text_addf(
        conf,
        "max_connections = %lld\nmax_locks_per_transaction = %lld\nmax_pred_locks_per_transaction = %d\n",
        higher(limits->max_connections, in_place ? 0 : DEFAULT_CONNECTIONS),
        (long long)limits->max_locks_per_transaction << (server->shortages / 2),
        64 << (2 * server->shortages));
    /* origin.c: nothing records the source's limit, but an origin's ID has 16 bits. */
    text_addf(conf, "%s = %d\n", server_origins_setting(server), UINT16_MAX);
    /* xlog.c: each must hold two segments. */
    long long least_mb = 2 * (long long)(limits->segment_size >> 20);
    text_addf(conf, "min_wal_size = %lldMB\nmax_wal_size = %lldMB\n", least_mb,
              higher(least_mb, 512));
    /* commit_ts.c discards the timestamps otherwise, and xlogrecovery.c refuses such tablespaces. */
    text_add(conf, "track_commit_timestamp = on\nallow_in_place_tablespaces = on\n");
}

const char *server_origins_setting(const struct server *server)
{
    return server->version >= 18 ? "max_active_replication_origins" : "max_replication_slots";
}

static enum err_code write_file(const char *directory, const char *name, const char *content,
                                struct err *err)
{
    char path[LIMIT_PATH];
    return file_replace_unsynced(path_join(path, directory, name), content, strlen(content), 0600,
                                 err);
}

/* Writes the private server's configuration. It trusts its socket, whose directory is private. */
static enum err_code write_server_config(const struct server *server, struct err *err)
{
    const struct destination *destination = server->destination;
    auto_text struct text conf = text_new(LIMIT_FILE);
    auto_text struct text restore_command = text_new(LIMIT_FILE);
    repository_build_restore_command(&server->options->source, destination, &restore_command);
    text_add(&conf, isolation);
    add_setting(&conf, "data_directory", destination->data);
    add_setting(&conf, "unix_socket_directories", destination->work);
    add_setting(&conf, "shared_preload_libraries", server->options->preload);
    if (server->options->library_path != NULL)
        add_setting(&conf, "dynamic_library_path", server->options->library_path);
    add_setting(&conf, "restore_command",
                server->options->undo != NULL ? "exit 1" : text_str(&restore_command));
    add_recovery_target(server, &conf);
    add_recovery_needs(server, &conf);
    if (data_sync_suits_postgres(destination->data))
        add_setting(&conf, DATA_SYNC_PARAMETER, "syncfs");
    enum err_code code = write_file(destination->work, "postgresql.conf", text_str(&conf), err);
    if (code == ERR_OK)
        code = write_file(destination->work, "pg_hba.conf", "local all all trust\n", err);
    if (code == ERR_OK)
        code = write_file(destination->work, "pg_ident.conf", "", err);
    return code == ERR_OK ? write_file(destination->data, "recovery.signal", "", err) : code;
}

/* ---- running ---- */

struct run {
    struct server *server;
    struct mono last_progress_at;
    bool gave_up;
    bool recovers; /* otherwise it only sets the passwords, without libraries */
    bool passwords_rejected;
    bool out_of_space;
};

/* The volume may also be etcd's, and the old data must be able to start again. */
static void watch_space(void *arg)
{
    struct run *run = arg;
    const struct options *options = run->server->options;
    if (options->command != COMMAND_IN_PLACE || options->undo != NULL || run->server->log.ready ||
        run->out_of_space)
        return;
    struct volume volume = volume_measure(options->datadir);
    run->out_of_space = volume.size != 0 && volume.free < FREE_MIN;
    if (run->out_of_space)
        subprocess_signal(run->server->postmaster, SIGQUIT);
}

static int on_line(void *arg, const char *line)
{
    struct run *run = arg;
    struct server *server = run->server;
    if (server->log.ready || run->gave_up)
        return 0; /* clients report their own errors */
    if (server_log_parse_line(&server->log, line))
        progress_print("%s", line);
    else if (server->log.segment[0] != '\0' && progress_is_due(&run->last_progress_at))
        progress_print("replaying WAL file %s", server->log.segment);
    if (server->give_up_after == 0 ||
        segment_position(server->log.segment) <= server->give_up_after)
        return 0;
    run->gave_up = true;
    return SIGQUIT;
}

static enum err_code report_failure(const struct run *run, int status, struct err *err)
{
    struct server_log *log = &run->server->log;
    log->not_reached |= run->gave_up;
    if (run->out_of_space)
        return err_set(err, ERR_LIMIT,
                       "there is too little space beside the old data; enlarge the volume");
    if (log->external[0] != '\0' && !log->not_reached)
        return err_set(err, ERR_SYSTEM, "could not fetch WAL: %s", log->external);
    if (log->error[0] != '\0')
        return err_set(err, ERR_SYSTEM, "PostgreSQL failed: %s", log->error);
    return err_set(err, ERR_SYSTEM, "PostgreSQL exited with status %d", status);
}

static enum err_code run_callbacks_and_stop(struct run *run, struct err *err)
{
    struct server *server = run->server;
    int status = 0;
    enum err_code code = run->recovers ? server->use(server, err) : ERR_OK;
    if (code == ERR_OK && server->set_passwords != NULL) {
        code = server->set_passwords(server, err);
        run->passwords_rejected =
            code == ERR_SYSTEM && run->recovers && server->options->preload[0] != '\0';
        code = run->passwords_rejected ? ERR_OK : code;
    }
    subprocess_signal(server->postmaster, code == ERR_OK ? SIGINT : SIGQUIT);
    enum err_code stopped =
        subprocess_wait(server->postmaster, NULL, &status, code == ERR_OK ? err : NULL);
    if (code == ERR_OK && stopped == ERR_OK && status != 0)
        return err_set(err, ERR_SYSTEM, "PostgreSQL did not shut down cleanly (status %d)", status);
    return code != ERR_OK ? code : stopped;
}

static enum err_code run_server(struct run *run, struct err *err)
{
    struct server *server = run->server;
    auto_command struct command_line command = { .n = 0 };
    const struct subprocess_spec spec = { &command, .line = on_line, .arg = run,
                                          .stop_signal = SIGQUIT, .tick = watch_space };
    int status = 0;
    server->log.ready = false;
    command_add(&command, "%spostgres", server->bin_dir);
    command_add(&command, "-D%s", server->destination->work);
    if (!run->recovers)
        command_add(&command, "--shared_preload_libraries=");
    enum err_code code = subprocess_start(&spec, &server->postmaster, err);
    if (code != ERR_OK)
        return code;
    code = subprocess_wait(server->postmaster, &server->log.ready, &status, err);
    if (code == ERR_OK)
        code = status < 0 ? run_callbacks_and_stop(run, err) : report_failure(run, status, err);
    server->postmaster = subprocess_free(server->postmaster);
    return code;
}

/* A library such as passwordcheck can reject a password that is in use. Recovery may need the
 * libraries, but a start after a clean shutdown does not. */
enum err_code server_recover_and_stop(struct server *server, struct err *err)
{
    auto_text struct text settings = text_new(SESSION_SETTINGS_MAX);
    struct run run = { .server = server, .last_progress_at = clock_mono(), .recovers = true };
    server->log = (struct server_log){ .ready = false };
    session_settings(SESSION_SUPERUSER, server->version * 10000, &settings);
    (void)setenv("PGOPTIONS", text_str(&settings), 1);
    enum err_code code = read_limits(server, err);
    if (code == ERR_OK)
        code = write_server_config(server, err);
    if (code == ERR_OK)
        code = run_server(&run, err);
    if (code != ERR_OK || !run.passwords_rejected)
        return code;
    progress_print("setting the passwords without the preloaded libraries");
    run.recovers = false;
    return run_server(&run, err);
}

void server_begin_client_command(const struct server *server, const char *program,
                                 struct command_line *command)
{
    command_add(command, "%s%s", server->bin_dir, program);
    command_add(command, "--host=%s", server->destination->work);
    command_add(command, "--port=5432");
    command_add(command, "--username=%s", server->options->user);
    command_add(command, "--no-password");
}
