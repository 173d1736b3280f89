/* The phases of a seed:
 *
 * 1. slot_seed_start creates the anchor, and on_anchor_created moves it back.
 * 2. run_slot_sync synchronizes. Where PostgreSQL would go on trying, end_sync_after_first_pass
 *    cancels it.
 * 3. on_slot_sync_done finds the blocking slot, and settles the spare of a replaced one.
 * 4. continue_after_sync ends the seed or returns to 2: after replace_slot has replaced the
 *    blocking slot by its spare, or up to RETRIES times after a transient error. */
#include "sidecar/postgres/slots/slot_seed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/slots/slot_sql.h"
#include "sidecar/postgres/version.h"

#define ANCHOR SLOT_RESERVED_PREFIX "seed"
#define SETTINGS "-c statement_timeout=10000"

enum { QUERY_MS = 12000, POLL_MS = 100, RETRIES = 3 };

struct slot_seed {
    const struct pg_server *server;
    struct slot_seed_spec spec;
    struct session *session, *anchor;
    struct session *in_database; /* to `database`; NULL: none yet */
    char database[LIMIT_NAME];
    struct source *timer;
    const struct slot_spec *replaced; /* the slot that has a spare, or NULL */

    /* The result of the last synchronization. */
    struct err err;
    char sqlstate[6];
    char blocker[LIMIT_NAME];
    unsigned retries; /* since the last replacement */

    unsigned char reply[34], feedback[25];
    struct session_message messages[2];
};

static void query(struct slot_seed *seed, struct session *session, const char *sql,
                  session_done_fn *done)
{
    const struct session_query request = {
        .sql = sql,
        .messages = seed->messages,
        .n_messages = sizeof(seed->messages) / sizeof(seed->messages[0]),
        .deadline = mono_add(loop_now(seed->server->loop), QUERY_MS),
        .done = done,
        .arg = seed,
    };
    session_query(session, &request);
}

static bool ends_on_error(struct slot_seed *seed, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        return false;
    bool full = text_equal(answer->sqlstate, "53400");
    seed->spec.done(seed->spec.arg, full ? SLOT_SEED_NO_ROOM : answer->err->text, "");
    return true;
}

/* ---- synchronize ---- */

static void run_slot_sync(struct slot_seed *seed);

static void sync_unless_failed(void *arg, const struct session_answer *answer)
{
    if (!ends_on_error(arg, answer))
        run_slot_sync(arg);
}

static void replace_slot(struct slot_seed *seed, const struct slot_spec *slot)
{
    const struct session_options options = { .database = seed->database,
                                             .audited = true,
                                             .settings = SETTINGS };
    auto_text struct text sql = text_new(1024);
    if (!text_equal(seed->database, slot->database)) {
        session_free(seed->in_database);
        text_copy(seed->database, sizeof(seed->database), slot->database);
        seed->in_database = pg_server_session_with_options(seed->server, options);
    }
    seed->replaced = slot;
    seed->retries = 0;
    slot_sql_replace_by_spare(&sql, slot->name);
    query(seed, seed->in_database, text_str(&sql), sync_unless_failed);
}

/* 55000 without a blocker passes: the slot sync worker has just started, or a consumer is ahead of
 * the WAL that this standby has received. */
static void continue_after_sync(struct slot_seed *seed)
{
    const struct slot_spec *slot =
        seed->blocker[0] != '\0' ? seed->spec.replaceable(seed->spec.arg, seed->blocker) : NULL;
    if (slot != NULL)
        replace_slot(seed, slot);
    else if (seed->blocker[0] == '\0' && text_equal(seed->sqlstate, "55000") &&
             seed->retries++ < RETRIES)
        run_slot_sync(seed);
    else
        seed->spec.done(seed->spec.arg, seed->err.code != ERR_OK ? seed->err.text : NULL,
                        seed->blocker);
}

static void on_spare_settled(void *arg, const struct session_answer *answer)
{
    struct slot_seed *seed = arg;
    seed->replaced = NULL;
    if (!ends_on_error(seed, answer))
        continue_after_sync(seed);
}

/* Only the message names the slot. The session has lc_messages=C. */
static void read_blocker(struct slot_seed *seed)
{
    const char *words = strstr(seed->err.text, "same name slot \"");
    static_assert(LIMIT_NAME == 64, "the width below");
    seed->blocker[0] = '\0';
    if (words != NULL && text_equal(seed->sqlstate, "55000"))
        (void)sscanf(words, "same name slot \"%63[a-z0-9_]", seed->blocker);
}

static void on_slot_sync_done(void *arg, const struct session_answer *answer)
{
    struct slot_seed *seed = arg;
    auto_text struct text sql = text_new(1024);
    bool canceled = source_armed(seed->timer) && text_equal(answer->sqlstate, "57014");
    source_disarm(seed->timer);
    seed->err = canceled ? (struct err){ .code = ERR_OK } : *answer->err;
    text_copy(seed->sqlstate, sizeof(seed->sqlstate), answer->sqlstate);
    read_blocker(seed);
    if (text_starts_with(answer->sqlstate, "08"))
        err_wrap(&seed->err, "pg_hba.conf on the primary must admit the replication role to "
                             "postgresql.database");
    if (seed->replaced == NULL) {
        continue_after_sync(seed);
        return;
    }
    slot_sql_settle_spare(&sql, seed->replaced->name);
    query(seed, seed->in_database, text_str(&sql), on_spare_settled);
}

static void ignore_answer(void *, const struct session_answer *)
{
}

/* Cancels pg_sync_replication_slots() once it has tried every slot and waits to try again. It would
 * otherwise go on for as long as any slot lags, also one that can never be synchronized. */
static void end_sync_after_first_pass(void *arg)
{
    struct slot_seed *seed = arg;
    auto_text struct text sql =
        text_newf(256,
                  "SELECT pg_cancel_backend(pid) FROM pg_stat_activity"
                  " WHERE pid = %d AND wait_event = 'ReplicationSlotsyncMain'",
                  session_backend_pid(seed->session));
    if (!session_busy(seed->anchor))
        query(seed, seed->anchor, text_str(&sql), ignore_answer);
    source_arm_in(seed->timer, POLL_MS);
}

/* First terminates the slot sync worker, to drop its temporary slots, whose restart_lsn and
 * catalog_xmin are too new. */
static void run_slot_sync(struct slot_seed *seed)
{
    query(seed, seed->session,
          "SELECT pg_terminate_backend(pid, 1000) FROM pg_stat_activity"
          " WHERE backend_type = 'slotsync worker'; SELECT pg_sync_replication_slots()",
          on_slot_sync_done);
    if (version_retries_slot_sync(pg_server_version(seed->server)))
        source_arm_in(seed->timer, POLL_MS);
}

/* ---- the anchor ---- */

static void put_big_endian(unsigned char *to, uint64_t number, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        to[i] = (unsigned char)(number >> (8 * (bytes - 1 - i)));
}

/* Moves the new anchor, by sending it a standby status update and a hot standby feedback
 * message. */
static void on_anchor_created(void *arg, const struct session_answer *answer)
{
    struct slot_seed *seed = arg;
    char lsn[LSN_TEXT_MAX];
    if (ends_on_error(seed, answer))
        return;
    seed->reply[0] = 'r';
    put_big_endian(seed->reply + 9, seed->spec.restart_lsn, 8);
    seed->feedback[0] = 'h';
    put_big_endian(seed->feedback + 17, seed->spec.catalog_xmin, 4);
    put_big_endian(seed->feedback + 21, seed->spec.catalog_xmin >> 32, 4);
    seed->messages[0] = (struct session_message){ seed->reply, sizeof(seed->reply) };
    seed->messages[1] = (struct session_message){ seed->feedback, sizeof(seed->feedback) };
    auto_text struct text command =
        text_newf(256, "START_REPLICATION SLOT " ANCHOR " PHYSICAL %s",
                  lsn_format(probe_state(seed->server->probe)->facts.replayed, lsn));
    query(seed, seed->anchor, text_str(&command), sync_unless_failed);
}

struct slot_seed *slot_seed_start(const struct pg_server *server, const struct slot_seed_spec *spec)
{
    struct slot_seed *seed = mem_struct(struct slot_seed);
    seed->server = server;
    seed->spec = *spec;
    seed->timer = loop_timer(server->loop, end_sync_after_first_pass, seed);
    seed->session = pg_server_audited_session(server, SETTINGS);
    seed->anchor =
        pg_server_session_with_options(server, (struct session_options){ .replication = true });
    query(seed, seed->anchor, "CREATE_REPLICATION_SLOT " ANCHOR " TEMPORARY PHYSICAL",
          on_anchor_created);
    return seed;
}

struct slot_seed *slot_seed_free(struct slot_seed *seed)
{
    if (seed == NULL)
        return NULL;
    source_free(seed->timer);
    session_free(seed->session);
    session_free(seed->anchor);
    session_free(seed->in_database);
    free(seed);
    return NULL;
}
