#pragma once
/* The dynamic settings in a backup from which a new cluster was bootstrapped (settings/source.h). The
 * warning about them waits in the data directory until the server runs and can store it. These
 * functions block. */
#include <jansson.h>

#include "base/err.h"
#include "base/text.h"

/* Replaces the source's patroni.dynamic.json in the new directory `data` with the kept copy.
 * pgvigil-restore has done that already if `restored` is set. `present` has the new cluster's settings,
 * and `data_dir` is where the directory will be. */
enum err_code restored_settings_keep(const char *data, bool restored, const json_t *present,
                                     const char *data_dir, struct err *err);
/* Adds the waiting warning, if there is one. */
enum err_code restored_settings_read_warning(const char *data, struct text *to, struct err *err);
enum err_code restored_settings_forget_warning(const char *data, struct err *err);
