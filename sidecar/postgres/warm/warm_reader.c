#include "sidecar/postgres/warm/warm_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/upkeep.h"
#include "sidecar/postgres/warm/warm_sql.h"

enum { LIST_MS = 30000, READ_MS = 30000, YIELD_POLL_MS = 20, SQL_MAX = 1 << 14 };

/* An administrator or a cascading standby may need the session's place. */
static const char crowded_failure[] = "nearly all connections are in use; raise max_connections";

enum phase { PHASE_IDLE, PHASE_LISTING, PHASE_READING };

struct warm_reader {
    struct upkeep upkeep;
    struct warming warming;
    size_t limit; /* of the chunks, by the setting */
    bool crowded;
    char failure[LIMIT_LOG_LINE];

    struct round {
        enum phase phase;
        struct tool_call *psql;
        bool not_set_up;
        struct warming_chunk *chunks;
        size_t n, capacity, done;
        int64_t bytes; /* a small or missing file has less than a whole chunk */
        struct mono batch_began;
    } round;
    struct source *timer;
};

static struct mono reader_now(const struct warm_reader *reader)
{
    return loop_now(reader->upkeep.server->loop);
}

static void drop_round(struct warm_reader *reader)
{
    upkeep_cancel(&reader->upkeep);
    source_disarm(reader->timer);
    tool_call_free(reader->round.psql);
    free(reader->round.chunks);
    reader->round = (struct round){ .phase = PHASE_IDLE };
}

/* The round has neither succeeded nor failed. */
static void abandon_round(struct warm_reader *reader)
{
    if (reader->round.phase != PHASE_IDLE)
        reader->upkeep.due = warming_due_after_interruption(
            &reader->warming, reader->round.phase == PHASE_LISTING, reader_now(reader));
    drop_round(reader);
}

static void end_round(struct warm_reader *reader, const char *failure)
{
    const struct warming before = reader->warming;
    struct mono now = reader_now(reader);
    reader->upkeep.due = warming_end_round(&reader->warming, failure == NULL, now);
    (void)text_copy(reader->failure, sizeof(reader->failure), failure != NULL ? failure : "");
    text_make_printable(reader->failure);
    if (failure == NULL && (!before.completed || before.failed))
        log_info("warming: read %.0f MB that the primary uses in %.1f s",
                 (double)reader->round.bytes / (1 << 20),
                 (double)mono_diff(now, before.began) / 1000);
    if (reader->warming.failed && !before.failed)
        log_warn("warming: %s; the cache may be cold after a promotion; will retry",
                 reader->failure);
    drop_round(reader);
    pg_server_changed(reader->upkeep.server);
}

/* ---- reading ---- */

static session_done_fn on_chunk_read;

static void read_next_chunk(struct warm_reader *reader)
{
    struct round *round = &reader->round;
    if (round->done % WARMING_BATCH_CHUNKS == 0)
        round->batch_began = reader_now(reader);
    auto_text struct text sql = text_new(SQL_MAX);
    warm_sql_read(&sql, &round->chunks[round->done]);
    session_run(reader->upkeep.session, text_str(&sql), READ_MS, on_chunk_read, reader);
}

/* The pauses leave the disk to replay and to the WAL receiver for half of the time. */
static void on_chunk_read(void *arg, const struct session_answer *answer)
{
    struct warm_reader *reader = arg;
    struct round *round = &reader->round;
    struct err err = *answer->err;
    if (answer->code != ERR_OK) {
        err_wrap(&err, "could not read a file");
        end_round(reader, err.text);
        return;
    }
    round->bytes += strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
    if (reader->crowded || session_is_walsender(reader->upkeep.session)) {
        end_round(reader, crowded_failure);
    } else if (++round->done == round->n) {
        end_round(reader, NULL);
    } else if (round->done % WARMING_BATCH_CHUNKS == 0) {
        source_arm_in(reader->timer, mono_diff(reader_now(reader), round->batch_began));
    } else {
        read_next_chunk(reader);
    }
}

/* ---- the list ---- */

static void on_list_line(void *arg, const char *line)
{
    struct warm_reader *reader = arg;
    struct round *round = &reader->round;
    struct warming_chunk chunk;
    round->not_set_up |= text_equal(line, WARM_NOT_SET_UP);
    if (round->n < reader->limit && warming_parse_chunk(line, &chunk))
        *list_append(round->chunks, round->n, round->capacity) = chunk;
}

static void on_listed(void *arg, const struct tool_result *result)
{
    struct warm_reader *reader = arg;
    struct round *round = &reader->round;
    struct err err;
    if (tool_check_result(result, "psql", &err) != ERR_OK) {
        err_wrap(&err, "could not list the primary's buffers");
        end_round(reader, err.text);
    } else if (round->not_set_up) {
        end_round(reader, "the primary has not set up pg_buffercache, which only pgvigil does");
    } else if (round->n == 0) {
        end_round(reader, NULL);
    } else {
        source_disarm(reader->timer);
        round->psql = tool_call_free(round->psql);
        round->phase = PHASE_READING;
        read_next_chunk(reader);
    }
}

static void begin_round(struct warm_reader *reader, const struct view *view)
{
    const struct pg_server *server = reader->upkeep.server;
    struct conf_target target = pg_server_file_reader_target(server, "pgvigil_upstream");
    char host[LIMIT_URL];
    reader->warming.began = view->now;
    const char *obstacle =
        warm_sql_reader(&server->config->postgresql) == NULL ? WARM_NEEDS_ROLE : NULL;
    if (obstacle == NULL && reader->crowded)
        obstacle = crowded_failure;
    if (!conf_parse_url(view_peer(view, view->dcs.leader)->member.conn_url, host, &target.port))
        obstacle = "the leader's member key has no valid conn_url";
    if (obstacle != NULL) {
        end_round(reader, obstacle);
        return;
    }
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX), sql = text_new(SQL_MAX);
    auto_arguments struct arguments arguments = { .n = 0 };
    target.host = host;
    target.database = server->config->postgresql.database;
    conf_conninfo(&server->paths, &target, &conninfo);
    warm_sql_list(&sql, reader->limit, LIST_MS);
    arguments_add_psql_query(&arguments, text_str(&conninfo), text_str(&sql));
    const struct tool_spec spec = { .program = "psql",
                                    .args = (const char *const *)arguments.item,
                                    .deadline = mono_add(view->now, LIST_MS),
                                    .line = on_list_line,
                                    .done = on_listed,
                                    .arg = reader };
    reader->round = (struct round){ PHASE_LISTING, tools_run(server->tools, &spec) };
    source_arm_in(reader->timer, YIELD_POLL_MS);
}

/* The guard runs one program at a time, and any other is more urgent than psql. */
static void on_timer(void *arg)
{
    struct warm_reader *reader = arg;
    if (reader->round.phase == PHASE_READING)
        read_next_chunk(reader);
    else if (!tool_call_delays_others(reader->round.psql))
        source_arm_in(reader->timer, YIELD_POLL_MS);
    else if (warming_is_overdue(&reader->warming, reader_now(reader)))
        end_round(reader, "more urgent programs keep interrupting the list of buffers; see this "
                          "member's alarms");
    else
        abandon_round(reader);
}

/* ---- the task ---- */

void warm_reader_reload(struct warm_reader *reader)
{
    if (reader->warming.failed)
        upkeep_schedule_in(&reader->upkeep, 0);
}

void warm_reader_update(struct warm_reader *reader, const struct view *view, bool crowded)
{
    struct upkeep *upkeep = &reader->upkeep;
    int64_t size = upkeep->server->settings->standby_warm_size;
    bool resized = warming_chunk_limit(size) != reader->limit;
    reader->limit = warming_chunk_limit(size);
    reader->crowded = crowded;
    if (upkeep_set_role(upkeep, warming_task_role(view, size)) || resized)
        abandon_round(reader);
    if (resized)
        reader->warming = (struct warming){ .completed = false };
    if (warming_track(&reader->warming, view, upkeep->role) || resized)
        upkeep->due = view->now;
    if (upkeep->role == TASK_ROLE_FOLLOW && reader->round.phase == PHASE_IDLE &&
        upkeep_is_due(upkeep, view->now) && !tools_busy(upkeep->server->tools))
        begin_round(reader, view);
}

void warm_reader_fill_facts(const struct warm_reader *reader, struct pg_facts *facts)
{
    const struct round *round = &reader->round;
    facts->warming = warming_is_awaited(&reader->warming, reader->upkeep.role, reader_now(reader));
    if (round->phase == PHASE_READING && !reader->warming.completed)
        (void)snprintf(facts->warming_progress, sizeof(facts->warming_progress),
                       "warming the cache: %zu of %zu MB", round->done, round->n);
    if (reader->warming.failed && reader->upkeep.role == TASK_ROLE_FOLLOW)
        (void)text_copy(facts->warming_error, sizeof(facts->warming_error), reader->failure);
}

struct warm_reader *warm_reader_new(const struct pg_server *server)
{
    struct warm_reader *reader = mem_struct(struct warm_reader);
    reader->upkeep.server = server;
    reader->upkeep.session = pg_server_session(server, NULL);
    reader->timer = loop_timer(server->loop, on_timer, reader);
    return reader;
}

struct warm_reader *warm_reader_free(struct warm_reader *reader)
{
    if (reader == NULL)
        return NULL;
    drop_round(reader);
    upkeep_done(&reader->upkeep);
    source_free(reader->timer);
    free(reader);
    return NULL;
}
