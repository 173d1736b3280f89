#include "sidecar/relocation/detach.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "cluster/backup.h"
#include "settings/settings.h"
#include "sidecar/etcd_member/member_disk.h"
#include "sidecar/postgres/datadir/paths.h"
#include "sidecar/relocation/json_file.h"

static bool begins_with_any(const char *line, const char *const *prefixes)
{
    line += strspn(line, " \t");
    for (; *prefixes != NULL; prefixes++)
        if (strncasecmp(line, *prefixes, strlen(*prefixes)) == 0)
            return true;
    return false;
}

static enum err_code comment_out_lines(const char *dir, const char *name,
                                       const char *const *prefixes, struct err *err)
{
    char path[LIMIT_PATH];
    struct stat status;
    auto_text struct text before = text_new(LIMIT_FILE);
    auto_text struct text after = text_new(2 * LIMIT_FILE);
    enum err_code code = file_read(path_join(path, dir, name), &before, err);
    if (code != ERR_OK)
        return code == ERR_NOT_FOUND ? ERR_OK : code;
    for (const char *line = text_str(&before); *line != '\0';) {
        size_t len = strcspn(line, "\n");
        len += line[len] == '\n';
        text_add(&after, begins_with_any(line, prefixes) ? "# before relocation: " : "");
        text_add_bytes(&after, line, len);
        line += len;
    }
    if (after.overflow)
        return err_set(err, ERR_LIMIT, "%s is too large", path);
    mode_t mode = stat(path, &status) == 0 ? status.st_mode & 0777 : 0600;
    return file_replace(path, text_str(&after), after.len, mode, err);
}

/* Comments out primary_conninfo and its slot, which a standby without a leader would keep using. */
static enum err_code forget_upstream(const struct config *config, struct err *err)
{
    static const char *const upstream[] = { "# upstream:", "primary_conninfo", "primary_slot_name",
                                            NULL };
    const struct config_postgresql *pg = &config->postgresql;
    return comment_out_lines(pg->config_dir != NULL ? pg->config_dir : pg->data_dir,
                             "postgresql.conf", upstream, err);
}

/* Rewrites state.json without the etcd cluster ID and the other members' URLs. Keeps their names,
 * so that "pgvigilctl accept" still waits for each of them. */
static enum err_code clear_member_urls(const struct config *config, struct err *err)
{
    auto_json json_t *before = json_file_read(config->state_dir, "state.json");
    json_t *members = json_object(), *url;
    const char *name;
    json_object_foreach (json_object_get(before, "members"), name, url)
        if (strcmp(name, config->name) != 0)
            json_object_set_new(members, name, json_string(""));
    auto_json json_t *after =
        json_pack("{s:o,s:i,s:o}", "etcd_cluster_id", json_sprintf("%d", DETACHED_CLUSTER_ID),
                  "sync_revision", 0, "members", members);
    return json_file_write(config->state_dir, "state.json", after, err);
}

/* Sets "isolated" in the data directory's copy of /config, which will initialize the new etcd. Also
 * clears the ALTER SYSTEM settings and fallback configuration that would override it. */
static enum err_code isolate_copied_cluster(const struct config *config, struct err *err)
{
    static const char *const external_settings[] = { "archive_", "max_logical_replication_workers",
                                                     NULL };
    const char *data = config->postgresql.data_dir;
    char path[LIMIT_PATH];
    auto_json json_t *settings = json_file_read(data, DATADIR_DYNAMIC);
    if (settings == NULL)
        settings = settings_default_config(config);
    json_object_set_new(settings, "isolated", json_true());
    (void)json_object_del(settings, "standby_cluster");
    enum err_code code = json_file_write(data, DATADIR_DYNAMIC, settings, err);
    if (code == ERR_OK)
        code = comment_out_lines(data, "postgresql.auto.conf", external_settings, err);
    if (code == ERR_OK)
        code = file_remove(path_join(path, data, CONF_SAVED_FILE), err);
    if (code == ERR_OK)
        code = file_remove(path_join(path, config->state_dir, CONF_SAVED_FILE), err);
    return code;
}

enum err_code detach_volumes(const struct config *config, enum relocation as, struct err *err)
{
    enum err_code code = config->managed.name != NULL ? member_disk_discard(config, err) : ERR_OK;
    if (code != ERR_OK || config->postgresql.data_dir == NULL)
        return code;
    char path[LIMIT_PATH];
    code = forget_upstream(config, err);
    if (code == ERR_OK &&
        access(path_join(path, config->postgresql.data_dir, "PG_VERSION"), F_OK) != 0 &&
        errno == ENOENT)
        return file_remove(path_join(path, config->state_dir, "state.json"),
                           err); /* a new member */
    if (code == ERR_OK)
        code = clear_member_urls(config, err);
    if (code == ERR_OK && as == RELOCATION_COPY)
        code = isolate_copied_cluster(config, err);
    return code;
}

enum err_code detach_backup_agent(const struct config *config, struct err *err)
{
    char path[LIMIT_PATH];
    if (!config->backup.enabled)
        return ERR_OK;
    return file_remove(path_join(path, config->backup.state_dir, BACKUP_INSTRUCTIONS_FILE), err);
}
