#pragma once
/* The configuration that comes with a copy of another cluster's data. What ties it to the source's
 * archive, peers or machine must not reach this cluster. */
#include "base/err.h"
#include "base/text.h"
#include "settings/option.h"

/* Copies a configuration file's text without those settings, and lists their names. Pure. */
void inherited_filter(const char *conf, struct text *kept, struct text *dropped);

/* A pg_hba.conf of these lines (bootstrap.pg_hba), or one that asks for passwords. The caller frees it. */
char *inherited_hba(const struct text_list *lines);
/* After a clone or rewind from a standby cluster's remote: filters the files in `data`, removes what the
 * remote's own manager keeps there, and writes `hba` if the remote has no pg_hba.conf there. Blocks. */
enum err_code inherited_adopt(const char *data, const char *hba, struct err *err);
