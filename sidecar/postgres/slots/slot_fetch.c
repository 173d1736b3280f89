/* One round of a fetch. A slot that meets an obstacle leaves the round, and the others go on.
 *
 * 1. begin_round queries the primary's slots, and on_primary_result reads them.
 * 2. poll_until_replayed waits until this standby's replay has reached them.
 * 3. check_standby checks their WAL, and that there is room.
 * 4. save_snapshots writes the decoding snapshots. A copy ends here.
 * 5. begin_seed has PostgreSQL synchronize them (slot_seed.c). If a slot of this standby's own
 *    blocks that, on_seeded returns to 1, up to REPLACEMENTS_MAX times for each.
 * 6. end_round returns to 1 for the slots that no result has covered. poll_until_synced then waits
 *    for the probe to show them all. */
#include "sidecar/postgres/slots/slot_fetch.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/slots/slot_seed.h"
#include "sidecar/postgres/slots/slot_source.h"
#include "json/json.h"

enum { ASK_MS = 5000, QUERY_MS = 12000, REPLAY_MS = 10000, READY_MS = 3000, POLL_MS = 100 };
enum { REPLACEMENTS_MAX = 3 }; /* attempts for one slot, each after a new look at the primary */

/* The state of one task. */
struct item {
    const struct slot_spec *slot;
    bool asked;                 /* a result from the primary has covered it */
    struct slot_source *source; /* of this round; NULL if the slot is not part of it */
    const char *obstacle;       /* static; NULL: none was found */
    bool replaced;              /* in this round */
    unsigned blocks;            /* how often it has ended a round */
};

struct slot_fetch {
    const struct pg_server *server;
    struct slot_fetch_spec spec;
    bool seeds;
    char host[LIMIT_URL];
    int port;
    size_t n;
    struct item *items;
    int64_t failover_slots; /* how many the primary has, declared or not */
    struct tool_call *tool;
    struct source *timer, *work;
    struct session *session;
    struct slot_seed *seed;
    void (*tick)(struct slot_fetch *fetch);
    struct mono until; /* deadline of the current wait */
    struct err err;    /* of every slot that has no obstacle of its own */
};

/* Declares `item`. */
#define for_each_item(fetch)                                                                       \
    for (struct item *item = (fetch)->items; item < (fetch)->items + (fetch)->n; item++)

static const struct pg_facts *current_pg_facts(const struct slot_fetch *fetch)
{
    return &probe_state(fetch->server->probe)->facts;
}

static bool is_synchronized(const struct slot_fetch *fetch, const struct item *item)
{
    const struct pg_slot_fact *slot = slots_find(current_pg_facts(fetch), item->slot->name);
    return fetch->seeds && slot != NULL && slot->synced;
}

const char *slot_fetch_error(const struct slot_fetch *fetch, size_t index)
{
    const struct item *item = &fetch->items[index];
    if (is_synchronized(fetch, item))
        return NULL;
    if (item->obstacle != NULL)
        return item->obstacle;
    if (fetch->err.code != ERR_OK)
        return fetch->err.text;
    return fetch->seeds ? "PostgreSQL has not synchronized it yet; see the server log" : NULL;
}

static void fail(struct slot_fetch *fetch, const char *why)
{
    err_set(&fetch->err, ERR_REFUSED, "%s", why);
    fetch->spec.done(fetch->spec.arg, NULL);
}

static void leave_round(struct item *item, const char *obstacle)
{
    free(take(item->source));
    item->obstacle = obstacle;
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

/* ---- the end of a round ---- */

static void begin_round(struct slot_fetch *fetch, const struct item *first);

static void poll_until_synced(struct slot_fetch *fetch)
{
    bool waits = false;
    for_each_item (fetch)
        waits |= item->obstacle == NULL && !is_synchronized(fetch, item);
    if (!waits || !poll_again(fetch))
        fetch->spec.done(fetch->spec.arg, NULL);
}

static void end_round(struct slot_fetch *fetch)
{
    for_each_item (fetch)
        if (!item->asked && !is_synchronized(fetch, item)) {
            begin_round(fetch, item);
            return;
        }
    begin_wait(fetch, poll_until_synced, READY_MS);
}

/* ---- synchronize ---- */

static struct item *find_item(const struct slot_fetch *fetch, const char *name)
{
    for_each_item (fetch)
        if (text_equal(item->slot->name, name))
            return item;
    return NULL;
}

/* A slot that blocks again after its replacement was restored from its spare. */
static const struct slot_spec *replaceable(void *arg, const char *name)
{
    struct slot_fetch *fetch = arg;
    struct item *item = find_item(fetch, name);
    const struct pg_slot_fact *own = slots_find(current_pg_facts(fetch), name);
    if (item == NULL || item->replaced || (item->source == NULL && (own == NULL || !own->lost)))
        return NULL;
    item->replaced = true;
    return item->slot;
}

static void on_seeded(void *arg, const char *error, const char *blocker)
{
    struct slot_fetch *fetch = arg;
    struct item *item = find_item(fetch, blocker);
    if (blocker[0] != '\0')
        err_set(&fetch->err, ERR_REFUSED,
                "this standby's own slot %s blocks slot synchronization%s%s", blocker,
                item != NULL ? ": " : "; drop it there if nothing needs it",
                item == NULL             ? ""
                : item->obstacle != NULL ? item->obstacle
                                         : "its replacement has failed; see the server log");
    else if (error != NULL)
        err_set(&fetch->err, ERR_REFUSED, "%s", error);
    fetch->seed = slot_seed_free(fetch->seed);
    if (item != NULL && item->obstacle == NULL && item->blocks++ < REPLACEMENTS_MAX)
        begin_round(fetch, item);
    else
        end_round(fetch);
}

static void begin_seed(struct slot_fetch *fetch)
{
    struct slot_seed_spec spec = { UINT64_MAX, UINT64_MAX, replaceable, on_seeded, fetch };
    for_each_item (fetch) {
        if (item->source != NULL && item->source->restart_lsn < spec.restart_lsn)
            spec.restart_lsn = item->source->restart_lsn;
        if (item->source != NULL && item->source->catalog_xmin < spec.catalog_xmin)
            spec.catalog_xmin = item->source->catalog_xmin;
    }
    fetch->err = (struct err){ .code = ERR_OK };
    fetch->seed = slot_seed_start(fetch->server, &spec);
}

/* ---- the snapshots ---- */

struct snapshot_job {
    struct slot_fetch *fetch; /* not to be used in the worker thread */
    bool seeds;
    char directory[LIMIT_PATH];
    struct err err;
    size_t n;
    struct slot_source sources[];
};

static void write_snapshots(void *arg)
{
    struct snapshot_job *job = arg;
    for (size_t i = 0; i < job->n && job->err.code == ERR_OK; i++) {
        const struct slot_source *source = &job->sources[i];
        if (source->snapshot_len > 0 && job->seeds)
            (void)slot_snapshot_write(job->directory, source->restart_lsn, source->snapshot,
                                      source->snapshot_len, &job->err);
        else if (source->snapshot_len > 0)
            (void)slot_snapshot_stage(job->directory, source->file.name, source->snapshot,
                                      source->snapshot_len, &job->err);
    }
}

static void on_snapshots_written(void *arg)
{
    auto_free struct snapshot_job *job = arg;
    struct slot_fetch *fetch = job->fetch;
    fetch->work = source_free(fetch->work);
    if (job->err.code != ERR_OK)
        fail(fetch, job->err.text);
    else if (job->n == 0)
        end_round(fetch);
    else if (job->seeds)
        begin_seed(fetch);
    else
        fetch->spec.done(fetch->spec.arg, &job->sources[0].file);
}

/* Writes the primary's decoding snapshots to disk. Without one, decoding may become consistent too
 * late: PostgreSQL would not synchronize the slot, and a copy of the slot would silently skip
 * changes. */
static void save_snapshots(struct slot_fetch *fetch)
{
    size_t n = 0;
    for_each_item (fetch)
        n += item->source != NULL;
    struct snapshot_job *job = mem_new(sizeof(*job) + n * sizeof(job->sources[0]));
    job->fetch = fetch;
    job->seeds = fetch->seeds;
    for_each_item (fetch)
        if (item->source != NULL)
            job->sources[job->n++] = *item->source;
    text_copy(job->directory, sizeof(job->directory),
              job->seeds ? fetch->server->paths.data : fetch->server->paths.state_dir);
    fetch->work = loop_work(fetch->server->loop, write_snapshots, on_snapshots_written, free, job);
}

/* ---- preconditions on the standby ---- */

static const char snapshot_too_large[] =
    "its decoding snapshot is too large to copy. Let the slot's consumer catch up, and "
    "end long transactions";

/* Returns why the slot cannot be copied, or NULL if the state file and the snapshot give a slot
 * that decodes every change. */
static const char *why_not_copyable(const struct item *item)
{
    struct slot_source *source = item->source;
    if (!slot_file_is_intact(&source->file) ||
        (source->synced && !slot_file_clear_synced(&source->file, item->slot->plugin)))
        return "the primary's state file has an unknown format, so it cannot be copied";
    if (slot_file_restart_lsn(&source->file) != source->restart_lsn)
        return "the primary's slot moved while it was being read";
    return source->snapshot_too_large ? snapshot_too_large : NULL;
}

/* True if synchronization must replace a slot of this standby's own that is still usable. */
static bool needs_spare(const struct slot_fetch *fetch, const struct item *item)
{
    const struct pg_slot_fact *own = slots_find(current_pg_facts(fetch), item->slot->name);
    return fetch->seeds && own != NULL && !own->synced && !own->lost;
}

static const char *find_obstacle(const struct slot_fetch *fetch, const struct item *item,
                                 const PGresult *result, int row)
{
    if (*PQgetvalue(result, row, 0) != 't')
        return "this standby lacks the WAL at the slot's restart_lsn, so a failover to it would "
               "lose the slot. Let the slot's consumer catch up";
    if (*PQgetvalue(result, row, 1) != 't')
        return SLOT_SEED_NO_ROOM;
    bool has_snapshot = *PQgetvalue(result, row, 2) == 't';
    if (item->source->snapshot_too_large && !has_snapshot && needs_spare(fetch, item))
        return snapshot_too_large;
    return fetch->seeds ? NULL : why_not_copyable(item);
}

static void on_standby_checked(void *arg, const struct session_answer *answer)
{
    struct slot_fetch *fetch = arg;
    int row = 0;
    if (answer->code != ERR_OK) {
        fail(fetch, answer->err->text);
        return;
    }
    for_each_item (fetch) {
        const char *obstacle =
            item->source != NULL ? find_obstacle(fetch, item, answer->result, row++) : NULL;
        if (obstacle != NULL)
            leave_round(item, obstacle);
    }
    save_snapshots(fetch);
}

/* Synchronization creates every failover slot of the primary that this standby lacks. If
 * pg_sync_replication_slots() runs out of room while one of them is still temporary, it hangs for
 * good. */
static int64_t count_missing_slots(const struct slot_fetch *fetch)
{
    const struct pg_facts *facts = current_pg_facts(fetch);
    int64_t missing = fetch->failover_slots;
    for (size_t i = 0; i < facts->n_slots; i++)
        missing -= facts->slots[i].failover || find_item(fetch, facts->slots[i].name) != NULL;
    return missing;
}

/* The room that the item needs besides its own. `missing` may include it. */
static int64_t extra_room(const struct slot_fetch *fetch, const struct item *item, int64_t missing)
{
    missing -= slots_find(current_pg_facts(fetch), item->slot->name) == NULL;
    return (missing > 0 ? missing : 0) + needs_spare(fetch, item);
}

/* Checks that this standby has each slot's WAL, and room for it within max_replication_slots. The
 * anchor needs room too, but the slot sync worker's temporary slots give way. The last
 * column tells whether the standby has the slot's snapshot already, as a former primary may. */
static void check_standby(struct slot_fetch *fetch)
{
    auto_text struct text sql = text_new(LIMIT_FRAME / 2);
    char lsn[LSN_TEXT_MAX];
    int64_t missing = count_missing_slots(fetch);
    text_addf(
        &sql,
        "SELECT upper(lpad(to_hex(at >> 32), 8, '0') || lpad(to_hex(at %% 4294967296 / segment), 8, '0'))"
        " IN (SELECT substr(name, 9) FROM pg_ls_waldir() WHERE octet_length(name) = 24),"
        " (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> wanted AND NOT temporary)"
        " + %zu + extra < current_setting('max_replication_slots')::int,"
        " (pg_stat_file('pg_logical/snapshots/'"
        " || upper(to_hex(at >> 32) || '-' || to_hex(at %% 4294967296)) || '.snap', true)).size > 0"
        " FROM (SELECT setting::bigint FROM pg_settings WHERE name = 'wal_segment_size') AS s (segment),"
        " (VALUES (0, '', pg_lsn '0/0', 0)",
        fetch->spec.reserved + (fetch->seeds ? 1 : 0));
    for_each_item (fetch)
        if (item->source != NULL)
            text_addf(&sql, ", (%td, '%s', '%s', %" PRId64 ")", item - fetch->items + 1,
                      item->slot->name, lsn_format(item->source->restart_lsn, lsn),
                      extra_room(fetch, item, missing));
    text_add(&sql,
             ") AS slots (n, wanted, lsn, extra), LATERAL (SELECT (lsn - '0/0')::bigint) AS p (at)"
             " WHERE n > 0 ORDER BY n");
    session_run(fetch->session, text_str(&sql), QUERY_MS, on_standby_checked, fetch);
}

static bool is_ahead_of_replay(const struct slot_fetch *fetch, const struct item *item)
{
    return item->source != NULL && item->source->confirmed_lsn > current_pg_facts(fetch)->replayed;
}

/* Waits for replay to reach the slots, which would otherwise skip changes after a promotion. */
static void poll_until_replayed(struct slot_fetch *fetch)
{
    bool waits = false;
    for_each_item (fetch)
        waits |= is_ahead_of_replay(fetch, item);
    if (waits && poll_again(fetch))
        return;
    for_each_item (fetch)
        if (is_ahead_of_replay(fetch, item))
            leave_round(item, "this standby's replay is behind the slot's consumer");
    check_standby(fetch);
}

/* ---- the primary ---- */

static void read_source(const json_t *result, struct item *item)
{
    item->asked = true;
    item->obstacle = NULL;
    item->source = mem_struct(struct slot_source);
    if (!slot_source_read(result, item->slot, item->source))
        leave_round(item, "the primary has no usable slot of this name; see its alarms");
}

static void on_primary_result(void *arg, const struct tool_result *output)
{
    struct slot_fetch *fetch = arg;
    struct err err = { .code = ERR_OK };
    auto_json json_t *result = tool_check_result(output, "psql", &err) == ERR_OK
                                   ? slot_source_parse(output->output)
                                   : NULL;
    fetch->tool = tool_call_free(fetch->tool);
    if (json_string_at(result, "first") == NULL) {
        if (err.code == ERR_OK)
            err_set(&err, ERR_PROTOCOL, "unexpected output of psql");
        err_wrap(&err, "cannot read it from the primary");
        fail(fetch, err.text);
        return;
    }
    fetch->failover_slots = json_int_at(result, "failover_slots");
    for_each_item (fetch)
        if (slot_source_covers(result, item->slot->name))
            read_source(result, item);
    begin_wait(fetch, poll_until_replayed, REPLAY_MS);
}

static void begin_round(struct slot_fetch *fetch, const struct item *first)
{
    const struct pg_server *server = fetch->server;
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text sql = text_new(4096);
    struct conf_target target = pg_server_file_reader_target(server, "pgvigil_upstream");
    for_each_item (fetch) {
        free(take(item->source));
        item->replaced = false;
    }
    target.host = fetch->host;
    target.port = fetch->port;
    conf_conninfo(&server->paths, &target, &conninfo);
    slot_source_query(first->slot->name, fetch->seeds, &sql);
    fetch->tool = pg_server_psql(server, text_str(&conninfo), text_str(&sql), ASK_MS,
                                 on_primary_result, fetch);
}

static void fail_no_address(struct slot_fetch *fetch)
{
    fail(fetch, "the leader's member key has no valid conn_url");
}

struct slot_fetch *slot_fetch_start(const struct pg_server *server,
                                    const struct slot_fetch_spec *spec)
{
    struct slot_fetch *fetch = mem_struct(struct slot_fetch);
    fetch->server = server;
    fetch->spec = *spec;
    fetch->seeds = spec->tasks->item[0].action == SLOT_SEED;
    fetch->n = spec->tasks->n;
    fetch->items = mem_array(fetch->n, sizeof(struct item));
    for (size_t i = 0; i < fetch->n; i++)
        fetch->items[i].slot = &spec->tasks->item[i].slot;
    fetch->timer = loop_timer(server->loop, on_timer, fetch);
    fetch->session = pg_server_session(server, "-c statement_timeout=10000");
    if (conf_parse_url(spec->conn_url, fetch->host, &fetch->port))
        begin_round(fetch, &fetch->items[0]);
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
    slot_seed_free(fetch->seed);
    for_each_item (fetch)
        free(item->source);
    free(fetch->items);
    free(fetch);
    return NULL;
}
