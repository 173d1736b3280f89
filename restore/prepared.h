#pragma once
#include "restore/recovery.h"

/* Between pgBackRest's restore and the recovery, does what postgres/twophase.h describes. */
enum err_code prepared_remove_future_files(const struct recovery *recovery, struct err *err);
