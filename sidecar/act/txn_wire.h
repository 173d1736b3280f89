#pragma once
/* The key names and stored values of a transaction that the core has built (core/plan/txn.h). */
#include "base/text.h"
#include "etcd/kv.h"
#include "sidecar/core/plan/txn.h"

enum { TXN_NAME_MAX = 32 + LIMIT_NAME };

/* The key names that these functions return lack the cluster's prefix. */
void txn_compare_name(const struct txn *txn, const struct txn_compare *compare,
                      char ret_name[TXN_NAME_MAX]);
enum etcd_target txn_compare_target(const struct txn_compare *compare);
void txn_write_name(const struct txn *txn, const struct txn_write *write,
                    char ret_name[TXN_NAME_MAX]);
/* Formats the value to write. `given` is used for keys such as /config, whose value `txn` lacks. */
void txn_write_value(const struct txn *txn, const struct txn_write *write, const char *given,
                     struct text *to);
/* Appends the value of pgvigil/reserved. No member may use a number that is reserved for "". */
void txn_format_reserved(const char *member, uint32_t timeline, enum race_basis basis,
                         struct text *to);
