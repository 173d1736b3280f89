#pragma once
/* The /failover key, which holds an administrator's switchover or failover request in Patroni's
 * format. */
#include <stddef.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"

enum { FAILOVER_LATE_MS = 30000 }; /* how late a scheduled switchover may still begin */

struct failover {
    bool exists;                /* the key names a leader or a candidate; false for `{}` */
    char leader[LIMIT_NAME];    /* "" when not named */
    char candidate[LIMIT_NAME]; /* "" when not named; the JSON key is `member` */
    bool accepts_slot_loss; /* pgvigil_accept_slot_loss: the candidate may lack a logical slot */
    bool accepts_delay;     /* pgvigil_accept_delay: it may have much WAL to replay */
    bool scheduled;
    struct wall scheduled_at;
    char scheduled_text[CLOCK_ISO_MAX]; /* scheduled_at as written in the key */
    int64_t mod_revision;
};

/* Parses JSON or the old format `leader:candidate`. Empty text and `{}` mean no request. Errors:
 * ERR_PROTOCOL, ERR_LIMIT. */
enum err_code failover_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                 struct failover *ret_failover, struct err *err);
/* Writes the key's value, which is `{}` without a request: the key is never deleted. */
void failover_write(struct text *to, const struct failover *failover);

/* Parses an ISO 8601 date, time and zone, such as "2026-01-31T23:59:59.123456+00:00". A space may
 * replace the 'T', and seconds and fraction are optional. The zone is Z, UTC, GMT, ±hh:mm, ±hhmm or
 * ±hh. The date may also be written as in email: "31 Jan 2026". */
enum iso_verdict { ISO_OK, ISO_NO_ZONE, ISO_BAD };
enum iso_verdict iso_parse(const char *text, struct wall *ret_wall);
/* Reformats a time, keeping its zone, as Python's isoformat() does. Patroni stores this format. */
enum iso_verdict iso_normalize(const char *text, char ret_text[CLOCK_ISO_MAX]);
