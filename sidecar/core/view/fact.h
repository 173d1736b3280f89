#pragma once
/* A fact that an irreversible action relies on (I2). Its zero value is "not observed", so a check
 * that has not run, has failed or is out of date cannot be mistaken for a negative result. Compare
 * with the value that the action needs (== FACT_FALSE), never with its opposite (!= FACT_TRUE). */

enum fact { FACT_UNKNOWN, FACT_FALSE, FACT_TRUE };

static inline enum fact fact_of(bool observed)
{
    return observed ? FACT_TRUE : FACT_FALSE;
}
