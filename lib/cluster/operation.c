#include "cluster/operation.h"

#include <string.h>

#define OPERATION_NAME(name, text) [OPERATION_##name] = (text),
static const char *const kind_names[] = { OPERATION_KINDS(OPERATION_NAME) };
static const char *const outcome_names[] = { OPERATION_OUTCOMES(OPERATION_NAME) };

const char *operation_kind_name(enum operation_kind kind)
{
    return kind_names[kind];
}

const char *operation_outcome_name(enum operation_outcome outcome)
{
    return outcome_names[outcome];
}

bool operation_is_local(const struct operation *operation)
{
    return operation->kind == OPERATION_RESTART || operation->kind == OPERATION_REINIT ||
           operation->kind == OPERATION_ACCEPT_LOSS;
}

bool operation_id_is_valid(const char *id)
{
    size_t len = strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return len > 0 && len < OPERATION_ID_MAX && id[len] == '\0' && id[0] != '.';
}
