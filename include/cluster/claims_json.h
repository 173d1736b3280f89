#pragma once
/* JSON formats of the etcd keys pgvigil/confirmed (S7), pgvigil/release and pgvigil/renewed
 * (L7). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/text.h"
#include "cluster/lease.h"
#include "cluster/timeline.h"

/* pgvigil/confirmed holds the WAL position that the synchronous standbys have flushed:
 * {"timeline":3,"history":[[1,83886080],[2,100663296]],"lsn":117440512}.
 * Errors: ERR_PROTOCOL, which includes a history that is out of order, and ERR_LIMIT. */
enum err_code confirmed_from_json(const char *bytes, size_t len, struct timeline *ret_timeline,
                                  lsn_t *ret_lsn, struct err *err);
void confirmed_write(struct text *to, const struct timeline *timeline, lsn_t lsn);

/* pgvigil/release holds the holder record:
 * {"lease":7587880000000000000,"released":false,"name":"a"}, with "lifted":true while the fencing
 * deadline is suspended (L8). Sets every field of `ret_holder`; lease_gone is false. Errors:
 * ERR_PROTOCOL. */
enum err_code lease_holder_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                     struct lease_holder *ret_holder, struct err *err);
/* Writes the holder record in the format above. */
void lease_holder_write(struct text *to, const struct lease_holder *holder);

/* Writes the renewal record, pgvigil/renewed: {"lease":7587880000000000000,"ttl":10}. See
 * lease_renewal_record_ttl_s() for the meaning of "ttl". */
void lease_renewal_record_write(struct text *to, const struct lease *lease, struct mono now);
