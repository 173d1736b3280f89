#include "controller/core/tls_gate.h"

#include <stddef.h>
#include <string.h>

enum tls_mode tls_mode_from_name(const char *name)
{
    static const struct {
        const char *name;
        enum tls_mode mode;
    } modes[] = {
        { "off", TLS_MODE_OFF },    { "inherited", TLS_MODE_INHERITED },
        { "auto", TLS_MODE_AUTO },  { "require", TLS_MODE_REQUIRE },
        { "make", TLS_MODE_HTTPS }, { "given", TLS_MODE_HTTPS },
    };
    for (size_t i = 0; name != NULL && i < sizeof(modes) / sizeof(modes[0]); i++)
        if (strcmp(modes[i].name, name) == 0)
            return modes[i].mode;
    return TLS_MODE_UNKNOWN;
}

void tls_survey_add(struct tls_survey *survey, const struct tls_report *report)
{
    survey->any_verified |= report->stage >= TLS_STAGE_VERIFIED;
    survey->any_on |= report->stage == TLS_STAGE_ON;
    survey->any_not_on |= report->stage != TLS_STAGE_ON;
    survey->any_https |= report->https;
    survey->any_not_https |= !report->https;
}

/* Returns true if any member uses TLS. Older members show that only by an https api_url. */
static bool any_member_uses_tls(const struct tls_survey *survey)
{
    return survey->any_verified || survey->any_https;
}

static const char *tls_refusal_reason(enum tls_mode mode, const struct tls_survey *survey,
                                      const char *problem)
{
    if ((mode == TLS_MODE_OFF || mode == TLS_MODE_INHERITED) && any_member_uses_tls(survey))
        return "tls.mode is off, but TLS cannot be turned off in a running cluster; run helm rollback or restore the previous value";
    if ((mode == TLS_MODE_AUTO || mode == TLS_MODE_REQUIRE) && survey->any_https)
        return "port 8008 cannot go back from HTTPS to HTTP; run helm rollback or set tls.mode to make or given";
    /* A certificate problem only blocks turning TLS on. After that, new pods may be the remedy. */
    bool turns_on = (mode == TLS_MODE_REQUIRE && !any_member_uses_tls(survey)) ||
                    (mode == TLS_MODE_HTTPS && !survey->any_https);
    return turns_on && problem[0] != '\0' ? problem : NULL;
}

struct tls_gate tls_gate_decide(enum tls_mode mode, const struct tls_survey *survey,
                                const char *problem)
{
    struct tls_gate gate = { .refusal = tls_refusal_reason(mode, survey, problem) };
    bool https = mode == TLS_MODE_HTTPS;
    if (((https || mode == TLS_MODE_REQUIRE) && survey->any_not_on) ||
        (https && survey->any_not_https))
        gate.pending = "TLS is being turned on; pgvigilctl list shows what the members wait for";
    gate.holds_settings = gate.refusal != NULL || (https && !any_member_uses_tls(survey));
    return gate;
}
