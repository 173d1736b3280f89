#pragma once
/* Reads a member's space quota from its /metrics. Before 3.6, the API does not report it. */
#include "etcd/etcd.h"
#include "http/http.h"

constexpr int64_t ETCD_DEFAULT_QUOTA_BYTES = INT64_C(2) << 30;

/* Returns NULL if there is no such endpoint. */
struct http_call *etcd_quota_request(struct etcd *etcd, struct etcd_options options,
                                     http_done_fn *done, void *arg);
/* Returns the quota in bytes; 0 if the response has none; negative if it is disabled. */
int64_t etcd_quota_parse(const struct http_result *result);
