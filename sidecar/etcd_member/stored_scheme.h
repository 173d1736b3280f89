#pragma once
/* Whether a stopped etcd member uses TLS, read from its own data (E6). When all members start at once
 * nobody else can tell: etcd serves no client before it has a quorum, and has none with the wrong scheme. */
#include <stdbool.h>

#include "base/err.h"

/* True if the member list in `data_dir` has an http peer URL and not `secure_url`, the member's https one.
 * Without a database: false. Blocks. ERR_SYSTEM. */
enum err_code stored_scheme_is_plain(const char *data_dir, const char *secure_url, bool *ret_plain,
                                     struct err *err);
