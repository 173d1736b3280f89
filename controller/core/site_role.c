#include "controller/core/site_role.h"

enum site_verdict site_role_judge(const struct site_facts *facts)
{
    bool promoted_by_hand = facts->record == SITE_RECORD_STANDBY && !facts->is_standby;
    bool omitted = facts->wish == SITE_WISH_NONE && facts->was_wished_standby;
    if (promoted_by_hand && facts->wish == SITE_WISH_STANDBY)
        return SITE_PROMOTED_OUTSIDE_VALUES;
    if (omitted && facts->is_standby)
        return SITE_PROMOTION_NOT_REQUESTED;
    return promoted_by_hand || omitted ? SITE_STAYS_PRIMARY : SITE_FOLLOWS_VALUES;
}

enum site_record site_role_record_before_patch(const struct site_facts *facts, bool leaves_standby)
{
    bool promotes = facts->wish != SITE_WISH_STANDBY && !leaves_standby;
    bool withdrawn = facts->is_standby && leaves_standby;
    if (facts->record == SITE_RECORD_STANDBY && promotes)
        return SITE_RECORD_PROMOTING;
    if (facts->record == SITE_RECORD_PROMOTING && withdrawn)
        return SITE_RECORD_STANDBY;
    return facts->record;
}
