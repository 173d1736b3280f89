#include "config_sections.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/clean.h"

/* The mode defaults to automatic only if the section has other keys. Patroni always defaults to it,
 * but an upgrade must not start resetting machines on which no watchdog was ever enabled. */
void config_normalize_watchdog_mode(json_t *tree)
{
    static const char *const spellings[][2] = { { "auto", "automatic" },
                                                { "require", "required" },
                                                { "disable", "off" },
                                                { "disabled", "off" } };
    json_t *section = json_object_get(tree, "watchdog");
    const json_t *mode = json_object_get(section, "mode");
    const char *spelled = json_object_size(section) > 0 && mode == NULL ? "automatic" : NULL;
    for (size_t i = 0; i < sizeof(spellings) / sizeof(spellings[0]); i++)
        if (json_is_string(mode) && strcasecmp(json_string_value(mode), spellings[i][0]) == 0)
            spelled = spellings[i][1];
    if (spelled != NULL)
        json_object_set_new(section, "mode", json_string(spelled));
}

enum err_code config_complete_watchdog(struct config_watchdog *watchdog, struct err *err)
{
    char directory[LIMIT_PATH];
    auto_text struct text path = text_new(CONFIG_WATCHDOG_DEVICE_MAX - 1);
    if (watchdog->mode == CONFIG_WATCHDOG_OFF)
        return ERR_OK;
    if (watchdog->device[0] != '/') {
        if (getcwd(directory, sizeof(directory)) == NULL)
            return err_errno(err, errno, "watchdog.device: could not get the working directory");
        text_addf(&path, "%s/", directory);
    }
    text_add(&path, watchdog->device);
    if (path.overflow)
        return err_set(err, ERR_INVALID,
                       "watchdog.device: the absolute path is longer than %d bytes; shorten it",
                       CONFIG_WATCHDOG_DEVICE_MAX - 1);
    free(watchdog->device);
    watchdog->device = text_take(&path);
    return ERR_OK;
}
