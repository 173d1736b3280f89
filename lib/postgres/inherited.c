#include "postgres/inherited.h"
#include "base/file.h"
#include "base/limits.h"
#include "postgres/files.h"

#include <string.h>
#include <strings.h>

#include "base/clean.h"

/* Name prefixes of the parameters that must not be inherited from another cluster. */
static const char *const source_specific[] = {
    /* the archive and the peers */
    "archive_", "restore_command", "recovery_", "primary_", "synchronous_standby_names",
    "synchronized_standby_slots", "cluster_name",
    /* files and addresses */
    "data_directory", "hba_file", "ident_file", "external_pid_file", "include", "log_directory",
    "ssl", "krb_server_keyfile", "listen_addresses", "port", "unix_socket_",
    /* settings that may keep the server from starting or from accepting writes */
    "shared_buffers", "huge_page", "max_connections", "shared_preload_libraries",
    "default_transaction_read_only", NULL
};

static bool is_source_specific(const char *name)
{
    for (const char *const *prefix = source_specific; *prefix != NULL; prefix++)
        if (strncasecmp(name, *prefix, strlen(*prefix)) == 0)
            return true;
    return false;
}

void inherited_filter_settings(const char *conf, struct text *kept, struct text *dropped)
{
    while (*conf != '\0') {
        size_t len = strcspn(conf, "\n");
        const char *name = conf + strspn(conf, " \t");
        size_t name_len = strcspn(name, " \t='\n");
        len += conf[len] == '\n';
        if (is_source_specific(name) && memchr(name, '.', name_len) == NULL)
            text_addf(dropped, "%s%.*s", dropped->len > 0 ? ", " : "", (int)name_len, name);
        else if (!text_starts_with(conf, CONF_CHECKSUM)) /* the result would look edited by hand */
            text_add_bytes(kept, conf, len);
        conf += len;
    }
}

char *inherited_build_hba(const struct text_list *lines)
{
    struct text text = text_new(CONF_FILE_MAX);
    text_add(&text, "# Added by pgvigil: the source keeps its pg_hba.conf elsewhere.\n"
                    "local all all peer\n");
    if (lines->n == 0)
        text_add(&text, "host replication all all scram-sha-256\n"
                        "host all all all scram-sha-256\n");
    for (size_t i = 0; i < lines->n; i++)
        text_addf(&text, "%s\n", lines->item[i]);
    return text_take(&text);
}

static enum err_code filter_conf_file(const char *path, struct err *err)
{
    auto_text struct text conf = text_new(CONF_FILE_MAX);
    auto_text struct text kept = text_new(CONF_FILE_MAX);
    auto_text struct text dropped = text_new(LIMIT_LOG_LINE);
    enum err_code code = file_read(path, &conf, err);
    if (code != ERR_OK)
        return code == ERR_NOT_FOUND ? ERR_OK : code;
    inherited_filter_settings(text_str(&conf), &kept, &dropped);
    if (dropped.len > 0)
        text_addf(&kept, "\n# pgvigil removed these settings of the source: %s\n",
                  text_str(&dropped));
    return file_replace(path, text_str(&kept), kept.len, MODE_OF_PGDATA, err);
}

/* Also removes the source's saved /config, which would not mark this as a standby cluster (R3). */
enum err_code inherited_remove_source_config(const char *data, const char *hba, struct err *err)
{
    static const char *const removed[] = { DATADIR_DYNAMIC, CONF_SAVED_FILE, NULL };
    static const char *const filtered[] = { "postgresql.conf", "postgresql.base.conf",
                                            "postgresql.auto.conf", NULL };
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    for (const char *const *name = removed; *name != NULL && code == ERR_OK; name++)
        code = file_remove(path_join(path, data, *name), err);
    for (const char *const *name = filtered; *name != NULL && code == ERR_OK; name++)
        code = filter_conf_file(path_join(path, data, *name), err);
    if (code == ERR_OK && !file_exists(path_join(path, data, "pg_ident.conf")))
        code = file_replace(path, "", 0, MODE_OF_PGDATA, err);
    if (code == ERR_OK && !file_exists(path_join(path, data, "pg_hba.conf")))
        code = file_replace(path, hba, strlen(hba), MODE_OF_PGDATA, err);
    return code;
}
