#include "controller/core/channel_binding.h"

#include <string.h>

#include "base/text.h"

static bool rule_ends_with(const char *line, const char *method)
{
    size_t end = strcspn(line, "#"), len = strlen(method);
    while (end > 0 && line[end - 1] == ' ')
        end--;
    return end >= len && strncmp(line + end - len, method, len) == 0;
}

void hba_survey_add(struct hba_survey *survey, const char *line)
{
    line += strspn(line, " \t");
    if (line[0] == '\0' || line[0] == '#' || text_starts_with(line, "local") ||
        rule_ends_with(line, " reject"))
        return;
    survey->other_method |=
        !rule_ends_with(line, " scram-sha-256") || text_starts_with(line, "hostnossl");
    survey->tls_for_all |= text_equal(line, "hostssl all all all scram-sha-256");
    survey->marked |=
        text_equal(line, "host all all all scram-sha-256 # hostssl with require_client_tls");
}

bool hba_survey_allows_binding(const struct hba_survey *survey, bool required)
{
    return !survey->other_method && (survey->tls_for_all || (survey->marked && required));
}
