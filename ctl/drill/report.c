/* Prints the drill's result. */
#include <stdio.h>

#include "base/clean.h"
#include "base/mem.h"
#include "ctl/drill/drill.h"

static bool primaries_are_known(const struct drill *drill)
{
    return drill->first_primary[0] != '\0' && drill->last_primary[0] != '\0';
}

static void print_primary(const struct drill *drill)
{
    if (primaries_are_known(drill) && !text_equal(drill->first_primary, drill->last_primary))
        printf("The primary moved from %s to %s.\n", drill->first_primary, drill->last_primary);
    else if (primaries_are_known(drill) && drill->server_changes > 0)
        printf("The primary is %s again, after a restart or a change of roles.\n",
               drill->last_primary);
    else if (drill->server_changes > 0)
        puts("The primary changed or restarted.");
    else if (primaries_are_known(drill) || !drill->ledger.gap_open)
        puts("The primary did not change, so no failover was measured.");
}

static void print_text(const struct drill *drill)
{
    const struct ledger *ledger = &drill->ledger;
    printf("Through %s: %d commits acknowledged, ", text_str(&drill->route),
           ledger->counts[COMMIT_ACKNOWLEDGED]);
    if (drill->terms.checked)
        printf("%d missing, ", ledger_missing(ledger));
    printf("%d failed, %d uncertain\n", ledger->counts[COMMIT_FAILED],
           ledger->counts[COMMIT_UNCERTAIN]);
    printf("Longest write gap: %s%.2f s%s\n", ledger->gap_open ? "at least " : "",
           (double)ledger->longest_gap_ms / 1000,
           ledger_gap_exceeds(ledger, drill->terms.max_gap_ms) ? ", which exceeds --max-gap" : "");
    print_primary(drill);
    if (drill->terms.switchover_failed)
        printf("The switchover failed: %s\n", drill->switchover_error.text);
    if (drill->dropped && ledger_missing(ledger) > 0)
        puts("The table itself was lost or dropped, which ended the drill.");
    else if (ledger->gap_open)
        printf("Writes did not resume: %s. Run \"pgvigilctl doctor\".\n", drill->write_error.text);
    if (!drill->terms.checked)
        printf("The rows could not be checked: %s\n", drill->check_error.text);
    else if (drill->last_primary[0] == '\0')
        puts(
            "The rows were looked up on a server that is not confirmed as the leader, so a loss may have gone unseen.");
    for (int first, last = 0; drill->terms.checked && ledger_next_missing(ledger, &first, &last);)
        printf(
            "LOST: the acknowledged rows %d to %d. See docs/operate/failover.md#if-rows-are-missing.\n",
            first, last);
    if (!drill->dropped)
        printf("The table is left behind. Remove it with: DROP TABLE %s;\n",
               text_str(&drill->table));
}

static json_t *string_or_null(const char *string)
{
    auto_free char *printable = mem_strdup(string);
    text_make_printable(printable);
    return string[0] != '\0' ? json_string(printable) : json_null();
}

static void print_json(const struct drill *drill, enum drill_status status)
{
    static const char *const results[] = {
        [DRILL_PASSED] = "passed", [DRILL_FAILED] = "failed", [DRILL_UNCHECKED] = "not checked"
    };
    const struct ledger *ledger = &drill->ledger;
    bool checked = drill->terms.checked;
    json_t *runs = checked ? json_array() : json_null();
    for (int first, last = 0; checked && ledger_next_missing(ledger, &first, &last);)
        json_array_append_new(runs, json_pack("[ii]", first, last));
    const struct {
        const char *key;
        json_t *value;
    } fields[] = {
        { "result", json_string(results[status]) },
        { "route", string_or_null(text_str(&drill->route)) },
        { "settings", string_or_null(text_str(&drill->settings)) },
        { "acknowledged", json_integer(ledger->counts[COMMIT_ACKNOWLEDGED]) },
        { "missing", checked ? json_integer(ledger_missing(ledger)) : json_null() },
        { "missing_rows", runs },
        { "failed", json_integer(ledger->counts[COMMIT_FAILED]) },
        { "uncertain", json_integer(ledger->counts[COMMIT_UNCERTAIN]) },
        { "longest_gap_ms", json_integer(ledger->longest_gap_ms) },
        { "gap_open", json_boolean(ledger->gap_open) },
        { "primary_before", string_or_null(drill->first_primary) },
        { "primary_after", string_or_null(drill->last_primary) },
        { "server_changes", json_integer(drill->server_changes) },
        { "interrupted", json_boolean(drill->interrupted) },
        { "table", string_or_null(text_str(&drill->table)) },
        { "table_kept", json_boolean(!drill->dropped) },
        { "write_error", string_or_null(drill->write_error.text) },
        { "switchover_error",
          string_or_null(drill->terms.switchover_failed ? drill->switchover_error.text : "") },
        { "check_error", string_or_null(checked ? "" : drill->check_error.text) },
    };
    auto_json json_t *report = json_object();
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        json_object_set_new(report, fields[i].key, fields[i].value);
    (void)json_dumpf(report, stdout, 0);
    putchar('\n');
}

int drill_report(const struct drill *drill)
{
    enum drill_status status = ledger_judge(&drill->ledger, drill->terms);
    if (drill->ctl->args.format == CTL_JSON)
        print_json(drill, status);
    else
        print_text(drill);
    return fflush(stdout) != 0 || ferror(stdout) ? ctl_fail("could not write the result")
                                                 : (int)status;
}
