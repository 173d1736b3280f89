#pragma once
#include "sidecar/postgres/steps/op.h"

/* Before the first start of a clone or a rewound directory, does what postgres/twophase.h describes.
 * Calls then(), unless the operation fails. */
void pg_remove_future_twophase_files(struct pg_op *op, op_fn *then);
