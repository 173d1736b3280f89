#pragma once
/* Stores the result of a verification as an annotation of the repository's latest backup. */
#include "restore/options.h"

enum err_code result_store(const struct repository *repository, const char *result,
                           struct err *err);
