#include "sidecar/postgres/probe/checkup.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/postgres/probe/checkup_queries.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/upkeep.h"

enum {
    PERIOD_MS = 10000,
    SETTLE_MS = 2000,
    DENIED_MS = 3600000, /* each attempt to read a forbidden file is an error in the server log */
};

struct checkup {
    struct upkeep upkeep;
    size_t at; /* the running query */
    struct checkup_finding {
        char text[LIMIT_REASON];
        unsigned rounds;
        struct mono not_before;
    } findings[CHECKUP_QUERIES];
};

static void update_alarm(const struct checkup *checkup, enum alarm_code alarm)
{
    auto_text struct text message = text_new(ALARM_TEXT_MAX - 1);
    for (size_t i = 0; i < CHECKUP_QUERIES; i++) {
        const struct checkup_query *query = &checkup_queries[i];
        if (query->alarm == alarm && checkup->findings[i].rounds >= query->rounds)
            text_addf(&message, "%s%s%s%s", message.len > 0 ? ". Also " : "", query->before,
                      checkup->findings[i].text, query->after);
    }
    alarm_raise(checkup->upkeep.server->alarms, alarm, "%s", text_str(&message));
}

static void record_finding(struct checkup *checkup, size_t at, const char *text)
{
    struct checkup_finding *finding = &checkup->findings[at];
    (void)text_copy(finding->text, sizeof(finding->text), text);
    text_make_printable(finding->text);
    finding->rounds = text[0] != '\0' ? finding->rounds + 1 : 0;
    update_alarm(checkup, checkup_queries[at].alarm);
}

static session_done_fn on_answer;

static void run_queries_from(struct checkup *checkup, size_t at)
{
    struct mono now = loop_now(checkup->upkeep.server->loop);
    while (at < CHECKUP_QUERIES && mono_before(now, checkup->findings[at].not_before))
        at++;
    checkup->at = at;
    if (at < CHECKUP_QUERIES)
        routine_run(checkup->upkeep.server, checkup_queries[at].sql, on_answer, checkup);
}

/* A failure keeps the last finding: the limit that it names may be the cause. */
static void on_answer(void *arg, const struct session_answer *answer)
{
    struct checkup *checkup = arg;
    if (answer->code == ERR_OK)
        record_finding(checkup, checkup->at,
                       PQntuples(answer->result) > 0 ? PQgetvalue(answer->result, 0, 0) : "");
    else
        log_debug("checkup: %s", answer->err->text);
    if (answer->sent && text_starts_with(answer->sqlstate, "42"))
        checkup->findings[checkup->at].not_before =
            mono_add(loop_now(checkup->upkeep.server->loop), DENIED_MS);
    bool connected = session_backend_pid(checkup->upkeep.server->routine) != 0;
    run_queries_from(checkup, connected ? checkup->at + 1 : CHECKUP_QUERIES);
}

void checkup_update(struct checkup *checkup, const struct view *view)
{
    struct upkeep *upkeep = &checkup->upkeep;
    if (upkeep->server->state != PG_UP || takeover_phase(view) == TAKEOVER_PROMOTING) {
        upkeep_schedule_in(upkeep, SETTLE_MS);
        for (size_t i = 0; i < CHECKUP_QUERIES && upkeep->server->state == PG_DOWN; i++)
            record_finding(checkup, i, "");
    } else if (upkeep_is_due(upkeep, view->now) && routine_is_free(upkeep->server)) {
        upkeep_schedule_in(upkeep, PERIOD_MS);
        run_queries_from(checkup, 0);
    }
}

const char *checkup_collations(const struct checkup *checkup)
{
    return checkup->findings[CHECKUP_COLLATIONS].text;
}

bool checkup_lacks_connections(const struct checkup *checkup)
{
    return checkup->findings[CHECKUP_CONNECTIONS].rounds > 0;
}

struct checkup *checkup_new(const struct pg_server *server)
{
    struct checkup *checkup = mem_struct(struct checkup);
    checkup->upkeep.server = server;
    return checkup;
}

struct checkup *checkup_free(struct checkup *checkup)
{
    free(checkup);
    return NULL;
}
