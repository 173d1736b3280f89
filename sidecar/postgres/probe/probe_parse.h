#pragma once
/* The probe's queries and the parsing of their results. No I/O. */
#include <libpq-fe.h>

#include "base/err.h"
#include "sidecar/postgres/probe/probe.h"

extern const char *const probe_server_info_sql;
extern const char *const probe_main_sql;
extern const char *const probe_pending_sql;
enum { PROBE_SERVER_INFO_COLUMNS = 8, PROBE_MAIN_COLUMNS = 24 };

/* For a row of pg_stat_get_wal_receiver(): it has another server or slot than the settings name. This
 * reads primary_conninfo as conf_render.c writes it. The row's own conninfo can be truncated. */
#define PROBE_FORMER_RECEIVER_SQL                                                                  \
    "(status <> 'stopping' AND (current_setting('primary_conninfo') = ''"                          \
    " OR sender_port::text <>"                                                                     \
    "  substring(current_setting('primary_conninfo') FROM '^port=''([0-9]+)''')"                   \
    " OR sender_host <> ALL (string_to_array("                                                     \
    "  substring(current_setting('primary_conninfo') FROM ' host=''([-.,:_a-zA-Z0-9]+)'''), ','))" \
    " OR (coalesce(slot_name, '') <> current_setting('primary_slot_name')"                         \
    "  AND (current_setting('primary_slot_name') <> ''"                                            \
    "   OR NOT starts_with(slot_name, 'pg_walreceiver_')))))"

/* The replication slots, WAL senders and parameters of one probe round. The lists are always
 * complete: a slot that they lack does not exist. Only the server's settings bound them. */

/* The storage that the lists in `struct probe_state` point into. */
struct probe_lists {
    struct pg_slot_fact *slots;
    size_t n_slots, slots_capacity;
    char *slots_json; /* their source, which is costly to parse and rarely changes in a failover */
    struct pg_walsender_fact *senders;
    size_t senders_capacity;
    struct probe_setting *settings;
    size_t settings_capacity;
};

void probe_lists_done(struct probe_lists *lists);

/* Parses `json`, the slots column of probe_main_sql, into `facts`. Errors: ERR_PROTOCOL. */
enum err_code probe_lists_read_slots(struct probe_lists *lists, const char *json,
                                     struct pg_facts *facts, struct err *err);
/* Parses the WAL senders in `json`. Call after the slots and synchronous_standby_names have been
 * read. The view has room for only a few, so those of `members` come first, then those in
 * synchronous_standby_names. Errors: ERR_PROTOCOL. */
enum err_code probe_lists_read_senders(struct probe_lists *lists, const char *json,
                                       const struct names *members, struct pg_facts *facts,
                                       struct pg_view *view, struct err *err);
/* Copies the parameters of `state` into `lists`. Most rounds do not query them again. */
void probe_lists_keep_settings(struct probe_lists *lists, struct probe_state *state);
/* Parses `json`, the result of probe_pending_sql, into state->settings. */
void probe_lists_read_settings(struct probe_lists *lists, const char *json,
                               struct probe_state *state);

/* The results that a round collects before they are published. */
struct probe_round {
    bool in_recovery;
    uint32_t timeline;
    uint32_t control_timeline; /* a standby's, by its control file */
    lsn_t position;
    struct probe_state next;
    struct probe_lists *lists; /* separate from the lists of the published state */
    const struct names *members;
};

/* These parse a query result into `ret`, a copy of the previous state. `now`: when it arrived. */
void probe_read_server_info(const PGresult *result, struct probe_state *ret);
enum err_code probe_read_main(const PGresult *result, struct mono now, struct probe_round *ret,
                              struct err *err);
