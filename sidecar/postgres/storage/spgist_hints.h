#pragma once
/* An SP-GiST metapage names recently used pages, and changes without WAL. pg_rewind therefore keeps
 * it, but truncates the index. An insert that follows such a hint fails (W4). Thread pool only. */
#include <time.h>

#include "base/err.h"

/* Sets *dangling if an index in this database's directory names a page past its end, and otherwise
 * leaves it. Relations that were last changed before `since` are not read. */
enum err_code spgist_find_dangling_hint(const char *database, time_t since, bool *dangling,
                                        struct err *err);
