#include "srv_records.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"

enum { RECORDS_MAX = 64, SRV_FIXED_BYTES = 6 };

static const struct {
    const char *name;
    bool https, peers;
} services[] = {
    { "etcd-client-ssl", true, false }, { "etcd-client", false, false },
    { "etcd-ssl", true, false },        { "etcd", false, false },
    { "etcd-server-ssl", true, true },  { "etcd-server", false, true },
};

struct record {
    unsigned priority;
    char url[LIMIT_URL];
};

static int compare_records(const void *a, const void *b)
{
    const struct record *one = a, *other = b;
    if (one->priority != other->priority)
        return one->priority < other->priority ? -1 : 1;
    return strcmp(one->url, other->url);
}

/* Parses one SRV record. Returns false for an invalid host or "." (no such service). */
static bool parse_srv_record(const ns_msg *message, const ns_rr *rr, bool https, struct record *ret)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    char host[NS_MAXDNAME];
    const unsigned char *data = ns_rr_rdata(*rr);
    if (ns_rr_type(*rr) != ns_t_srv || ns_rr_rdlen(*rr) <= SRV_FIXED_BYTES ||
        dn_expand(ns_msg_base(*message), ns_msg_end(*message), data + SRV_FIXED_BYTES, host,
                  sizeof(host)) < 0)
        return false;
    unsigned port = ns_get16(data + 4);
    if (host[0] == '\0' || host[0] == '.' || host[strspn(host, allowed)] != '\0' || port == 0)
        return false;
    ret->priority = ns_get16(data);
    return snprintf(ret->url, sizeof(ret->url), "%s://%s:%u", https ? "https" : "http", host,
                    port) < (int)sizeof(ret->url);
}

bool srv_records_parse(const unsigned char *response, int len, bool https, struct srv_query *query)
{
    auto_free struct record *records = mem_array(RECORDS_MAX, sizeof(struct record));
    size_t n = 0;
    ns_msg message;
    ns_rr rr;
    if (ns_initparse(response, len, &message) != 0)
        return false;
    for (int i = 0; i < ns_msg_count(message, ns_s_an) && n < RECORDS_MAX; i++) {
        if (ns_parserr(&message, ns_s_an, i, &rr) != 0)
            return false;
        if (!parse_srv_record(&message, &rr, https, &records[n]))
            continue;
        if (n++ == 0 || ns_rr_ttl(rr) < query->ttl_s)
            query->ttl_s = ns_rr_ttl(rr);
    }
    qsort(records, n, sizeof(records[0]), compare_records);
    for (size_t i = 0; i < n && query->n < LIMIT_ENDPOINTS; i++)
        text_copy(query->urls[query->n++], LIMIT_URL, records[i].url);
    return true;
}

/* Queries one SRV name. Returns false if DNS failed; "no such name" is not a failure. */
static bool query_srv_records(struct __res_state *resolver, size_t service, struct srv_query *query)
{
    auto_free unsigned char *response = mem_new(NS_MAXMSG);
    char name[2 * LIMIT_URL];
    (void)snprintf(name, sizeof(name), "_%s%s%s._tcp.%s", services[service].name,
                   query->suffix[0] != '\0' ? "-" : "", query->suffix, query->domain);
    int len = res_nsearch(resolver, name, ns_c_in, ns_t_srv, response, NS_MAXMSG);
    if (len < 0)
        return resolver->res_h_errno == HOST_NOT_FOUND || resolver->res_h_errno == NO_DATA;
    return srv_records_parse(response, len < NS_MAXMSG ? len : NS_MAXMSG,
                             query->https || services[service].https, query);
}

void srv_records_resolve(void *value)
{
    struct srv_query *query = value;
    struct __res_state resolver = { 0 };
    query->failed = res_ninit(&resolver) != 0;
    if (query->failed)
        return;
    /* Some forwarders refuse the names that they do not know, so one failure does not end the
     * search. */
    for (size_t i = 0; i < sizeof(services) / sizeof(services[0]); i++) {
        bool answered = query_srv_records(&resolver, i, query);
        query->failed |= !answered;
        if (query->n > 0) {
            query->service = (int)i + 1;
            query->peers = services[i].peers;
        }
        if (query->n > 0 || (!answered && query->service == (int)i + 1))
            break;
    }
    res_nclose(&resolver);
}
