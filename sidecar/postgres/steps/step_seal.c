/* STEP_SEAL_WAL. PostgreSQL writes the shutdown checkpoint into a new segment, which it does not
 * archive. A site that reads only the archive would fork before that record, and this member could
 * not follow it. */
#include <string.h>

#include "base/text.h"
#include "sidecar/postgres/datadir/files.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/storage/spool.h"

/* With standby.signal the data can only continue on a new timeline, so the segment is final. */
static enum err_code mark_last_segment_ready(struct op_job *job, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = manual_restore_reset_to_standby(job->paths.data, err);
    return code == ERR_OK
               ? wal_mark_ready(path_join(path, job->paths.data, "pg_wal"), job->name, err)
               : code;
}

static void finish_and_rescan(struct pg_op *op, enum err_code code, const struct err *err)
{
    postgres_data_changed(op->pg);
    op_finish(op, code, err);
}

static bool is_archiving_enabled(const struct postgres *postgres)
{
    struct parameters parameters = { .n = 0 };
    bool on = false;
    postgres_parameters(postgres, true, &parameters);
    const char *mode = parameters_get(&parameters, "archive_mode");
    if (mode != NULL && !option_parse_bool(mode, &on))
        on = true; /* "always" */
    parameters_done(&parameters);
    return on;
}

void pg_seal_wal(struct pg_op *op)
{
    const struct scan_result *found = &op->pg->scan.result;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !found->control_known ||
        found->control.state != CONTROL_SHUT_DOWN || !is_archiving_enabled(op->pg)) {
        op_done(op);
        return;
    }
    struct op_job *job = op_job_new(op);
    controldata_redo_file(&found->control, job->name);
    op_work(op, job, mark_last_segment_ready, finish_and_rescan);
}
