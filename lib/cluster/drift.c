#include "cluster/drift.h"

#include <stdio.h>

const char *drift_section_name(enum drift_kind kind)
{
    return kind == DRIFT_BACKUP ? "backup" : "pooler";
}

void drift_add(struct drift_sides *sides, const char *member, bool has)
{
    names_add(has ? &sides->with : &sides->without, member);
}

bool drift_exists(const struct drift_sides *sides)
{
    return sides->with.n > 0 && sides->without.n > 0;
}

const char *drift_describe(enum drift_kind kind, const struct drift_sides *sides,
                           char buffer[DRIFT_TEXT_MAX])
{
    static const struct {
        const char *subject, *consequence;
    } words[DRIFT_KINDS] = {
        [DRIFT_BACKUP] = { "backups are enabled", "where a primary would archive nothing" },
        [DRIFT_POOLER] = { "pooler.password is set", "where a primary would pause no pooler" },
        [DRIFT_PASSWORD] = { "one REST password is accepted", "where another one is in force" },
    };
    char with[LIMIT_NAME + 32], without[sizeof(with)];
    (void)snprintf(buffer, DRIFT_TEXT_MAX, "%s on %s but not on %s, %s", words[kind].subject,
                   names_join(&sides->with, with, sizeof(with)),
                   names_join(&sides->without, without, sizeof(without)), words[kind].consequence);
    return buffer;
}
