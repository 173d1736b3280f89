#include "sidecar/postgres/datadir/standby_signal.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"

static const char name[] = "standby.signal", aside_name[] = "standby.signal.aside";
static const char held[] = "held\n", held_standby[] = "held\nstandby\n";

enum standby_signal standby_signal_read(const char *data)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = file_read(path_join(path, data, name), &text, NULL);
    if (code == ERR_NOT_FOUND)
        return file_exists(path_join(path, data, aside_name)) ? STANDBY_SIGNAL_HELD
                                                              : STANDBY_SIGNAL_ABSENT;
    return code != ERR_OK || text_starts_with(text_str(&text), held) ? STANDBY_SIGNAL_HELD
                                                                     : STANDBY_SIGNAL_EMPTY;
}

bool standby_signal_shows_standby(const char *data)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    return file_read(path_join(path, data, name), &text, NULL) != ERR_NOT_FOUND &&
           strcmp(text_str(&text), held) != 0;
}

enum err_code standby_signal_write(const char *data, enum standby_signal signal, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = standby_signal_put_back(data, err);
    if (code != ERR_OK)
        return code;
    const char *text = "";
    if (signal == STANDBY_SIGNAL_HELD)
        text = standby_signal_shows_standby(data) ? held_standby : held;
    path_join(path, data, name);
    return signal == STANDBY_SIGNAL_ABSENT
               ? file_remove(path, err)
               : file_replace(path, text, strlen(text), MODE_OF_PGDATA, err);
}

enum err_code standby_signal_ensure(const char *data, struct err *err)
{
    return standby_signal_read(data) == STANDBY_SIGNAL_ABSENT
               ? standby_signal_write(data, STANDBY_SIGNAL_EMPTY, err)
               : ERR_OK;
}

enum err_code standby_signal_move_aside(const char *data, struct err *err)
{
    char path[LIMIT_PATH], aside[LIMIT_PATH];
    enum err_code code = standby_signal_write(data, STANDBY_SIGNAL_HELD, err);
    if (code != ERR_OK)
        return code;
    return dir_rename(path_join(path, data, name), path_join(aside, data, aside_name), err);
}

enum err_code standby_signal_put_back(const char *data, struct err *err)
{
    char path[LIMIT_PATH], aside[LIMIT_PATH];
    if (!file_exists(path_join(aside, data, aside_name)))
        return ERR_OK;
    return dir_rename(aside, path_join(path, data, name), err);
}
