#include "program/progress.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/text.h"

enum { PROGRESS_MS = 5000 };

void progress_print(const char *format, ...)
{
    char line[LIMIT_LOG_LINE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    text_make_printable(line);
    (void)puts(line);
    (void)fflush(stdout);
}

bool progress_is_due(struct mono *last)
{
    struct mono now = clock_mono();
    if (mono_diff(now, *last) < PROGRESS_MS)
        return false;
    *last = now;
    return true;
}
