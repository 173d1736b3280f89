#include "sidecar/core/rejoin/rewind_evidence.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

#define RECORD(xid, text)                                                                          \
    "rmgr: Transaction len (rec/tot):     34/    34, tx:        " #xid                             \
    ", lsn: 0/03000060, prev 0/03000028, desc: " text
#define COMMIT(xid) RECORD(xid, "COMMIT 2027-01-01 12:00:00.0 UTC")
#define CHECKPOINT(next, running)                                                                  \
    RECORD(0, "CHECKPOINT_ONLINE redo 0/2000028; tli 1; fpw true; xid 1:" #next                    \
              "; oid 24576; oldest xid 730 in DB 1; oldest running xid " #running "; online")

static const struct {
    const char *first, *second, *checkpoint;
    bool read, rejected;
} standbys[] = {
    { COMMIT(801), COMMIT(800), CHECKPOINT(800, 790), true, false },
    { COMMIT(801), COMMIT(799), CHECKPOINT(800, 790), true, true },
    { COMMIT(799), RECORD(801, "ABORT 2027"), CHECKPOINT(800, 790), true, true },
    { RECORD(799, "ABORT 2027"), RECORD(798, "PREPARE gid x"), "", true, false },
    { COMMIT(801), RECORD(0, "COMMIT_PREPARED 799: 2027"), CHECKPOINT(800, 0), true, true },
    { "", RECORD(0, "ABORT_PREPARED 799: 2027"), CHECKPOINT(800, 0), true, true },
    { COMMIT(5), COMMIT(4294967290), CHECKPOINT(4, 4294967290), true, true },
    { COMMIT(5), "", CHECKPOINT(4294967290, 4294967280), true, false },
    { COMMIT(801), "", "", true, true },
    { "", "", CHECKPOINT(800, 790), false, true },
    { "", "", CHECKPOINT(800, 800), false, false },
    { "", "", CHECKPOINT(800, 0), false, false },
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
    rewind_evidence_add_running(&evidence,
                                RECORD(0, "RUNNING_XACTS nextXid 900 oldestRunningXid 799;"));
    rewind_evidence_add_running(&evidence, RECORD(901, "LOCK xid 901 db 5 rel 16384"));
    ck_assert_ptr_nonnull(rewind_objection(&evidence));
    rewind_evidence_add_running(&evidence,
                                RECORD(0, "RUNNING_XACTS nextXid 902 oldestRunningXid 800;"));
    ck_assert_ptr_null(rewind_objection(&evidence));
}
END_TEST

START_TEST(new_databases_need_wal_that_shows_no_file_copy)
{
    struct rewind_evidence evidence = { .databases_differ = true };
    ck_assert_ptr_nonnull(strstr(rewind_objection(&evidence), "could not be read"));
    evidence.source_read = true;
    rewind_evidence_add_source(&evidence, RECORD(9, "CREATE_WAL_LOG create dir 1663/16384"));
    ck_assert_ptr_null(rewind_objection(&evidence));
    rewind_evidence_add_source(&evidence,
                               RECORD(9, "CREATE_FILE_COPY copy dir 1663/1 to 1663/16385"));
    rewind_evidence_add_source(&evidence, RECORD(9, "DROP dir 1663/16384"));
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
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
