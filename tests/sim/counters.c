#include "tests/sim/counters.h"

#include <stdio.h>

#include "tests/sim/sim.h"

/* Returns how many complaints it has printed. */
typedef int count_fn(const char *group, const char *name, uint64_t count);

static int each_count(const struct counters *counters, count_fn *fn)
{
#define SITUATION_TEXT(name, text) [SITUATION_##name] = (text),
    static const char *const situations[] = { SITUATIONS(SITUATION_TEXT) };
    int n = 0;
    for (int i = 0; fault_name(i) != NULL; i++)
        n += fn("fault", fault_name(i), counters->fault[i]);
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        n += fn("rule", decide_rule_name(i), counters->rule[i]);
    for (enum step_kind i = 0; i < STEP_MAX; i++)
        n += fn("step", step_name(i), counters->step[i]);
    for (enum situation i = 0; i < SITUATION_MAX; i++)
        n += fn("situation", situations[i], counters->situation[i]);
    for (enum irreversible i = 0; i < IRREVERSIBLE_MAX; i++)
        n += fn("evidence", irreversible_name(i), counters->irreversible[i]);
    for (enum source_kind i = 0; i < SOURCE_MAX; i++)
        n += fn("impaired", source_name(i), counters->impaired[i]);
    return n;
}

static int print_count(const char *group, const char *name, uint64_t count)
{
    (void)printf("%12llu  %-9s  %s\n", (unsigned long long)count, group, name);
    return 0;
}

static int print_if_zero(const char *group, const char *name, uint64_t count)
{
    if (count == 0)
        (void)printf("FAIL in no seed: %s: %s\n", group, name);
    return count == 0;
}

void counters_print(const struct counters *counters)
{
    (void)each_count(counters, print_count);
}

int counters_print_missing(const struct counters *counters)
{
    return each_count(counters, print_if_zero) + flags_print_missing(&counters->flags);
}
