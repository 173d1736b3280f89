#include "upgrade/options.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/text.h"

const char upgrade_usage[] =
    "Usage: pgvigil-upgrade check --to=MAJOR [OPTION...]\n"
    "       pgvigil-upgrade prepare --old-data=DIR --new-data=DIR [OPTION...]\n"
    "       pgvigil-upgrade run --old-data=DIR --new-data=DIR [OPTION...]\n"
    "       pgvigil-upgrade import --new-data=DIR --new-bin=DIR [--user=NAME]\n"
    "       pgvigil-upgrade files --old-data=DIR --old-bin=DIR --new-bin=DIR\n"
    "\n"
    "check rehearses a major upgrade on a copy of the primary's schema, lists the obstacles and\n"
    "predicts the pause. It connects as PGHOST, PGPASSWORD and libpq's other variables say, and\n"
    "changes nothing there. files, prepare and run are steps of the sidecar; to upgrade, use\n"
    "\"pgvigilctl upgrade\". The sidecar runs import for bootstrap.method: import.\n"
    "\n"
    "  --old-bin=DIR         the old version's programs; check can search for them\n"
    "  --new-bin=DIR         the new version's programs; check can search for them\n"
    "  --user=NAME           the superuser that initdb created (postgres)\n"
    "  --timeout=SECONDS     give up after this time\n"
    "  --member-slots=LIST   the physical slots that the sidecars create again\n"
    "check:\n"
    "  --to=MAJOR            the new version (that of --new-bin)\n"
    "  --scratch=DIR         where the copy is made (/var/tmp)\n"
    "  --hold=SECONDS        how long the pooler holds clients (0: there is no pooler)\n"
    "  --accept=LIST         consent to any of pause,slots,space\n"
    "  --json                print the result as JSON, and the report on standard error\n"
    "prepare and run:\n"
    "  --new-wal=DIR         an empty directory for the new pg_wal\n"
    "  --warning=TEXT        store this with the upgrade's own warnings\n"
    "  --lost-slots=DIR      move the logical slots that cannot be kept there, instead of failing\n";

enum { CHECK = 1 << COMMAND_CHECK, STEPS = 1 << COMMAND_PREPARE | 1 << COMMAND_RUN };
enum { IMPORT = 1 << COMMAND_IMPORT, FILES = 1 << COMMAND_FILES };
enum { DIGITS_MAX = 7 };
enum value_kind { VALUE_TEXT, VALUE_LIST, VALUE_PATH, VALUE_NUMBER, VALUE_FLAG };

#define AT(member) offsetof(struct upgrade_options, member)
static const struct row {
    const char *name;
    size_t offset;
    enum value_kind kind;
    int commands;
} rows[] = {
    { "--old-bin", AT(old_bin), VALUE_PATH, CHECK | STEPS | FILES },
    { "--new-bin", AT(new_bin), VALUE_PATH, CHECK | STEPS | IMPORT | FILES },
    { "--user", AT(user), VALUE_TEXT, CHECK | STEPS | IMPORT },
    { "--timeout", AT(timeout_s), VALUE_NUMBER, CHECK | STEPS },
    { "--to", AT(to), VALUE_NUMBER, CHECK },
    { "--scratch", AT(scratch), VALUE_PATH, CHECK },
    { "--hold", AT(hold_s), VALUE_NUMBER, CHECK },
    { "--accept", AT(accept), VALUE_LIST, CHECK },
    { "--member-slots", AT(member_slots), VALUE_LIST, CHECK | STEPS },
    { "--warning", AT(warning), VALUE_TEXT, STEPS },
    { "--lost-slots", AT(lost_slots), VALUE_PATH, STEPS },
    { "--json", AT(json), VALUE_FLAG, CHECK },
    { "--old-data", AT(old_data), VALUE_PATH, STEPS | FILES },
    { "--new-data", AT(new_data), VALUE_PATH, STEPS | IMPORT },
    { "--new-wal", AT(new_wal), VALUE_PATH, STEPS },
};

static bool is_word(const char *text, size_t len, const char *word)
{
    return strlen(word) == len && strncmp(text, word, len) == 0;
}

static const struct row *find_row(const char *argument, enum upgrade_command command)
{
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++)
        if (is_word(argument, strcspn(argument, "="), row->name) &&
            (row->commands & (1 << command)) != 0)
            return row;
    return NULL;
}

static enum err_code store_value(const struct row *row, const char *value,
                                 struct upgrade_options *options, struct err *err)
{
    void *field = (char *)options + row->offset;
    if (row->kind == VALUE_FLAG) {
        *(bool *)field = true;
        return value == NULL ? ERR_OK : err_set(err, ERR_INVALID, "%s takes no value", row->name);
    }
    if (value == NULL || (value[0] == '\0' && row->kind != VALUE_LIST))
        return err_set(err, ERR_INVALID, "%s needs a value", row->name);
    if (row->kind == VALUE_NUMBER) {
        if (strlen(value) > DIGITS_MAX || value[strspn(value, "0123456789")] != '\0')
            return err_set(err, ERR_INVALID, "%s must be a whole number of at most %d digits",
                           row->name, DIGITS_MAX);
        *(int *)field = (int)strtol(value, NULL, 10);
        return ERR_OK;
    }
    /* pg_upgrade puts paths between double quotes in shell commands. */
    if (row->kind == VALUE_PATH &&
        (value[0] != '/' || strlen(value) > LIMIT_PATH / 2 || strpbrk(value, "\"$`\\\n") != NULL))
        return err_set(err, ERR_INVALID,
                       "%s must be an absolute path of at most %d bytes, without any of \" $ ` \\",
                       row->name, LIMIT_PATH / 2);
    *(const char **)field = value;
    return ERR_OK;
}

static const char *next_word(const char *list)
{
    list += strcspn(list, ",");
    return list + (*list == ',');
}

static bool list_has(const char *list, const char *word, size_t len)
{
    for (; *list != '\0'; list = next_word(list))
        if (strcspn(list, ",") == len && strncmp(list, word, len) == 0)
            return true;
    return false;
}

bool upgrade_options_accept(const struct upgrade_options *options, const char *word)
{
    return list_has(options->accept, word, strlen(word));
}

static enum err_code validate_options(const struct upgrade_options *options, struct err *err)
{
    for (const char *word = options->accept; *word != '\0'; word = next_word(word))
        if (!list_has("pause,slots,space", word, strcspn(word, ",")))
            return err_set(err, ERR_INVALID, "--accept: expected any of pause,slots,space");
    if (options->command == COMMAND_CHECK)
        return options->to != 0 || options->new_bin != NULL
                   ? ERR_OK
                   : err_set(err, ERR_INVALID, "--to or --new-bin is required");
    if (options->command == COMMAND_IMPORT)
        return options->new_data != NULL && options->new_bin != NULL
                   ? ERR_OK
                   : err_set(err, ERR_INVALID, "--new-data and --new-bin are required");
    if (options->command == COMMAND_FILES)
        return options->old_data != NULL && options->old_bin != NULL && options->new_bin != NULL
                   ? ERR_OK
                   : err_set(err, ERR_INVALID, "--old-data, --old-bin and --new-bin are required");
    if (options->old_data == NULL || options->new_data == NULL || options->old_bin == NULL ||
        options->new_bin == NULL)
        return err_set(err, ERR_INVALID,
                       "--old-data, --new-data, --old-bin and --new-bin are required");
    return ERR_OK;
}

enum err_code upgrade_options_parse(int argc, const char *const *argv,
                                    struct upgrade_options *ret_options, struct err *err)
{
    struct upgrade_options options = { .user = "postgres", .scratch = "/var/tmp", .accept = "" };
    const char *command = argc > 0 ? argv[0] : "";
    if (text_equal(command, "prepare"))
        options.command = COMMAND_PREPARE;
    else if (text_equal(command, "run"))
        options.command = COMMAND_RUN;
    else if (text_equal(command, "import"))
        options.command = COMMAND_IMPORT;
    else if (text_equal(command, "files"))
        options.command = COMMAND_FILES;
    else if (!text_equal(command, "check"))
        return err_set(err, ERR_INVALID,
                       "expected check, files, prepare, run or import; see pgvigil-upgrade --help");
    for (int i = 1; i < argc; i++) {
        const struct row *row = find_row(argv[i], options.command);
        const char *value = strchr(argv[i], '=');
        if (row == NULL)
            return err_set(err, ERR_INVALID, "unknown option %.*s; see pgvigil-upgrade --help",
                           (int)strcspn(argv[i], "="), argv[i]);
        if (value != NULL)
            value++;
        else if (row->kind != VALUE_FLAG && i + 1 < argc)
            value = argv[++i];
        if (store_value(row, value, &options, err) != ERR_OK)
            return ERR_INVALID;
    }
    enum err_code code = validate_options(&options, err);
    if (code == ERR_OK)
        *ret_options = options;
    return code;
}
