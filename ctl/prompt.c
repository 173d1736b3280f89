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

char *ctl_ask(const char *question, const char *fallback)
{
    char line[LIMIT_PATH];
    printf("%s [%s]: ", question, fallback);
    fflush(stdout);
    if (fgets(line, sizeof(line), stdin) == NULL) {
        printf("\n");
        return mem_strdup(fallback); /* end of input; a confirmation then defaults to no */
    }
    line[strcspn(line, "\r\n")] = '\0';
    return mem_strdup(line[0] != '\0' ? line : fallback);
}

char *ctl_ask_required(const char *question)
{
    char line[LIMIT_PATH] = "";
    while (line[0] == '\0') {
        printf("%s: ", question);
        fflush(stdout);
        if (fgets(line, sizeof(line), stdin) == NULL) {
            printf("\n");
            return NULL;
        }
        line[strcspn(line, "\r\n")] = '\0';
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
