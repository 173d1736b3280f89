/* rollout: shows the progress that the controller publishes in etcd. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/keys.h"
#include "ctl/ctl.h"
#include "etcd/kv.h"

enum { ASK_MS = 5000, POLL_MS = 250 };

struct rollout {
    struct ctl *ctl;
    enum err_code code;
    struct err err;
    json_t *value; /* NULL if the key does not exist */
};

static void on_key(void *arg, const struct etcd_range_result *result)
{
    struct rollout *rollout = arg;
    if (result->n_kvs > 0)
        rollout->value = json_parse_or_null(result->kvs[0].value, result->kvs[0].value_len);
}

static void read_rollout(struct rollout *rollout)
{
    struct ctl *ctl = rollout->ctl;
    auto_text struct text key = text_newf(LIMIT_PATH, "%s" KEY_ROLLOUT, ctl->prefix);
    json_decref(rollout->value);
    rollout->value = NULL;
    const struct etcd_range range = { .key = text_str(&key) };
    const struct etcd_options options = { .timeout_ms = ASK_MS, .endpoint = ETCD_ANY };
    rollout->code = ctl_etcd_range(ctl, range, options, on_key, rollout, &rollout->err);
}

/* Returns true if the rollout is complete. If a revision was given, it must match, because the key
 * in etcd may still describe the previous rollout. */
static bool is_rollout_done(const struct rollout *rollout)
{
    const struct ctl_args *args = &rollout->ctl->args;
    const char *revision = json_string_or_empty(rollout->value, "revision");
    return json_true_at(rollout->value, "done") &&
           (args->n_names == 0 || strcmp(args->names[0], revision) == 0);
}

/* Prints the rollout's status if it has changed since the last poll. */
static void print_progress(const struct rollout *rollout, char *last_line, size_t size)
{
    auto_text struct text line = text_new(size - 1);
    if (rollout->code != ERR_OK)
        text_addf(&line, "could not read from etcd: %s", rollout->err.text);
    else if (rollout->value == NULL)
        text_add(&line, "the controller has not reported a rollout yet");
    else
        text_addf(&line, "revision %s: %s", json_string_or_empty(rollout->value, "revision"),
                  json_string_or_empty(rollout->value, "text"));
    if (strcmp(last_line, text_str(&line)) != 0)
        puts(text_str(&line));
    (void)fflush(stdout);
    (void)text_copy(last_line, size, text_str(&line));
}

/* The key can be older than a resume. With a revision, this is Helm's hook, whose upgrade may itself
 * end the pause. */
static bool waits_for_resume(const struct rollout *rollout)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    return rollout->ctl->args.n_names == 0 &&
           strstr(json_string_or_empty(rollout->value, "text"), "paused") != NULL &&
           ctl_cluster_load(rollout->ctl, &cluster, NULL) == ERR_OK && cluster.pause;
}

static int follow_rollout(struct rollout *rollout)
{
    const struct ctl_args *args = &rollout->ctl->args;
    if (args->n_names > 1) {
        ctl_fail("unexpected argument %s: rollout takes one revision", args->names[1]);
        return CTL_USAGE;
    }
    int64_t timeout_ms = args->timeout != NULL ? strtoll(args->timeout, NULL, 10) * 1000 : 0;
    struct mono end = timeout_ms > 0 ? mono_add(clock_mono(), timeout_ms) : MONO_NEVER;
    char last_line[LIMIT_LOG_LINE] = "";
    for (;;) {
        read_rollout(rollout);
        print_progress(rollout, last_line, sizeof(last_line));
        if (is_rollout_done(rollout))
            return CTL_OK;
        if (!args->wait)
            return CTL_FAILED;
        if (waits_for_resume(rollout))
            return ctl_fail("the rollout goes on only after \"pgvigilctl resume\"");
        if (!mono_before(clock_mono(), end))
            return ctl_fail("the rollout did not complete within %s s", args->timeout);
        loop_run_for(rollout->ctl->loop, POLL_MS);
    }
}

int ctl_cmd_rollout(struct ctl *ctl)
{
    if (ctl->etcd == NULL)
        return ctl_fail(
            "rollout requires access to etcd; specify --endpoints or a configuration file");
    struct rollout rollout = { .ctl = ctl };
    int status = follow_rollout(&rollout);
    json_decref(rollout.value);
    return status;
}
