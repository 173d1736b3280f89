#pragma once
/* Asks members over REST whether they lead. core/operations/accept.h and core/lease/failsafe.h judge
 * the answers. */
#include <jansson.h>

#include "http/http.h"
#include "loop/loop.h"
#include "sidecar/core/operations/accept.h"

struct leading_survey;

/* There is one answer for each member. It has the responder's own name, if that differs. */
typedef void leading_survey_fn(void *arg, const struct accept_answer *answers, size_t n);

struct leading_survey_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls; /* may be NULL */
    const struct known_members *members;
    const json_t *dead;      /* an array of the names that were declared dead; may be NULL */
    leading_survey_fn *done; /* runs once, from the loop, and may free the survey */
    void *arg;
};

struct leading_survey *leading_survey_start(const struct leading_survey_spec *spec);
struct leading_survey *leading_survey_free(struct leading_survey *survey);

/* Adds the members that /failsafe lists. `value` is that key's, or NULL. */
void leading_survey_add_failsafe(const char *value, struct known_members *members);
