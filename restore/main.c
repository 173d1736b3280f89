/* pgvigil-restore: restores and verifies pgBackRest backups, and archives and fetches WAL. It is
 * linked statically, because it runs in PostgreSQL's image. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "program/progress.h"
#include "program/subprocess.h"
#include "restore/options.h"
#include "json/json.h"

/* Clears libpq variables that would redirect the client programs to another server. */
static void prepare_environment(void)
{
    static const char *const names[] = { "PGHOSTADDR", "PGSERVICE", "PGDATABASE", "PGDATA", NULL };
    for (const char *const *name = names; *name != NULL; name++)
        (void)unsetenv(*name);
    (void)setenv("LC_ALL", "C", 1); /* the programs' output is parsed */
    (void)umask(077);
}

int main(int argc, char **argv)
{
    struct options options;
    struct err err = { .code = ERR_OK };
    if (argc > 1 && strcmp(argv[argc - 1], "--help") == 0)
        return fputs(options_usage, stdout) < 0;
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("pgvigil-restore " PGVIGIL_VERSION) < 0;
    if (options_parse(argc - 1, (const char *const *)argv + 1, &options, &err) != ERR_OK) {
        progress_print("error: %s", err.text);
        return 2;
    }
    json_setup();
    subprocess_catch_signals();
    if (options.command != COMMAND_RESTORE && options.command != COMMAND_VERIFY &&
        options.command != COMMAND_IN_PLACE)
        return command_archive(&options);
    prepare_environment();
    enum err_code code = options.command == COMMAND_VERIFY     ? command_verify(&options, &err)
                         : options.undo != NULL                ? command_undo(&options, &err)
                         : options.command == COMMAND_IN_PLACE ? command_in_place(&options, &err)
                                                               : command_restore(&options, &err);
    if (code != ERR_OK)
        progress_print("error: %s", err.text);
    return code != ERR_OK;
}
