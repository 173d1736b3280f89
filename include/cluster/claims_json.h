#pragma once
/* JSON formats of three etcd keys that decide who may be promoted: pgvigil/confirmed (S7),
 * pgvigil/release and pgvigil/renewed (L7). */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/text.h"
#include "cluster/lease.h"
#include "cluster/timeline.h"

/* pgvigil/confirmed holds the WAL position that the synchronous standbys have flushed:
 * {"timeline":3,"history":[[1,83886080],[2,100663296]],"lsn":117440512}.
 * Errors: ERR_PROTOCOL, which includes a history that is out of order, and ERR_LIMIT. */
enum err_code confirmed_lsn_from_json(const char *bytes, size_t len, struct timeline *ret_timeline,
                                      lsn_t *ret_lsn, struct err *err);
void confirmed_lsn_write(struct text *to, const struct timeline *timeline, lsn_t lsn);

/* Parses pgvigil/release, which names the current or last holder of the leader key:
 * {"lease":7587880000000000000,"released":false,"name":"a"}, with "lifted":true while fencing is
 * suspended for a pause (L8). Sets all of `ret_holder`; lease_gone is false. Errors:
 * ERR_PROTOCOL. */
enum err_code lease_holder_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                     struct lease_holder *ret_holder, struct err *err);
/* Writes the JSON value of pgvigil/release. */
void lease_holder_write(struct text *to, const struct lease_holder *holder);

/* Writes pgvigil/renewed, which the leader updates when it renews its lease:
 * {"lease":7587880000000000000,"ttl":10}. "ttl" bounds how much longer it holds the lease. */
void lease_renewal_record_write(struct text *to, const struct lease *lease, struct mono now);
