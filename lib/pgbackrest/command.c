#include "pgbackrest/command.h"

#include <string.h>

void pgbackrest_begin_logged_command(const struct repository *repository, const char *subcommand,
                                     struct command_line *command)
{
    command_add(command, "%s", repository->program);
    if (repository->config_path != NULL)
        command_add(command, "--config-path=%s", repository->config_path);
    if (repository->number != NULL)
        command_add(command, "--repo=%s", repository->number);
    command_add(command, "--stanza=%s", repository->stanza);
    command_add(command, "%s", subcommand);
}

void pgbackrest_begin_command(const struct repository *repository, const char *subcommand,
                              struct command_line *command)
{
    pgbackrest_begin_logged_command(repository, subcommand, command);
    command_add(command, "--no-log-timestamp");
}

void pgbackrest_allow_invalid_pages(const char *help, struct command_line *command)
{
    if (strstr(help, "\n  --checksum-page-error ") != NULL)
        command_add(command, "--no-checksum-page-error");
}

void pgbackrest_add_logging(bool has_result, struct command_line *command)
{
    command_add(command, "--log-level-console=%s", has_result ? "off" : "detail");
    command_add(command, "--log-level-stderr=%s", has_result ? "error" : "off");
}
