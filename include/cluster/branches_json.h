#pragma once
/* The value of pgvigil/branches (docs/internals/formats.md). */
#include "base/text.h"
#include "cluster/branches.h"

/* Entries that cannot be read are left out, so their alarm returns. */
struct branch_marks branch_marks_from_json(const char *json);
void branch_marks_write(struct text *to, const struct branch_marks *all);
