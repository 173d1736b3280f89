#pragma once
/* Reads UTF-8 that need not be valid, such as a truncated message. */
#include <stdint.h>

/* Returns the next code point and advances `*text`. A byte that begins no complete sequence is
 * returned as it is. Slot names depend on that (cluster/member.h). */
uint32_t utf8_next(const char **text);
