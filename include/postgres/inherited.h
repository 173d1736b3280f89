#pragma once
/* Cleans the configuration that comes with a copy of another cluster's data. Settings that refer to
 * the source's archive, peers or machine must not take effect in this cluster. */
#include "base/err.h"
#include "base/text.h"
#include "settings/option.h"

/* Copies the text `conf` to `kept` without the source-specific settings, and lists their names in
 * `dropped`. No I/O. */
void inherited_filter_settings(const char *conf, struct text *kept, struct text *dropped);

/* Returns a pg_hba.conf with `lines` (bootstrap.pg_hba), or with password authentication if there
 * are none. The caller frees it. */
char *inherited_build_hba(const struct text_list *lines);
/* Adapts a data directory that was cloned or rewound from another cluster's server: removes the
 * source-specific settings and the files of its cluster manager, and writes `hba` if there is no
 * pg_hba.conf. Blocks. */
enum err_code inherited_remove_source_config(const char *data, const char *hba, struct err *err);
