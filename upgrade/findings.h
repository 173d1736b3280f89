#pragma once
/* What a rehearsal has found. A finding is a kind and a text with its remedy. The kinds are
 * "obstacle", "afterwards" (a task for the administrator), and the words of --accept. */
#include <jansson.h>

#include "base/text.h"
#include "upgrade/options.h"

struct findings {
    const struct upgrade_options *options;
    json_t *obstacles, *accepted, *afterwards; /* arrays of strings */
};

struct findings findings_new(const struct upgrade_options *options);
void findings_done(struct findings *findings);

void findings_note(struct findings *findings, const char *kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Runs SQL as tool_query() does. Each row is a finding: a kind and a text. */
enum err_code findings_query(struct findings *findings, const char *bin, const char *sql,
                             struct err *err);
/* The obstacles come last, where the end of a log shows them. */
void findings_print(const struct findings *findings);
