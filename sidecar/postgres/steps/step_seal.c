/* STEP_SEAL_WAL. PostgreSQL writes the shutdown checkpoint into a new segment, which it does not
 * archive. A site that reads only the archive would fork before that record, and this member could
 * not follow it. */
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/spool.h"

/* With standby.signal the data can only continue on a new timeline, so the segment is final. */
static enum err_code mark_last_segment_ready(const struct pg_paths *paths, void *arg,
                                             struct err *err)
{
    const char *name = arg;
    char path[LIMIT_PATH];
    enum err_code code = manual_restore_reset_to_standby(paths->data, err);
    return code == ERR_OK ? wal_mark_ready(path_join(path, paths->data, "pg_wal"), name, err)
                          : code;
}

static bool is_archiving_enabled(const struct pg_conf *conf)
{
    struct parameters parameters = { .n = 0 };
    bool on = false;
    conf_parameters(conf, true, &parameters);
    const char *mode = parameters_get(&parameters, "archive_mode");
    if (mode != NULL && !option_parse_bool(mode, &on))
        on = true; /* "always" */
    parameters_done(&parameters);
    return on;
}

void pg_seal_wal(struct pg_op *op)
{
    const struct scan_result *found = op->found;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !found->control_known ||
        found->control.state != CONTROL_SHUT_DOWN || !is_archiving_enabled(op->conf)) {
        op_done(op);
        return;
    }
    char *name = mem_new(WAL_NAME_MAX);
    controldata_redo_file(&found->control, name);
    op_work_on(op, name, free, mark_last_segment_ready, op_finish_and_rescan);
}
