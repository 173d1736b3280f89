#include "controller/core/problem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void problem_write(char text[PROBLEM_TEXT], const char *format, ...)
{
    static const char more[] = "...";
    size_t at = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    if (vsnprintf(text + at, PROBLEM_TEXT - at, format, arguments) >= (int)(PROBLEM_TEXT - at))
        memcpy(text + PROBLEM_TEXT - sizeof(more), more, sizeof(more));
    va_end(arguments);
}
