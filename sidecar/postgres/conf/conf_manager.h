#pragma once
/* The configuration files of the local server: what they should contain, and whether the disk and
 * the server have it. A difference shows as pending_reload. Only steps write the files. */
#include "sidecar/core/rejoin/archive_use.h"
#include "sidecar/postgres/conf/conf_survey.h"
#include "sidecar/postgres/datadir/scan.h"

struct http;
struct pg_conf;

/* All arguments are borrowed. The new object keeps the local address in server->paths up to
 * date. */
struct pg_conf *pg_conf_new(struct pg_server *server, struct datadir_scan *scan, struct http *http);
void pg_conf_free(struct pg_conf *conf);

/* ---- the contents ---- */

/* Returns the role settings (primary or standby, upstream), which are updated in place. */
const struct conf_role *conf_role(const struct pg_conf *conf);
bool conf_role_known(const struct pg_conf *conf);
/* Computes this member's parameters as a primary or a standby. The caller frees them. */
void conf_parameters(const struct pg_conf *conf, bool primary, struct parameters *ret_parameters);
/* Returns the value of this member's parameter `name`, or NULL if unset. The caller frees it. */
char *conf_parameter(const struct pg_conf *conf, bool primary, const char *name);
/* Generates the files for the current role. The caller frees them. */
void conf_generate(const struct pg_conf *conf, struct conf_files *ret_files);
/* Returns whether this standby has a restore_command for the times when it does not stream. */
bool conf_reads_archive(const struct pg_conf *conf);
/* A standby should have a restore_command, and the running one is not known to have it. */
bool conf_server_lacks_restore_command(const struct pg_conf *conf);
/* Returns whether the configuration that would be written for a standby has a restore_command. */
bool conf_writes_restore_command(const struct pg_conf *conf);
/* The value in the files as last read or written, including the user's; NULL: not set. Valid until
 * control returns to the loop. */
const char *conf_configured_value(const struct pg_conf *conf, const char *name);
/* The primary's values at the replay position, as the last scan found them in the control file. */
struct parameter_floors conf_floors(const struct pg_conf *conf);
/* Updates the role settings after a promotion that no session has shown. */
void conf_set_in_recovery(struct pg_conf *conf, bool in_recovery);
const char *conf_local_host(const struct pg_conf *conf); /* for local connections */

/* ---- inputs from other modules, which take effect at the next conf_compare_with_disk ---- */

void conf_set_archive(struct pg_conf *conf, struct archive_access archive);
/* Keeps a standby's restore_command from delivering these WAL files, separated by "|". */
void conf_hide_files(struct pg_conf *conf, const char *names);
void conf_set_slot_parameters(struct pg_conf *conf, bool feedback, bool sync); /* see conf_input */
/* `fill` replaces the password file whenever the files are generated. */
typedef void conf_pgpass_fn(const void *arg, struct conf_files *files);
void conf_set_pgpass_callback(struct pg_conf *conf, conf_pgpass_fn *fill, const void *arg);

/* Starts comparing the generated configuration with the files on disk, in the thread pool. */
void conf_compare_with_disk(struct pg_conf *conf);
/* True while the files are being compared or written. */
bool conf_busy(const struct pg_conf *conf);
/* True if the files match the settings, and the server has been told to read them. */
bool conf_is_current(const struct pg_conf *conf);
/* Records whether the server needs a reload because it may have missed a change of the files. */
void conf_set_reload_due(struct pg_conf *conf, bool due);

/* The last known addresses of a member's host, for hostaddr; "" if there are none. */
void conf_member_addresses(const struct pg_conf *conf, const char *host,
                           char ret_list[CONF_HOSTADDR_MAX]);

/* ---- events ---- */

void conf_settings_changed(struct pg_conf *conf);
void conf_config_changed(struct pg_conf *conf);
/* Loads the role settings from the postgresql.conf that a data directory scan has just read. */
void conf_load_role_from_scan(struct pg_conf *conf);
void conf_on_probe_result(struct pg_conf *conf);
/* Applies `host` ("": do not stream) and standby_cluster's port to the upstream, if that is the remote.
 * True if either had changed. */
bool conf_update_remote_address(struct pg_conf *conf, const char *host);
/* Once per cycle. Adds the state of the files to view->pg. */
void conf_fill_view(struct pg_conf *conf, struct view *view);

/* ---- calls by a step that writes the files, in the order in which they are made ---- */

/* Saves the current role settings, which are restored if the files cannot be written. */
void conf_save_previous_role(struct pg_conf *conf);
void conf_set_role(struct pg_conf *conf, const struct conf_role *role);
/* Until conf_end_write, the files are not compared, and a scan does not replace the role. */
void conf_begin_write(struct pg_conf *conf);
void conf_use_listen_address(struct pg_conf *conf); /* from postgresql.listen */
/* Generates the files that are about to be written. `starting`: a server start will follow. */
void conf_prepare_write(struct pg_conf *conf, bool starting, struct conf_files *ret_files);
/* Takes ownership of `survey` (may be NULL), which describes the files that were just written. */
void conf_record_written_files(struct pg_conf *conf, struct conf_survey *survey);
/* Whether `postgres -C` has accepted the current settings. */
bool conf_validated(const struct pg_conf *conf);
void conf_set_validated(struct pg_conf *conf, bool validated);
void conf_record_write_result(struct pg_conf *conf, bool succeeded);
/* The server has been started on those files. */
void conf_note_start(struct pg_conf *conf);
/* Ends a step's write. `unfinished`: it still runs in the thread pool. `failed`: the step
 * failed. */
void conf_end_write(struct pg_conf *conf, bool unfinished, bool failed);
