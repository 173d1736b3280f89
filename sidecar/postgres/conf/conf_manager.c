#include "sidecar/postgres/conf/conf_manager.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/conf/conf_internal.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/conf/upstream_address.h"
#include "sidecar/postgres/listen_name.h"

/* ---- the remote of a standby cluster ---- */

/* Copies standby_cluster's recovery settings. They are kept when standby_cluster is removed: a
 * promotion must still have restore_command, or the rest of the archive is lost. */
static void update_remote_recovery(struct pg_conf *conf)
{
    const struct standby_cluster *standby = &conf->server->settings->standby;
    if (!standby->active)
        return;
    json_decref(conf->remote_recovery);
    conf->remote_recovery = json_pack(
        "{s:s*,s:s*,s:s*,s:s*}", "restore_command", standby->restore_command,
        "archive_cleanup_command", standby->archive_cleanup_command, "recovery_min_apply_delay",
        standby->recovery_min_apply_delay, "primary_slot_name", standby->primary_slot_name);
}

bool conf_update_remote_address(struct pg_conf *conf, const char *host)
{
    const struct standby_cluster *standby = &conf->server->settings->standby;
    struct conf_role *role = &conf->role;
    if (!standby->active || conf->writing || !is_remote_primary_name(role->upstream) ||
        (strcmp(role->upstream_host, host) == 0 && role->upstream_port == standby->port))
        return false;
    (void)text_copy(role->upstream_host, sizeof(role->upstream_host), host);
    role->upstream_port = (int)standby->port;
    return true;
}

static void on_address_moved(void *arg)
{
    conf_compare_with_disk(arg);
}

struct pg_conf *pg_conf_new(struct pg_server *server, struct datadir_scan *scan, struct http *http)
{
    struct pg_conf *conf = mem_struct(struct pg_conf);
    conf->server = server;
    conf->scan = scan;
    conf->found = &datadir_scan_state(scan)->result;
    conf->warned = mem_struct(struct text);
    *conf->warned = text_new(LIMIT_FILE);
    conf->listen = listen_name_new(server, on_address_moved, conf);
    conf->upstream_address = upstream_address_new(server, http, &conf->role);
    update_remote_recovery(conf);
    fallback_init(conf);
    hba_check_init(conf);
    conf_rejects_init(&conf->rejects);
    conf_watch_init(conf);
    return conf;
}

void pg_conf_free(struct pg_conf *conf)
{
    listen_name_free(conf->listen);
    free(conf->upstream_address);
    json_decref(conf->remote_recovery);
    source_free(conf->compare);
    fallback_done(conf);
    hba_check_done(conf);
    conf_watch_done(conf);
    conf_rejects_done(&conf->rejects);
    text_done(conf->warned);
    free(conf->warned);
    free(conf);
}

const struct conf_role *conf_role(const struct pg_conf *conf)
{
    return &conf->role;
}

bool conf_role_known(const struct pg_conf *conf)
{
    return conf->role_known;
}

const char *conf_local_host(const struct pg_conf *conf)
{
    return listen_name_host(conf->listen);
}

void conf_set_archive(struct pg_conf *conf, struct archive_access archive)
{
    conf->archive = archive;
}

void conf_hide_files(struct pg_conf *conf, const char *names)
{
    if (text_equal(conf->hidden_files, names))
        return;
    (void)text_copy(conf->hidden_files, sizeof(conf->hidden_files), names);
    conf_compare_with_disk(conf);
}

void conf_set_slot_parameters(struct pg_conf *conf, bool feedback, bool sync)
{
    conf->slot_feedback = feedback;
    conf->slot_sync = sync;
}

void conf_set_pgpass_callback(struct pg_conf *conf, conf_pgpass_fn *fill, const void *arg)
{
    conf->fill_pgpass = fill;
    conf->pgpass_arg = arg;
}

void conf_set_reload_due(struct pg_conf *conf, bool due)
{
    conf->reload_due = due;
    conf->archive_due &= due;
}

void conf_note_start(struct pg_conf *conf)
{
    conf->reload_due = conf->role.without_archive;
    conf->archive_due = conf->role.without_archive && conf_reads_archive(conf);
}

void conf_member_addresses(const struct pg_conf *conf, const char *host,
                           char ret_list[CONF_HOSTADDR_MAX])
{
    upstream_address_of_member(conf->upstream_address, host, ret_list);
}

static void recheck_configuration(struct pg_conf *conf)
{
    hba_retry_configured_files(conf);
    fallback_update_alarm(conf);
    reject_clear_rejections(conf, false);
    conf_compare_with_disk(conf);
    probe_refresh_settings(conf->server->probe);
}

void conf_settings_changed(struct pg_conf *conf)
{
    update_remote_recovery(conf);
    recheck_configuration(conf);
}

void conf_config_changed(struct pg_conf *conf)
{
    reject_clear_rejections(conf, true);
    /* The administrator may have edited a file so that the sidecar can connect again. */
    if (conf->server->state == PG_STARTING)
        conf->reload_due = true;
    recheck_configuration(conf);
}

void conf_on_probe_result(struct pg_conf *conf)
{
    conf_update_role(conf);
    fallback_on_probe_result(conf);
    hba_on_probe_result(conf);
    if (!conf->writing && upstream_address_refresh(conf->upstream_address))
        conf_compare_with_disk(conf);
}

/* True if SIGHUP is safe: any reply, even an error, shows that the postmaster has its handler. */
static bool can_reload(const struct pg_conf *conf)
{
    bool replied = !mono_is_never(probe_state(conf->server->probe)->answered_at);
    return conf->server->state == PG_UP ||
           (conf->server->state == PG_STARTING && conf->role_known && replied);
}

/* The rules compare only the upstream's name, but a member can return at another address. */
static void follow_moved_upstream(struct pg_conf *conf, const struct view *view)
{
    struct conf_role *role = &conf->role;
    const struct peer *peer = view_peer(view, role->upstream);
    char host[LIMIT_URL];
    int port;
    if (!role->standby || role->upstream_host[0] == '\0' || conf->writing || peer == NULL ||
        !peer->has_key || !conf_parse_url(peer->member.conn_url, host, &port) ||
        (strcmp(role->upstream_host, host) == 0 && role->upstream_port == port))
        return;
    (void)text_copy(role->upstream_host, sizeof(role->upstream_host), host);
    role->upstream_port = port;
    conf_compare_with_disk(conf);
}

/* A value in the user's own files stays in effect (W2). */
static void update_recycling(struct pg_conf *conf, const struct view *view)
{
    const struct conf_survey *survey = conf->watch.survey;
    bool suspended = rejoin_suspends_recycling(view) && survey != NULL &&
                     conf_scan_find(&survey->base, "wal_recycle") == NULL &&
                     conf_scan_find(&survey->auto_scan, "wal_recycle") == NULL;
    if (suspended == conf->no_recycling)
        return;
    conf->no_recycling = suspended;
    conf_compare_with_disk(conf);
}

/* The peers include members that are down. Without etcd, the last count stands. */
static void count_standbys(struct pg_conf *conf, const struct view *view)
{
    bool several = view->dcs.n_peers > 1;
    if (!view->dcs.loaded || several == conf->several_standbys)
        return;
    conf->several_standbys = several;
    conf_compare_with_disk(conf);
}

void conf_fill_view(struct pg_conf *conf, struct view *view)
{
    struct pg_view *pg = &view->pg;
    pg->fallback_due = conf->fallback.due;
    pg->sync_names_disk = conf->sync_names_disk;
    pg->sync_names_disk_list = conf->sync_names_disk_list;
    pg->sync_names_disk_any = conf->sync_names_disk_any;
    pg->pending_reload = can_reload(conf) && (conf->files_differ || conf->reload_due);
    if (pg->in_recovery)
        text_copy(pg->standby.upstream, sizeof(pg->standby.upstream), conf->role.upstream);
    pg->standby.own_sync_names = !view->policy.sync_on && watch_names_standbys(conf);
    pg->standby.archive_due = conf->archive_due;
    bool for_promotion = conf->role.without_slot || conf->role.reads_to_end;
    if (for_promotion && !view->lease.owns_key) { /* it was abandoned */
        conf->role.without_slot = conf->role.reads_to_end = false;
        conf_compare_with_disk(conf);
    }
    upstream_address_resolve_members(conf->upstream_address, view);
    follow_moved_upstream(conf, view);
    update_recycling(conf, view);
    count_standbys(conf, view);
}

void conf_save_previous_role(struct pg_conf *conf)
{
    conf->previous_role = conf->role;
}

void conf_set_role(struct pg_conf *conf, const struct conf_role *role)
{
    conf->role = *role;
}

void conf_begin_write(struct pg_conf *conf)
{
    conf->writing = true;
}

void conf_use_listen_address(struct pg_conf *conf)
{
    listen_name_use_configured(conf->listen);
}

void conf_prepare_write(struct pg_conf *conf, bool starting, struct conf_files *ret_files)
{
    upstream_address_before_write(conf->upstream_address, starting);
    conf_generate(conf, ret_files);
    hba_before_write(conf, ret_files);
    if (starting)
        fallback_record_start_attempt(conf);
}

void conf_record_written_files(struct pg_conf *conf, struct conf_survey *survey)
{
    if (survey == NULL)
        return;
    if (survey->edited.len > 0)
        log_warn("configuration: postgresql.conf was edited and has been generated again; the "
                 "edited file is kept as %s/" CONF_EDITED "*. Use \"pgvigilctl edit-config\" or "
                 "postgresql.base.conf instead",
                 conf->server->paths.conf_dir);
    watch_record_files_read(conf, survey);
}

bool conf_validated(const struct pg_conf *conf)
{
    return conf->checked;
}

void conf_set_validated(struct pg_conf *conf, bool validated)
{
    conf->checked = validated;
}

void conf_record_write_result(struct pg_conf *conf, bool succeeded)
{
    if (!succeeded) {
        conf->role = conf->previous_role;
        return;
    }
    conf->role_known = true;
    conf->files_differ = false;
    conf->sync_names_disk = conf_sync_names_kind(&conf->role);
    conf->sync_names_disk_list = conf->role.sync_names_list;
    conf->sync_names_disk_any =
        conf->sync_names_disk == SYNC_NAMES_LIST ? conf->role.sync_names_any : 0;
}

void conf_end_write(struct pg_conf *conf, bool unfinished, bool failed)
{
    conf->writing = conf->role.without_archive = false;
    /* The step timed out while still writing, so it is not known what the files will contain. */
    if (unfinished)
        conf->role = conf->previous_role;
    /* A scan that finished during the write was not applied, so scan again. */
    if (unfinished || failed)
        datadir_changed(conf->scan);
    conf_compare_with_disk(conf);
}
