#include "controller/dcs/voters.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/url.h"
#include "etcd/members.h"

enum { POLL_MS = 1000, ANSWER_MS = 2000, VALID_MS = 9000 /* less than ROLLOUT_HEALTHY_MS */ };

struct reading {
    char member[LIMIT_NAME]; /* "": the endpoint is unused */
    struct etcd_call *call;
    struct mono sent;
    struct mono valid_until;
    bool votes;
};

struct voters {
    struct etcd *etcd;
    struct reading readings[LIMIT_ENDPOINTS];
};

static void on_etcd_status(void *arg, const struct etcd_status_result *result)
{
    struct reading *reading = arg;
    reading->votes = result->outcome.code == ERR_OK && !result->learner && result->leader != 0;
    reading->valid_until = mono_add(reading->sent, VALID_MS);
    reading->call = etcd_call_free(reading->call);
}

void voters_poll(struct voters *voters, struct mono now)
{
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        struct reading *reading = &voters->readings[i];
        if (reading->member[0] == '\0' || reading->call != NULL ||
            mono_diff(now, reading->sent) < POLL_MS)
            continue;
        const struct etcd_options options = { .timeout_ms = ANSWER_MS, .endpoint = i };
        reading->sent = now;
        reading->call = etcd_status(voters->etcd, options, on_etcd_status, reading);
    }
}

struct voters_view voters_current_view(const struct voters *voters, struct mono now)
{
    struct voters_view seen = { .known = true };
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        const struct reading *reading = &voters->readings[i];
        if (reading->member[0] == '\0')
            continue;
        if (!mono_before(now, reading->valid_until))
            return (struct voters_view){ .known = false };
        if (reading->votes)
            names_add(&seen.voting, reading->member);
    }
    return seen;
}

struct voters *voters_new(struct etcd *etcd)
{
    struct voters *voters = mem_struct(struct voters);
    voters->etcd = etcd;
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        const char *endpoint = etcd_endpoint_url(etcd, i);
        struct url url;
        if (endpoint == NULL || !url_parse(endpoint, &url))
            continue;
        url.host[strcspn(url.host, ".")] = '\0';
        (void)text_copy(voters->readings[i].member, LIMIT_NAME, url.host);
    }
    return voters;
}

struct voters *voters_free(struct voters *voters)
{
    for (int i = 0; voters != NULL && i < LIMIT_ENDPOINTS; i++)
        etcd_call_free(voters->readings[i].call);
    free(voters);
    return NULL;
}
