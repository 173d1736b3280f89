#include "sidecar/postgres/conf/conf_write.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "sidecar/postgres/datadir/bootstrap_trust.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/lock_files.h"
#include "sidecar/postgres/datadir/lost_found.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { PRIVATE_DIR = 0700, GROUP_DIR = 0750 };

static enum err_code write_text(const char *path, const char *content, struct err *err)
{
    if (content == NULL)
        return ERR_OK;
    return file_replace(path, content, strlen(content), MODE_OF_PGDATA, err);
}

enum err_code conf_write_pgpass(const struct pg_paths *paths, const struct conf_files *files,
                                struct err *err)
{
    enum err_code code = dir_make(paths->state_dir, PRIVATE_DIR, err);
    return code != ERR_OK || files->pgpass == NULL ? code : pgpass_write(paths, files->pgpass, err);
}

/* As Patroni does, renames the original postgresql.conf to postgresql.base.conf, which ours
 * includes. A file that pgvigil wrote is not kept: it comes from the server that was cloned. */
static enum err_code preserve_base_file(const struct pg_paths *paths, struct err *err)
{
    char conf[LIMIT_PATH], base[LIMIT_PATH];
    auto_text struct text text = text_new(CONF_FILE_MAX);
    if (file_exists(path_join(base, paths->conf_dir, "postgresql.base.conf")))
        return ERR_OK;
    if (file_read(path_join(conf, paths->conf_dir, "postgresql.conf"), &text, NULL) == ERR_OK &&
        !text_starts_with(text_str(&text), CONF_FILE_HEADER))
        return dir_rename(conf, base, err);
    return file_replace(base, "", 0, MODE_OF_PGDATA, err);
}

static enum err_code back_up_edited_conf(const struct pg_paths *paths, const struct text *edited,
                                         struct err *err)
{
    char name[64], path[LIMIT_PATH];
    if (edited->len == 0)
        return ERR_OK;
    (void)snprintf(name, sizeof(name), CONF_EDITED "%08" PRIx32,
                   (uint32_t)conf_digest(edited->data, edited->len));
    return file_replace(path_join(path, paths->conf_dir, name), edited->data, edited->len,
                        MODE_OF_PGDATA, err);
}

/* Writes the base file's copy, postgresql.auto.conf and then postgresql.conf, which includes the
 * copy. */
static enum err_code write_parameter_files(const struct pg_paths *paths,
                                           const struct conf_survey *survey, bool durable,
                                           struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = back_up_edited_conf(paths, &survey->edited, err);
    path_join(path, paths->state_dir, CONF_BASE_COPY);
    if (code == ERR_OK)
        code = write_text(path, survey->copy, err);
    if (code == ERR_OK && survey->auto_differs)
        code =
            file_replace(path_join(path, paths->data, "postgresql.auto.conf"),
                         text_str(&survey->auto_conf), survey->auto_conf.len, MODE_OF_PGDATA, err);
    path_join(path, paths->conf_dir, "postgresql.conf");
    if (code != ERR_OK || durable)
        return code == ERR_OK ? write_text(path, survey->conf, err) : code;
    return file_replace_unsynced(path, survey->conf, strlen(survey->conf), MODE_OF_PGDATA, err);
}

static enum err_code write_settings(const struct conf_write *write, struct err *err)
{
    enum conf_moment moment = !write->starting                        ? CONF_RUNNING
                              : write->signal == CONF_SIGNAL_RECOVERY ? CONF_RECOVERING
                                                                      : CONF_STARTING;
    struct conf_survey *survey = conf_survey_new(write->paths, write->files, moment);
    enum err_code code = write_parameter_files(write->paths, survey, !write->unsynced, err);
    if (write->starting)
        lock_files_prepare_sockets(write->paths,
                                   conf_survey_configured_value(survey, "unix_socket_directories"),
                                   conf_survey_configured_value(survey, "port"), write->exclusive);
    if (code == ERR_OK && write->ret_survey != NULL)
        *write->ret_survey = survey;
    else
        conf_survey_free(survey);
    return code;
}

static enum err_code write_signal(const struct pg_paths *paths, enum conf_signal signal,
                                  struct err *err)
{
    char recovery[LIMIT_PATH];
    if (signal == CONF_SIGNAL_KEEP)
        return ERR_OK;
    enum standby_signal standby = signal == CONF_SIGNAL_HELD      ? STANDBY_SIGNAL_HELD
                                  : signal == CONF_SIGNAL_STANDBY ? STANDBY_SIGNAL_EMPTY
                                                                  : STANDBY_SIGNAL_ABSENT;
    enum err_code code = standby_signal_write(paths->data, standby, err);
    if (code != ERR_OK || signal == CONF_SIGNAL_RECOVERY)
        return code;
    return file_remove(path_join(recovery, paths->data, "recovery.signal"), err);
}

static enum err_code write_conf_files(const struct conf_write *write, struct err *err)
{
    char path[LIMIT_PATH];
    const char *directory = write->paths->conf_dir;
    bool standby = write->signal == CONF_SIGNAL_STANDBY || write->signal == CONF_SIGNAL_HELD;
    enum err_code code = preserve_base_file(write->paths, err);
    if (code == ERR_OK && write->files->follows)
        code = held_subscriptions_release(write->paths, err);
    if (code == ERR_OK)
        code = write_text(path_join(path, directory, "pg_hba.conf"), write->files->hba, err);
    if (code == ERR_OK)
        code = standby ? bootstrap_trust_end(write->paths, err)
                       : bootstrap_trust_apply(write->paths, err);
    if (code == ERR_OK)
        code = write_text(path_join(path, directory, "pg_ident.conf"), write->files->ident, err);
    if (code == ERR_OK)
        code = write_settings(write, err);
    if (code == ERR_OK)
        code = write_text(path_join(path, write->paths->data, DATADIR_DYNAMIC),
                          write->files->dynamic_config, err);
    return code;
}

/* Replaces a mode that PostgreSQL refuses, such as the one that Kubernetes sets for fsGroup. */
static enum err_code repair_data_dir_mode(const struct conf_write *write, struct err *err)
{
    struct stat st;
    mode_t mode = stat(write->paths->data, &st) == 0 ? st.st_mode & 0777 : 0;
    if (mode == PRIVATE_DIR || mode == GROUP_DIR)
        return ERR_OK;
    mode = write->files->group_access ? GROUP_DIR : PRIVATE_DIR;
    if (chmod(write->paths->data, mode) != 0)
        return err_errno(err, errno, "cannot set %s to %04o", write->paths->data, (unsigned)mode);
    return ERR_OK;
}

enum err_code conf_write(const struct conf_write *write, struct err *err)
{
    const struct pg_paths *paths = write->paths;
    if (write->unsynced)
        return write_settings(write, err);
    if (write->exclusive && lock_files_remove_stale(paths, err) != ERR_OK)
        return ERR_SYSTEM;
    if (write->starting && repair_data_dir_mode(write, err) != ERR_OK)
        return ERR_SYSTEM;
    if (write->starting)
        lost_found_make_readable(paths);
    enum err_code code = conf_write_pgpass(paths, write->files, err);
    if (code == ERR_OK &&
        write->signal == CONF_SIGNAL_HELD) /* a hold begins first, and ends last */
        code = write_signal(paths, write->signal, err);
    if (code == ERR_OK)
        code = write_conf_files(write, err);
    if (code == ERR_OK && write->starting)
        code = timelines_release_unused(paths->data, err);
    if (code == ERR_OK)
        code = write_signal(paths, write->signal, err);
    return code;
}

static bool file_differs(const char *path, const char *content)
{
    auto_text struct text text = text_new(CONF_FILE_MAX);
    return content != NULL &&
           (file_read(path, &text, NULL) != ERR_OK || strcmp(text_str(&text), content) != 0);
}

bool conf_auxiliary_files_differ(const struct pg_paths *paths, const struct conf_files *files)
{
    char path[LIMIT_PATH];
    return (files->pgpass != NULL && pgpass_differs(paths, files->pgpass)) ||
           file_differs(path_join(path, paths->conf_dir, "pg_hba.conf"), files->hba) ||
           file_differs(path_join(path, paths->conf_dir, "pg_ident.conf"), files->ident) ||
           file_differs(path_join(path, paths->data, DATADIR_DYNAMIC), files->dynamic_config);
}

enum { TRIES = 200, PAUSE_MS = 5 };

/* Locks "global", because the guard may lock the data directory itself (G3). On a file system
 * without flock, writers are not serialized. */
enum err_code write_lock_acquire(const struct pg_paths *paths, int *ret_fd, struct err *err)
{
    char path[LIMIT_PATH];
    int fd = open(path_join(path, paths->data, "global"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK; i++) {
        if (i == TRIES) {
            close(fd);
            return err_set(
                err, ERR_TIMEOUT,
                "an earlier write of the configuration has not finished; check the disk");
        }
        (void)poll(NULL, 0, PAUSE_MS);
    }
    *ret_fd = fd;
    return ERR_OK;
}
