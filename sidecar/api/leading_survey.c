#include "sidecar/api/leading_survey.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "json/json.h"

enum { TIMEOUT_MS = 3000 };

struct query {
    struct leading_survey *survey;
    struct http_call *call; /* NULL: no request in progress */
};

struct leading_survey {
    leading_survey_fn *done;
    void *arg;
    struct source *finish;
    size_t n, n_outstanding;
    struct accept_answer answers[LIMIT_MEMBERS];
    struct query queries[LIMIT_MEMBERS];
};

static void finish(void *arg)
{
    const struct leading_survey *survey = arg;
    survey->done(survey->arg, survey->answers, survey->n);
}

/* On failure `answer` is unchanged, which means unreachable. */
static void parse_answer(const struct http_result *result, struct accept_answer *answer)
{
    auto_json json_t *body = NULL;
    if (result->code != ERR_OK || result->status != 200 ||
        json_parse(result->body, result->body_len, "answer", &body, NULL) != ERR_OK)
        return;
    const char *name = json_string_at(json_object_get(body, "patroni"), "name");
    const json_t *ours = json_object_get(body, "pgvigil");
    const char *by = json_string_at(ours, "leads_by");
    if (name != NULL)
        (void)text_copy(answer->name, sizeof(answer->name), name);
    if (by != NULL)
        answer->leading.by = leadership_basis_from_name(by);
    answer->leading.create_revision = json_int_at(ours, "leader_key");
}

static void on_answer(void *arg, const struct http_result *result)
{
    struct query *query = arg;
    struct leading_survey *survey = query->survey;
    struct accept_answer *answer = &survey->answers[query - survey->queries];
    parse_answer(result, answer);
    log_debug("survey: %s leads: %s", answer->name, leadership_basis_name(answer->leading.by));
    query->call = http_call_free(query->call); /* also frees the response body */
    if (--survey->n_outstanding == 0)
        source_trigger(survey->finish);
}

static bool array_has_name(const json_t *names, const char *name)
{
    size_t at;
    const json_t *each;
    json_array_foreach (names, at, each) {
        if (text_equal(json_string_value(each), name))
            return true;
    }
    return false;
}

struct leading_survey *leading_survey_start(const struct leading_survey_spec *spec)
{
    struct leading_survey *survey = mem_struct(struct leading_survey);
    survey->done = spec->done;
    survey->arg = spec->arg;
    survey->finish = loop_defer(spec->loop, finish, survey);
    survey->n = survey->n_outstanding = spec->members->n;
    for (size_t at = 0; at < survey->n; at++) {
        const struct known_member *member = &spec->members->member[at];
        const struct http_request request = { .url = member->api_url,
                                              .member = "", /* the list may have its etcd name */
                                              .new_connection = true,
                                              .timeout_ms = TIMEOUT_MS,
                                              .tls = spec->tls };
        struct query *query = &survey->queries[at];
        survey->answers[at].known_dead = array_has_name(spec->dead, member->name);
        copy_member_name(survey->answers[at].name, member->name);
        query->survey = survey;
        query->call = http_start(spec->http, &request, on_answer, query);
    }
    if (survey->n == 0)
        source_trigger(survey->finish);
    return survey;
}

struct leading_survey *leading_survey_free(struct leading_survey *survey)
{
    if (survey == NULL)
        return NULL;
    for (size_t at = 0; at < survey->n; at++)
        http_call_free(survey->queries[at].call);
    source_free(survey->finish);
    free(survey);
    return NULL;
}

void leading_survey_add_failsafe(const char *value, struct known_members *members)
{
    auto_json json_t *failsafe = json_loads(value, 0, NULL);
    const char *name;
    json_t *url;
    json_object_foreach (failsafe, name, url)
        known_members_add(members, name, json_is_string(url) ? json_string_value(url) : "");
}
