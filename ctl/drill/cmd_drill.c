/* The course of a drill: prepare, write, look up, clean up. Progress goes to standard error. */
#include <signal.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "ctl/drill/drill.h"
#include "ctl/drill/uri.h"
#include "settings/password.h"

enum {
    DEFAULT_DURATION_S = 60,
    WARM_UP_MS = 2000,    /* of writes before the switchover */
    OVERTIME_MS = 35000,  /* for writes to resume; longer than a pooler holds them by default */
    LAST_REPLY_MS = 2000, /* the same after an interruption */
    LOOK_UP_MS = 10000,   /* during which a failed lookup is repeated */
    RETRY_MS = 500,
    NOTABLE_GAP_MS = 1000,
};

struct writer {
    struct drill *drill;
    struct source *timer;
    struct mono sent_at;
    bool ending, ended; /* the next acknowledged row is the last */
};

static void on_written(void *arg)
{
    struct writer *writer = arg;
    struct drill *drill = writer->drill;
    const struct drill_client *client = &drill->client;
    struct ledger *ledger = &drill->ledger;
    struct mono now = clock_mono();
    int64_t gap_ms = mono_diff(now, ledger->acknowledged_at);
    if (client->commit == COMMIT_ACKNOWLEDGED) {
        if (ledger->gap_open || gap_ms >= NOTABLE_GAP_MS)
            fprintf(stderr, "Writes resumed after %.2f s.\n", (double)gap_ms / 1000);
        const char *server = drill_client_value(client, 0);
        drill->server_changes += drill->server[0] != '\0' && !text_equal(drill->server, server);
        (void)text_copy(drill->server, sizeof(drill->server), server);
    } else {
        if (!ledger->gap_open)
            fprintf(stderr, "Writes stopped: %s\n", client->error.text);
        else if (!text_equal(drill->write_error.text, client->error.text))
            fprintf(stderr, "After %.2f s: %s\n", (double)gap_ms / 1000, client->error.text);
        drill->write_error = client->error;
    }
    ledger_record(ledger, client->commit, now);
    writer->ended = (writer->ending && !ledger->gap_open) || ledger->rows == LEDGER_ROWS ||
                    drill_table_is_gone(client);
    if (!writer->ended)
        source_arm_at(writer->timer, mono_add(writer->sent_at, DRILL_INTERVAL_MS));
}

static void write_row(void *arg)
{
    struct writer *writer = arg;
    writer->sent_at = clock_mono();
    drill_table_insert(writer->drill, on_written, writer);
}

static void write_until(struct writer *writer, struct mono end)
{
    while (!writer->ended && mono_before(clock_mono(), end)) {
        if (writer->drill->interrupted)
            end = mono_min(end, mono_add(clock_mono(), writer->ending ? LAST_REPLY_MS : 0));
        loop_run_for(writer->drill->ctl->loop, DRILL_INTERVAL_MS);
    }
}

static enum err_code switch_over(struct writer *writer, struct err *err)
{
    struct drill *drill = writer->drill;
    write_until(writer, mono_add(clock_mono(), WARM_UP_MS));
    if (drill->interrupted || drill->ledger.gap_open || drill->ledger.rows == 0)
        return err_set(err, ERR_CANCELLED, "it was not requested, because %s",
                       drill->interrupted ? "the drill was interrupted"
                                          : "writes had already stopped");
    fprintf(stderr, "Switching over from %s.\n", drill->first_primary);
    return drill_switch_over(drill, err);
}

static void write_rows(struct drill *drill)
{
    const struct ctl_args *args = &drill->ctl->args;
    long duration_s =
        args->duration != NULL ? strtol(args->duration, NULL, 10) : DEFAULT_DURATION_S;
    struct writer writer = { .drill = drill };
    struct mono began = drill->ledger.acknowledged_at = clock_mono();
    fprintf(stderr, "Writing for %ld s; Ctrl-C ends that early.%s\n", duration_s,
            args->switchover ? "" : " Cause the fault now.");
    writer.timer = loop_timer(drill->ctl->loop, write_row, &writer);
    source_arm_in(writer.timer, 0);
    drill->terms.switchover_failed =
        args->switchover && switch_over(&writer, &drill->switchover_error) != ERR_OK;
    write_until(&writer, mono_add(began, duration_s * 1000));
    writer.ending = true;
    write_until(&writer, mono_add(clock_mono(), OVERTIME_MS));
    drill_client_abandon(&drill->client);
    source_free(writer.timer);
}

/* A former primary would show rows that the cluster has lost. */
static bool look_up_once(struct drill *drill, bool is_last)
{
    drill_client_close(&drill->client);
    drill->last_primary[0] = '\0';
    enum err_code code = drill_identify_primary(drill, drill->last_primary, &drill->check_error);
    bool never_answered =
        is_last && drill->first_primary[0] == '\0' && code != ERR_CONFLICT && !drill->has_no_leader;
    if (code != ERR_OK && !drill->is_other_cluster && !never_answered)
        return false;
    return drill_table_look_up(drill, &drill->check_error) == ERR_OK;
}

static void check_rows(struct drill *drill)
{
    struct mono deadline = mono_add(clock_mono(), LOOK_UP_MS);
    struct err err;
    for (bool is_last = false; !look_up_once(drill, is_last);) {
        if (is_last)
            return;
        loop_run_for(drill->ctl->loop, RETRY_MS);
        is_last = !mono_before(clock_mono(), deadline);
    }
    drill->terms.checked = true;
    if (ledger_missing(&drill->ledger) > 0)
        return;
    drill->dropped = drill_table_drop(drill, &err) == ERR_OK;
    if (!drill->dropped)
        fprintf(stderr, "Warning: could not drop the table: %s\n", err.text);
}

static enum err_code prepare(struct drill *drill, struct err *err)
{
    if (drill_table_plan(drill, err) != ERR_OK)
        return err->code;
    enum err_code code = drill_identify_primary(drill, drill->first_primary, err);
    drill->is_other_cluster = code == ERR_CONFLICT;
    if (!drill->ctl->args.switchover) {
        if (code != ERR_OK)
            fprintf(stderr, "Warning: the server is not confirmed as the leader: %s\n", err->text);
        return ERR_OK;
    }
    if (code != ERR_OK || drill_check_switchover(drill, err) != ERR_OK)
        return err_wrap(err, "--switchover is refused");
    if (!ctl_confirm(
            drill->ctl,
            "A switchover empties unlogged tables, and closes every direct connection to %s.\n"
            "Switch over during the drill?",
            drill->first_primary))
        return err_set(err, ERR_CANCELLED, "nothing was done; --force skips the confirmation");
    drill_client_close(&drill->client); /* the prompt may have outlasted the session */
    return ERR_OK;
}

static void on_signal(void *arg, int signum)
{
    struct drill *drill = arg;
    drill->interrupted = true;
    if (signum == SIGINT)
        (void)signal(SIGINT, SIG_DFL); /* a second Ctrl-C does not wait */
}

static int run_drill(struct drill *drill)
{
    struct loop *loop = drill->ctl->loop;
    struct err err;
    if (prepare(drill, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    /* A lost terminal must not leave the table behind. */
    (void)signal(SIGPIPE, SIG_IGN);
    struct source *signals[] = { loop_signal(loop, SIGINT, on_signal, drill),
                                 loop_signal(loop, SIGTERM, on_signal, drill),
                                 loop_signal(loop, SIGHUP, on_signal, drill) };
    fprintf(stderr, "Table: %s\nSettings: %s\n", text_str(&drill->table),
            text_str(&drill->settings));
    enum err_code code = drill_table_create(drill, &err);
    if (code == ERR_OK) {
        write_rows(drill);
        check_rows(drill);
    }
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        source_free(signals[i]);
    return code == ERR_OK ? drill_report(drill) : ctl_fail("%s", err.text);
}

int ctl_cmd_drill(struct ctl *ctl)
{
    char *uri = NULL;
    struct err err;
    if (drill_uri_read(ctl->args.uri_file, &uri, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    struct drill drill = {
        .ctl = ctl,
        .client = { ctl->loop, uri },
        .terms.max_gap_ms =
            ctl->args.max_gap != NULL ? (int64_t)(strtod(ctl->args.max_gap, NULL) * 1000) : 0,
        .table = text_new(LIMIT_FILE),
        .route = text_new(LIMIT_FILE),
        .settings = text_new(LIMIT_FILE),
    };
    int status = run_drill(&drill);
    drill_client_done(&drill.client);
    text_done(&drill.table);
    text_done(&drill.route);
    text_done(&drill.settings);
    password_free(uri);
    return status;
}
