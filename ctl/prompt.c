/* Error messages and prompts in patronictl's format. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"
#include "ctl/ctl.h"

int ctl_fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fputs("Error: ", stderr);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
    return CTL_FAILED;
}

/* Reads the answer to a prompt. Returns false at the end of input. */
static bool read_line(char line[LIMIT_PATH])
{
    fflush(stdout);
    if (fgets(line, LIMIT_PATH, stdin) == NULL) {
        printf("\n");
        return false;
    }
    line[strcspn(line, "\r\n")] = '\0';
    return true;
}

char *ctl_ask(const char *question, const char *fallback)
{
    char line[LIMIT_PATH];
    printf("%s [%s]: ", question, fallback);
    /* At the end of input, a confirmation defaults to no. */
    return mem_strdup(read_line(line) && line[0] != '\0' ? line : fallback);
}

char *ctl_ask_required(const char *question)
{
    char line[LIMIT_PATH] = "";
    while (line[0] == '\0') {
        printf("%s: ", question);
        if (!read_line(line))
            return NULL;
    }
    return mem_strdup(line);
}

bool ctl_confirm(const struct ctl *ctl, const char *format, ...)
{
    if (ctl->args.force)
        return true;
    auto_text struct text question = text_new(LIMIT_LOG_LINE);
    va_list args;
    va_start(args, format);
    text_vaddf(&question, format, args);
    va_end(args);
    auto_free char *answer = ctl_ask(text_str(&question), "y/N");
    return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0;
}
