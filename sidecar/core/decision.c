#include "sidecar/core/decision.h"

#include <stdarg.h>
#include <stdio.h>

bool set_decision(struct decision *decision, enum action action, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    decision->action = action;
    (void)vsnprintf(decision->reason, sizeof(decision->reason), format, args);
    va_end(args);
    return true;
}
