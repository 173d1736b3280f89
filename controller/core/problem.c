#include "controller/core/problem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void problem_write(char text[PROBLEM_TEXT], const char *format, ...)
{
    static const char more[] = "...";
    va_list arguments;
    va_start(arguments, format);
    if (vsnprintf(text, PROBLEM_TEXT, format, arguments) >= PROBLEM_TEXT)
        memcpy(text + PROBLEM_TEXT - sizeof(more), more, sizeof(more));
    va_end(arguments);
}
