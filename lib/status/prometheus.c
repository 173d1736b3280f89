#include "status/prometheus.h"

void prometheus_add_header(struct text *to, const char *name, const char *type, const char *help)
{
    text_addf(to, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void prometheus_add_escaped(struct text *to, const char *value)
{
    for (const char *c = value; *c != '\0'; c++) {
        if (*c == '\n')
            text_add(to, "\\n");
        else if (*c == '"' || *c == '\\')
            text_addf(to, "\\%c", *c);
        else
            text_add_bytes(to, c, 1);
    }
}
