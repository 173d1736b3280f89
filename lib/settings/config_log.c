#include "config_log.h"

#include <stdlib.h>
#include <string.h>

/* Patroni reads 0640 as octal and 416 as the same in decimal. 640 can only be meant as octal. */
static bool parse_mode(const char *text, int *ret_mode)
{
    const char *digits = text + (text_starts_with(text, "0o") ? 2 : 0);
    char *end;
    long mode = strtol(digits, &end, text[0] == '0' ? 8 : 10);
    if (text[0] != '0' && mode > 0777)
        mode = strtol(digits, &end, 8);
    if (end == digits || *end != '\0' || mode < 0 || mode > 0777)
        return false;
    *ret_mode = (int)mode;
    return true;
}

enum err_code config_complete_log_file(struct config *config, struct err *err)
{
    struct log_file_spec *file = &config->log_file;
    file->dir = config->log_dir != NULL && config->log_dir[0] != '\0' ? config->log_dir : NULL;
    file->mode = -1;
    if (file->dir != NULL && strlen(file->dir) >= LIMIT_PATH)
        return err_set(err, ERR_INVALID, "log.dir: longer than %d bytes", LIMIT_PATH - 1);
    if (config->log_mode != NULL && !parse_mode(config->log_mode, &file->mode))
        return err_set(err, ERR_INVALID, "log.mode: expected permissions such as 0640, not %s",
                       config->log_mode);
    return ERR_OK;
}
