/* get: prints a reply of one member's REST API. It needs no etcd, and the images have no curl. */
#include <stdio.h>

#include "base/clean.h"
#include "ctl/ctl.h"
#include "settings/config.h"

enum { GET_MS = 10000, UNAVAILABLE = 503 };

static int print_reply(const struct ctl_answer *answer, const char *key)
{
    auto_json json_t *reply = json_loads(answer->body, 0, NULL);
    const json_t *part = key != NULL ? json_at_path(reply, key) : reply;
    if (part == NULL && key != NULL)
        return ctl_fail("the reply has no key %s; omit it to see the whole reply", key);
    if (part == NULL) {
        fputs(answer->body, stdout);
        return CTL_OK;
    }
    (void)json_dumpf(part, stdout, JSON_INDENT(2) | JSON_ENCODE_ANY);
    putchar('\n');
    return CTL_OK;
}

int ctl_cmd_get(struct ctl *ctl)
{
    const struct ctl_args *args = &ctl->args;
    if (args->n_names < 1 || args->n_names > 2 || args->names[0][0] != '/') {
        ctl_fail("expected a path and at most one key, as in \"get /patroni pgvigil.reason\"");
        return CTL_USAGE;
    }
    auto_text struct text url = text_new(LIMIT_PATH);
    if (args->rest != NULL)
        text_add(&url, args->rest);
    else if (ctl->config != NULL && ctl->config->restapi.connect_address != NULL)
        text_addf(&url, "%s://%s", config_rest_scheme(ctl->config),
                  ctl->config->restapi.connect_address);
    else
        return ctl_fail("no member specified; use a member's configuration file, or -d URL");
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", text_str(&url), args->names[0], NULL, GET_MS);
    if (answer.code != ERR_OK)
        return ctl_fail("%s: %s", answer.url, answer.error);
    int status = answer.status == 200 || answer.status == UNAVAILABLE
                     ? print_reply(&answer, args->n_names == 2 ? args->names[1] : NULL)
                     : CTL_FAILED;
    return answer.status == 200 ? status : ctl_fail("%s: status %d", answer.url, answer.status);
}
