#include "postgres/controldata.h"

#include <stdlib.h>
#include <string.h>

static const char *const state_names[] = {
    [CONTROL_STARTING_UP] = "starting up",
    [CONTROL_SHUT_DOWN] = "shut down",
    [CONTROL_SHUT_DOWN_IN_RECOVERY] = "shut down in recovery",
    [CONTROL_SHUTTING_DOWN] = "shutting down",
    [CONTROL_IN_CRASH_RECOVERY] = "in crash recovery",
    [CONTROL_IN_ARCHIVE_RECOVERY] = "in archive recovery",
    [CONTROL_IN_PRODUCTION] = "in production",
};
static_assert(sizeof(state_names) / sizeof(state_names[0]) == CONTROL_STATE_MAX, "a name each");

enum { VALUE_MAX = 128 };

/* Finds the line that starts with "<label>:" and copies its value. */
static bool find_value(const char *output, const char *label, char ret_value[VALUE_MAX])
{
    size_t len = strlen(label);
    for (const char *line = output; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, label, len) != 0 || line[len] != ':')
            continue;
        const char *value = line + len + 1;
        value += strspn(value, " \t");
        size_t size = strcspn(value, "\r\n");
        if (size >= VALUE_MAX)
            return false;
        memcpy(ret_value, value, size);
        ret_value[size] = '\0';
        return true;
    }
    return false;
}

/* Parser state. After the first error, later fields are skipped, and only that error is
 * reported. */
struct parser {
    const char *output;
    enum err_code code;
    struct err *err;
};

static bool read_value(struct parser *parser, const char *label, char ret_value[VALUE_MAX])
{
    if (parser->code != ERR_OK)
        return false;
    if (find_value(parser->output, label, ret_value))
        return true;
    parser->code = err_set(parser->err, ERR_PROTOCOL, "pg_controldata: missing line '%s'", label);
    return false;
}

static void set_invalid_value(struct parser *parser, const char *label, const char *value)
{
    parser->code =
        err_set(parser->err, ERR_PROTOCOL, "pg_controldata: %s: invalid value '%s'", label, value);
}

static uint64_t read_number(struct parser *parser, const char *label)
{
    char value[VALUE_MAX];
    char *end;
    if (!read_value(parser, label, value))
        return 0;
    unsigned long long number = strtoull(value, &end, 10);
    if (end == value || *end != '\0')
        set_invalid_value(parser, label, value);
    return number;
}

static lsn_t read_lsn(struct parser *parser, const char *label)
{
    char value[VALUE_MAX];
    lsn_t lsn = LSN_NONE;
    if (read_value(parser, label, value) && !lsn_parse(value, &lsn))
        set_invalid_value(parser, label, value);
    return lsn;
}

static enum control_state read_state(struct parser *parser)
{
    static const char label[] = "Database cluster state";
    char value[VALUE_MAX];
    if (!read_value(parser, label, value))
        return CONTROL_STARTING_UP;
    for (size_t i = 0; i < CONTROL_STATE_MAX; i++)
        if (strcmp(value, state_names[i]) == 0)
            return (enum control_state)i;
    set_invalid_value(parser, label, value);
    return CONTROL_STARTING_UP;
}

/* The value is EPOCH:XID. */
static uint64_t read_full_xid(struct parser *parser, const char *label)
{
    char value[VALUE_MAX], *colon;
    if (!read_value(parser, label, value))
        return 0;
    uint64_t epoch = strtoull(value, &colon, 10);
    if (*colon == ':')
        return epoch << 32 | strtoull(colon + 1, NULL, 10);
    set_invalid_value(parser, label, value);
    return 0;
}

static void read_max_settings(struct parser *parser, struct controldata *control)
{
    control->max_connections = (int64_t)read_number(parser, "max_connections setting");
    control->max_worker_processes = (int64_t)read_number(parser, "max_worker_processes setting");
    control->max_wal_senders = (int64_t)read_number(parser, "max_wal_senders setting");
    control->max_prepared_transactions = (int64_t)read_number(parser, "max_prepared_xacts setting");
    control->max_locks_per_transaction = (int64_t)read_number(parser, "max_locks_per_xact setting");
}

enum err_code controldata_parse(const char *output, struct controldata *ret, struct err *err)
{
    struct parser parser = { .output = output, .code = ERR_OK, .err = err };
    struct controldata control = { .version = 0 };
    control.version = (int)read_number(&parser, "pg_control version number");
    control.system_id = read_number(&parser, "Database system identifier");
    control.state = read_state(&parser);
    control.checkpoint = read_lsn(&parser, "Latest checkpoint location");
    control.redo = read_lsn(&parser, "Latest checkpoint's REDO location");
    control.checkpoint_tli = (uint32_t)read_number(&parser, "Latest checkpoint's TimeLineID");
    control.next_oid = (uint32_t)read_number(&parser, "Latest checkpoint's NextOID");
    control.next_xid = read_full_xid(&parser, "Latest checkpoint's NextXID");
    control.minimum_recovery_end = read_lsn(&parser, "Minimum recovery ending location");
    control.minimum_recovery_tli =
        (uint32_t)read_number(&parser, "Min recovery ending loc's timeline");
    control.backup_start = read_lsn(&parser, "Backup start location");
    control.in_backup = control.backup_start != LSN_NONE;
    if (control.in_backup)
        control.backup_end = read_lsn(&parser, "Backup end location");
    control.segment_size = read_number(&parser, "Bytes per WAL segment");
    if (parser.code == ERR_OK && control.segment_size == 0)
        set_invalid_value(&parser, "Bytes per WAL segment", "0");
    read_max_settings(&parser, &control);
    char level[VALUE_MAX];
    control.wal_minimal =
        find_value(output, "wal_level setting", level) && strcmp(level, "minimal") == 0;
    if (parser.code == ERR_OK)
        *ret = control;
    return parser.code;
}

static bool recovery_end_is_later(const struct controldata *control)
{
    return control->minimum_recovery_tli != 0 &&
           control->minimum_recovery_end >= control->checkpoint;
}

lsn_t controldata_wal_position(const struct controldata *control)
{
    return recovery_end_is_later(control) ? control->minimum_recovery_end : control->checkpoint;
}

uint32_t controldata_timeline(const struct controldata *control)
{
    return recovery_end_is_later(control) ? control->minimum_recovery_tli : control->checkpoint_tli;
}

bool controldata_is_shut_down(const struct controldata *control)
{
    return control->state == CONTROL_SHUT_DOWN || control->state == CONTROL_SHUT_DOWN_IN_RECOVERY;
}

bool controldata_missed_backup_end(const struct controldata *control, lsn_t timeline_begin)
{
    return control->in_backup && control->backup_end == LSN_NONE &&
           control->backup_start < timeline_begin;
}

void controldata_redo_file(const struct controldata *control, char ret_name[WAL_NAME_MAX])
{
    uint64_t size = control->segment_size;
    ret_name[0] = '\0';
    if (size != 0)
        wal_file_name((struct wal_file){ control->checkpoint_tli, control->redo / size }, size,
                      ret_name);
}
