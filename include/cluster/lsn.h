#pragma once
/* WAL positions (PostgreSQL's pg_lsn). */
#include <stdint.h>

typedef uint64_t lsn_t;

constexpr lsn_t LSN_NONE = 0;

enum { LSN_TEXT_MAX = 20 };

/* Parses a position such as "16/B374D848". Returns false if the text is malformed. */
bool lsn_parse(const char *text, lsn_t *ret_lsn);
/* Formats the position into `buffer` and returns `buffer`. */
const char *lsn_format(lsn_t lsn, char buffer[LSN_TEXT_MAX]);
