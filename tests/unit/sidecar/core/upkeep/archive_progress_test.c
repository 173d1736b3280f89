/* Enumerates small worlds, and checks that no record counts a file as archived that is not. */
#include "sidecar/core/upkeep/archive_progress.h"

#include <check.h>

#include "cluster/archive.h"
#include "tests/unit/support/suite.h"

enum { SEGMENT = 1 << 24, FIRST = 10, FILES = 3, END = FIRST + FILES };

/* Takes the next digit from the number of a state. */
static unsigned draw(unsigned *state, unsigned choices)
{
    unsigned digit = *state % choices;
    *state /= choices;
    return digit;
}

static bool draw_bool(unsigned *state)
{
    return draw(state, 2) != 0;
}

/* --- a former primary of timeline 1, with the segments FIRST to END - 1 --- */

enum place { ARCHIVED, IN_PG_WAL, IN_SPOOL, PLACES, GONE };
enum event { NOTHING, SAVED, ONE_ARCHIVED, WAL_REPLACED, SPOOL_DELETED, EVENTS };

struct disk {
    enum place file[FILES];
    bool replaced;          /* the next scan finds no pg_wal */
    unsigned still_spooled; /* as far as the member knows */
};

static void move_all(struct disk *disk, enum place from, enum place to)
{
    for (size_t i = 0; i < FILES; i++)
        if (disk->file[i] == from)
            disk->file[i] = to;
}

static void apply(struct disk *disk, enum event event)
{
    if (event == SAVED)
        move_all(disk, IN_PG_WAL, IN_SPOOL);
    if (event == WAL_REPLACED)
        move_all(disk, IN_PG_WAL, GONE);
    if (event == SPOOL_DELETED)
        move_all(disk, IN_SPOOL, GONE);
    disk->replaced = event == WAL_REPLACED;
    for (size_t i = FILES; event == ONE_ARCHIVED && i-- > 0;) {
        if (disk->file[i] != IN_SPOOL)
            continue;
        disk->file[i] = ARCHIVED;
        disk->still_spooled--;
        return;
    }
}

static void scan(struct former_progress *former, struct disk *disk)
{
    struct unarchived found = { .readable = !disk->replaced,
                                .tli = former->written_to.tli,
                                .oldest_of_tli = UINT64_MAX };
    for (size_t i = FILES; i-- > 0;) {
        found.ready += disk->file[i] == IN_PG_WAL;
        found.spooled += disk->file[i] == IN_SPOOL;
        if (disk->file[i] == IN_PG_WAL || disk->file[i] == IN_SPOOL)
            found.oldest_of_tli = FIRST + i;
    }
    report_note_scan(former, &found, disk->still_spooled);
    disk->still_spooled = found.spooled;
}

static void check_report(const struct former_progress *former, const struct disk *disk,
                         unsigned state)
{
    uint64_t oldest = END;
    for (size_t i = FILES; i-- > 0;)
        oldest = disk->file[i] != ARCHIVED ? FIRST + i : oldest;
    bool has_ended = former->written_to.tli == 0;
    bool is_exact = former->report.next == oldest && former->report.busy == (oldest < END);
    if (former->report.next > oldest || (has_ended ? former->report.busy : !is_exact))
        ck_abort_msg("state %u reports %d", state, (int)former->report.next);
}

START_TEST(a_report_covers_only_archived_files)
{
    enum { STEPS = 4, STATES = PLACES * PLACES * PLACES * EVENTS * EVENTS * EVENTS * EVENTS };
    for (unsigned state = 0; state < STATES; state++) {
        unsigned rest = state;
        struct former_progress former = { .withdrawn = false };
        struct disk disk = { .replaced = false };
        bool disturbed = false;
        for (size_t i = 0; i < FILES; i++)
            disk.file[i] = (enum place)draw(&rest, PLACES);
        (void)report_note_stop(&former, (struct wal_file){ 1, END - 1 });
        scan(&former, &disk);
        for (int step = 0; step < STEPS; step++) {
            enum event event = (enum event)draw(&rest, EVENTS);
            disturbed |= event == WAL_REPLACED || event == SPOOL_DELETED;
            apply(&disk, event);
            scan(&former, &disk);
            check_report(&former, &disk, state);
        }
        if (!disturbed && former.written_to.tli == 0)
            ck_abort_msg("state %u ends the report without a loss", state);
    }
}
END_TEST

START_TEST(a_report_outlasts_a_rewind_of_saved_wal)
{
    struct former_progress former = { .withdrawn = false };
    struct disk disk = { .file = { ARCHIVED, IN_PG_WAL, ARCHIVED } };
    const enum event events[] = { NOTHING, SAVED, WAL_REPLACED, ONE_ARCHIVED };
    ck_assert(report_note_stop(&former, (struct wal_file){ 1, END - 1 }));
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++) {
        apply(&disk, events[i]);
        scan(&former, &disk);
        ck_assert(!report_note_stop(&former, (struct wal_file){ 1, END - 1 }));
    }
    ck_assert_uint_eq(former.report.next, END);
}
END_TEST

START_TEST(a_withdrawn_report_replaces_the_published_one)
{
    const struct archive_ledger off = { .tli = 0 }, on = { .tli = 2 };
    struct former_progress former = { .withdrawn = false };
    report_withdraw(&former);
    ck_assert_ptr_null(report_to_publish(&former, &on));
    (void)report_note_stop(&former, (struct wal_file){ 1, END - 1 });
    scan(&former, &(struct disk){ .replaced = false });
    ck_assert_ptr_null(report_to_publish(&former, &off));
    ck_assert_uint_eq(report_to_publish(&former, &on)->next, END);
    report_withdraw(&former);
    const struct unarchived late = { .readable = true, .tli = 1, .oldest_of_tli = UINT64_MAX };
    report_note_scan(&former, &late, 0);
    ck_assert_uint_eq(report_to_publish(&former, &off)->tli, 0);
}
END_TEST

/* --- its successor, which forked within the segment END and skipped timeline 2 --- */

static const struct timeline third = { .tli = 3,
                                       .n = 1,
                                       .entries = { { 1, (lsn_t)END *SEGMENT + 100 } } };
static const struct unarchived nothing = { .readable = true, .oldest_ready = UINT64_MAX };
static const struct wal_file writing = { 3, END };

static struct leader_facts leader_facts(void)
{
    return (struct leader_facts){
        .leader_key = 7, .archives = true, .timeline = &third, .segment_size = SEGMENT
    };
}

static struct leader_progress promoted(uint64_t next, const struct leader_facts *facts)
{
    struct leader_progress progress = { .leader_key = 0 };
    progress_read_ledger(&progress, &(struct archive_ledger){ .tli = 1, .since = 1, .next = next },
                         facts->leader_key);
    ck_assert(progress_lead(&progress, facts));
    ck_assert(!progress_lead(&progress, facts));
    return progress;
}

static bool is_archived(const struct leader_progress *progress, uint64_t segment)
{
    return ledger_is_archived(&progress->ledger, &third, SEGMENT, (struct wal_file){ 1, segment });
}

START_TEST(a_file_is_inherited_unless_it_is_archived_reported_or_ignored)
{
    enum { POINTS = FILES + 1, STATES = POINTS * POINTS * POINTS * 2 * 2 };
    for (unsigned state = 0; state < STATES; state++) {
        unsigned rest = state;
        uint64_t next = FIRST + draw(&rest, POINTS);
        const struct archive_report report = { 1 + draw(&rest, 2), FIRST + draw(&rest, POINTS),
                                               false };
        struct leader_facts facts = leader_facts();
        facts.reports = &report;
        facts.n_reports = 1;
        facts.ignore_before.tli = draw(&rest, 2);
        facts.ignore_before.segment = FIRST + draw(&rest, POINTS);
        struct leader_progress progress = promoted(next, &facts);
        for (uint64_t segment = FIRST; segment < END; segment++) {
            bool reported = report.tli == 1 && segment < report.next;
            bool ignored = facts.ignore_before.tli == 1 && segment < facts.ignore_before.segment;
            ck_assert_msg(is_archived(&progress, segment) ==
                              (segment < next || reported || ignored),
                          "state %u", state);
        }
    }
}
END_TEST

START_TEST(ignoring_earlier_timelines_ends_the_gap)
{
    struct leader_facts facts = leader_facts();
    struct leader_progress progress = promoted(FIRST, &facts);
    progress_note_scan(&progress, &nothing, writing, false);
    progress.ledger.untracked = 1;
    ck_assert_uint_eq(progress_count_inherited(&progress, &third), FILES + 1);
    facts.ignore_before = (struct wal_file){ 3, WAL_HISTORY };
    (void)progress_lead(&progress, &facts);
    ck_assert_uint_eq(progress_count_inherited(&progress, &third), 0);
    ck_assert_uint_eq(progress.ledger.untracked, 0);
}
END_TEST

/* Each bit of _i makes one file fail; the highest is for the skipped timeline's history. */
START_TEST(a_failing_file_blocks_no_other)
{
    const struct leader_facts facts = leader_facts();
    struct leader_progress progress = promoted(FIRST, &facts);
    progress_note_scan(&progress, &nothing, writing, false);
    for (int turn = 0; turn < 2 * FILES && progress_count_inherited(&progress, &third) > 0;
         turn++) {
        progress_choose_inherited(&progress, &third);
        struct wal_file file = progress_chosen(&progress);
        if ((_i & 1 << (file.tli == 2 ? FILES : file.segment - FIRST)) == 0)
            progress_note_archived(&progress);
    }
    for (int i = 0; i < FILES; i++)
        ck_assert(is_archived(&progress, FIRST + (uint64_t)i) == ((_i & 1 << i) == 0));
    ck_assert((progress.ledger.histories == 2) == ((_i & 1 << FILES) == 0));
}
END_TEST

enum { SCAN_STATES = 2 * 2 * 2 * 2 };

START_TEST(a_queued_file_stays_listed_until_a_later_scan_covers_it)
{
    unsigned state = (unsigned)_i;
    bool is_history = draw_bool(&state), still_ready = draw_bool(&state);
    bool readable = draw_bool(&state), was_queued = draw_bool(&state);
    const struct wal_file file = { 1, is_history ? WAL_HISTORY : FIRST };
    struct leader_progress progress = { .inherited = file, .queued = true };
    progress.ledger = (struct archive_ledger){
        .tli = 3, .next = END, .n = 1, .pending = { { 1, file.segment, file.segment + 1 } }
    };
    bool sees = readable && was_queued && still_ready;
    const struct unarchived found = { .readable = readable,
                                      .history_ready = sees && is_history,
                                      .oldest_ready = sees && !is_history ? FIRST : UINT64_MAX };
    progress_note_scan(&progress, &found, writing, was_queued);
    bool listed = !readable || !was_queued || (is_history && still_ready);
    ck_assert_uint_eq(progress.ledger.n, listed ? 1 : 0);
    ck_assert(progress.queued == listed);
    if (still_ready && !is_history)
        ck_assert_uint_eq(ledger_oldest_needed(&progress.ledger), FIRST);
}
END_TEST

START_TEST(the_leader_keeps_its_own_ledger_only_under_its_key)
{
    const struct archive_ledger stale = { .tli = 1 };
    struct leader_facts facts = leader_facts();
    struct leader_progress progress = promoted(FIRST, &facts);
    progress_read_ledger(&progress, &stale, facts.leader_key);
    ck_assert_uint_eq(progress.ledger.tli, 3);
    progress_read_ledger(&progress, &stale, facts.leader_key + 1);
    ck_assert_uint_eq(progress.ledger.tli, 1);
    facts.archives = false;
    ck_assert(!progress_lead(&progress, &facts));
    ck_assert_uint_eq(progress.ledger.tli, 0);
}
END_TEST

START_TEST(the_first_ledger_says_where_archiving_began)
{
    static const struct {
        bool restored, same_cluster;
        uint64_t since, began, expected;
    } rows[] = {
        { false, false, 0, 0, 0 }, { true, true, 5, 0, 5 },  { true, true, 5, 3, 3 },
        { true, true, 0, 0, 1 },   { true, false, 5, 3, 1 }, { true, true, END + 1, 0, 1 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct leader_progress progress = { .ledger.since = rows[i].since,
                                            .ledger.began = rows[i].began };
        if (rows[i].restored)
            progress_note_restore(&progress, rows[i].same_cluster);
        progress.ledger = (struct archive_ledger){ .tli = 0 };
        progress_note_scan(&progress, &nothing, writing, false);
        ck_assert_uint_eq(progress.ledger.since, END);
        ck_assert_uint_eq(progress.ledger.began, rows[i].expected);
        ck_assert_uint_eq(progress_count_inherited(&progress, &third), 0);
    }
}
END_TEST

START_TEST(the_segment_with_the_fork_is_not_past_it)
{
    ck_assert(!wal_file_is_past_fork((struct wal_file){ 1, END }, &third, SEGMENT));
    ck_assert(wal_file_is_past_fork((struct wal_file){ 1, END + 1 }, &third, SEGMENT));
    ck_assert(wal_file_is_past_fork((struct wal_file){ 2, FIRST }, &third, SEGMENT));
    ck_assert(!wal_file_is_past_fork((struct wal_file){ 3, END + 1 }, &third, SEGMENT));
}
END_TEST

START_TEST(ignoring_wal_leaves_later_skipped_timelines_to_reserve)
{
    const struct timeline skipping = { 4, 1, { { 1, 100 } } };
    struct leader_progress leading = { .ledger = { .tli = 4, .histories = 1 } };
    (void)progress_lead(&leading, &(struct leader_facts){ .archives = true,
                                                          .timeline = &skipping,
                                                          .ignore_before = { 3, 1 } });
    ck_assert_uint_eq(leading.ledger.histories, 2);
    progress_choose_inherited(&leading, &skipping);
    ck_assert_uint_eq(leading.reserving, 3);
}
END_TEST

START_TEST(a_scan_completes_no_file_that_is_no_longer_queued)
{
    struct leader_progress leading = { .ledger = { .tli = 3, .n = 1, .pending = { { 2, 5, 6 } } },
                                       .inherited = { 2, 5 } };
    progress_note_scan(&leading, &nothing, writing, true);
    ck_assert_uint_eq(ledger_count_pending(&leading.ledger), 1);
}
END_TEST

START_TEST(a_later_stop_on_the_same_timeline_is_news)
{
    struct former_progress stopped = { .written_to = { 2, 6 } };
    ck_assert(!report_note_stop(&stopped, (struct wal_file){ 2, 5 }));
    ck_assert(report_note_stop(&stopped, (struct wal_file){ 2, 6 }));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("archive_progress");
    TCase *tcase = tcase_create("archive_progress");
    tcase_add_test(tcase, a_report_covers_only_archived_files);
    tcase_add_test(tcase, a_report_outlasts_a_rewind_of_saved_wal);
    tcase_add_test(tcase, a_withdrawn_report_replaces_the_published_one);
    tcase_add_test(tcase, a_file_is_inherited_unless_it_is_archived_reported_or_ignored);
    tcase_add_test(tcase, ignoring_earlier_timelines_ends_the_gap);
    tcase_add_loop_test(tcase, a_failing_file_blocks_no_other, 0, 1 << (FILES + 1));
    tcase_add_loop_test(tcase, a_queued_file_stays_listed_until_a_later_scan_covers_it, 0,
                        SCAN_STATES);
    tcase_add_test(tcase, the_leader_keeps_its_own_ledger_only_under_its_key);
    tcase_add_test(tcase, the_first_ledger_says_where_archiving_began);
    tcase_add_test(tcase, the_segment_with_the_fork_is_not_past_it);
    tcase_add_test(tcase, ignoring_wal_leaves_later_skipped_timelines_to_reserve);
    tcase_add_test(tcase, a_scan_completes_no_file_that_is_no_longer_queued);
    tcase_add_test(tcase, a_later_stop_on_the_same_timeline_is_news);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
