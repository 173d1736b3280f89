#pragma once
/* The probe's queries and the parsing of their results. No I/O. */
#include <libpq-fe.h>

#include "base/err.h"
#include "sidecar/postgres/probe/probe.h"
#include "sidecar/postgres/probe/probe_lists.h"

extern const char *const probe_server_info_sql;
extern const char *const probe_collations_sql;
extern const char *const probe_main_sql;
extern const char *const probe_pending_sql;
enum { PROBE_SERVER_INFO_COLUMNS = 4, PROBE_MAIN_COLUMNS = 22 };

/* The results that a round collects before they are published. */
struct probe_round {
    bool in_recovery;
    uint32_t timeline;
    lsn_t position;
    struct probe_state next;
    struct probe_lists *lists; /* separate from the lists of the published state */
    const struct names *members;
};

/* The state to fill must start as a copy of the previous one. `now` is the time of the response. */
void probe_read_server_info(const PGresult *result, struct probe_state *ret);
enum err_code probe_read_main(const PGresult *result, struct mono now, struct probe_round *ret,
                              struct err *err);
