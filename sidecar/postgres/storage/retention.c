#include "sidecar/postgres/storage/retention.h"

#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "base/dir.h"
#include "base/file.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "settings/option.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/upkeep.h"

enum { IDLE_MS = 1000, SLACK_MS = 1000, URGENT_MS = 100, QUERY_MS = 300000, RETRY_MS = 2000 };
/* WAL can fill this much between two idle checks. */
constexpr uint64_t LOW_SPACE_BYTES = UINT64_C(4) << 30;

struct retention {
    /* Schedules changes of the pgvigil_archive slot; `timer` schedules the free space checks. */
    struct upkeep upkeep;
    const struct pg_conf *conf;
    const struct slots *members;
    const struct archiver *archiver;
    struct source *timer;
    struct storage_usage usage;
    struct mono low_at;       /* when a volume was last found nearly full */
    struct slot_usage *slots; /* storage for usage.slots */
    size_t slots_capacity;
};

struct measure_job {
    struct retention *retention;
    struct pg_paths paths;
    bool was_low;
    struct volume data, wal, tablespace;
    char tablespace_link[LIMIT_PATH];
    unsigned set_aside;
};

static void on_slot_sql_done(void *arg, const struct session_answer *answer)
{
    struct retention *retention = arg;
    if (answer->code == ERR_REFUSED && !text_starts_with(answer->sqlstate, "57P")) {
        log_warn("could not change a replication slot: %s", answer->err->text);
        upkeep_schedule_in(&retention->upkeep, 10 * RETRY_MS);
    }
    session_close(retention->upkeep.session);
    probe_run_now(retention->upkeep.server->probe);
}

static void run_slot_sql(struct retention *retention, const char *sql)
{
    upkeep_schedule_in(&retention->upkeep, RETRY_MS);
    session_run(retention->upkeep.session, sql, QUERY_MS, on_slot_sql_done, retention);
}

/* Drops and recreates the slot, so that it stops retaining WAL; the checkpoint then frees the
 * space. A new member slot reserves no WAL until its member streams again. */
static void release_slot_wal(struct retention *retention, const struct slot_usage *slot)
{
    auto_free char *name = session_quote_literal(slot->name);
    bool archive = strcmp(slot->name, ARCHIVE_SLOT) == 0;
    log_warn("replication slot %s retains %" PRIu64 " MB of WAL and only %" PRIu64
             " MB are free; releasing it. %s",
             slot->name, slot->retained >> 20, retention->usage.wal.free >> 20,
             archive ? "This member can no longer archive that WAL"
                     : "Its member will need a new clone");
    auto_text struct text sql =
        text_newf(1024,
                  "SELECT pg_terminate_backend(active_pid, 150), pg_terminate_backend(active_pid)"
                  " FROM pg_replication_slots WHERE slot_name = %s AND active;"
                  "SELECT pg_drop_replication_slot(%s);"
                  "SELECT pg_create_physical_replication_slot(%s, %s); CHECKPOINT",
                  name, name, name, archive ? "true" : "false");
    run_slot_sql(retention, text_str(&sql));
}

static void maintain_archive_slot(struct retention *retention, const struct pg_facts *facts)
{
    const struct pg_slot_fact *slot = slots_find(facts, ARCHIVE_SLOT);
    struct archive_slot_facts found = { .exists = slot != NULL,
                                        .restart_lsn = slot != NULL ? slot->restart_lsn : LSN_NONE,
                                        .in_recovery = facts->in_recovery,
                                        .replayed = facts->replayed };
    auto_text struct text sql = text_new(256);
    char position[LSN_TEXT_MAX];
    if (!archiver_oldest_needed_lsn(retention->archiver, &found.needed))
        return;
    enum archive_slot_action action = archive_slot_action(&found);
    if (action == ARCHIVE_SLOT_DROP)
        text_add(&sql, "SELECT pg_drop_replication_slot('" ARCHIVE_SLOT "')");
    else if (action == ARCHIVE_SLOT_CREATE)
        text_add(&sql, "SELECT pg_create_physical_replication_slot('" ARCHIVE_SLOT "', true)");
    else if (action == ARCHIVE_SLOT_ADVANCE)
        text_addf(&sql, "SELECT pg_replication_slot_advance('" ARCHIVE_SLOT "', '%s')",
                  lsn_format(found.needed, position));
    if (sql.len > 0)
        run_slot_sql(retention, text_str(&sql));
}

static uint64_t wal_keep_size(const struct pg_conf *conf)
{
    auto_free char *value = conf_parameter(conf, true, "wal_keep_size");
    int64_t mb = 0;
    if (value != NULL)
        (void)option_parse_unit(value, "MB", &mb);
    return (uint64_t)mb << 20;
}

/* Raises an alarm if the slot retains too much WAL, and releases one of pgvigil's own before the
 * volume fills. `keep_size` caches wal_keep_size; it is UINT64_MAX until first needed. */
static void check_slot_retention(struct retention *retention, const struct slot_usage *slot,
                                 bool ours, uint64_t *keep_size)
{
    struct volume wal = retention->usage.wal;
    if (space_slot_pressure(wal, slot->retained, 0) == SLOT_FINE) /* avoids reading wal_keep_size */
        return;
    if (*keep_size == UINT64_MAX)
        *keep_size = wal_keep_size(retention->conf);
    enum slot_pressure pressure = space_slot_pressure(wal, slot->retained, *keep_size);
    if (pressure != SLOT_FINE)
        alarm_raise(
            retention->upkeep.server->alarms, ALARM_SLOT_RETENTION,
            "replication slot %s retains %" PRIu64 " MB of WAL, and %" PRIu64 " MB are free. %s",
            slot->name, slot->retained >> 20, wal.free >> 20,
            !ours
                ? "It can fill the volume; restart its consumer, drop it, or set max_slot_wal_keep_size"
            : strcmp(slot->name, ARCHIVE_SLOT) == 0
                ? "It will be released before the volume fills; repair WAL archiving"
                : "It will be released before the volume fills; start its member to avoid a new clone");
    if (pressure == SLOT_RELEASE && ours && !session_busy(retention->upkeep.session))
        release_slot_wal(retention, slot);
}

/* Returns true if one of our slots retains WAL: an inactive member slot on a primary, or any that
 * retains more than an eighth of the free space. */
static bool check_slots(struct retention *retention, const struct pg_facts *facts)
{
    lsn_t end = facts->in_recovery ? facts->received : facts->location;
    bool retains = false;
    uint64_t keep_size = UINT64_MAX;
    retention->usage.slots =
        list_reserve(retention->slots, retention->slots_capacity, facts->n_slots);
    for (size_t i = 0; i < facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &facts->slots[i];
        struct slot_usage *usage = &retention->usage.slots[retention->usage.n_slots++];
        bool member = slot->physical && slots_is_managed(retention->members, slot->name);
        bool ours = member || strcmp(slot->name, ARCHIVE_SLOT) == 0;
        bool reserves = slot->restart_lsn != LSN_NONE;
        memcpy(usage->name, slot->name, sizeof(usage->name));
        usage->retained = reserves && slot->restart_lsn < end ? end - slot->restart_lsn : 0;
        usage->lost = slot->lost && !ours;
        retains |= (member && reserves && !slot->active && !facts->in_recovery) ||
                   (ours && usage->retained > retention->usage.wal.free / 8);
        check_slot_retention(retention, usage, ours, &keep_size);
    }
    return retains;
}

/* Raises disk-low and returns true if the volume of PGDATA's entry `below` is nearly full. */
static bool report_if_low(const struct retention *retention, struct volume volume,
                          const char *below)
{
    const struct pg_server *server = retention->upkeep.server;
    bool was_low = alarm_active(server->alarms, ALARM_DISK_LOW);
    bool bytes = space_is_low(volume, was_low);
    if (!bytes && !space_lacks_inodes(volume, was_low))
        return false;
    alarm_raise(server->alarms, ALARM_DISK_LOW,
                "the volume of %s%s has %" PRIu64 " of %" PRIu64
                " %s free, and PostgreSQL stops when it is full. "
                "Enlarge it or free space%s; never delete files in pg_wal",
                server->paths.data, below, bytes ? volume.free >> 20 : volume.free_inodes,
                bytes ? volume.size >> 20 : volume.inodes, bytes ? "MB" : "inodes",
                retention->usage.set_aside > 0 ? " (old data directories are kept as *" ASIDE_INFIX
                                                 "*)"
                                               : "");
    return true;
}

/* A standby gets time to stream again, because its stall would look like damaged WAL meanwhile. */
static void check_space(struct retention *retention, const struct measure_job *job)
{
    enum { RESUME_MS = 10000 };
    const struct pg_server *server = retention->upkeep.server;
    struct mono now = loop_now(server->loop);
    bool stalled =
        server->state == PG_UP && !mono_is_never(probe_state(server->probe)->not_streaming_since);
    if (report_if_low(retention, job->data, "") || report_if_low(retention, job->wal, "/pg_wal") ||
        report_if_low(retention, job->tablespace, job->tablespace_link))
        retention->low_at = now;
    else if (!stalled || mono_diff(now, retention->low_at) >= RESUME_MS)
        alarm_clear(server->alarms, ALARM_DISK_LOW);
}

static void find_full_tablespace(struct measure_job *job)
{
    char path[LIMIT_PATH], link[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    if (dir_list(path_join(path, job->paths.data, "pg_tblspc"), &dir, NULL) != ERR_OK)
        return;
    for (const char *name; (name = dir_next(&dir)) != NULL;) {
        struct volume volume = volume_measure(path_join(link, path, name));
        if (space_is_low(volume, job->was_low) || space_lacks_inodes(volume, job->was_low)) {
            job->tablespace = volume;
            (void)path_join(job->tablespace_link, "/pg_tblspc", name);
        }
    }
}

static void measure_volumes(void *arg)
{
    struct measure_job *job = arg;
    char path[LIMIT_PATH];
    job->data = volume_measure(pg_paths_data_volume(&job->paths));
    job->wal = volume_measure(path_join(path, job->paths.data, "pg_wal"));
    find_full_tablespace(job);
    job->set_aside = count_old_data_dirs(&job->paths);
}

static void on_volumes_measured(void *arg)
{
    auto_free struct measure_job *job = arg;
    struct retention *retention = job->retention;
    const struct pg_server *server = retention->upkeep.server;
    const struct pg_facts *facts = &probe_state(server->probe)->facts;
    bool up = server->state == PG_UP;
    retention->upkeep.work = source_free(retention->upkeep.work);
    retention->usage =
        (struct storage_usage){ .data = job->data, .wal = job->wal, .set_aside = job->set_aside };
    retention->usage.measured_at = loop_now(server->loop);
    check_space(retention, job);
    alarm_clear(server->alarms, ALARM_SLOT_RETENTION);
    if (up && check_slots(retention, facts) && job->wal.free < LOW_SPACE_BYTES) {
        probe_run_now(server->probe);
        pg_server_changed(server);
        source_arm_in(retention->timer, URGENT_MS);
    } else if (up && job->wal.free < LOW_SPACE_BYTES / 4) {
        source_arm_with_slack(retention->timer, URGENT_MS, 2 * URGENT_MS);
    } else {
        source_arm_with_slack(retention->timer, IDLE_MS, SLACK_MS);
    }
    if (up && upkeep_is_due(&retention->upkeep, loop_now(server->loop)))
        maintain_archive_slot(retention, facts);
}

static void on_timer(void *arg)
{
    struct retention *retention = arg;
    struct measure_job *job = mem_struct(struct measure_job);
    job->retention = retention;
    job->was_low = alarm_active(retention->upkeep.server->alarms, ALARM_DISK_LOW);
    job->paths = retention->upkeep.server->paths;
    retention->upkeep.work =
        loop_work(retention->upkeep.server->loop, measure_volumes, on_volumes_measured, free, job);
}

struct retention *retention_new(const struct pg_server *server, const struct pg_conf *conf,
                                const struct slots *members, const struct archiver *archiver)
{
    struct retention *retention = mem_struct(struct retention);
    retention->upkeep.server = server;
    retention->conf = conf;
    retention->members = members;
    retention->archiver = archiver;
    retention->upkeep.session = pg_server_audited_session(server, NULL);
    retention->timer = loop_timer(server->loop, on_timer, retention);
    if (server->paths_valid)
        source_arm_in(retention->timer, 0);
    return retention;
}

void retention_free(struct retention *retention)
{
    upkeep_done(&retention->upkeep);
    source_free(retention->timer);
    free(retention->slots);
    free(retention);
}

const struct storage_usage *retention_usage(const struct retention *retention)
{
    return &retention->usage;
}
