/* list and topology: the members as patronictl prints them. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "ctl/alarms.h"
#include "ctl/table.h"

/* The table's columns. `key` is the field of a /cluster entry that a column shows. */
static const struct {
    const char *title;
    const char *key;
    bool right;
    bool optional; /* shown only with -e, or if a member has a value */
} columns[] = {
    { "Cluster", NULL, false, false },
    { "Member", "name", false, false },
    { "Host", "host", false, false },
    { "Role", "role", false, false },
    { "State", "state", false, false },
    { "TL", "timeline", true, false },
    { "Receive LSN", "receive_lsn", true, false },
    { "Receive Lag", "receive_lag", true, false },
    { "Replay LSN", "replay_lsn", true, false },
    { "Replay Lag", "replay_lag", true, false },
    { "Pending restart", "pending_restart", false, true },
    { "Pending restart reason", "pending_restart_reason", false, true },
    { "Scheduled restart", "scheduled_restart", false, true },
    { "Tags", "tags", false, true },
    { "Alarms", "alarms", false, true },
};

enum { N_COLUMNS = sizeof(columns) / sizeof(columns[0]) };

/* ---- topology: each standby is listed after its configured upstream ---- */

static bool is_leader(const json_t *member)
{
    return strstr(json_string_or_empty(member, "role"), "leader") != NULL;
}

static const char *upstream_of(const json_t *member)
{
    return json_text_at_path(member, "tags.replicatefrom");
}

static bool has_upstream_standby(const json_t *members, const json_t *member)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *other = json_array_get(members, i);
        if (other != member && !is_leader(other) &&
            strcmp(json_string_or_empty(other, "name"), upstream_of(member)) == 0)
            return true;
    }
    return false;
}

/* Appends the member and its downstream standbys. Skips members that are already listed. */
static void append_subtree(json_t *members, json_t *member, int depth, json_t *ordered)
{
    const char *name = json_string_or_empty(member, "name");
    if (json_object_get(member, CTL_TREE_LABEL) != NULL)
        return;
    json_object_set_new(member, CTL_TREE_LABEL,
                        depth == 0 ? json_string(name)
                                   : json_sprintf("%*s+ %s", 2 * (depth - 1), "", name));
    json_array_append(ordered, member);
    for (size_t i = 0; depth > 0 && i < json_array_size(members); i++)
        if (strcmp(upstream_of(json_array_get(members, i)), name) == 0)
            append_subtree(members, json_array_get(members, i), depth + 1, ordered);
}

void ctl_order_as_tree(json_t *members)
{
    auto_json json_t *ordered = json_array();
    size_t i;
    json_t *member;
    json_array_foreach (members, i, member) {
        if (is_leader(member))
            append_subtree(members, member, 0, ordered);
    }
    json_array_foreach (members, i, member) {
        if (!has_upstream_standby(members, member))
            append_subtree(members, member, 1, ordered);
    }
    json_array_foreach (members, i, member) /* members whose tags form a cycle */
        append_subtree(members, member, 1, ordered);
    json_array_clear(members);
    json_array_extend(members, ordered);
}

static bool any_member_has(const json_t *members, const char *key)
{
    size_t i;
    json_t *member;
    json_array_foreach ((json_t *)(uintptr_t)members, i, member) {
        if (json_object_get(member, key) != NULL)
            return true;
    }
    return false;
}

static char upper(char c)
{
    return c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
}

/* Converts "sync_standby" to "Sync Standby". */
static json_t *title_case(const char *role)
{
    auto_text struct text text = text_new(LIMIT_NAME);
    char before = '_';
    for (; *role != '\0'; role++) {
        char c = before == '_' ? upper(*role) : *role;
        text_add_bytes(&text, c == '_' ? " " : &c, 1);
        before = *role;
    }
    return json_string(text_str(&text));
}

/* Ports are shown only if one differs from 5432 or two members share a host. */
static bool should_show_ports(const json_t *members)
{
    size_t n = json_array_size(members);
    for (size_t i = 0; i < n; i++) {
        const json_t *member = json_array_get(members, i);
        const json_t *port = json_object_get(member, "port");
        if (port != NULL && json_integer_value(port) != 5432)
            return true;
        for (size_t j = 0; j < i; j++)
            if (strcmp(json_string_or_empty(json_array_get(members, j), "host"),
                       json_string_or_empty(member, "host")) == 0)
                return true;
    }
    return false;
}

static json_t *host_cell(const json_t *member, bool with_port)
{
    const json_t *port = json_object_get(member, "port");
    const char *host = json_string_or_empty(member, "host");
    if (!with_port || port == NULL || host[0] == '\0')
        return json_string(host);
    return json_sprintf("%s:%d", host, (int)json_integer_value(port));
}

/* Converts bytes to MiB, rounding half to even as Python does. A string such as "unknown" is
 * kept. */
static json_t *lag_cell(const json_t *lag)
{
    if (!json_is_integer(lag))
        return json_string(json_string_value(lag) != NULL ? json_string_value(lag) : "");
    int64_t bytes = json_integer_value(lag), mib = bytes / 1048576, rest = bytes % 1048576;
    if (rest > 524288 || (rest == 524288 && mib % 2 == 1))
        mib++;
    return json_integer(mib);
}

static json_t *restart_reason_cell(const json_t *reasons, bool hide_long)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    const char *name;
    json_t *values;
    json_object_foreach ((json_t *)(uintptr_t)reasons, name, values) {
        auto_text struct text line =
            text_newf(LIMIT_FILE, "%s: %s->%s", name, json_string_or_empty(values, "old_value"),
                      json_string_or_empty(values, "new_value"));
        if (hide_long && line.len > 50) {
            text_clear(&line);
            text_addf(&line, "%s: [hidden - too long]", name);
        }
        text_addf(&text, "%s%s", text.len > 0 ? "\n" : "", text_str(&line));
    }
    return json_string(text_str(&text));
}

static json_t *scheduled_restart_cell(const json_t *restart)
{
    const char *version = json_string_or_empty(restart, "postgres_version");
    return json_sprintf("%s%s%s", json_string_or_empty(restart, "schedule"),
                        version[0] != '\0' ? " if version < " : "", version);
}

struct row {
    const struct ctl *ctl;
    const json_t *member;
    bool with_port;
};

static json_t *build_cell(const struct row *row, const char *key)
{
    const json_t *value = json_object_get(row->member, key);
    if (strcmp(key, "name") == 0 && json_object_get(row->member, CTL_TREE_LABEL) != NULL)
        return json_string(json_string_or_empty(row->member, CTL_TREE_LABEL));
    if (strcmp(key, "host") == 0)
        return host_cell(row->member, row->with_port);
    if (strcmp(key, "role") == 0)
        return title_case(json_string_or_empty(row->member, "role"));
    if (strstr(key, "_lag") != NULL)
        return lag_cell(value);
    if (value == NULL)
        return json_string("");
    if (strcmp(key, "pending_restart") == 0)
        return json_string(json_is_true(value) ? "*" : "");
    if (strcmp(key, "pending_restart_reason") == 0)
        return restart_reason_cell(value, row->ctl->args.format == CTL_PRETTY);
    if (strcmp(key, "scheduled_restart") == 0)
        return scheduled_restart_cell(value);
    if (strcmp(key, "alarms") == 0 && row->ctl->args.format == CTL_TSV)
        return ctl_alarms_line(value);
    return json_deep_copy(value);
}

static json_t *make_rows(const struct ctl *ctl, const json_t *members, const size_t *shown,
                         size_t n_shown)
{
    json_t *rows = json_array();
    bool with_port = should_show_ports(members);
    for (size_t i = 0; i < json_array_size(members); i++) {
        struct row row = { .ctl = ctl,
                           .member = json_array_get(members, i),
                           .with_port = with_port };
        json_t *cells = json_array();
        for (size_t c = 0; c < n_shown; c++) {
            const char *key = columns[shown[c]].key;
            json_array_append_new(cells,
                                  key != NULL ? build_cell(&row, key) : json_string(ctl->scope));
        }
        json_array_append_new(rows, cells);
    }
    return rows;
}

/* Prints patronictl's notes below the table, followed by the witnesses and alarms. */
static void print_table_footer(const struct ctl_cluster *cluster)
{
    const json_t *schedule = json_object_get(cluster->cluster, "scheduled_switchover");
    if (cluster->pause)
        puts(" Maintenance mode: on");
    if (schedule != NULL) {
        printf(" Switchover scheduled at: %s\n", json_string_or_empty(schedule, "at"));
        if (json_string_or_empty(schedule, "from")[0] != '\0')
            printf("                    from: %s\n", json_string_or_empty(schedule, "from"));
        if (json_string_or_empty(schedule, "to")[0] != '\0')
            printf("                      to: %s\n", json_string_or_empty(schedule, "to"));
    }
    /* Present only with -d. A member that cannot reach etcd reports its last known state. */
    const json_t *asked = json_object_get(cluster->cluster, "pgvigil");
    if (text_starts_with(json_string_or_empty(asked, "rule"), "store-"))
        printf(" Last state known to %s: %s\n", json_string_or_empty(asked, "member"),
               json_string_or_empty(asked, "reason"));
    size_t i;
    json_t *witness;
    json_array_foreach (json_object_get(cluster->cluster, "witness"), i, witness) {
        json_t *voter = json_object_get(witness, "voter");
        printf(" Witness: %s%s\n", json_string_or_empty(witness, "name"),
               json_is_false(voter) ? " (non-voting)" : "");
    }
    ctl_alarms_print(json_object_get(cluster->cluster, "members"));
}

/* Returns true if the column is printed. Alarms are too long for the pretty table, even with -e. */
static bool is_column_shown(const struct ctl *ctl, const json_t *members, size_t column)
{
    const char *key = columns[column].key;
    if (text_equal(key, "alarms"))
        return ctl->args.format != CTL_PRETTY && any_member_has(members, key);
    return !columns[column].optional || ctl->args.extended || any_member_has(members, key);
}

void ctl_cluster_print(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    const json_t *members = json_object_get(cluster->cluster, "members");
    size_t shown[N_COLUMNS];
    const char *id = !cluster->initialized            ? "uninitialized"
                     : cluster->initialize[0] == '\0' ? "initializing"
                                                      : cluster->initialize;
    auto_text struct text title = text_newf(LIMIT_LOG_LINE, " Cluster: %s (%s) ", ctl->scope, id);
    struct ctl_table table = { .title = text_str(&title), .skip = 1 };
    for (size_t c = 0; c < N_COLUMNS; c++) {
        if (!is_column_shown(ctl, members, c))
            continue;
        shown[table.n_columns] = c;
        table.right[table.n_columns] = columns[c].right;
        table.columns[table.n_columns++] = columns[c].title;
    }
    table.rows = make_rows(ctl, members, shown, table.n_columns);
    ctl_table_print(&table, ctl->args.format, true);
    if (ctl->args.format == CTL_PRETTY)
        print_table_footer(cluster);
    json_decref(table.rows);
}

/* Prints one cluster. `foreign`: its name is not the configured scope, so it may be a typo. */
static int list_cluster(struct ctl *ctl, bool foreign)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    json_t *members = json_object_get(cluster.cluster, "members");
    if (foreign && !cluster.initialized && json_array_size(members) == 0) {
        ctl_fail("there is no cluster %s, and %s does not take member names", ctl->scope,
                 ctl->args.subcommand);
        return CTL_USAGE;
    }
    ctl_alarms_fetch(ctl, members);
    if (text_equal(ctl->args.subcommand, "topology"))
        ctl_order_as_tree(members);
    ctl_cluster_print(ctl, &cluster);
    return CTL_OK;
}

static int list_clusters_once(struct ctl *ctl, void *configured)
{
    const struct ctl_args *args = &ctl->args;
    int status = CTL_OK;
    if (args->timestamp) {
        char now[CLOCK_ISO_MAX];
        clock_iso(clock_wall(), now);
        now[10] = ' ';
        printf("%.19s\n", now);
    }
    if (args->n_names == 0)
        return list_cluster(ctl, false);
    for (size_t i = 0; i < args->n_names && status == CTL_OK; i++) {
        ctl_set_scope(ctl, args->names[i]);
        status = list_cluster(ctl, !text_equal(configured, args->names[i]));
    }
    return status;
}

int ctl_cmd_list(struct ctl *ctl)
{
    auto_free char *configured = mem_strdup(ctl->scope);
    return ctl_watch(ctl, list_clusters_once, configured, true);
}
