#pragma once
/*
 * Whether a stopped etcd member uses TLS, read from its own data (E6). When all members start at
 * once, there is no other source: etcd serves no client before it has a quorum, and gets no quorum
 * with the wrong scheme.
 */
#include <stdbool.h>

#include "base/err.h"

/*
 * Sets *ret_plain if the member list in `data_dir` has an http peer URL and lacks `secure_url`, the
 * member's https URL. It is false without a database. Blocks. Errors: ERR_SYSTEM.
 */
enum err_code stored_scheme_is_plain(const char *data_dir, const char *secure_url, bool *ret_plain,
                                     struct err *err);
