#pragma once
/* Looks up and parses etcd's DNS SRV records. */
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

/* The input and result of an SRV look-up. It has no pointers, as it is copied between threads. */
struct srv_query {
    char domain[LIMIT_URL];
    char suffix[LIMIT_NAME];
    bool https; /* use https even if the service name lacks -ssl */
    /* On input, the 1-based index of the service name that had records last time; on output, of the
     * one that has them now. If DNS fails for that name, later names are not tried, because they
     * may lack TLS. */
    int service;

    size_t n;                              /* 0: nothing was found */
    char urls[LIMIT_ENDPOINTS][LIMIT_URL]; /* by priority, then by name */
    bool peers;                            /* `urls` are peer URLs; ask them for the client URLs */
    uint32_t ttl_s;
    bool failed; /* a query had no usable response */
};

/* Tries the service names in Patroni's order, and uses the first that has records. Blocks. */
void srv_records_resolve(void *query);
/* Adds the SRV records of a DNS response to `query`. Returns false if the response is malformed. */
bool srv_records_parse(const unsigned char *response, int len, bool https, struct srv_query *query);
