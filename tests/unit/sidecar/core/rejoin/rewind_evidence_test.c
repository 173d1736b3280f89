#include "sidecar/core/rejoin/rewind_evidence.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

#define RECORD(...) (&(const struct wal_record){ __VA_ARGS__ })
#define OTHER RECORD(WAL_OTHER, .xid = 798)
#define COMMIT(id) RECORD(WAL_COMMIT, .xid = (id))
#define CHECKPOINT(next, running)                                                                  \
    RECORD(WAL_CHECKPOINT, .next_xid = 1ULL << 32 | (next), .oldest_running = (running))

static const struct {
    const struct wal_record *first, *second, *checkpoint;
    bool read, rejected;
} standbys[] = {
    { COMMIT(801), COMMIT(800), CHECKPOINT(800, 790), true, false },
    { COMMIT(801), COMMIT(799), CHECKPOINT(800, 790), true, true },
    { COMMIT(799), RECORD(WAL_ABORT, .xid = 801), CHECKPOINT(800, 790), true, true },
    { RECORD(WAL_ABORT, .xid = 799), OTHER, OTHER, true, false },
    { COMMIT(801), RECORD(WAL_COMMIT_PREPARED, .xid = 799), CHECKPOINT(800, 0), true, true },
    { OTHER, RECORD(WAL_ABORT_PREPARED, .xid = 799), CHECKPOINT(800, 0), true, true },
    { COMMIT(5), COMMIT(4294967290), CHECKPOINT(4, 4294967290), true, true },
    { COMMIT(5), OTHER, CHECKPOINT(4294967290, 4294967280), true, false },
    { COMMIT(801), OTHER, OTHER, true, true },
    { OTHER, OTHER, CHECKPOINT(800, 790), false, true },
    { OTHER, OTHER, CHECKPOINT(800, 800), false, false },
    { OTHER, OTHER, CHECKPOINT(800, 0), false, false },
};

START_TEST(a_standby_is_rejected_for_a_discarded_commit_that_spans_the_checkpoint)
{
    struct rewind_evidence evidence = { .was_standby = true, .discarded_read = standbys[_i].read };
    rewind_evidence_add_discarded(&evidence, standbys[_i].first);
    rewind_evidence_add_discarded(&evidence, standbys[_i].second);
    rewind_evidence_add_checkpoint(&evidence, standbys[_i].checkpoint);
    ck_assert((rewind_objection(&evidence) != NULL) == standbys[_i].rejected);
    evidence.was_standby = false;
    ck_assert_ptr_null(rewind_objection(&evidence));
}
END_TEST

START_TEST(a_promoted_standby_is_rejected_while_an_old_transaction_is_logged_as_running)
{
    struct rewind_evidence evidence = { .promoted_at_fork = true, .discarded_read = true };
    rewind_evidence_add_checkpoint(&evidence, CHECKPOINT(800, 790));
    rewind_evidence_add_running(&evidence, RECORD(WAL_RUNNING_XACTS, .oldest_running = 799));
    rewind_evidence_add_running(&evidence, OTHER);
    ck_assert_ptr_nonnull(rewind_objection(&evidence));
    rewind_evidence_add_running(&evidence, RECORD(WAL_RUNNING_XACTS, .oldest_running = 800));
    ck_assert_ptr_null(rewind_objection(&evidence));
}
END_TEST

START_TEST(new_databases_need_wal_that_shows_no_file_copy)
{
    struct rewind_evidence evidence = { .databases_differ = true };
    ck_assert_ptr_nonnull(strstr(rewind_objection(&evidence), "could not be read"));
    evidence.source_read = true;
    rewind_evidence_add_source(&evidence, OTHER);
    ck_assert_ptr_null(rewind_objection(&evidence));
    rewind_evidence_add_source(&evidence, RECORD(WAL_COPY_DATABASE));
    rewind_evidence_add_source(&evidence, RECORD(WAL_DROP_DATABASE));
    ck_assert_ptr_nonnull(strstr(rewind_objection(&evidence), "FILE_COPY"));
}
END_TEST

START_TEST(a_shutdown_checkpoint_does_not_rule_out_prepared_transactions)
{
    struct rewind_evidence evidence = { .was_standby = true, .may_prepare = true };
    rewind_evidence_add_checkpoint(&evidence, CHECKPOINT(800, 0));
    ck_assert_ptr_nonnull(rewind_objection(&evidence));
    evidence.discarded_read = true;
    ck_assert_ptr_null(rewind_objection(&evidence));
}
END_TEST

START_TEST(the_oldest_discarded_commit_is_kept)
{
    struct rewind_evidence found = { .oldest_commit = 700 };
    rewind_evidence_add_discarded(&found, &(struct wal_record){ .kind = WAL_COMMIT, .xid = 701 });
    ck_assert_uint_eq(found.oldest_commit, 700);
    rewind_evidence_add_discarded(&found, &(struct wal_record){ .kind = WAL_COMMIT, .xid = 699 });
    ck_assert_uint_eq(found.oldest_commit, 699);
}
END_TEST

START_TEST(prepared_transactions_matter_only_if_nothing_rules_them_out)
{
    struct rewind_evidence found = { .promoted_at_fork = true,
                                     .may_prepare = true,
                                     .next_xid = 700 };
    ck_assert_ptr_nonnull(rewind_objection(&found));
    found.oldest_running = 700;
    ck_assert_ptr_null(rewind_objection(&found));
    found.oldest_running = 0;
    found.discarded_read = true;
    ck_assert_ptr_null(rewind_objection(&found));
}
END_TEST

START_TEST(unflushed_pages_and_dangling_hints_forbid_a_rewind)
{
    ck_assert_ptr_nonnull(rewind_objection(&(struct rewind_evidence){ .unflushed = true }));
    ck_assert_ptr_nonnull(rewind_objection(&(struct rewind_evidence){ .dangling_hint = true }));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rewind_evidence");
    TCase *tests = tcase_create("rewind_evidence");
    tcase_add_loop_test(tests,
                        a_standby_is_rejected_for_a_discarded_commit_that_spans_the_checkpoint, 0,
                        sizeof(standbys) / sizeof(standbys[0]));
    tcase_add_test(tests, new_databases_need_wal_that_shows_no_file_copy);
    tcase_add_test(tests,
                   a_promoted_standby_is_rejected_while_an_old_transaction_is_logged_as_running);
    tcase_add_test(tests, a_shutdown_checkpoint_does_not_rule_out_prepared_transactions);
    tcase_add_test(tests, the_oldest_discarded_commit_is_kept);
    tcase_add_test(tests, prepared_transactions_matter_only_if_nothing_rules_them_out);
    tcase_add_test(tests, unflushed_pages_and_dangling_hints_forbid_a_rewind);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
