#pragma once
/* The member list of a stopped etcd member, read from its database. */

#include "base/err.h"

/* `name` is "" for a member that was added and has not started. */
typedef void stored_member_fn(void *arg, const char *name, const char *peer_url);

/*
 * Calls `each` for every entry, in no particular order. Freed pages may hold earlier versions,
 * which are reported too. A missing database has no entries. Blocks. Errors: ERR_SYSTEM.
 */
enum err_code stored_members_each(const char *data_dir, stored_member_fn *each, void *arg,
                                  struct err *err);

/*
 * Whether the member uses TLS (E6). When all members start at once, there is no other source: etcd
 * serves no client before it has a quorum, and gets no quorum with the wrong scheme.
 *
 * Sets *ret_plain if the member list in `data_dir` has an http peer URL and lacks `secure_url`, the
 * member's https URL. It is false without a database. Blocks. Errors: ERR_SYSTEM.
 */
enum err_code stored_members_are_plain(const char *data_dir, const char *secure_url,
                                       bool *ret_plain, struct err *err);
