/* Generates the PostgreSQL configuration files for the current state, and compares them with the
 * files on disk. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/conf/conf_saved.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/context.h"

struct compare_job {
    struct postgres *postgres;
    struct pg_paths paths;
    struct conf_files files;
    bool users_only; /* started by conf_compare_user_files() */
    bool differs;
    struct conf_survey *survey;
    json_t *unmanaged; /* the user's pg_hba.conf and pg_ident.conf, before we overwrite them */
};

/* The same settings are evaluated repeatedly, so log the warnings only when they change. */
static void log_warnings_once(struct text *warned, const char *warnings)
{
    if (strcmp(text_str(warned), warnings) == 0)
        return;
    text_clear(warned);
    text_add(warned, warnings);
    while (*warnings != '\0') {
        size_t len = strcspn(warnings, "\n");
        log_warn("%.*s", (int)len, warnings);
        warnings += len + (warnings[len] == '\n');
    }
}

void postgres_parameters(const struct postgres *postgres, bool primary,
                         struct parameters *ret_parameters)
{
    const struct controldata *control = &postgres->scan.result.control;
    struct text warnings = text_new(LIMIT_FILE);
    struct parameter_node node = {
        .primary = primary,
        .needs_archive = postgres->restore.from_repository,
        .newest_timeline = restore_watch_newest_timeline(&postgres->restore),
        .server_version = postgres_version(postgres),
        .remote = !primary && remote_is_remote_name(postgres->role.upstream)
                      ? postgres->remote.recovery
                      : NULL,
        .last_valid = reject_last_valid(postgres),
    };
    if (postgres->scan.result.control_known)
        node.floors = (struct parameter_floors){
            .max_connections = control->max_connections,
            .max_worker_processes = control->max_worker_processes,
            .max_wal_senders = control->max_wal_senders,
            .max_prepared_transactions = control->max_prepared_transactions,
            .max_locks_per_transaction = control->max_locks_per_transaction,
        };
    parameters_build(postgres->parts.settings, postgres->parts.config, &node, ret_parameters,
                     &warnings);
    fallback_apply(postgres, &node, ret_parameters);
    log_warnings_once(postgres->warned, text_str(&warnings));
    text_done(&warnings);
    reject_apply(postgres, ret_parameters);
}

bool postgres_reads_archive(const struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    struct parameters parameters = { .n = 0 };
    if (probe->answered)
        return probe->facts.archive_recovery;
    postgres_parameters(postgres, false, &parameters);
    const char *command = parameters_get(&parameters, "restore_command");
    bool has = command != NULL && command[0] != '\0';
    parameters_done(&parameters);
    return has;
}

/* S2: in strict mode a standby always has the placeholder, so that the checkpointer has read it
 * long before a promotion. It has no effect during recovery. */
static bool standby_holds_placeholder(const struct postgres *postgres)
{
    const struct settings *settings = postgres->parts.settings;
    return settings->synchronous_mode != SYNC_OFF && settings->synchronous_mode_strict;
}

void postgres_render_conf(const struct postgres *postgres, struct conf_files *ret_files)
{
    struct parameters parameters = { .n = 0 };
    postgres_parameters(postgres, !postgres->role.standby, &parameters);
    struct conf_role role = postgres->role;
    if (role.standby && standby_holds_placeholder(postgres))
        role.sync_names = SYNC_NAMES_PLACEHOLDER;
    const struct conf_input input = {
        .config = postgres->parts.config,
        .settings = postgres->parts.settings,
        .paths = &postgres->paths,
        .parameters = &parameters,
        .role = &role,
        .hostaddr = upstream_address_list(postgres),
        .remote_slot =
            json_string_value(json_object_get(postgres->remote.recovery, "primary_slot_name")),
        .bypass_archive = postgres->restore.bypassed,
        .slot_feedback = postgres->slot_feedback,
        .slot_sync = postgres->slot_sync,
        .server_version = postgres_version(postgres),
    };
    conf_render(&input, ret_files);
    reject_get_evidence(postgres, &ret_files->evidence);
    hba_apply(postgres, ret_files);
    passwords_apply(postgres->passwords, ret_files);
    parameters_done(&parameters);
}

/* ---- compare ---- */

static void free_job(void *arg)
{
    struct compare_job *job = arg;
    conf_files_done(&job->files);
    json_decref(job->unmanaged);
    conf_survey_free(job->survey);
    free(job);
}

static void compare_files(void *arg)
{
    struct compare_job *job = arg;
    job->survey = conf_survey_new(&job->paths, &job->files, CONF_RUNNING);
    job->differs = job->survey->differs;
    if (job->users_only)
        return;
    job->differs |= conf_others_differ(&job->paths, &job->files);
    job->unmanaged = conf_saved_unmanaged(&job->paths);
}

static void on_compared(void *arg)
{
    struct compare_job *job = arg;
    struct postgres *postgres = job->postgres;
    postgres->compare = source_free(postgres->compare);
    json_object_update(postgres->fallback.saved, job->unmanaged);
    if (postgres->compare_again || postgres->writing) {
        postgres->compare_again = false;
        free_job(job);
        conf_compare(postgres);
        return;
    }
    if (job->users_only)
        job->differs |= postgres->files_differ;
    if (postgres->files_differ != job->differs)
        postgres_notify_changed(postgres);
    postgres->files_differ = job->differs;
    postgres->watch.compared(postgres, take(job->survey));
    free_job(job);
}

/* Outside strict mode, removes a standby's placeholder that was read from the file or left by an
 * abandoned promotion. */
static void drop_placeholder(struct postgres *postgres)
{
    if (postgres->role.standby && postgres->parts.settings->config != NULL &&
        !standby_holds_placeholder(postgres))
        postgres->role.sync_names = SYNC_NAMES_EMPTY;
}

/* Compares only while PostgreSQL is running, because a start writes the files anyway. */
static void start_comparing(struct postgres *postgres, bool users_only)
{
    if (!postgres->role_known || !postgres->scan.result.control_known || postgres->writing ||
        !postgres->starts.running)
        return;
    if (postgres->compare != NULL) {
        postgres->compare_again |= !users_only;
        return;
    }
    drop_placeholder(postgres);
    struct compare_job *job = mem_struct(struct compare_job);
    job->postgres = postgres;
    job->paths = postgres->paths;
    job->users_only = users_only;
    postgres_render_conf(postgres, &job->files);
    postgres->compare = loop_work(postgres->parts.loop, compare_files, on_compared, free_job, job);
}

void conf_compare(struct postgres *postgres)
{
    start_comparing(postgres, false);
}

void conf_compare_user_files(struct postgres *postgres)
{
    start_comparing(postgres, true);
}

void postgres_role_changed(struct postgres *postgres)
{
    postgres->role_known = true;
    conf_compare(postgres);
    postgres_notify_changed(postgres);
}

/* ---- the role ---- */

void postgres_note_sync_names(struct postgres *postgres)
{
    postgres->sync_names_disk = conf_sync_names_kind(&postgres->role);
    postgres->sync_names_disk_list = postgres->role.sync_names_list;
    postgres->sync_names_disk_any =
        postgres->sync_names_disk == SYNC_NAMES_LIST ? postgres->role.sync_names_any : 0;
}

/* A running server listens at the address that it was started with, even if the configuration has
 * changed since. */
static void use_recorded_address(struct postgres *postgres, const struct conf_state *conf)
{
    struct pg_paths *paths = &postgres->paths;
    if (!postgres->starts.running || conf->local_port == 0)
        return;
    memcpy(paths->local_host, conf->local_host, sizeof(paths->local_host));
    paths->port = conf->local_port;
}

/* While the name in postgresql.listen is not resolved, the address recorded in the file is used. */
static void use_resolved_address(struct postgres *postgres, const char *recorded)
{
    const struct listen_name *listen = &postgres->listen_name;
    struct pg_paths *paths = &postgres->paths;
    const char *address = text_is_address(recorded) ? recorded : listen->address;
    if (address[0] != '\0' && strcmp(paths->local_host, listen->name) == 0)
        text_copy(paths->local_host, sizeof(paths->local_host), address);
}

/* After a restart of the sidecar, recovers the role settings from postgresql.conf. Later calls keep
 * the settings in memory while the server runs. A synchronous_standby_names that pgvigil did not
 * write is reported as foreign until a step writes the file (S2). */
void conf_load_role_from_disk(struct postgres *postgres)
{
    const struct datadir *dir = &postgres->scan.result.dir;
    struct conf_role *role = &postgres->role;
    if (dir->dir != DATA_DIR_VALID || postgres->writing)
        return;
    postgres->sync_names_disk = dir->conf.sync_names_kind;
    postgres->sync_names_disk_list = dir->conf.sync_names_list;
    postgres->sync_names_disk_any = dir->conf.sync_names_any;
    if (postgres->role_known && postgres->starts.running) {
        conf_compare(postgres);
        return;
    }
    use_recorded_address(postgres, &dir->conf);
    use_resolved_address(postgres, dir->conf.local_host);
    *role = (struct conf_role){ .standby = dir->standby_signal,
                                .sync_names = dir->conf.sync_names_kind,
                                .sync_names_list = dir->conf.sync_names_list,
                                .sync_names_any = dir->conf.sync_names_any,
                                .upstream_port = dir->conf.upstream_port };
    memcpy(role->upstream, dir->conf.upstream, sizeof(role->upstream));
    memcpy(role->upstream_host, dir->conf.upstream_host, sizeof(role->upstream_host));
    upstream_address_load(postgres, &dir->conf);
    postgres_role_changed(postgres);
    probe_run_now(postgres->probe);
}

/* Updates the role settings when the server's recovery state changes, also after a promotion by
 * another program. A primary has no upstream. */
void conf_update_role(struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    struct conf_role *role = &postgres->role;
    if (!probe->queryable || !postgres->role_known || role->standby == probe->view.in_recovery)
        return;
    /* Keep the value that is currently in the file. */
    role->sync_names = role->standby && standby_holds_placeholder(postgres)
                           ? SYNC_NAMES_PLACEHOLDER
                           : conf_sync_names_kind(role);
    role->standby = probe->view.in_recovery;
    if (!role->standby) {
        role->upstream[0] = '\0';
        role->upstream_host[0] = '\0';
        role->cancel_blocking_queries = false;
    }
    postgres_role_changed(postgres);
}
