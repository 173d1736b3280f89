#include "ctl/compare/report.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"

enum { PROGRESS_INTERVAL_MS = 5000, LINE_MAX_BYTES = 16384 };

static const char *const verdict_names[N_VERDICTS] = {
    [VERDICT_EQUAL] = "equal",
    [VERDICT_DIFFERENT] = "different",
    [VERDICT_NOT_CHECKED] = "not checked",
    [VERDICT_NO_COPY] = "not checked",
};

static const char *const advice[N_VERDICTS] = {
    [VERDICT_DIFFERENT] =
        "Either member can be the wrong one, so dump these tables from both before you change "
        "anything. If the standby is wrong, run \"pgvigilctl reinit\" for it. If the leader is wrong, "
        "switch over first. Then take a full backup. See docs/operate/compare.md.",
    [VERDICT_NOT_CHECKED] =
        "Remove the causes, and repeat those parts with --member, --database or --table.",
};

/* Names and the server's messages can contain any bytes. */
static json_t *string_or_null(const char *string)
{
    if (string == NULL || string[0] == '\0')
        return json_null();
    json_t *valid = json_string(string);
    if (valid != NULL)
        return valid;
    auto_free char *printable = mem_strdup(string);
    text_make_printable(printable);
    return json_string(printable);
}

/* Frees the value. */
static void print_json(const char *before, json_t *value)
{
    auto_text struct text text = json_to_text(value, LINE_MAX_BYTES);
    json_decref(value);
    printf("%s%s", before, text_str(&text));
}

static struct text describe(struct place place)
{
    struct text line = text_newf(LINE_MAX_BYTES, "%s", place.member);
    if (place.database != NULL)
        text_addf(&line, ", database %s", place.database);
    if (place.table != NULL)
        text_addf(&line, ", table %s", place.table);
    return line;
}

static int64_t count_outcomes(const struct report *report)
{
    int64_t count = 0;
    for (int i = 0; i < N_VERDICTS; i++)
        count += report->totals[i];
    return count;
}

void report_begin(struct report *report)
{
    report->progress_at = clock_mono();
    if (!report->json)
        return;
    print_json("{\"leader\":", string_or_null(report->leader));
    fputs(",\"tables\":[", stdout);
}

static void print_line(const struct report *report, struct place place,
                       const struct outcome *outcome)
{
    const int64_t *only_on = outcome->counts.only_on;
    bool rows_differ = only_on[SIDE_LEADER] + only_on[SIDE_STANDBY] > 0;
    auto_text struct text line = describe(place);
    if (rows_differ)
        text_addf(&line, ": %" PRId64 " rows only on %s, %" PRId64 " only on %s",
                  only_on[SIDE_LEADER], report->leader, only_on[SIDE_STANDBY], place.member);
    if (outcome->reason[0] != '\0')
        text_addf(&line, "%s: %s", rows_differ ? "; the rest was not checked" : "",
                  outcome->reason);
    text_make_printable(line.data);
    printf("%-12s %s\n", verdict_names[outcome->verdict], text_str(&line));
}

void report_outcome(struct report *report, struct place place, const struct outcome *outcome)
{
    const struct row_counts *counts = &outcome->counts;
    if (report->json)
        print_json(count_outcomes(report) > 0 ? ",\n" : "\n",
                   json_pack("{so so so ss sI sI sI so}", "member", string_or_null(place.member),
                             "database", string_or_null(place.database), "table",
                             string_or_null(place.table), "result", verdict_names[outcome->verdict],
                             "rows", (json_int_t)counts->rows, "only_on_leader",
                             (json_int_t)counts->only_on[SIDE_LEADER], "only_on_member",
                             (json_int_t)counts->only_on[SIDE_STANDBY], "reason",
                             string_or_null(outcome->reason)));
    else if (outcome->verdict != VERDICT_EQUAL)
        print_line(report, place, outcome);
    report->totals[outcome->verdict]++;
    fflush(stdout);
}

void report_progress(struct report *report, struct place place, int64_t bytes, int percent)
{
    report->bytes += bytes;
    if (report->quiet || mono_diff(clock_mono(), report->progress_at) < PROGRESS_INTERVAL_MS)
        return;
    report->progress_at = clock_mono();
    auto_text struct text where = describe(place);
    text_make_printable(where.data);
    fprintf(stderr, "%" PRId64 " tables and %" PRId64 " MB compared; at %d%% of %s\n",
            count_outcomes(report), report->bytes >> 20, percent, text_str(&where));
}

int report_end(const struct report *report, const char *error)
{
    const int64_t *totals = report->totals;
    int64_t unchecked = totals[VERDICT_NOT_CHECKED] + totals[VERDICT_NO_COPY];
    bool complete =
        error[0] == '\0' && totals[VERDICT_NOT_CHECKED] == 0 && totals[VERDICT_EQUAL] > 0;
    enum verdict verdict = complete ? VERDICT_EQUAL : VERDICT_NOT_CHECKED;
    if (totals[VERDICT_DIFFERENT] > 0)
        verdict = VERDICT_DIFFERENT;
    const char *next = totals[verdict] > 0 ? advice[verdict] : NULL;
    if (report->json) {
        print_json("\n],\"summary\":",
                   json_pack("{ss sI sI sI so so}", "result", verdict_names[verdict], "equal",
                             (json_int_t)totals[VERDICT_EQUAL], "different",
                             (json_int_t)totals[VERDICT_DIFFERENT], "not_checked",
                             (json_int_t)unchecked, "error", string_or_null(error), "advice",
                             string_or_null(next)));
        puts("}");
    } else {
        printf("Compared with %s: %" PRId64 " equal, %" PRId64 " different, %" PRId64
               " not checked.\n",
               report->leader, totals[VERDICT_EQUAL], totals[VERDICT_DIFFERENT], unchecked);
        if (next != NULL)
            puts(next);
    }
    int status = complete ? CTL_OK : COMPARE_INCOMPLETE;
    if (fflush(stdout) != 0 || ferror(stdout))
        status = ctl_fail("could not write the result");
    if (error[0] != '\0')
        status = ctl_fail("%s", error);
    return verdict == VERDICT_DIFFERENT ? COMPARE_DIFFERENT : status;
}
