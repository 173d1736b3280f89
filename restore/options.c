#include "restore/options.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/text.h"

const char options_usage[] =
    "Usage: pgvigil-restore verify --stanza=NAME --scratch=DIR [OPTION...]\n"
    "       pgvigil-restore restore --stanza=NAME --datadir=DIR TARGET [OPTION...]\n"
    "\n"
    "verify restores the latest pgBackRest backup below --scratch, checks it with pg_amcheck and\n"
    "stores the result in the repository. restore makes a recovered, cleanly shut down data\n"
    "directory; the sidecar runs it for bootstrap.method: restore. With backup.enabled,\n"
    "PostgreSQL and the sidecar also run archive-push, archive-get, archive-list and in-place.\n"
    "\n"
    "  --config-path=DIR     pgBackRest's configuration directory\n"
    "  --repo=N              the repository in that configuration (1)\n"
    "  --bin=PATH            the pgbackrest program\n"
    "  --bin-dir=DIR         PostgreSQL's programs (the backup's version, in PATH or a usual place)\n"
    "  --user=NAME           a superuser of the backup (postgres)\n"
    "  --preload=LIBRARIES   shared_preload_libraries, if recovery or the check needs them\n"
    "  --library-path=PATH   dynamic_library_path, likewise\n"
    "verify:\n"
    "  --jobs=N              connections of pg_amcheck (2)\n"
    "restore:\n"
    "  --latest | --time=TIME | --lsn=LSN | --name=RESTORE_POINT\n"
    "  --exclusive           stop just before the time or LSN\n"
    "  --timeline=N          the timeline to follow (the source cluster's newest)\n"
    "  --backup=LABEL        the backup to start from (chosen by the target)\n"
    "  --waldir=DIR          an empty directory for pg_wal\n"
    "  --password-file=FILE  the new password of --user\n"
    "  --own-stanza=NAME, --own-config-path=DIR\n"
    "                        where the new cluster will archive; it must not be in use\n";

enum {
    IN_PLACE = 1 << COMMAND_IN_PLACE,
    RESTORE = 1 << COMMAND_RESTORE | IN_PLACE,
    VERIFY = 1 << COMMAND_VERIFY,
    BOTH = RESTORE | VERIFY
};
enum {
    GET = 1 << COMMAND_GET,
    TRANSFER = GET | 1 << COMMAND_PUSH,
    ARCHIVE = TRANSFER | 1 << COMMAND_LIST
};

static const char *const command_names[] = { "restore",     "verify",       "archive-push",
                                             "archive-get", "archive-list", "in-place",
                                             NULL };

struct raw_options {
    struct options options;
    struct target_args target;
};

#define AT(member) offsetof(struct raw_options, member)
static const struct row {
    const char *name;
    size_t offset;
    int commands;
    bool path;
} rows[] = {
    { "stanza", AT(options.source.stanza), BOTH | ARCHIVE },
    { "config-path", AT(options.source.config_path), BOTH | ARCHIVE, true },
    { "repo", AT(options.source.number), BOTH },
    { "bin", AT(options.source.program), BOTH | ARCHIVE },
    { "bin-dir", AT(options.bin_dir), BOTH, true },
    { "user", AT(options.user), BOTH },
    { "preload", AT(options.preload), BOTH },
    { "library-path", AT(options.library_path), BOTH },
    { "scratch", AT(options.scratch), VERIFY, true },
    { "jobs", AT(options.jobs), VERIFY },
    { "datadir", AT(options.datadir), RESTORE | ARCHIVE, true },
    { "waldir", AT(options.waldir), RESTORE, true },
    { "password-file", AT(options.password_file), RESTORE, true },
    { "own-stanza", AT(options.own.stanza), RESTORE },
    { "own-config-path", AT(options.own.config_path), RESTORE, true },
    { "latest", AT(target.latest), RESTORE },
    { "time", AT(target.time), RESTORE },
    { "lsn", AT(target.lsn), RESTORE },
    { "name", AT(target.name), RESTORE },
    { "exclusive", AT(target.exclusive), RESTORE },
    { "timeline", AT(target.timeline), RESTORE },
    { "backup", AT(target.backup), RESTORE },
    { "file", AT(options.file), TRANSFER | IN_PLACE },
    { "path", AT(options.path), TRANSFER },
    { "newest-timeline", AT(options.newest_timeline), GET },
    { "no-recovery", AT(options.no_recovery), GET },
    { "old-data", AT(options.old_data), IN_PLACE, true },
    { "check", AT(options.check), IN_PLACE },
    { "database", AT(options.database), IN_PLACE },
    { "prepared", AT(options.prepared), IN_PLACE },
    { "origins", AT(options.origins), IN_PLACE },
    { "slots", AT(options.slots), IN_PLACE },
    { "accept-growth", AT(options.accept_growth), IN_PLACE },
    { "kept", AT(options.kept), IN_PLACE },
    { "original-timeline", AT(options.original_timeline), IN_PLACE },
    { "undo", AT(options.undo), IN_PLACE },
    { "new-timeline", AT(options.new_timeline), IN_PLACE },
    { "system-id", AT(options.system_id), IN_PLACE },
    { "own-timeline", AT(options.own_timeline), IN_PLACE },
    { "used-timeline", AT(options.used_timeline), IN_PLACE },
    { "first-timeline", AT(options.first_timeline), IN_PLACE },
    { "max-wal-mb", AT(options.max_wal_mb), IN_PLACE },
    { "repository-id", AT(options.repository_id), IN_PLACE },
};

static enum err_code parse_option(const char *argument, struct raw_options *raw_options,
                                  struct err *err)
{
    const char *name = text_starts_with(argument, "--") ? argument + 2 : "";
    size_t len = strcspn(name, "=");
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++) {
        if (strlen(row->name) != len || strncmp(row->name, name, len) != 0 ||
            (row->commands & (1 << raw_options->options.command)) == 0)
            continue;
        bool flag = row->offset == AT(target.latest) || row->offset == AT(target.exclusive) ||
                    row->offset == AT(options.no_recovery);
        const char *value = name[len] == '=' ? name + len + 1 : flag ? "true" : "";
        if (value[0] == '\0')
            return err_set(err, ERR_INVALID, "--%s needs a value: --%s=VALUE", row->name,
                           row->name);
        if (row->path && (value[0] != '/' || strlen(value) > LIMIT_PATH / 2))
            return err_set(err, ERR_INVALID, "--%s must be an absolute path of at most %d bytes",
                           row->name, LIMIT_PATH / 2);
        *(const char **)((char *)raw_options + row->offset) = value;
        return ERR_OK;
    }
    return err_set(err, ERR_INVALID, "unknown option %.*s; see pgvigil-restore --help",
                   (int)strcspn(argument, "="), argument);
}

uint64_t options_number(const char *value)
{
    return value != NULL ? strtoull(value, NULL, 10) : 0;
}

static bool is_from_1_to_999(const char *text)
{
    return text[0] != '0' && strlen(text) <= 3 && text[strspn(text, "0123456789")] == '\0';
}

/* In place, a backup alone means its end. For a new cluster, the chart takes it to mean "latest". */
static enum err_code parse_target(struct raw_options *raw_options, struct err *err)
{
    struct options *options = &raw_options->options;
    struct target_args args = raw_options->target;
    bool only_backup = options->command == COMMAND_IN_PLACE && args.backup != NULL &&
                       args.latest == NULL && args.time == NULL && args.lsn == NULL &&
                       args.name == NULL;
    if (only_backup || options->undo != NULL)
        args.latest = "true";
    enum err_code code = target_parse(&args, &options->target, err);
    if (only_backup)
        options->target.kind = TARGET_BACKUP;
    return code;
}

static enum err_code validate_options(struct raw_options *raw_options, struct err *err)
{
    struct options *options = &raw_options->options;
    bool verify = options->command == COMMAND_VERIFY;
    options->own.program = options->source.program;
    if (options->source.stanza == NULL)
        return err_set(err, ERR_INVALID, "--stanza is required");
    if ((verify ? options->scratch : options->datadir) == NULL)
        return err_set(err, ERR_INVALID, "--%s is required", verify ? "scratch" : "datadir");
    if (options->command == COMMAND_IN_PLACE && options->old_data == NULL)
        return err_set(err, ERR_INVALID, "--old-data is required");
    if ((TRANSFER & 1 << options->command) != 0 && (options->file == NULL || options->path == NULL))
        return err_set(err, ERR_INVALID, "--file and --path are required");
    if ((ARCHIVE & 1 << options->command) != 0) {
        options->source.number = NULL;
        return ERR_OK;
    }
    if (!is_from_1_to_999(options->jobs) || !is_from_1_to_999(options->source.number))
        return err_set(err, ERR_INVALID, "--jobs and --repo must be numbers from 1 to 999");
    if (!verify)
        return parse_target(raw_options, err);
    options->target.kind = TARGET_CONSISTENT;
    return ERR_OK;
}

enum err_code options_parse(int argc, const char *const *argv, struct options *ret_options,
                            struct err *err)
{
    struct raw_options raw_options = { .options = {
                                           .source = { .program = "pgbackrest", .number = "1" },
                                           .user = "postgres",
                                           .database = "postgres",
                                           .max_wal_mb = "1024",
                                           .preload = "",
                                           .jobs = "2" } };
    const char *const *name = command_names;
    while (*name != NULL && (argc < 1 || strcmp(argv[0], *name) != 0))
        name++;
    if (*name == NULL)
        return err_set(err, ERR_INVALID, "expected restore or verify; see pgvigil-restore --help");
    raw_options.options.command = (enum command)(name - command_names);
    enum err_code code = ERR_OK;
    for (int i = 1; i < argc && code == ERR_OK; i++)
        code = parse_option(argv[i], &raw_options, err);
    if (code == ERR_OK)
        code = validate_options(&raw_options, err);
    if (code == ERR_OK)
        *ret_options = raw_options.options;
    return code;
}
