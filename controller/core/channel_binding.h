#pragma once
/* Decides whether clients can insist on SCRAM with channel binding, which keeps their password from a
 * stranger without a CA file. No I/O. */
#include <stddef.h>

struct hba_survey {
    bool other_method; /* some TCP client can be admitted without SCRAM, or only without TLS */
    bool tls_for_all;  /* the chart's line for all clients requires TLS */
    bool marked;       /* it does so with require_client_tls */
};

/* Call for each line of the dynamic setting pg_hba. */
void hba_survey_add(struct hba_survey *survey, const char *line);
/* `required`: require_client_tls is on, and the members offer TLS. */
bool hba_survey_allows_binding(const struct hba_survey *survey, bool required);
