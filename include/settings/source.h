#pragma once
/* The dynamic settings in another cluster's backup. A restore does not apply them, because they can
 * name that cluster's archive. It keeps a copy, and warns of those that the new cluster lacks. */
#include <jansson.h>

#include "base/err.h"
#include "base/text.h"

/* Returns the settings in the file `name` of a data directory, without those that describe a passing
 * state, such as pause. NULL if it has none that can be read. */
json_t *source_settings_read(const char *data, const char *name);

/* Writes DATADIR_SOURCE_SETTINGS. If `source` is NULL, it removes the copy from an earlier restore. */
enum err_code source_settings_keep(const char *data, const json_t *source, struct err *err);

/* Adds a line that names the settings of `source` which differ in `present`, if there are any, and the
 * command that applies them. It has no values, which may be secret. No I/O. */
void source_settings_warn(const json_t *source, const json_t *present, const char *data_dir,
                          struct text *warnings);
