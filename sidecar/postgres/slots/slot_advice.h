#pragma once
/* The message of the alarm slot-undeclared. */
#include "base/text.h"
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* Returns the number of undeclared failover slots. If there are any, appends a message with the
 * command that declares the first. */
size_t slot_advise_declaration(const struct slot_input *input, bool kubernetes,
                               struct text *message);
