#include "cluster/tags.h"

#include <string.h>

#include "base/text.h"

struct tags tags_default(void)
{
    return (struct tags){ .failover_priority = 1, .sync_priority = 1 };
}

static struct tag *find_or_add_tag(struct tags *tags, const char *name)
{
    for (size_t i = 0; i < tags->n; i++)
        if (strcmp(tags->all[i].name, name) == 0)
            return &tags->all[i];
    struct tag *tag = &tags->all[tags->n++];
    text_copy(tag->name, sizeof(tag->name), name);
    return tag;
}

void tags_forbid_failover(struct tags *tags)
{
    struct tag *tag = find_or_add_tag(tags, "nofailover");
    text_copy(tag->value, sizeof(tag->value), "true");
    tags->nofailover = true;
    tags->failover_priority = 0;
}

void tags_forbid_sync(struct tags *tags)
{
    struct tag *tag = find_or_add_tag(tags, "nosync");
    text_copy(tag->value, sizeof(tag->value), "true");
    tags->nosync = true;
    tags->sync_priority = 0;
}
