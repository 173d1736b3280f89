/* Generates the PostgreSQL configuration files for the current state, and compares them with the
 * files on disk. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/conf/conf_internal.h"
#include "sidecar/postgres/conf/conf_saved.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "sidecar/postgres/conf/upstream_address.h"
#include "sidecar/postgres/listen_name.h"

struct compare_job {
    struct pg_conf *conf;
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

struct parameter_floors conf_floors(const struct pg_conf *conf)
{
    const struct controldata *control = &conf->found->control;
    if (!conf->found->control_known)
        return (struct parameter_floors){ .max_connections = 0 };
    return (struct parameter_floors){
        .max_connections = control->max_connections,
        .max_worker_processes = control->max_worker_processes,
        .max_wal_senders = control->max_wal_senders,
        .max_prepared_transactions = control->max_prepared_transactions,
        .max_locks_per_transaction = control->max_locks_per_transaction,
    };
}

void conf_parameters(const struct pg_conf *conf, bool primary, struct parameters *ret_parameters)
{
    struct text warnings = text_new(LIMIT_FILE);
    struct parameter_node node = {
        .primary = primary,
        .floors = conf_floors(conf),
        .needs_archive = conf->archive.from_repository,
        .newest_timeline = conf->archive.newest_timeline,
        .server_version = pg_server_version(conf->server),
        .remote =
            !primary && is_remote_primary_name(conf->role.upstream) ? conf->remote_recovery : NULL,
        .last_valid = reject_last_valid_values(conf),
    };
    parameters_build(conf->server->settings, conf->server->config, &node, ret_parameters,
                     &warnings);
    fallback_apply(conf, &node, ret_parameters);
    log_warnings_once(conf->warned, text_str(&warnings));
    text_done(&warnings);
    reject_replace_parameters(conf, ret_parameters);
}

char *conf_parameter(const struct pg_conf *conf, bool primary, const char *name)
{
    struct parameters parameters = { .n = 0 };
    conf_parameters(conf, primary, &parameters);
    char *copy = mem_strdup(parameters_get(&parameters, name));
    parameters_done(&parameters);
    return copy;
}

bool conf_follows_primary_minimum(const struct pg_conf *conf)
{
    struct parameters standby, primary;
    bool raised = false;
    conf_parameters(conf, false, &standby);
    conf_parameters(conf, true, &primary);
    for (size_t i = 0; i < standby.n; i++)
        raised |=
            standby.item[i].command_line &&
            !text_equal(standby.item[i].value, parameters_get(&primary, standby.item[i].name));
    parameters_done(&standby);
    parameters_done(&primary);
    return raised;
}

const char *conf_configured_value(const struct pg_conf *conf, const char *name)
{
    const struct conf_survey *survey = conf->watch.survey;
    return survey != NULL ? conf_survey_configured_value(survey, name) : NULL;
}

static bool has_restore_command(const struct pg_conf *conf)
{
    auto_free char *ours = conf_parameter(conf, false, "restore_command");
    const char *command = ours != NULL ? ours : conf_configured_value(conf, "restore_command");
    return command != NULL && command[0] != '\0';
}

bool conf_reads_archive(const struct pg_conf *conf)
{
    const struct probe_state *probe = probe_state(conf->server->probe);
    const struct conf_survey *survey = conf->watch.survey;
    if (probe->answered)
        return probe->facts.has_restore_command;
    const struct conf_entry *own =
        survey != NULL ? conf_scan_find(&survey->base, "restore_command") : NULL;
    return has_restore_command(conf) || (own != NULL && own->value[0] != '\0');
}

/* Until the files are compared, a standby may be running as an earlier sidecar has started it. */
bool conf_server_lacks_restore_command(const struct pg_conf *conf)
{
    const struct probe_state *probe = probe_state(conf->server->probe);
    if (conf_is_current(conf) || (probe->answered && probe->facts.has_restore_command))
        return false;
    return conf->watch.survey == NULL || (conf->role.standby && has_restore_command(conf));
}

bool conf_writes_restore_command(const struct pg_conf *conf)
{
    return has_restore_command(conf) && !conf->archive.bypassed;
}

/* True in strict synchronous mode, where a standby keeps the placeholder in
 * synchronous_standby_names, so that the checkpointer has read it long before a promotion (S2). */
static bool standby_needs_sync_placeholder(const struct pg_conf *conf)
{
    const struct settings *settings = conf->server->settings;
    return settings->synchronous_mode != SYNC_OFF && settings->synchronous_mode_strict;
}

void conf_generate(const struct pg_conf *conf, struct conf_files *ret_files)
{
    struct parameters parameters = { .n = 0 };
    conf_parameters(conf, !conf->role.standby, &parameters);
    struct conf_role role = conf->role;
    if (role.standby && standby_needs_sync_placeholder(conf))
        role.sync_names = SYNC_NAMES_PLACEHOLDER;
    const struct conf_input input = {
        .config = conf->server->config,
        .settings = conf->server->settings,
        .paths = &conf->server->paths,
        .parameters = &parameters,
        .role = &role,
        .hostaddr = upstream_address_list(conf->upstream_address),
        .remote_slot = json_string_at(conf->remote_recovery, "primary_slot_name"),
        .bypass_archive = conf->archive.bypassed,
        .hidden_files = conf->hidden_files,
        .diverged = conf->archive.diverged,
        .several_standbys = conf->several_standbys,
        .slot_feedback = conf->slot_feedback,
        .slot_sync = conf->slot_sync,
        .no_recycling = conf->no_recycling,
        .server_version = pg_server_version(conf->server),
    };
    conf_render(&input, ret_files);
    reject_get_user_file_errors(conf, &ret_files->evidence);
    hba_apply_fallback(conf, ret_files);
    conf->fill_pgpass(conf->pgpass_arg, ret_files);
    parameters_done(&parameters);
}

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
    job->differs = !pgpass_check(&job->paths, job->files.pgpass) || job->survey->differs;
    if (job->users_only)
        return;
    job->differs |= conf_auxiliary_files_differ(&job->paths, &job->files);
    job->unmanaged = conf_read_unmanaged_auth_files(&job->paths);
}

static void on_compared(void *arg)
{
    struct compare_job *job = arg;
    struct pg_conf *conf = job->conf;
    conf->compare = source_free(conf->compare);
    json_object_update(conf->fallback.saved, job->unmanaged);
    if (conf->compare_again || conf->writing) {
        conf->compare_again = false;
        free_job(job);
        conf_compare_with_disk(conf);
        return;
    }
    if (job->users_only)
        job->differs |= conf->files_differ;
    if (conf->files_differ != job->differs)
        pg_server_changed(conf->server);
    conf->files_differ = job->differs;
    conf->watch.compared(conf, take(job->survey));
    free_job(job);
}

/* Outside strict mode, clears a standby's placeholder in synchronous_standby_names, which was read
 * from the file or left by an abandoned promotion. */
static void drop_sync_placeholder(struct pg_conf *conf)
{
    if (conf->role.standby && conf->server->settings->config != NULL &&
        !standby_needs_sync_placeholder(conf))
        conf->role.sync_names = SYNC_NAMES_EMPTY;
}

/* Starts comparing the files with the disk, but only while PostgreSQL runs: a start rewrites
 * them. */
static void start_comparing(struct pg_conf *conf, bool users_only)
{
    if (!conf->role_known || !conf->found->control_known || conf->writing || !conf->server->running)
        return;
    if (conf->compare != NULL) {
        conf->compare_again |= !users_only;
        return;
    }
    drop_sync_placeholder(conf);
    struct compare_job *job = mem_struct(struct compare_job);
    job->conf = conf;
    job->paths = conf->server->paths;
    job->users_only = users_only;
    conf_generate(conf, &job->files);
    conf->compare = loop_work(conf->server->loop, compare_files, on_compared, free_job, job);
}

void conf_compare_with_disk(struct pg_conf *conf)
{
    start_comparing(conf, false);
}

void conf_compare_user_files(struct pg_conf *conf)
{
    start_comparing(conf, true);
}

static void role_changed(struct pg_conf *conf)
{
    conf->role_known = true;
    conf_compare_with_disk(conf);
    pg_server_changed(conf->server);
}

/* After a restart of the sidecar, recovers the role settings from postgresql.conf. Later calls keep
 * the settings in memory while the server runs. A synchronous_standby_names that pgvigil did not
 * write is reported as foreign until a step writes the file (S2). */
void conf_load_role_from_scan(struct pg_conf *conf)
{
    const struct datadir *dir = &conf->found->dir;
    struct conf_role *role = &conf->role;
    if (dir->dir != DATA_DIR_VALID || conf->writing)
        return;
    conf->sync_names_disk = dir->conf.sync_names_kind;
    conf->sync_names_disk_list = dir->conf.sync_names_list;
    conf->sync_names_disk_any = dir->conf.sync_names_any;
    if (conf->role_known && conf->server->running) {
        conf_compare_with_disk(conf);
        return;
    }
    listen_name_load(conf->listen, &dir->conf);
    *role = (struct conf_role){ .standby = dir->signal != STANDBY_SIGNAL_ABSENT,
                                .sync_names = dir->conf.sync_names_kind,
                                .sync_names_list = dir->conf.sync_names_list,
                                .sync_names_any = dir->conf.sync_names_any,
                                .started_held = dir->conf.started_held,
                                .upstream_port = dir->conf.upstream_port };
    if (dir->signal == STANDBY_SIGNAL_HELD)
        role->held_on = controldata_timeline(&conf->found->control);
    memcpy(role->upstream, dir->conf.upstream, sizeof(role->upstream));
    memcpy(role->upstream_host, dir->conf.upstream_host, sizeof(role->upstream_host));
    upstream_address_load(conf->upstream_address, &dir->conf);
    role_changed(conf);
    probe_run_now(conf->server->probe);
}

/* Updates the role settings when the server's recovery state changes, also after a promotion by
 * another program. A primary has no upstream. */
void conf_update_role(struct pg_conf *conf)
{
    const struct probe_state *probe = probe_state(conf->server->probe);
    if (probe->queryable)
        conf_set_in_recovery(conf, probe->view.in_recovery);
}

void conf_set_in_recovery(struct pg_conf *conf, bool in_recovery)
{
    struct conf_role *role = &conf->role;
    if (!conf->role_known || role->standby == in_recovery)
        return;
    /* Keep the synchronous_standby_names that is currently in postgresql.conf. */
    role->sync_names = role->standby && standby_needs_sync_placeholder(conf)
                           ? SYNC_NAMES_PLACEHOLDER
                           : conf_sync_names_kind(role);
    role->standby = in_recovery;
    if (!role->standby) {
        role->upstream[0] = '\0';
        role->upstream_host[0] = '\0';
        role->cancel_blocking_queries = role->reads_to_end = false;
        role->held_on = 0;
    }
    role_changed(conf);
}

bool conf_busy(const struct pg_conf *conf)
{
    return conf->compare != NULL || conf->writing;
}

bool conf_is_current(const struct pg_conf *conf)
{
    return conf->role_known && !conf_busy(conf) && !conf->files_differ && !conf->reload_due;
}
