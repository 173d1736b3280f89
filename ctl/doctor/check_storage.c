/* Volumes, the WAL archive and replication slots. The members raise alarms for most of these
 * problems, and check_add_alarms reports them. */
#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/doctor/check.h"

enum { LOW_PERCENT = 10, SLOT_BYTES = 1 << 30 };

static int64_t percent_free(const json_t *volume)
{
    return (int64_t)(100.0 * (double)json_int_at_path(volume, "free") /
                     (double)json_int_at_path(volume, "size"));
}

/* Checks the member's volumes, and returns the lowest percentage of free space. */
static int64_t check_volumes(struct check *check, const json_t *member, const json_t *details)
{
    const char *name = name_of(member);
    const struct {
        const char *name;
        bool expected;
    } volumes[] = { { "data", !json_true_at(member, "witness") },
                    { "wal", false },
                    { "etcd", json_at_path(member, "etcd_url") != NULL } };
    int64_t lowest = 100;
    for (size_t i = 0; i < sizeof(volumes) / sizeof(volumes[0]); i++) {
        const json_t *volume = json_at_path(json_at_path(details, "volumes"), volumes[i].name);
        bool measured = json_int_at_path(volume, "size") > 0;
        int64_t percent = measured ? percent_free(volume) : 100;
        lowest = percent < lowest ? percent : lowest;
        if (!measured && volumes[i].expected)
            check_add_finding(check,
                              (struct finding){ LEVEL_UNKNOWN, "not-checked", name,
                                                "Check that the volume is mounted and responds." },
                              "%s has not measured its %s volume", name, volumes[i].name);
        else if (percent < LOW_PERCENT && strcmp(volumes[i].name, "etcd") == 0)
            check_add_finding(
                check,
                (struct finding){ LEVEL_CRITICAL, "etcd-disk-low", name,
                                  "Enlarge the volume or free space; etcd stops when it is "
                                  "full." },
                "the etcd volume of %s has %" PRId64 "%% free", name, percent);
    }
    return lowest;
}

void check_disk(struct check *check)
{
    int64_t lowest = 100;
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        const json_t *details = check_require_measurement(check, member);
        int64_t percent = details != NULL ? check_volumes(check, member, details) : 100;
        lowest = percent < lowest ? percent : lowest;
        if (json_int_at_path(details, "old_data_directories") > 0)
            check_add_finding(
                check,
                (struct finding){ LEVEL_WARNING, "old-data", name_of(member),
                                  "Delete them, beside PGDATA, once you no longer need their "
                                  "data." },
                "%s keeps old data directories from an automatic reclone", name_of(member));
    }
    text_addf(&check->summary, "every volume has at least %" PRId64 "%% free", lowest);
}

/* Returns false if the member reports no skip that may have broken an archive of streamed WAL. */
static bool report_timeline_skip(struct check *check, const json_t *member)
{
    const json_t *skip = json_at_path(member, "status.details.timeline_skip");
    const char *client = json_string_at(skip, "client");
    if (skip == NULL)
        return false;
    auto_text struct text remedy = text_newf(
        LIMIT_LOG_LINE,
        "Take a base backup for each such archive that has none of timeline %" PRId64 " or later. "
        "Then, or if there is no such archive, run \"pgvigilctl edit-config -s "
        "acknowledged_timeline_skip=%s\"; see docs/backup/repositories.md#archives-that-pg_receivewal-fills.",
        json_int_at_path(skip, "to"), json_string_or_empty(skip, "id"));
    check_add_finding(
        check, (struct finding){ LEVEL_WARNING, "timeline-skipped", NULL, text_str(&remedy) },
        "the timeline went from %" PRId64 " to %" PRId64 ", and the %s \"%s\" may feed an archive, "
        "as pg_receivewal does. A restore of an earlier backup from it ends silently at that promotion",
        json_int_at_path(skip, "from"), json_int_at_path(skip, "to"),
        client != NULL ? "client" : "slot",
        client != NULL ? client : json_string_or_empty(skip, "slot"));
    return true;
}

void check_archive(struct check *check)
{
    bool skip_reported = report_timeline_skip(check, check->primary);
    for (size_t i = 0; !skip_reported && i < json_array_size(check->members); i++)
        skip_reported = report_timeline_skip(check, json_array_get(check->members, i));
    const json_t *details = check_require_primary_details(check);
    if (details != NULL && !json_true_at(details, "archiving")) {
        check_skip(check, "WAL archiving is off");
        return;
    }
    int64_t pending = 0;
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (details != NULL && !json_true_at(member, "witness"))
            pending +=
                json_int_at_path(check_require_measurement(check, member), "archive_pending");
    text_addf(&check->summary, "no archiving alarm; files waiting: %" PRId64, pending);
    if (json_int_at_path(details, "archive_lag_seconds") > 0)
        text_addf(&check->summary, ", for up to %" PRId64 " s",
                  json_int_at_path(details, "archive_lag_seconds"));
}

/* Reports slots that retain too much WAL. Returns the most bytes that one slot retains. */
static int64_t check_member_slots(struct check *check, const json_t *member, const json_t *details)
{
    char size[SIZE_TEXT_MAX];
    int64_t most = 0;
    size_t i;
    json_t *slot;
    json_array_foreach (json_at_path(details, "slots"), i, slot) {
        int64_t retained = json_int_at_path(slot, "retained");
        most = retained > most ? retained : most;
        if (retained > SLOT_BYTES)
            check_add_finding(
                check,
                (struct finding){ LEVEL_WARNING, "slot-behind", name_of(member),
                                  "Start the slot's consumer, or drop the slot with "
                                  "pg_drop_replication_slot() if it is no longer needed." },
                "replication slot %s on %s retains %s of WAL", name_of(slot), name_of(member),
                size_text(retained, size));
    }
    return most;
}

void check_slots(struct check *check)
{
    char size[SIZE_TEXT_MAX];
    int64_t most = 0;
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        if (json_true_at(member, "witness") || !check_require_running(check, member))
            continue;
        int64_t retained =
            check_member_slots(check, member, check_require_measurement(check, member));
        most = retained > most ? retained : most;
    }
    text_addf(&check->summary, "no slot retains more than %s of WAL", size_text(most, size));
}
