#pragma once
/* Reads the system clocks. Decision logic receives the time as an argument instead. The clock is
 * read directly where the exact time matters, such as when a lease renewal is sent (L1). */
#include <stddef.h>

#include "base/instant.h"

struct mono clock_mono(void);
struct wall clock_wall(void);

/* Formats a time as Patroni's JSON does ("2026-01-31T23:59:59.123456+00:00") and returns
 * `buffer`. */
enum { CLOCK_ISO_MAX = 40 };
const char *clock_iso(struct wall at, char buffer[CLOCK_ISO_MAX]);
