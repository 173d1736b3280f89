#pragma once
/* The etcd transactions of a major upgrade. Each compares and writes its record (U2). */
#include "base/err.h"
#include "sidecar/core/plan/plan.h"
#include "sidecar/core/plan/txn.h"

/* Adds the step's comparisons and writes. Errors: ERR_REFUSED. */
enum err_code upgrade_build_txn(const struct view *view, enum step_kind kind, struct txn *txn,
                                struct err *err);
