#include "tests/sim/flags.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "sidecar/replay/view_fields.h"

enum { PATH_BYTES = 128 };

/* What the models do not provide, by the keys of a recorded view. Of a list, only the first entry is seen. */
static const char *const excused[] = {
    "tags.nosync",
    "tags.clonefrom",
    "tags.noloadbalance",
    "tags.nostream",
    "pg.timeline.targeted",
    "pg.in_backup",
    "pg.recovery_failed",
    "pg.fallback_due",
    "pg.crashed",
    "pg.unobserved",
    "pg.no_space",
    "pg.walsenders.stranger_confirms",
    "pg.stall.restart_repairs",
    "pg.stall.one_database",
    "pg.damage_shared",
    "pg.checking",
    "pg.unsearched",
    "pg.search_demanded",
    "pg.has_archived",
    "pg.wrong_version",
    "pg.restored_by_hand",
    "pg.stopped_as_asked",
    "pg.wal_reset",
    "pg.restoring",
    "pg.subscriptions_held",
    "pg.ends_early",
    "pg.later_history.targeted",
    "pg.on_later_history",
    "pg.at_checkpoint",
    "pg.just_promoted",
    "pg.wal_missing",
    "pg.backup_end_lost",
    "pg.control_lags",
    "pg.own_sync_names",
    "pg.slot_files_due",
    "guard.log_blocked",
    "guard.watchdog_unarmed",
    "dcs.failover.accepts_slot_loss",
    "dcs.failover.accepts_delay",
    "dcs.failover.stale",
    "dcs.history.targeted",
    "dcs.confirmed.targeted",
    "dcs.branches.marks.dismissed",
    "dcs.upgrade.accepts_slots",
    "dcs.upgrade.accepts_space",
    "dcs.upgrade.restore.exclusive",
    "dcs.upgrade.restore.accepts_predecessor",
    "dcs.upgrade.restore.accepts_growth",
    "dcs.upgrade.restore.canceled",
    "dcs.survey_restore.exclusive",
    "dcs.survey_restore.accepts_unarchived",
    "dcs.survey_restore.accepts_predecessor",
    "dcs.survey_restore.accepts_growth",
    "dcs.survey_restore.leaderless",
    "dcs.survey_restore.canceled",
    "dcs.peers.member.takes_https",
    "dcs.peers.member.pending_restart",
    "dcs.peers.member.damaged",
    "dcs.peers.member.checking",
    "dcs.peers.member.disputes",
    "dcs.peers.member.log_blocked",
    "dcs.peers.member.warming",
    "dcs.peers.member.has_receive_lsn",
    "dcs.peers.member.upgrade.own_slots",
    "dcs.peers.member.upgrade.moved_back",
    "dcs.peers.member.tags.noloadbalance",
    "dcs.peers.member.tags.nostream",
    "dcs.peers.replay_owed",
    "dcs.peers.streaming",
    "dcs.peers.timeline.targeted",
    "remote.timeline.targeted",
    "remote.foreign",
    "remote.awaited",
    "archive.timeline.targeted",
    "archive.restored",
    "archive.stands_still",
    "archive.misled",
    "archive.finding.dismissed",
    "drain.foreign",
    "drain.outdated",
    "upgrade.files.has_abandoned",
    "upgrade.own_slots",
    "upgrade.subscribes",
    "upgrade.analyze_failed",
    "upgrade.has_warnings",
    "policy.cpu_limited",
    "policy.check_timeline",
    "policy.remote_apply",
    "policy.any_stopped",
    "policy.bootstrap_by_command",
    "policy.remote_restores",
    "policy.remote_methods_unknown",
    "policy.clone_without_leader",
    "requests.from_leader",
    "requests.from_remote",
    "requests.reinit_keeps_data",
    "requests.claim",
    "memory.replay.disputed",
    "memory.awaits_search",
    "memory.search_stuck",
    "memory.stalled_in_turn",
};

typedef int flag_fn(struct flags *flags, const char *path, size_t offset);

// NOLINTNEXTLINE(misc-no-recursion): the depth is that of the view's structs
static int each_flag(const struct field *fields, const char *prefix, size_t base,
                     struct flags *flags, flag_fn *fn)
{
    int sum = 0;
    for (const struct field *field = fields; field->key != NULL; field++) {
        char path[PATH_BYTES];
        const char *key = field->type->flat ? "" : field->key;
        bool joins = prefix[0] != '\0' && key[0] != '\0';
        (void)snprintf(path, sizeof(path), "%s%s%s", prefix, joins ? "." : "", key);
        if (field->type->kind == FIELD_BOOL)
            sum += fn(flags, path, base + field->offset);
        else if (field->type->kind == FIELD_STRUCT)
            sum += each_flag(field->type->fields, path, base + field->offset, flags, fn);
    }
    return sum;
}

static int list_flag(struct flags *flags, const char *, size_t offset)
{
    assert(flags->n_unseen < FLAGS_MAX);
    flags->unseen[flags->n_unseen++] = offset;
    return 0;
}

void flags_note(struct flags *flags, const struct view *view)
{
    if (!flags->listed)
        (void)each_flag(view_type->fields, "", 0, flags, list_flag);
    flags->listed = true;
    for (size_t i = flags->n_unseen; i-- > 0;)
        if (((const char *)view)[flags->unseen[i]] != 0)
            flags->unseen[i] = flags->unseen[--flags->n_unseen];
}

static int judge_flag(struct flags *flags, const char *path, size_t offset)
{
    bool unseen = false, has_excuse = false;
    for (size_t i = 0; i < flags->n_unseen; i++)
        unseen |= flags->unseen[i] == offset;
    for (size_t i = 0; i < sizeof(excused) / sizeof(excused[0]); i++)
        has_excuse |= strcmp(excused[i], path) == 0;
    if (unseen != has_excuse) /* a longer run can reach a rare one */
        (void)printf("%s: %s\n", unseen ? "FAIL true in no view" : "excused, but true", path);
    return unseen && !has_excuse;
}

int flags_print_missing(const struct flags *flags)
{
    struct flags copy = *flags;
    return each_flag(view_type->fields, "", 0, &copy, judge_flag);
}
