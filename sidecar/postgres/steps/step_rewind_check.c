/* Before pg_rewind (pg_survey_before_rewind):
 * 1. survey_target notes the databases, and whether the server last ran as a standby.
 * 2. read_discarded_wal reads the transaction records past the fork, if they matter.
 *
 * After it (pg_check_rewind):
 * 3. survey_result compares the databases, checks SP-GiST indexes and reads the source's history.
 * 4. read_checkpoint and read_running read the last common checkpoint and the transactions that
 *    ran then, if the evidence needs them. after_running retries from the checkpoint's record if
 *    the WAL before it is gone.
 * 5. read_source_wal reads the source's database records past the fork.
 * 6. conclude accepts the result or rejects it. By then only a clone can replace it. */
#include "sidecar/postgres/steps/step_rewind_check.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "sidecar/core/rejoin/rewind_evidence.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/steps/step_waldump.h"
#include "sidecar/postgres/storage/spgist_hints.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_pin.h"

struct rewind_check {
    op_fn *then;
    struct rewind_evidence evidence;
    struct rewound_wal wal;
    struct timeline source;
    lsn_t own_checkpoint;
    lsn_t promoted_at;  /* LSN_NONE if no transaction can have stayed open across the promotion */
    uint64_t databases; /* a checksum of their directories' names */
    time_t last_run;    /* by the file system's clock; pg_rewind's changes are not older */
};

static struct rewind_check *check_of(struct pg_op *op)
{
    return op_state(op, struct rewind_check);
}

static void run_job(struct pg_op *op, op_job_fn *work, op_after_fn *after)
{
    struct rewind_check *job = mem_struct(struct rewind_check);
    *job = *check_of(op);
    op_work_with_job(op, job, free, work, after);
}

/* `id` has the OIDs of the tablespace and the database. */
typedef enum err_code database_fn(struct rewind_check *job, const char *directory, uint64_t id,
                                  struct err *err);

static enum err_code visit_databases_in(const char *directory, uint64_t tablespace,
                                        database_fn *visit, struct rewind_check *job,
                                        struct err *err)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(directory, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;) {
        char *rest;
        uint64_t oid = strtoul(name, &rest, 10);
        if (*rest == '\0')
            code = visit(job, path_join(path, directory, name), tablespace << 32 | oid, err);
    }
    return code;
}

static enum err_code visit_databases(const struct pg_paths *paths, database_fn *visit,
                                     struct rewind_check *job, struct err *err)
{
    char links[LIMIT_PATH], link[LIMIT_PATH], path[LIMIT_PATH];
    auto_dir struct dir tablespaces = { 0 };
    enum err_code code =
        visit_databases_in(path_join(path, paths->data, "base"), 0, visit, job, err);
    if (code == ERR_OK)
        code = dir_list_if_exists(path_join(links, paths->data, "pg_tblspc"), &tablespaces, err);
    for (const char *oid; code == ERR_OK && (oid = dir_next(&tablespaces)) != NULL;) {
        auto_dir struct dir versions = { 0 };
        code = dir_list_if_exists(path_join(link, links, oid), &versions, err);
        for (const char *version; code == ERR_OK && (version = dir_next(&versions)) != NULL;)
            if (text_starts_with(version, "PG_"))
                code = visit_databases_in(path_join(path, link, version), strtoul(oid, NULL, 10),
                                          visit, job, err);
    }
    return code;
}

static enum err_code add_to_checksum(struct rewind_check *job, const char *, uint64_t id,
                                     struct err *)
{
    uint64_t mixed = id * 0x9E3779B97F4A7C15;
    job->databases += mixed ^ mixed >> 29;
    return ERR_OK;
}

static enum err_code sum_databases(const struct pg_paths *paths, struct rewind_check *job,
                                   struct err *err)
{
    job->databases = 0;
    return visit_databases(paths, add_to_checksum, job, err);
}

/* ---- before pg_rewind ---- */

static void on_discarded_record(struct pg_op *op, const struct wal_record *record)
{
    rewind_evidence_add_discarded(&check_of(op)->evidence, record);
}

static void after_discarded_wal(struct pg_op *op, bool complete)
{
    check_of(op)->evidence.discarded_read = complete;
    check_of(op)->then(op);
}

static enum err_code survey_target(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct rewind_check *job = arg;
    char control[LIMIT_PATH];
    struct stat st;
    job->last_run =
        stat(path_join(control, paths->data, "global/pg_control"), &st) == 0 ? st.st_mtime : 0;
    job->evidence.was_standby = standby_signal_shows_standby(paths->data);
    /* The preparation of pg_rewind repeats this, and reports an error. */
    (void)wal_pin_restore(paths, job->wal.segment_size, LSN_NONE, UINT64_MAX, NULL);
    return sum_databases(paths, job, err);
}

/* A standby sets no hint bit for a commit past its minimum recovery point (SetHintBits). */
static void read_discarded_wal(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct scan_result *found = op->found;
    const struct timeline *own = &found->timeline;
    lsn_t fork = op->step.lsn, end = controldata_wal_position(&found->control);
    if (op_fail_if_error(op, code, err))
        return;
    *check_of(op) = *(struct rewind_check *)op->job;
    struct rewind_check *check = check_of(op);
    lsn_t begin = timeline_span_of(own, own->tli).begin;
    check->evidence.was_standby |= fork != LSN_NONE && begin >= fork;
    check->evidence.may_prepare = found->control.max_prepared_transactions > 0;
    check->promoted_at = check->evidence.may_prepare ? begin : LSN_NONE;
    bool wanted = check->evidence.was_standby || check->promoted_at != LSN_NONE;
    /* Crash recovery does not cover a timeline that the control file has not reached. */
    if (!wanted || !found->control_known || fork == LSN_NONE || found->later_wal != 0)
        after_discarded_wal(op, false);
    else if (end <= fork)
        after_discarded_wal(op, true);
    else
        pg_waldump(op,
                   &(struct waldump){ *own, found->control.segment_size, fork, end, "Transaction",
                                      on_discarded_record, after_discarded_wal });
}

void pg_survey_before_rewind(struct pg_op *op, op_fn *then)
{
    check_of(op)->then = then;
    check_of(op)->own_checkpoint = op->found->control.checkpoint;
    check_of(op)->wal.segment_size = op->found->control.segment_size;
    run_job(op, survey_target, read_discarded_wal);
}

/* ---- after pg_rewind ---- */

static void conclude(struct pg_op *op, bool source_read)
{
    check_of(op)->evidence.source_read = source_read;
    const char *objection = rewind_objection(&check_of(op)->evidence);
    if (objection == NULL)
        check_of(op)->then(op);
    else
        op_fail(op, ERR_INVALID, "the result of pg_rewind is rejected, and needs a clone: %s",
                objection);
}

static void on_source_record(struct pg_op *op, const struct wal_record *record)
{
    rewind_evidence_add_source(&check_of(op)->evidence, record);
}

static void read_source_wal(struct pg_op *op, bool complete)
{
    const struct rewind_check *check = check_of(op);
    (void)complete; /* common WAL that was not read can only cause a rejection */
    pg_waldump(op,
               &(struct waldump){ check->source, check->wal.segment_size, check->wal.fork.switch_at,
                                  UINT64_MAX, "Database", on_source_record, conclude });
}

/* pg_rewind keeps this member's files up to the fork. */
static void read_common_wal(struct pg_op *op, struct waldump waldump)
{
    const struct rewound_wal *wal = &check_of(op)->wal;
    waldump.history = wal->history;
    waldump.segment_size = wal->segment_size;
    waldump.end = wal->fork.switch_at;
    pg_waldump(op, &waldump);
}

static void on_running(struct pg_op *op, const struct wal_record *record)
{
    rewind_evidence_add_running(&check_of(op)->evidence, record);
}

/* pg_rewind fetches no WAL from before the checkpoint's record. */
static void after_running(struct pg_op *op, bool complete)
{
    if (complete)
        read_source_wal(op, true);
    else
        read_common_wal(op, (struct waldump){ .start = check_of(op)->wal.checkpoint,
                                              .manager = "Standby",
                                              .record = on_running,
                                              .done = read_source_wal });
}

static void read_running(struct pg_op *op, bool has_checkpoint)
{
    const struct rewind_evidence *evidence = &check_of(op)->evidence;
    if (has_checkpoint && rewind_evidence_needs_running(evidence))
        read_common_wal(op, (struct waldump){ .start = evidence->redo,
                                              .manager = "Standby",
                                              .record = on_running,
                                              .done = after_running });
    else
        read_source_wal(op, false);
}

static void on_checkpoint(struct pg_op *op, const struct wal_record *record)
{
    rewind_evidence_add_checkpoint(&check_of(op)->evidence, record);
}

static enum err_code check_indexes(struct rewind_check *job, const char *directory, uint64_t,
                                   struct err *err)
{
    return spgist_find_dangling_hint(directory, job->last_run, &job->evidence.dangling_hint, err);
}

static enum err_code survey_result(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct rewind_check *job = arg;
    uint64_t before = job->databases;
    enum err_code code = sum_databases(paths, job, err);
    if (code == ERR_OK)
        code = visit_databases(paths, check_indexes, job, err);
    if (code != ERR_OK)
        return code;
    job->evidence.databases_differ = job->databases != before;
    return rewound_wal_read_source_history(paths, job->wal.fork, &job->source, err);
}

static void read_checkpoint(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct rewind_check *check = check_of(op);
    if (op_fail_if_error(op, code, err))
        return;
    *check = *(struct rewind_check *)op->job;
    check->evidence.promoted_at_fork =
        timeline_span_of(&check->source, check->wal.fork.tli).end > check->wal.fork.switch_at;
    if (rewind_evidence_needs_checkpoint(&check->evidence))
        read_common_wal(op, (struct waldump){ .start = check->wal.checkpoint,
                                              .record = on_checkpoint,
                                              .done = read_running });
    else
        read_source_wal(op, false);
}

void pg_check_rewind(struct pg_op *op, const struct rewound_wal *wal, op_fn *then)
{
    struct rewind_check *check = check_of(op);
    check->then = then;
    check->wal = *wal;
    check->evidence.unflushed = check->own_checkpoint < wal->checkpoint;
    /* Until its first checkpoint, a primary has the dirty pages of the standby that it was. */
    check->evidence.was_standby |= check->promoted_at > wal->checkpoint;
    check->evidence.discarded_read &= op->step.lsn <= wal->fork.switch_at;
    run_job(op, survey_result, read_checkpoint);
}
