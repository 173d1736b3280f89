#include "upgrade/cause.h"

#include <fnmatch.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"

/* The message in a log line, or NULL. Statements are left out, because they can hold passwords. */
static const char *find_error(const char *line)
{
    static const char *const marks[] = { "ERROR:  ", "FATAL:  ", "PANIC:  ", ": error: ", NULL };
    if (strstr(line, "due to administrator command") != NULL)
        return NULL; /* the shutdown */
    for (const char *const *mark = marks; *mark != NULL; mark++) {
        const char *found = strstr(line, *mark);
        if (found != NULL)
            return found + strlen(*mark);
    }
    if (strstr(line, "CONTEXT:  line ") != NULL) /* of pg_hba.conf */
        return strstr(line, "line ");
    return strstr(line, "unrecognized configuration parameter");
}

static void add_lines(const char *path, bool only_errors, struct text *cause)
{
    char line[LIMIT_LOG_LINE];
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return;
    while (!cause->overflow && fgets(line, sizeof(line), file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        const char *part = only_errors ? find_error(line) : line + strspn(line, " ");
        if (part != NULL && strstr(text_str(cause), part) == NULL)
            text_addf(cause, "%s%s", cause->len > 0 ? "; " : "", part);
    }
    (void)fclose(file);
}

void cause_from_log(const char *path, struct text *cause)
{
    add_lines(path, true, cause);
}

static void add_files(char *directory, const char *pattern, bool only_errors, struct text *cause)
{
    FTS *tree = fts_open((char *[]){ directory, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return;
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info == FTS_F && fnmatch(pattern, entry->fts_name, 0) == 0)
            add_lines(entry->fts_path, only_errors, cause);
    (void)fts_close(tree);
}

void cause_from_pg_upgrade(const char *new_data, struct text *cause)
{
    char directory[LIMIT_PATH];
    path_join(directory, new_data, "pg_upgrade_output.d");
    add_files(directory, "*.txt", false, cause);
    if (cause->len == 0)
        add_files(directory, "*.log", true, cause);
}
