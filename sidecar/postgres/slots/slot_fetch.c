#include "sidecar/postgres/slots/slot_fetch.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/slots/slots.h"
#include "sidecar/postgres/version.h"
#include "json/json.h"

#define ANCHOR SLOT_RESERVED_PREFIX "seed"

enum { ASK_MS = 5000, QUERY_MS = 12000, REPLAY_MS = 10000, READY_MS = 3000, POLL_MS = 100 };

struct slot_fetch {
    const struct pg_server *server;
    struct slot_fetch_spec spec;
    struct tool_call *tool;
    struct source *timer, *work;
    struct session *session, *anchor;
    void (*tick)(struct slot_fetch *fetch);
    struct mono until; /* deadline of the current wait */
    struct err err;
    bool replacing; /* the local slot of this name is being dropped */

    /* The primary's slot. */
    lsn_t restart_lsn, confirmed_lsn;
    uint64_t catalog_xmin; /* with its epoch */
    bool synced;
    struct slot_file file;
    bool snapshot_too_large;
    size_t len; /* of the snapshot; 0: there is none */
    unsigned char bytes[LIMIT_SLOT_SNAPSHOT];

    unsigned char reply[34], feedback[25];
    struct session_message messages[2];
};

static const struct pg_facts *current_pg_facts(const struct slot_fetch *fetch)
{
    return &probe_state(fetch->server->probe)->facts;
}

static void fail(struct slot_fetch *fetch, const char *why)
{
    struct err err;
    err_set(&err, ERR_REFUSED, "%s", why);
    fetch->spec.done(fetch->spec.arg, &err, NULL);
}

static void query(struct slot_fetch *fetch, struct session *session, const char *sql,
                  session_done_fn *done)
{
    const struct session_query request = {
        .sql = sql,
        .messages = fetch->messages,
        .n_messages = sizeof(fetch->messages) / sizeof(fetch->messages[0]),
        .deadline = mono_add(loop_now(fetch->server->loop), QUERY_MS),
        .done = done,
        .arg = fetch,
    };
    session_query(session, &request);
}

static void on_timer(void *arg)
{
    struct slot_fetch *fetch = arg;
    fetch->tick(fetch);
}

static void begin_wait(struct slot_fetch *fetch, void (*tick)(struct slot_fetch *), int64_t ms)
{
    fetch->tick = tick;
    fetch->until = mono_add(loop_now(fetch->server->loop), ms);
    source_arm_in(fetch->timer, 0);
}

/* Schedules another poll. Returns false if the wait has timed out. */
static bool poll_again(struct slot_fetch *fetch)
{
    if (!mono_before(loop_now(fetch->server->loop), fetch->until))
        return false;
    probe_run_now(fetch->server->probe);
    source_arm_in(fetch->timer, POLL_MS);
    return true;
}

/* ---- synchronize ---- */

static void poll_until_synced(struct slot_fetch *fetch)
{
    const struct pg_slot_fact *slot = slots_find(current_pg_facts(fetch), fetch->spec.slot.name);
    if (slot != NULL && slot->synced)
        fetch->spec.done(fetch->spec.arg, NULL, NULL);
    else if (!poll_again(fetch))
        fail(fetch, fetch->err.code != ERR_OK
                        ? fetch->err.text
                        : "PostgreSQL has not synchronized it yet; see the server log");
}

static void ignore_answer(void *arg, const struct session_answer *answer)
{
    (void)arg;
    (void)answer;
}

/* Cancels pg_sync_replication_slots() once it has tried every slot and waits to try again. It would
 * otherwise go on for as long as any slot lags, also one that can never be synchronized. */
static void end_sync_after_first_pass(struct slot_fetch *fetch)
{
    auto_text struct text sql =
        text_newf(256,
                  "SELECT pg_cancel_backend(pid) FROM pg_stat_activity"
                  " WHERE pid = %d AND wait_event = 'ReplicationSlotsyncMain'",
                  session_backend_pid(fetch->session));
    if (!session_busy(fetch->anchor))
        query(fetch, fetch->anchor, text_str(&sql), ignore_answer);
    source_arm_in(fetch->timer, POLL_MS);
}

static void run_slot_sync(struct slot_fetch *fetch);

/* Handles the result of pg_sync_replication_slots(). If a local slot has the same name, retries and
 * drops it; by then the primary is known to accept the connection. */
static void on_slot_sync_done(void *arg, const struct session_answer *answer)
{
    struct slot_fetch *fetch = arg;
    const struct pg_slot_fact *slot = slots_find(current_pg_facts(fetch), fetch->spec.slot.name);
    bool name_taken = slot != NULL && !slot->synced && strcmp(answer->sqlstate, "55000") == 0;
    bool canceled =
        fetch->tick == end_sync_after_first_pass && strcmp(answer->sqlstate, "57014") == 0;
    fetch->err = canceled ? (struct err){ .code = ERR_OK } : *answer->err;
    if (text_starts_with(answer->sqlstate, "08")) {
        err_wrap(&fetch->err, "pg_hba.conf on the primary must admit the replication role to "
                              "postgresql.database");
        fail(fetch, fetch->err.text);
    } else if (name_taken && !fetch->replacing && strstr(answer->err->text, "same name") != NULL) {
        fetch->replacing = true;
        run_slot_sync(fetch);
    } else {
        begin_wait(fetch, poll_until_synced, READY_MS);
    }
}

/* Runs pg_sync_replication_slots(). First terminates the slot sync worker, to drop its temporary
 * slot, whose restart_lsn and catalog_xmin are too new. */
static void run_slot_sync(struct slot_fetch *fetch)
{
    auto_text struct text sql = text_new(1024);
    if (fetch->replacing)
        text_addf(&sql,
                  "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                  " WHERE slot_name = '%s' AND NOT synced AND pg_is_in_recovery();",
                  fetch->spec.slot.name);
    text_add(&sql, "SELECT pg_terminate_backend(pid, 1000) FROM pg_stat_activity"
                   " WHERE backend_type = 'slotsync worker'; SELECT pg_sync_replication_slots()");
    query(fetch, fetch->session, text_str(&sql), on_slot_sync_done);
    if (version_retries_slot_sync(pg_server_version(fetch->server)))
        begin_wait(fetch, end_sync_after_first_pass, QUERY_MS);
}

/* ---- the anchor: a temporary physical slot at the primary slot's LSN and catalog_xmin ---- */

static void on_temp_slot_moved(void *arg, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        run_slot_sync(arg);
    else
        fail(arg, answer->err->text);
}

static void put_big_endian(unsigned char *to, uint64_t number, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        to[i] = (unsigned char)(number >> (8 * (bytes - 1 - i)));
}

/* Moves the new temporary slot to the primary slot's restart_lsn and catalog_xmin, by sending it a
 * standby status update and a hot standby feedback message. */
static void on_temp_slot_created(void *arg, const struct session_answer *answer)
{
    struct slot_fetch *fetch = arg;
    char lsn[LSN_TEXT_MAX];
    if (answer->code != ERR_OK) {
        fail(fetch, answer->err->text);
        return;
    }
    fetch->reply[0] = 'r';
    put_big_endian(fetch->reply + 9, fetch->restart_lsn, 8);
    fetch->feedback[0] = 'h';
    put_big_endian(fetch->feedback + 17, fetch->catalog_xmin, 4);
    put_big_endian(fetch->feedback + 21, fetch->catalog_xmin >> 32, 4);
    fetch->messages[0] = (struct session_message){ fetch->reply, sizeof(fetch->reply) };
    fetch->messages[1] = (struct session_message){ fetch->feedback, sizeof(fetch->feedback) };
    auto_text struct text command = text_newf(256, "START_REPLICATION SLOT " ANCHOR " PHYSICAL %s",
                                              lsn_format(current_pg_facts(fetch)->replayed, lsn));
    query(fetch, fetch->anchor, text_str(&command), on_temp_slot_moved);
}

/* ---- the snapshot ---- */

struct snapshot_job {
    struct slot_fetch *fetch; /* not to be used in the worker thread */
    bool seed;
    char directory[LIMIT_PATH], slot[LIMIT_NAME];
    lsn_t lsn;
    size_t len;
    unsigned char bytes[LIMIT_SLOT_SNAPSHOT];
    enum err_code code;
    struct err err;
};

static void write_snapshot(void *arg)
{
    struct snapshot_job *job = arg;
    if (job->len > 0 && job->seed)
        job->code = slot_snapshot_write(job->directory, job->lsn, job->bytes, job->len, &job->err);
    else if (job->len > 0)
        job->code = slot_snapshot_stage(job->directory, job->slot, job->bytes, job->len, &job->err);
}

static void on_snapshot_written(void *arg)
{
    auto_free struct snapshot_job *job = arg;
    struct slot_fetch *fetch = job->fetch;
    fetch->work = source_free(fetch->work);
    if (job->code != ERR_OK)
        fail(fetch, job->err.text);
    else if (job->seed)
        query(fetch, fetch->anchor, "CREATE_REPLICATION_SLOT " ANCHOR " TEMPORARY PHYSICAL",
              on_temp_slot_created);
    else
        fetch->spec.done(fetch->spec.arg, NULL, &fetch->file);
}

/* Writes the primary's decoding snapshot to disk. Without it, decoding may become consistent too
 * late: PostgreSQL would not synchronize the slot, and a copy of the slot would silently skip
 * changes. */
static void save_snapshot(struct slot_fetch *fetch)
{
    struct snapshot_job *job = mem_struct(struct snapshot_job);
    job->fetch = fetch;
    job->lsn = fetch->restart_lsn;
    job->len = fetch->len;
    memcpy(job->bytes, fetch->bytes, fetch->len);
    job->seed = fetch->spec.seed;
    text_copy(job->slot, sizeof(job->slot), fetch->spec.slot.name);
    text_copy(job->directory, sizeof(job->directory),
              job->seed ? fetch->server->paths.data : fetch->server->paths.state_dir);
    fetch->work = loop_work(fetch->server->loop, write_snapshot, on_snapshot_written, free, job);
}

/* ---- the copy ---- */

/* Returns why the slot cannot be copied, or NULL if the state file and the snapshot give a slot
 * that decodes every change. */
static const char *why_not_copyable(struct slot_fetch *fetch)
{
    struct slot_file *file = &fetch->file;
    if (!slot_file_is_intact(file) ||
        (fetch->synced && !slot_file_clear_synced(file, fetch->spec.slot.plugin)))
        return "the primary's state file has an unknown format, so it cannot be copied";
    if (slot_file_restart_lsn(file) != fetch->restart_lsn)
        return "the primary's slot moved while it was being read";
    if (fetch->snapshot_too_large)
        return "its decoding snapshot is too large to copy. Let the slot's consumer catch up, and "
               "end long transactions";
    return NULL;
}

static void begin_copy(struct slot_fetch *fetch)
{
    const char *error = why_not_copyable(fetch);
    text_copy(fetch->file.name, sizeof(fetch->file.name), fetch->spec.slot.name);
    fetch->file.has_snapshot = fetch->len > 0;
    if (error != NULL)
        fail(fetch, error);
    else
        save_snapshot(fetch);
}

/* ---- preconditions on the standby ---- */

static void on_standby_checked(void *arg, const struct session_answer *answer)
{
    struct slot_fetch *fetch = arg;
    if (answer->code != ERR_OK)
        fail(fetch, answer->err->text);
    else if (*PQgetvalue(answer->result, 0, 0) != 't')
        fail(fetch,
             "this standby lacks the WAL at the slot's restart_lsn, so a failover to it would "
             "lose the slot. Let the slot's consumer catch up");
    else if (*PQgetvalue(answer->result, 0, 1) != 't')
        fail(fetch, "all replication slots are in use; raise max_replication_slots");
    else if (fetch->spec.seed)
        save_snapshot(fetch);
    else
        begin_copy(fetch);
}

/* Checks that this standby has the slot's WAL, and room for it within max_replication_slots. */
static void check_standby(struct slot_fetch *fetch)
{
    auto_text struct text sql = text_new(2048);
    char lsn[LSN_TEXT_MAX];
    text_addf(
        &sql,
        "SELECT EXISTS (SELECT FROM pg_ls_waldir() WHERE length(name) = 24 AND substr(name, 9) ="
        " upper(lpad(to_hex(at >> 32), 8, '0') || lpad(to_hex(at %% 4294967296 / segment), 8, '0'))),"
        " (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> '%s') + %zu"
        " < current_setting('max_replication_slots')::int"
        " FROM (SELECT ('%s'::pg_lsn - '0/0')::bigint AS at, setting::bigint AS segment"
        " FROM pg_settings WHERE name = 'wal_segment_size') AS s",
        fetch->spec.slot.name, fetch->spec.reserved, lsn_format(fetch->restart_lsn, lsn));
    query(fetch, fetch->session, text_str(&sql), on_standby_checked);
}

/* Waits for replay to reach the slot, which would otherwise skip changes after a promotion. */
static void poll_until_replayed(struct slot_fetch *fetch)
{
    if (current_pg_facts(fetch)->replayed >= fetch->confirmed_lsn)
        check_standby(fetch);
    else if (!poll_again(fetch))
        fail(fetch, "this standby's replay is behind the slot's consumer");
}

/* ---- the primary ---- */

static bool read_lsn(const json_t *row, const char *key, lsn_t *ret_lsn)
{
    const char *text = json_string_at(row, key);
    return text != NULL && lsn_parse(text, ret_lsn);
}

/* Decodes a hex-encoded file from the row, if it exists. Returns false if it does not fit. */
static bool decode_hex_file(const json_t *row, const char *key, unsigned char *to, size_t size,
                            size_t *ret_len)
{
    const char *hex = json_string_at(row, key);
    return hex == NULL ||
           (strlen(hex) <= 2 * size && OPENSSL_hexstr2buf_ex(to, size, ret_len, hex, '\0') == 1);
}

static bool parse_primary_result(struct slot_fetch *fetch, const char *output)
{
    const char *start = strchr(output, '{');
    auto_json json_t *row = start != NULL ? json_loads(start, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    uint64_t next_xid = (uint64_t)json_int_at(row, "next_xid");
    uint32_t xmin = (uint32_t)json_int_at(row, "horizon");
    fetch->catalog_xmin = next_xid + (uint64_t)(int64_t)(int32_t)(xmin - (uint32_t)next_xid);
    fetch->synced = json_true_at(row, "synced");
    fetch->snapshot_too_large =
        !decode_hex_file(row, "snapshot", fetch->bytes, sizeof(fetch->bytes), &fetch->len);
    return decode_hex_file(row, "state", fetch->file.bytes, sizeof(fetch->file.bytes),
                           &fetch->file.len) &&
           read_lsn(row, "restart_lsn", &fetch->restart_lsn) &&
           read_lsn(row, "confirmed_flush_lsn", &fetch->confirmed_lsn);
}

static void on_primary_result(void *arg, const struct tool_result *result)
{
    struct slot_fetch *fetch = arg;
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "psql", &err) != ERR_OK)
        err_wrap(&err, "cannot read it from the primary");
    else if (!parse_primary_result(fetch, result->output))
        err_set(&err, ERR_NOT_FOUND, "the primary has no usable slot of this name; see its alarms");
    fetch->tool = tool_call_free(fetch->tool);
    if (err.code == ERR_OK)
        begin_wait(fetch, poll_until_replayed, REPLAY_MS);
    else
        fail(fetch, err.text);
}

/* Builds the query for the slot's LSNs, state file and snapshot (absent if the slot has never
 * moved). It runs as the rewind role, which may call pg_read_binary_file. PostgreSQL 19 pads an
 * LSN with zeros, but not the snapshot's name. */
static void build_primary_query(const struct slot_fetch *fetch, struct text *sql)
{
    const struct slot_spec *slot = &fetch->spec.slot;
    auto_free char *database = session_quote_literal(slot->database);
    auto_free char *plugin = session_quote_literal(slot->plugin);
    text_addf(
        sql,
        "SELECT json_build_object('restart_lsn', restart_lsn, 'confirmed_flush_lsn',"
        " confirmed_flush_lsn, 'horizon', catalog_xmin::text::bigint, 'next_xid',"
        " pg_snapshot_xmax(pg_current_snapshot())::text::bigint, 'synced',"
        " to_jsonb(s) -> 'synced', 'state', encode(state, 'hex'), 'snapshot',"
        " encode(snapshot, 'hex')) FROM pg_replication_slots AS s,"
        " pg_read_binary_file('pg_replslot/' || slot_name || '/state', 0, %d, true) AS state,"
        " pg_read_binary_file('pg_logical/snapshots/'"
        " || regexp_replace(restart_lsn::text, '/0*(?=.)', '-') || '.snap', 0, %d, true) AS snapshot WHERE slot_name = '%s'"
        " AND database = %s AND plugin = %s AND wal_status <> 'lost'"
        " AND NOT pg_is_in_recovery()%s",
        LIMIT_SLOT_STATE, LIMIT_SLOT_SNAPSHOT + 1, slot->name, database, plugin,
        fetch->spec.seed ? " AND failover" : "");
}

static void fail_no_address(struct slot_fetch *fetch)
{
    fail(fetch, "the leader's member key has no valid conn_url");
}

static void query_primary(struct slot_fetch *fetch, const char *host, int port)
{
    const struct pg_server *server = fetch->server;
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text sql = text_new(4096);
    struct conf_target target = pg_server_file_reader_target(server, "pgvigil_upstream");
    target.host = host;
    target.port = port;
    conf_conninfo(&server->paths, &target, &conninfo);
    build_primary_query(fetch, &sql);
    fetch->tool = pg_server_psql(server, text_str(&conninfo), text_str(&sql), ASK_MS,
                                 on_primary_result, fetch);
}

struct slot_fetch *slot_fetch_start(const struct pg_server *server,
                                    const struct slot_fetch_spec *spec)
{
    struct slot_fetch *fetch = mem_struct(struct slot_fetch);
    char host[LIMIT_URL];
    int port;
    fetch->server = server;
    fetch->spec = *spec;
    fetch->timer = loop_timer(server->loop, on_timer, fetch);
    fetch->session = pg_server_audited_session(server, "-c statement_timeout=10000");
    fetch->anchor =
        pg_server_session_with_options(server, (struct session_options){ .replication = true });
    if (conf_parse_url(spec->conn_url, host, &port))
        query_primary(fetch, host, port);
    else
        begin_wait(fetch, fail_no_address, 0);
    return fetch;
}

struct slot_fetch *slot_fetch_free(struct slot_fetch *fetch)
{
    if (fetch == NULL)
        return NULL;
    tool_call_free(fetch->tool);
    source_free(fetch->timer);
    source_free(fetch->work);
    session_free(fetch->session);
    session_free(fetch->anchor);
    free(fetch);
    return NULL;
}
