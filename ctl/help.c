#include "ctl/help.h"

#include <stdio.h>
#include <string.h>

#include "ctl/option_uses.h"

enum { TERM_WIDTH = 28, TEXT_WIDTH = 68 };

/* Prints an entry of a list, with the text wrapped in a column of its own. */
static void print_entry(const char *term, const char *text)
{
    printf("  %-*s", TERM_WIDTH, term);
    for (int indent = 2; *text != '\0'; indent = TERM_WIDTH + 4) {
        size_t len = strlen(text);
        const char *space = len > TEXT_WIDTH ? memrchr(text, ' ', TEXT_WIDTH + 1) : NULL;
        len = space != NULL ? (size_t)(space - text) : len;
        printf("%*s%.*s\n", indent, "", (int)len, text);
        text += len + (space != NULL);
    }
}

static void print_options(const char *subcommand)
{
    for (size_t i = 0; option_use_at(i) != NULL; i++)
        if (option_use_is_of(option_use_at(i), subcommand))
            print_entry(option_use_at(i)->spelling, option_use_at(i)->meaning);
}

static void print_overview(void)
{
    puts("Usage: pgvigilctl [OPTIONS] SUBCOMMAND [CLUSTER] [ARGUMENTS]\n\nSubcommands:");
    for (size_t i = 0; subcommand_at(i) != NULL; i++)
        printf("  %-16s %s\n", subcommand_at(i)->name, subcommand_at(i)->purpose);
    puts(
        "\n\"pgvigilctl SUBCOMMAND --help\" describes its arguments and options.\n\nCommon options:");
    print_options(NULL);
    print_entry("--version", "print the version");
    puts("\nWithout -c, -e or -d, the configuration file is PGVIGILCTL_CONFIG_FILE, else\n"
         "PATRONICTL_CONFIG_FILE, else /etc/pgvigil/pgvigil.yml,\n"
         "else ~/.config/patroni/patronictl.yaml.\n\n"
         "Exit status: 0 success, 1 failure, 2 usage error.\n"
         "doctor: 0 healthy, 1 critical, 3 warnings, 4 something could not be checked.\n"
         "compare: 0 equal, 3 different, 4 something could not be checked.\n"
         "drill: 0 passed, 1 failed, 4 the rows could not be checked.");
}

void ctl_print_help(const struct subcommand *subcommand)
{
    if (subcommand == NULL) {
        print_overview();
        return;
    }
    printf("Usage: pgvigilctl %s [OPTIONS]%s%s\n\n%s.\n\nOptions of %s:\n", subcommand->name,
           subcommand->arguments[0] != '\0' ? " " : "", subcommand->arguments, subcommand->purpose,
           subcommand->name);
    print_options(subcommand->name);
    print_options(NULL);
}
