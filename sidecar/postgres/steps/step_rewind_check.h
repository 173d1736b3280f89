#pragma once
/* The parts of STEP_REWIND that collect the evidence for W4. */
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/storage/rewound_wal.h"

/* Before pg_rewind: reads what it will discard, from step.lsn on. */
void pg_survey_before_rewind(struct pg_op *op, op_fn *then);
/* After it: fails the operation if the result must not be started. */
void pg_check_rewind(struct pg_op *op, const struct rewound_wal *wal, op_fn *then);
