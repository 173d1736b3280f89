/* The tables of docs/reference/cli.md are those of ctl/. To write them again, run this program from the
 * top folder with PGVIGIL_WRITE_GOLDEN=1. */
#include <check.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/option_uses.h"
#include "ctl/subcommands.h"
#include "ctl/usage.h"
#include "tests/unit/support/golden.h"
#include "tests/unit/support/suite.h"

#define PAGE "../../docs/reference/cli.md"
#define BEGIN "<!-- tests/unit/ctl/reference_test.c generates these tables from ctl/. -->\n"
#define END "<!-- End of the generated tables. -->\n"

/* A vertical bar would end the cell, even in a code span. */
static void add_code(struct text *to, const char *code)
{
    text_add(to, "`");
    for (; *code != '\0'; code++)
        text_addf(to, *code == '|' ? "` or `" : "%c", *code);
    text_add(to, "`");
}

static void add_options(struct text *to, const char *subcommand)
{
    const char *shown = subcommand != NULL ? subcommand : "";
    for (size_t i = 0; option_use_at(i) != NULL; i++) {
        const struct option_use *use = option_use_at(i);
        if (!option_use_is_of(use, subcommand))
            continue;
        if (subcommand != NULL)
            text_addf(to, shown[0] != '\0' ? "| `%s` " : "|%s ", shown);
        shown = "";
        text_add(to, "| ");
        add_code(to, use->spelling);
        text_addf(to, " | %s |\n", use->meaning);
    }
}

static void add_tables(struct text *to)
{
    text_add(to, "\n## Subcommands\n\n| Subcommand | Arguments | Purpose |\n|---|---|---|\n");
    for (size_t i = 0; subcommand_at(i) != NULL; i++) {
        const struct subcommand *subcommand = subcommand_at(i);
        if (subcommand->page != NULL)
            text_addf(to, "| [`%s`](%s) | ", subcommand->name, subcommand->page);
        else
            text_addf(to, "| `%s` | ", subcommand->name);
        if (subcommand->arguments[0] != '\0')
            add_code(to, subcommand->arguments);
        text_addf(to, " | %s |\n", subcommand->purpose);
    }
    text_add(to, "\n## Options\n\n| Option of every subcommand | Meaning |\n|---|---|\n");
    add_options(to, NULL);
    text_add(to, "\n| Subcommand | Option | Meaning |\n|---|---|---|\n");
    for (size_t i = 0; subcommand_at(i) != NULL; i++)
        add_options(to, subcommand_at(i)->name);
    text_add(to, "\n");
}

START_TEST(the_page_is_up_to_date)
{
    auto_free char *page = golden_read(PAGE);
    const char *begin = strstr(page, BEGIN), *end = strstr(page, END);
    ck_assert(begin != NULL && end > begin);
    auto_text struct text wanted = text_new(LIMIT_FILE);
    text_add_bytes(&wanted, page, (size_t)(begin - page) + strlen(BEGIN));
    add_tables(&wanted);
    text_add(&wanted, end);
    ck_assert(!wanted.overflow);
    golden_compare(PAGE, text_str(&wanted));
}

static void check_spelling(const char *subcommand, const char *spelling)
{
    auto_free char *words = strdup(spelling);
    char *rest = words;
    for (char *word; (word = strsep(&rest, ", ")) != NULL;) {
        if (word[0] != '-')
            continue;
        char program[] = "pgvigilctl", format[] = "json", number[] = "1";
        auto_free char *name = strdup(subcommand);
        char *argv[] = { program, name, word, strstr(spelling, "FORMAT") != NULL ? format : number,
                         NULL };
        struct ctl_args args = { 0 };
        optind = 0;
        ck_assert_msg(ctl_parse_arguments(&args, 4, argv) && ctl_unsupported_option(&args) == NULL,
                      "%s refuses %s", subcommand, word);
        bool takes_value = strrchr(spelling, ' ') != NULL && strrchr(spelling, ' ')[1] != '-';
        ck_assert_msg(args.n_names == !takes_value, "%s %s: the value", subcommand, word);
    }
}

START_TEST(every_spelling_is_accepted)
{
    for (size_t i = 0; subcommand_at(i) != NULL; i++)
        for (size_t k = 0; option_use_at(k) != NULL; k++)
            if (option_use_is_of(option_use_at(k), subcommand_at(i)->name) ||
                (option_use_is_of(option_use_at(k), NULL) &&
                 subcommand_at(i)->run == ctl_cmd_history))
                check_spelling(subcommand_at(i)->name, option_use_at(k)->spelling);
}

int main(void)
{
    Suite *suite = suite_create("ctl_reference");
    TCase *tcase = tcase_create("ctl_reference");
    tcase_add_test(tcase, the_page_is_up_to_date);
    tcase_add_test(tcase, every_spelling_is_accepted);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
