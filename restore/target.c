#include "restore/target.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "cluster/failover.h"

static enum err_code parse_time(const char *text, struct target *target, struct err *err)
{
    enum iso_verdict verdict = iso_parse(text, &target->time);
    if (verdict == ISO_NO_ZONE)
        return err_set(err, ERR_INVALID,
                       "the target time \"%s\" has no time zone; add one, such as Z or +02:00",
                       text);
    if (verdict != ISO_OK || iso_normalize(text, target->text) != ISO_OK)
        return err_set(err, ERR_INVALID,
                       "invalid target time \"%.64s\"; write it as 2026-01-31 14:30:00+00", text);
    target->kind = TARGET_TIME;
    return ERR_OK;
}

static enum err_code parse_time_lsn_or_name(const struct target_args *args, struct target *target,
                                            struct err *err)
{
    if (args->time != NULL)
        return parse_time(args->time, target, err);
    if (args->lsn != NULL) {
        if (!lsn_parse(args->lsn, &target->lsn))
            return err_set(err, ERR_INVALID,
                           "invalid target LSN \"%.64s\"; write it as 16/B374D848", args->lsn);
        target->kind = TARGET_LSN;
        (void)lsn_format(target->lsn, target->text);
    }
    if (args->name != NULL) {
        if (!text_copy(target->text, sizeof(target->text), args->name))
            return err_set(err, ERR_INVALID, "the name of a restore point has at most 63 bytes");
        target->kind = TARGET_NAME;
    }
    return ERR_OK;
}

static bool is_boolean_or_null(const char *text)
{
    return text == NULL || text_equal(text, "true") || text_equal(text, "false");
}

static enum err_code parse_timeline(const char *text, struct target *target, struct err *err)
{
    if (text == NULL)
        return ERR_OK;
    bool digits = strlen(text) < 10 && text[strspn(text, "0123456789")] == '\0';
    target->timeline = digits ? (uint32_t)strtoul(text, NULL, 10) : 0;
    if (target->timeline == 0)
        return err_set(err, ERR_INVALID, "invalid timeline \"%.64s\"; use a decimal number from 1",
                       text);
    return ERR_OK;
}

enum err_code target_parse(const struct target_args *args, struct target *ret_target,
                           struct err *err)
{
    struct target target = { .kind = TARGET_LATEST,
                             .exclusive = text_equal(args->exclusive, "true"),
                             .backup = args->backup };
    int given = text_equal(args->latest, "true") + (args->time != NULL) + (args->lsn != NULL) +
                (args->name != NULL);
    if (!is_boolean_or_null(args->latest) || !is_boolean_or_null(args->exclusive))
        return err_set(err, ERR_INVALID, "latest and exclusive must be true or false");
    if (given != 1)
        return err_set(err, ERR_INVALID, "set exactly one target: latest, time, lsn or name");
    if (target.exclusive && args->time == NULL && args->lsn == NULL)
        return err_set(err, ERR_INVALID, "exclusive applies only to a time or an LSN; remove it");
    enum err_code code = parse_time_lsn_or_name(args, &target, err);
    if (code == ERR_OK)
        code = parse_timeline(args->timeline, &target, err);
    if (code == ERR_OK)
        *ret_target = target;
    return code;
}

const char *target_kind_name(const struct target *target)
{
    static const char *const nouns[] = {
        [TARGET_LATEST] = "",   [TARGET_CONSISTENT] = "", [TARGET_BACKUP] = "",
        [TARGET_TIME] = "time", [TARGET_LSN] = "LSN",     [TARGET_NAME] = "restore point"
    };
    return nouns[target->kind];
}
