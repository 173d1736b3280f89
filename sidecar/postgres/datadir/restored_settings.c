#include "sidecar/postgres/datadir/restored_settings.h"

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/platform.h"
#include "postgres/files.h"
#include "settings/source.h"
#include "json/json.h"

#define WARNING_FILE "pgvigil.source-settings.warning"

enum err_code restored_settings_keep(const char *data, bool restored, const json_t *present,
                                     const char *data_dir, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text warning = text_new(LIMIT_FILE);
    auto_json json_t *source =
        source_settings_read(data, restored ? DATADIR_SOURCE_SETTINGS : DATADIR_DYNAMIC);
    /* On Kubernetes, the settings come from the Helm values. */
    if (!platform_is_kubernetes())
        source_settings_warn(source, present, data_dir, &warning);
    enum err_code code = source_settings_keep(data, source, err);
    if (code == ERR_OK)
        code = warning.len > 0 ? file_replace(path_join(path, data, WARNING_FILE),
                                              text_str(&warning), warning.len, MODE_OF_PGDATA, err)
                               : restored_settings_forget_warning(data, err);
    return code == ERR_OK ? file_remove(path_join(path, data, DATADIR_DYNAMIC), err) : code;
}

enum err_code restored_settings_read_warning(const char *data, struct text *to, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = file_read(path_join(path, data, WARNING_FILE), to, err);
    return code == ERR_NOT_FOUND ? ERR_OK : code;
}

enum err_code restored_settings_forget_warning(const char *data, struct err *err)
{
    char path[LIMIT_PATH];
    return file_remove(path_join(path, data, WARNING_FILE), err);
}
