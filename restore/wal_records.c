#include "restore/wal_records.h"

#include <stdlib.h>

struct reading {
    wal_record_fn *visit;
    void *arg;
    enum err_code code;
    struct err *err;
    struct waldump_lines lines;
};

static int on_line(void *arg, const char *line)
{
    struct reading *reading = arg;
    struct wal_record record;
    if (reading->code != ERR_OK)
        return 0;
    if (!wal_record_parse(&reading->lines, line, &record))
        reading->code =
            err_set(reading->err, ERR_PROTOCOL, "unexpected output of pg_waldump: %.200s", line);
    else if (record.kind != WAL_MESSAGE)
        reading->visit(reading->arg, &record);
    return 0;
}

enum err_code wal_records_read(const struct recovery *recovery, const struct waldump_query *query,
                               wal_record_fn *visit, void *arg, struct err *err)
{
    struct reading reading = { visit, arg, ERR_OK, err };
    struct waldump_buffer buffer;
    auto_command struct command_line command = { .n = 0 };
    const struct subprocess_spec spec = { &command, .line = on_line, .arg = &reading,
                                          .background_child = recovery->server.postmaster };
    int status;
    (void)setenv("TZ", "UTC0", 1);
    command_add(&command, "%s" WALDUMP_PROGRAM, recovery->server.bin_dir);
    for (const char *const *word = waldump_arguments(query, &buffer); *word != NULL; word++)
        command_add(&command, "%s", *word);
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code == ERR_OK && status > 1)
        return err_set(err, ERR_SYSTEM, "pg_waldump exited with status %d", status);
    return code != ERR_OK ? code : reading.code;
}
