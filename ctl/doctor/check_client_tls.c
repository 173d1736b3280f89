/* The clients of a cluster with TLS that do not use it. */
#include "base/clean.h"
#include "ctl/doctor/check.h"

#define REQUIRE "pgvigilctl edit-config --force -s require_client_tls=true"

enum { NAMED_MAX = 5 };

/* `place` is a member's or a pooler's report, and `own_rules` the remedy if it has rules of the user's. */
static void report(struct check *check, const json_t *setting, const json_t *place,
                   const char *name, const char *clients, const char *own_rules)
{
    const char *remedy =
        json_true_at(place, "own_rules") ? own_rules
        : json_is_true(setting)
            ? "They connected before TLS was required. Give them TLS before they reconnect."
            : "Give these clients TLS, and then run: " REQUIRE;
    if (json_is_false(setting))
        text_addf(&check->summary, "%s%s admits %s without TLS", check->summary.len > 0 ? "; " : "",
                  name, clients);
    else
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "client-without-tls", NULL, remedy },
                          "connected to %s without TLS: %s", name, clients);
}

static void check_member(struct check *check, const json_t *member, const json_t *state)
{
    const json_t *setting = json_object_get(state, "setting"), *pooler;
    const json_t *plaintext = json_object_get(state, "plaintext");
    auto_text struct text clients = text_new(LIMIT_LOG_LINE);
    size_t i, n = json_array_size(plaintext);
    for (i = 0; i < n && i < NAMED_MAX; i++) {
        const char *client = json_string_value(json_array_get(plaintext, i));
        text_addf(&clients, "%s%s", i > 0 ? ", " : "", client != NULL ? client : "");
    }
    if (n > NAMED_MAX)
        text_add(&clients, " and more");
    if (n > 0)
        report(
            check, setting, state, name_of(member), text_str(&clients),
            "Give these clients TLS. Then change host to hostssl in your pg_hba lines (the chart's postgresql.hba), and run: " REQUIRE);
    if (member != check->primary) /* every member has the poolers' reports */
        return;
    json_array_foreach (json_object_get(state, "poolers"), i, pooler)
        report(
            check, setting, pooler, json_string_or_empty(pooler, "name"),
            json_string_or_empty(pooler, "plaintext"),
            "Give these clients TLS. Then set the pooler's client_tls_sslmode to require (the chart's pooler.parameters).");
}

void check_client_tls(struct check *check)
{
    const json_t *primary = json_at_path(check->primary, "installation.client_tls"), *member;
    size_t i;
    if (check_require_primary_details(check) == NULL)
        return;
    if (primary == NULL) {
        check_skip(check, "the primary reports no TLS by pgvigil.tls, or was not read");
        return;
    }
    json_array_foreach (check->members, i, member)
        check_member(check, member, json_at_path(member, "installation.client_tls"));
    if (check->summary.len == 0)
        text_addf(&check->summary, "no client is connected without TLS%s",
                  json_true_at(primary, "own_rules") ? "; your pg_hba lines decide whether one may"
                  : json_is_false(json_object_get(primary, "setting")) ? ", but one may"
                                                                       : "");
    if (json_array_size(check->findings) == 0 && json_object_get(primary, "setting") == NULL &&
        !json_true_at(primary, "own_rules"))
        check->advice =
            json_string("Clients may connect without TLS. To require it, run: " REQUIRE);
    if (json_array_size(check->findings) == 0 && json_true_at(primary, "setting") &&
        json_true_at(primary, "own_rules"))
        check->advice = json_string(
            "require_client_tls does not change your own pg_hba lines, or those on a plain machine. "
            "To require TLS, use hostssl in them instead of host; see docs/configure/tls.md#require-tls-on-plain-machines");
}
