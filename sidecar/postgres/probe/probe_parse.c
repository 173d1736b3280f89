#include "sidecar/postgres/probe/probe_parse.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/session_settings.h"
#include "settings/parameters.h"
#include "sidecar/core/sync/senders.h"
#include "json/json.h"

/* The column from which a stall is recognized (core/health/stall_tracker.h).
 *
 * `rec` is pg_is_in_recovery(). The spelling of wait events changed in PostgreSQL 17. A WAL
 * receiver reports no wait event while it writes, or while it resolves a name before connecting.
 * The checkpointer is excluded because it preallocates WAL files without holding a lock. */
#define STALL_COLUMN_SQL                                                                              \
    "(SELECT json_build_array("                                                                       \
    "  bool_or(CASE WHEN rec THEN backend_type = 'walreceiver'"                                       \
    "    AND coalesce(wait_event_type, 'IO') IN ('IO', 'LWLock')"                                     \
    "    AND EXISTS (SELECT FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL)"                   \
    "   ELSE lower(wait_event) IN ('walwrite', 'walsync', 'walinsert', 'walbufmapping',"              \
    "    'procarraygroupupdate', 'xactgroupupdate')"                                                  \
    "    OR (lower(wait_event) LIKE 'walinit%' AND backend_type <> 'checkpointer')"                   \
    "    OR (backend_xid IS NOT NULL AND wait_event IN ('ProcArray', 'ControlFile')) END),"           \
    "  bool_or(wait_event_type = 'IO'),"                                                              \
    "  bool_or(backend_type = 'client backend'"                                                       \
    "   AND (wait_event_type = 'IO' OR wait_event = 'SyncRep')),"                                     \
    "  bool_or(wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')) AND bool_or("              \
    "   application_name = 'pgvigil_steps' AND wait_event IN ('CheckpointStart', 'CheckpointDone'))," \
    "  bool_or(backend_type = 'checkpointer' AND wait_event LIKE '%Sync'),"                           \
    "  CASE WHEN bool_or(wait_event = 'WalReceiverMain') THEN (SELECT"                                \
    "    hashtext(concat(pid, last_msg_receipt_time)) FROM pg_stat_get_wal_receiver()"                \
    "    WHERE pid IS NOT NULL)"                                                                      \
    "   WHEN bool_or(wait_event = 'SyncRep') THEN (SELECT sum(hashtext(concat(pid, reply_time)))"     \
    "    FROM pg_stat_get_wal_senders() WHERE sync_priority > 0) END,"                                \
    "  (extract(epoch FROM current_setting(CASE WHEN rec THEN 'wal_receiver_timeout'"                 \
    "   ELSE 'wal_sender_timeout' END)::interval) * 1000)::bigint,"                                   \
    "  split_part(encode(pg_read_binary_file('postmaster.pid', 0, 4096, true), 'escape'),"            \
    "   chr(10), 8) = 'stopping')"                                                                    \
    " FROM pg_stat_get_activity(NULL))"

static struct stall_sample stall_column_read(const char *text, lsn_t position)
{
    auto_json json_t *row = json_loads(text, 0, NULL);
    return (struct stall_sample){
        .position = position,
        .wal_waits = json_is_true(json_array_get(row, 0)),
        .io_waits = json_is_true(json_array_get(row, 1)),
        .clients_wait = json_is_true(json_array_get(row, 2)),
        .checkpoint_ignored = json_is_true(json_array_get(row, 3)),
        .checkpoint_syncs = json_is_true(json_array_get(row, 4)),
        .stream = json_integer_value(json_array_get(row, 5)),
        .stream_timeout_ms = json_integer_value(json_array_get(row, 6)),
        .shuts_down = json_is_true(json_array_get(row, 7)),
    };
}

enum { SHOWN_STREAMING_MS = 1000, STEADY_STREAM_MS = 2000 };

const char *const probe_server_info_sql =
    "SELECT current_setting('server_version_num'),"
    " (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint,"
    " (SELECT system_identifier FROM pg_control_system()),"
    " current_setting('archive_mode'),"
    " (SELECT max(pid) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'),"
    /* current_setting() would also show the placeholder of a server without the library. */
    " EXISTS (SELECT FROM pg_show_all_settings() WHERE name = '" HOLD_COMMITS "'),"
    " checkpoint_lsn, redo_lsn FROM pg_control_checkpoint()";

/* Reads the parameters that are pending a restart. PostgreSQL never sets pending_restart for those
 * on the command line, so they are always returned, and the caller compares them. */
const char *const probe_pending_sql =
    "SELECT coalesce(json_agg(json_build_array(name, current_setting(name, true),"
    " pending_restart)), '[]') FROM pg_settings WHERE pending_restart OR name IN"
    " ('listen_addresses', 'port', 'cluster_name', 'wal_level', 'hot_standby', 'max_connections',"
    " 'max_wal_senders', 'max_prepared_transactions', 'max_locks_per_transaction',"
    " 'max_replication_slots', 'max_worker_processes', 'track_commit_timestamp',"
    " 'wal_log_hints')";

enum column {
    COL_RECOVERY,
    COL_FLUSH,
    COL_INSERT,
    COL_RECEIVE,
    COL_REPLAY,
    COL_REPLAY_TIME,
    COL_PAUSED,
    COL_PRIMARY_TLI,
    COL_SYNC_NAMES,
    COL_RESTORE,
    COL_WAITERS,
    COL_CHECKPOINT_TLI,
    COL_RECOVERY_TLI,
    COL_SENDERS,
    COL_SLOTS,
    COL_RECEIVER,
    COL_CONNINFO,
    COL_FINAL,
    COL_OLDEST_WAITER,
    COL_ARCHIVER_FAILED,
    COL_STALL,
    COL_STARTUP_WAIT,
    COL_SUBSCRIPTIONS,
    COL_COMMIT_LEVEL,
    COL_MAX
};
static_assert((int)COL_MAX == (int)PROBE_MAIN_COLUMNS, "as many as are selected");

/* OFFSET 0 makes the planner evaluate `rec` only once. The probe commit of S2 waits on purpose and
 * is not counted. Before PostgreSQL 17, a slot has no `failover` and `synced`, and those names
 * refer to the outer query. The query calls the functions behind the system views, because the
 * views' joins dominate planning time, and a promotion makes every session plan again while clients
 * are waiting. */
const char *const probe_main_sql =
    "SELECT rec::int,"
    " CASE WHEN NOT rec THEN pg_current_wal_flush_lsn() END,"
    " CASE WHEN NOT rec THEN pg_current_wal_insert_lsn() END,"
    " pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(),"
    " (extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000000)::bigint,"
    " CASE WHEN rec THEN pg_is_wal_replay_paused()::int END,"
    " CASE WHEN NOT rec THEN substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8) END,"
    " current_setting('synchronous_standby_names'),"
    " current_setting('restore_command'),"
    " (SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep'"
    "   AND application_name <> 'pgvigil_probe'),"
    " (SELECT timeline_id FROM pg_control_checkpoint()),"
    " (SELECT min_recovery_end_timeline FROM pg_control_recovery()),"
    " (SELECT json_agg(json_build_array(pid, pg_get_userbyid(usesysid), application_name,"
    "   host(client_addr), sender.state, sync_state, sync_priority, flush_lsn, replay_lsn, sent_lsn,"
    "   datid IS NULL AND write_lsn IS NOT NULL AND replay_lsn IS NULL,"
    "   ceil(extract(epoch FROM flush_lag) * 1000)::bigint))"
    "   FROM pg_stat_get_wal_senders() AS sender JOIN pg_stat_get_activity(NULL) USING (pid)"
    "   WHERE application_name NOT IN ('pgvigil', 'pgvigil_steps', 'pgvigil_probe',"
    "   'pgvigil_sweep', 'pgvigil_timeline')),"
    " (SELECT json_agg(json_build_array(slot_name, slot_type, active_pid, restart_lsn,"
    "   wal_status, rec AND current_setting('sync_replication_slots', true) = 'on',"
    "   coalesce(slot.xmin, catalog_xmin), plugin,"
    "   encode(textsend((pg_identify_object_as_address(1262, datoid, 0)).object_names[1]), 'hex'),"
    "   confirmed_flush_lsn, failover, synced)) FROM pg_get_replication_slots() AS slot WHERE NOT temporary),"
    " (SELECT json_build_array(status, received_tli, written_lsn, latest_end_lsn, pid,"
    " " PROBE_FORMER_RECEIVER_SQL ")"
    "   FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL),"
    " current_setting('primary_conninfo') <> '',"
    /* After a restart, a standby reports less WAL than it has flushed until replay has reached the
     * end. By then it has requested streaming, or is waiting to retry. CASE ensures that the
     * position is read last. */
    " CASE WHEN rec AND current_setting('primary_conninfo') = '' THEN CASE WHEN"
    "   (SELECT bool_and(CASE backend_type WHEN 'walreceiver' THEN false WHEN 'startup' THEN"
    "   pg_last_wal_receive_lsn() IS NOT NULL OR wait_event = 'RecoveryRetrieveRetryInterval' END)"
    "   FROM pg_stat_get_activity(NULL))"
    "   THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) END END,"
    " (SELECT hashtext(concat(pid, backend_xid, xact_start)) FROM pg_stat_get_activity(NULL)"
    "   WHERE wait_event = 'SyncRep' AND application_name <> 'pgvigil_probe'"
    "   ORDER BY xact_start, age(backend_xid) DESC, pid LIMIT 1),"
    " (SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_get_archiver()),"
    " " STALL_COLUMN_SQL ","
    /* After max_standby_streaming_delay, the startup process waits for the queries that it has
     * canceled without a wait event. One that is blocked while it sends a row never notices. */
    " CASE WHEN rec THEN (SELECT CASE WHEN wait_event <> 'ProcSignalBarrier'"
    "   THEN wait_event_type || ':' || wait_event"
    "   WHEN EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'ClientWrite'"
    "    AND backend_type = 'client backend') OR pg_blocking_pids(pid) <> '{}'"
    "   THEN 'IPC:RecoveryConflict' END FROM pg_stat_get_activity(NULL)"
    "   WHERE backend_type = 'startup') END"
    /* Not from pg_subscription, which DROP SUBSCRIPTION locks while it calls the publisher. */
    ", (SELECT count(DISTINCT subid) FROM pg_stat_get_subscription(NULL))"
    /* The superuser's own value says nothing about clients. */
    ", CASE WHEN current_setting('synchronous_commit') NOT IN ('on', 'remote_apply')"
    "   THEN (SELECT setting FROM pg_show_all_settings()"
    "   WHERE name = 'synchronous_commit' AND source NOT LIKE '%user') END"
    " FROM (SELECT pg_is_in_recovery() AS rec, false AS failover, false AS synced OFFSET 0) AS r";

static const char *column(const PGresult *result, enum column col)
{
    return PQgetvalue(result, 0, (int)col);
}

static int64_t to_number(const char *text)
{
    return strtoll(text, NULL, 10);
}

static lsn_t to_lsn(const char *text)
{
    lsn_t lsn = LSN_NONE;
    return lsn_parse(text, &lsn) ? lsn : LSN_NONE;
}

void probe_read_server_info(const PGresult *result, struct probe_state *ret)
{
    struct pg_facts *facts = &ret->facts;
    facts->server_version = (int)to_number(PQgetvalue(result, 0, 0));
    facts->postmaster_start_us = to_number(PQgetvalue(result, 0, 1));
    ret->system_id = strtoull(PQgetvalue(result, 0, 2), NULL, 10);
    facts->checkpointer = (int)to_number(PQgetvalue(result, 0, 4));
    facts->has_commit_library = strcmp(PQgetvalue(result, 0, 5), "t") == 0;
    facts->checkpoint = to_lsn(PQgetvalue(result, 0, 6));
    facts->redo = to_lsn(PQgetvalue(result, 0, 7));
    const char *mode = PQgetvalue(result, 0, 3);
    facts->archive_mode = strcmp(mode, "on") == 0       ? ARCHIVE_ON
                          : strcmp(mode, "always") == 0 ? ARCHIVE_ALWAYS
                                                        : ARCHIVE_OFF;
}

void probe_lists_done(struct probe_lists *lists)
{
    free(lists->slots);
    free(lists->slots_json);
    free(lists->senders);
    free(lists->settings);
    *lists = (struct probe_lists){ .slots = NULL };
}

/* Parses a JSON array of rows, even if a name in it is not UTF-8. Returns NULL if it is invalid. */
static json_t *parse_rows(const char *json)
{
    auto_free char *printable = mem_strdup(json[0] != '\0' ? json : "[]");
    text_make_printable(printable);
    return json_loads(printable, 0, NULL);
}

static const char *string_at(const json_t *row, size_t index)
{
    const char *text = json_string_value(json_array_get(row, index));
    return text != NULL ? text : "";
}

static void read_slot(const json_t *row, struct pg_slot_fact *slot)
{
    *slot = (struct pg_slot_fact){
        .physical = strcmp(string_at(row, 1), "physical") == 0,
        .active_pid = (int)json_integer_value(json_array_get(row, 2)),
        .restart_lsn = to_lsn(string_at(row, 3)),
        .lost = strcmp(string_at(row, 4), "lost") == 0,
        .has_xmin = !json_is_null(json_array_get(row, 6)),
        .confirmed_lsn = to_lsn(string_at(row, 9)),
        .failover = json_is_true(json_array_get(row, 10)),
        .synced = json_is_true(json_array_get(row, 11)),
    };
    slot->active = slot->active_pid != 0;
    slot->stale = json_is_true(json_array_get(row, 5)) && slot->failover && !slot->synced;
    text_copy(slot->name, sizeof(slot->name), string_at(row, 0));
    text_copy(slot->plugin, sizeof(slot->plugin), string_at(row, 7));
    /* A login needs the exact bytes of the database's name, which JSON cannot carry. */
    if (string_at(row, 8)[0] != '\0')
        (void)OPENSSL_hexstr2buf_ex((unsigned char *)slot->database, sizeof(slot->database) - 1,
                                    NULL, string_at(row, 8), '\0');
}

enum err_code probe_lists_read_slots(struct probe_lists *lists, const char *json,
                                     struct pg_facts *facts, struct err *err)
{
    if (!text_equal(lists->slots_json, json)) {
        auto_json json_t *rows = parse_rows(json);
        if (!json_is_array(rows))
            return err_set(err, ERR_PROTOCOL, "cannot read the list of replication slots");
        lists->n_slots = json_array_size(rows);
        list_reserve(lists->slots, lists->slots_capacity, lists->n_slots);
        for (size_t i = 0; i < lists->n_slots; i++)
            read_slot(json_array_get(rows, i), &lists->slots[i]);
        named_sort(lists->slots, lists->n_slots, sizeof(*lists->slots));
        free(lists->slots_json);
        lists->slots_json = mem_strdup(json);
    }
    facts->n_slots = lists->n_slots;
    facts->slots = lists->slots;
    return ERR_OK;
}

static void read_sender(const json_t *row, struct pg_walsender_fact *fact)
{
    *fact = (struct pg_walsender_fact){
        .pid = (int)json_integer_value(json_array_get(row, 0)),
        .sync_priority = (int)json_integer_value(json_array_get(row, 6)),
        .flush_lag_ms = json_integer_value(json_array_get(row, 11)),
        .only_stores = json_is_true(json_array_get(row, 10)),
    };
    text_copy(fact->usename, sizeof(fact->usename), string_at(row, 1));
    text_copy(fact->application_name, sizeof(fact->application_name), string_at(row, 2));
    text_copy(fact->client_addr, sizeof(fact->client_addr), string_at(row, 3));
    text_copy(fact->state, sizeof(fact->state), string_at(row, 4));
    text_copy(fact->sync_state, sizeof(fact->sync_state), string_at(row, 5));
}

static bool holds_slot(const struct pg_facts *facts, const struct pg_walsender_fact *sender)
{
    char name[LIMIT_NAME];
    member_slot_name(sender->application_name, name);
    const struct pg_slot_fact *slot = named_find(facts->slots, facts->n_slots, name);
    return slot != NULL && slot->physical && slot->active_pid == sender->pid;
}

/* PostgreSQL compares standby names ignoring case. Returns the spelling in `names`, or NULL. */
static const char *find_ignoring_case(const struct names *names, const char *name)
{
    for (size_t i = 0; i < names->n; i++)
        if (strcasecmp(names->name[i], name) == 0)
            return names->name[i];
    return NULL;
}

/* The WAL senders that held their member's slot in the last round. One that exits gives up the slot
 * before its row disappears. */
struct slot_holders {
    size_t n;
    int pid[LIMIT_MEMBERS];
};

static struct slot_holders slot_holders_of(const struct pg_view *view)
{
    struct slot_holders holders = { .n = 0 };
    for (size_t i = 0; i < view->n_walsenders; i++)
        if (view->walsenders[i].holds_slot)
            holders.pid[holders.n++] = view->walsenders[i].pid;
    return holders;
}

static struct walsender sender_of(const struct pg_facts *facts, const struct slot_holders *holders,
                                  const struct pg_walsender_fact *fact, const json_t *row)
{
    struct walsender sender = {
        .streaming = strcmp(fact->state, "streaming") == 0,
        .only_one = true,
        .holds_slot = holds_slot(facts, fact),
        .pid = fact->pid,
        .sync = strcmp(fact->sync_state, "sync") == 0 || strcmp(fact->sync_state, "quorum") == 0,
        .sent = to_lsn(string_at(row, 9)),
        .flush = to_lsn(string_at(row, 7)),
        .replay = to_lsn(string_at(row, 8)),
    };
    for (size_t i = 0; i < holders->n; i++)
        sender.holds_slot |= holders->pid[i] == fact->pid;
    text_copy(sender.address, sizeof(sender.address),
              fact->client_addr[0] != '\0' ? fact->client_addr : "a Unix socket");
    return sender;
}

enum rank { RANK_MEMBER, RANK_SYNCHRONOUS, RANK_OTHER, RANKS };

static enum rank sender_rank(const char *name, const struct names *members,
                             const struct pg_view *view)
{
    if (find_ignoring_case(members, name) != NULL)
        return RANK_MEMBER;
    return find_ignoring_case(&view->primary.sync_names_list, name) != NULL ? RANK_SYNCHRONOUS
                                                                            : RANK_OTHER;
}

enum err_code probe_lists_read_senders(struct probe_lists *lists, const char *json,
                                       const struct names *members, struct pg_facts *facts,
                                       struct pg_view *view, struct err *err)
{
    auto_json json_t *rows = parse_rows(json);
    if (!json_is_array(rows))
        return err_set(err, ERR_PROTOCOL, "cannot read the list of WAL senders");
    facts->walsenders =
        list_reserve(lists->senders, lists->senders_capacity, json_array_size(rows));
    const struct slot_holders holders = slot_holders_of(view);
    facts->n_walsenders = view->n_walsenders = 0;
    for (enum rank rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            if (sender_rank(string_at(row, 2), members, view) != rank)
                continue;
            struct pg_walsender_fact *fact = &facts->walsenders[facts->n_walsenders++];
            read_sender(row, fact);
            struct walsender sender = sender_of(facts, &holders, fact, row);
            const char *member = find_ignoring_case(members, fact->application_name);
            copy_member_name(sender.name, member != NULL ? member : fact->application_name);
            senders_add(view, sender, strcmp(fact->state, "startup") != 0);
        }
    }
    return ERR_OK;
}

void probe_lists_keep_settings(struct probe_lists *lists, struct probe_state *state)
{
    list_reserve(lists->settings, lists->settings_capacity, state->n_settings);
    for (size_t i = 0; i < state->n_settings; i++)
        lists->settings[i] = state->settings[i];
    state->settings = lists->settings;
}

void probe_lists_read_settings(struct probe_lists *lists, const char *json,
                               struct probe_state *state)
{
    auto_json json_t *rows = parse_rows(json);
    state->n_settings = json_array_size(rows);
    state->settings = list_reserve(lists->settings, lists->settings_capacity, state->n_settings);
    for (size_t i = 0; i < state->n_settings; i++) {
        const json_t *row = json_array_get(rows, i);
        struct probe_setting *setting = &state->settings[i];
        setting->pending = json_is_true(json_array_get(row, 2));
        text_copy(setting->name, sizeof(setting->name), string_at(row, 0));
        text_copy(setting->value, sizeof(setting->value), string_at(row, 1));
    }
    state->settings_round++;
}

/* Parses the WAL receiver's status into `facts`. Returns its timeline, or 0 if there is none. */
static uint32_t read_receiver(const char *text, struct pg_facts *facts)
{
    auto_json json_t *row = json_loads(text, 0, NULL);
    lsn_t written = to_lsn(string_at(row, 2));
    facts->streaming = strcmp(string_at(row, 0), "streaming") == 0;
    facts->latest_end = to_lsn(string_at(row, 3));
    facts->receiver_pid = (int)json_integer_value(json_array_get(row, 4));
    facts->receiver_is_former = json_is_true(json_array_get(row, 5));
    if (written != LSN_NONE)
        facts->received = written;
    return (uint32_t)json_integer_value(json_array_get(row, 1));
}

/* Tracks the oldest commit that waits for a standby. It was flushed before it began to wait, so the
 * flush position at which it is first seen is an upper bound of its LSN. */
static void read_oldest_waiter(const PGresult *result, struct probe_round *round)
{
    struct probe_state *next = &round->next;
    int64_t waiter = to_number(column(result, COL_OLDEST_WAITER));
    bool same = waiter != 0 && waiter == next->oldest_waiter;
    if (!same)
        next->oldest_waiter_lsn = round->position;
    next->oldest_waiter = waiter;
    next->view.primary.waiting_for = same ? next->oldest_waiter_lsn : LSN_NONE;
}

static void read_primary(const PGresult *result, struct probe_round *round)
{
    struct pg_view *view = &round->next.view;
    round->position = to_lsn(column(result, COL_FLUSH));
    round->timeline = (uint32_t)strtoul(column(result, COL_PRIMARY_TLI), NULL, 16);
    round->next.facts.location = round->position;
    round->next.facts.boundary = to_lsn(column(result, COL_INSERT));
    view->primary.waiters = (unsigned)to_number(column(result, COL_WAITERS));
    read_oldest_waiter(result, round);
    view->primary.checkpointed =
        (uint32_t)to_number(column(result, COL_CHECKPOINT_TLI)) == round->timeline;
    round->next.not_streaming_since = MONO_NEVER;
}

/* Updates not_streaming_since. The receiver reports "streaming" for a moment even on an attempt
 * that the upstream refuses, for example because it has removed the WAL. So streaming counts as
 * working only once replay has advanced, or after STEADY_STREAM_MS. */
static void track_streaming(struct probe_state *next, bool has_upstream, struct mono now)
{
    const struct pg_facts *facts = &next->facts;
    mono_track_since(&next->stream_seen_since, facts->streaming, now);
    bool works = mono_true_for(next->stream_seen_since, now, STEADY_STREAM_MS) ||
                 (facts->streaming && facts->replayed != next->stream_lost_at);
    if (works || !has_upstream) {
        next->not_streaming_since = MONO_NEVER;
    } else if (!facts->streaming && mono_is_never(next->not_streaming_since)) {
        next->not_streaming_since = now;
        next->stream_lost_at = facts->replayed;
    }
}

static enum replay_wait replay_wait_of(const char *event)
{
    static const struct {
        const char *prefix;
        enum replay_wait wait;
    } events[] = {
        { "Activity:RecoveryWalStream", REPLAY_AWAITS_WAL },
        { "Timeout:RecoveryRetrieveRetryInterval", REPLAY_AWAITS_WAL },
        { "IPC:RestoreCommand", REPLAY_RESTORING },
        { "Timeout:RecoveryApplyDelay", REPLAY_DELAYED },
        { "IPC:RecoveryPause", REPLAY_PAUSED },
        { "IPC:RecoveryConflict", REPLAY_BLOCKED },
        { "Lock:", REPLAY_BLOCKED },
        { "BufferPin:", REPLAY_BLOCKED },
        { "Buffer:BufferCleanup", REPLAY_BLOCKED }, /* its name from PostgreSQL 19 on */
    };
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++)
        if (text_starts_with(event, events[i].prefix))
            return events[i].wait;
    return REPLAY_UNKNOWN;
}

/* Records what replay waits for. Without WAL, it alternates between stream, archive and sleep. */
static void read_replay_wait(const PGresult *result, const struct pg_facts *facts,
                             struct pg_view *view)
{
    enum replay_wait wait =
        facts->paused ? REPLAY_PAUSED : replay_wait_of(column(result, COL_STARTUP_WAIT));
    bool unchanged = view->standby.replayed == facts->replayed &&
                     (wait == REPLAY_UNKNOWN || wait == REPLAY_RESTORING);
    view->standby.wal_exhausted =
        wait == REPLAY_AWAITS_WAL || (view->standby.wal_exhausted && unchanged);
    view->standby.replay_wait = wait;
    view->standby.replayed = facts->replayed;
}

static void read_standby(const PGresult *result, struct mono now, struct probe_round *round)
{
    struct pg_facts *facts = &round->next.facts;
    struct pg_view *view = &round->next.view;
    uint32_t recovery = (uint32_t)to_number(column(result, COL_RECOVERY_TLI));
    uint32_t checkpoint = (uint32_t)to_number(column(result, COL_CHECKPOINT_TLI));
    lsn_t received = to_lsn(column(result, COL_RECEIVE));
    facts->replayed = to_lsn(column(result, COL_REPLAY));
    facts->received = received > facts->replayed ? received : facts->replayed;
    facts->replayed_timestamp_us = to_number(column(result, COL_REPLAY_TIME));
    facts->paused = strcmp(column(result, COL_PAUSED), "1") == 0;
    uint32_t receiver = read_receiver(column(result, COL_RECEIVER), facts);
    facts->has_restore_command = *column(result, COL_RESTORE) != '\0';
    facts->archive_recovery = !facts->streaming && facts->has_restore_command;
    /* Provisional values, which IDENTIFY_SYSTEM replaces. */
    round->position = facts->replayed;
    round->control_timeline = checkpoint > recovery ? checkpoint : recovery;
    round->timeline = receiver > round->control_timeline ? receiver : round->control_timeline;
    const struct timeline *known = &view->timeline; /* the receiver's is lost with the primary */
    if (known->tli > round->timeline && facts->replayed > timeline_span_of(known, known->tli).begin)
        round->timeline = known->tli;
    view->standby.control_lags = true;
    view->standby.streaming = facts->streaming;
    read_replay_wait(result, facts, view);
    struct mono *shown_until = &round->next.shown_streaming_until;
    if (facts->streaming)
        *shown_until = MONO_NEVER;
    else if (mono_is_never(*shown_until))
        *shown_until = mono_add(now, SHOWN_STREAMING_MS);
    facts->shown_streaming = mono_before(now, *shown_until);
    track_streaming(&round->next, strcmp(column(result, COL_CONNINFO), "t") == 0, now);
}

static void clear_round(struct probe_round *round)
{
    struct pg_facts *facts = &round->next.facts;
    struct pg_view *view = &round->next.view;
    facts->location = facts->boundary = facts->received = facts->replayed = LSN_NONE;
    facts->latest_end = LSN_NONE;
    facts->replayed_timestamp_us = facts->receiver_pid = 0;
    facts->paused = facts->streaming = facts->shown_streaming = false;
    facts->has_restore_command = facts->archive_recovery = false;
    view->standby.streaming = view->primary.checkpointed = false;
    view->primary.waiters = 0;
}

enum err_code probe_read_main(const PGresult *result, struct mono now, struct probe_round *ret,
                              struct err *err)
{
    struct pg_facts *facts = &ret->next.facts;
    struct pg_view *view = &ret->next.view;
    clear_round(ret);
    probe_lists_keep_settings(ret->lists, &ret->next);
    ret->in_recovery = strcmp(column(result, COL_RECOVERY), "1") == 0;
    facts->subscriptions = (int)to_number(column(result, COL_SUBSCRIPTIONS));
    facts->weak_commit_level = parameters_weak_commit_level(column(result, COL_COMMIT_LEVEL));
    facts->archiver_failed = strcmp(column(result, COL_ARCHIVER_FAILED), "t") == 0;
    text_copy(facts->sync_names, sizeof(facts->sync_names), column(result, COL_SYNC_NAMES));
    view->primary.sync_names = sync_names_parse(facts->sync_names, &view->primary.sync_names_list,
                                                &view->primary.sync_names_any);
    view->standby.final_position = to_lsn(column(result, COL_FINAL));
    if (probe_lists_read_slots(ret->lists, column(result, COL_SLOTS), facts, err) != ERR_OK ||
        probe_lists_read_senders(ret->lists, column(result, COL_SENDERS), ret->members, facts, view,
                                 err) != ERR_OK)
        return ERR_PROTOCOL;
    if (ret->in_recovery)
        read_standby(result, now, ret);
    else
        read_primary(result, ret);
    ret->next.stall = stall_column_read(column(result, COL_STALL),
                                        ret->in_recovery ? facts->received : facts->location);
    view->in_recovery = ret->in_recovery;
    facts->in_recovery = ret->in_recovery;
    if (ret->timeline == 0)
        return err_set(err, ERR_PROTOCOL, "PostgreSQL did not report its timeline");
    return ERR_OK;
}
