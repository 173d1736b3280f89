#pragma once
/* Lists the timelines of a repository's WAL archive. */
#include "restore/lineage.h"
#include "restore/options.h"

/* The caller frees `branches`, whatever the outcome. */
enum err_code survey_archive(const struct repository *repository, const struct catalog *catalog,
                             struct lineage *lineage, struct err *err);
