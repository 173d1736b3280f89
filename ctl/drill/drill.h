#pragma once
/* "pgvigilctl drill" writes numbered rows as an application would, and looks them up afterwards. It
 * is only a client: it causes no fault other than an ordinary switchover. */
#include "ctl/ctl.h"
#include "ctl/drill/client.h"

struct drill {
    struct ctl *ctl;
    struct drill_client client;
    struct ledger ledger;
    struct drill_terms terms;
    struct text table; /* quoted and qualified */
    struct text route, settings;
    char first_primary[LIMIT_NAME], last_primary[LIMIT_NAME]; /* "": unknown */
    bool has_no_leader;      /* by the last answer of the REST API */
    bool is_other_cluster;   /* from the start, the URI did not lead to the leader */
    char server[LIMIT_NAME]; /* the start time of the postmaster that acknowledged the last row */
    int server_changes;
    bool interrupted, dropped;
    struct err write_error, switchover_error, check_error;
};

/* table.c: the SQL */

/* Connects, names the table, and refuses a database in which it would do harm. */
enum err_code drill_table_plan(struct drill *drill, struct err *err);
enum err_code drill_table_create(struct drill *drill, struct err *err);
/* Inserts the ledger's next row. The result has the server's start time. */
void drill_table_insert(struct drill *drill, loop_fn *done, void *arg);
/* True if the last statement did not find the table, which a failover can lose too. */
bool drill_table_is_gone(const struct drill_client *client);
/* Marks the rows that the primary has in the ledger. */
enum err_code drill_table_look_up(struct drill *drill, struct err *err);
enum err_code drill_table_drop(struct drill *drill, struct err *err);

/* members.c: the requests to the cluster */

/* Names the leader if the URI leads to it. ERR_CONFLICT: it leads to another server. */
enum err_code drill_identify_primary(struct drill *drill, char ret_name[LIMIT_NAME],
                                     struct err *err);
enum err_code drill_check_switchover(struct drill *drill, struct err *err);
enum err_code drill_switch_over(struct drill *drill, struct err *err);

/* report.c */

/* Returns the exit status. */
int drill_report(const struct drill *drill);
