#include "sidecar/core/write_doubt.h"

void write_doubt_sent(struct write_doubt *doubt, int64_t compared)
{
    *doubt = (struct write_doubt){ .unanswered = true, .compared = compared };
}

void write_doubt_applied(struct write_doubt *doubt)
{
    doubt->unanswered = false;
}

bool write_doubt_remains(const struct write_doubt *doubt, int64_t revision)
{
    return doubt->unanswered && revision == doubt->compared;
}
