/* dsn prints the address of a member's PostgreSQL, and query runs SQL there. Each round of -w
 * chooses the member again, so it follows a failover. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "ctl/login.h"
#include "ctl/query_result.h"

struct query {
    const char *sql;
    struct ctl_login login;
};

static enum err_code read_sql(const struct ctl_args *args, struct text *sql, struct err *err)
{
    if (args->command != NULL) {
        text_add(sql, args->command);
        return ERR_OK;
    }
    enum err_code code =
        file_read(strcmp(args->file, "-") == 0 ? "/dev/stdin" : args->file, sql, err);
    if (code == ERR_OK && strlen(text_str(sql)) != sql->len)
        return err_set(err, ERR_INVALID, "%s contains a zero byte; save it as UTF-8", args->file);
    return code;
}

/* Prints the error and, as patronictl does, a timestamped row, except in JSON and YAML. */
static int report_failure(const struct ctl *ctl, const char *row, const char *detail)
{
    char now[CTL_LOCAL_TIME_MAX];
    const char *delimiter = ctl->args.delimiter != NULL ? ctl->args.delimiter : "\t";
    if (ctl->args.format == CTL_TSV || ctl->args.format == CTL_PRETTY)
        printf("%s%s%s\n", ctl_local_time(now), delimiter, row);
    fflush(stdout);
    size_t len = strlen(detail);
    return ctl_fail("%.*s", (int)(len > 0 && detail[len - 1] == '\n' ? len - 1 : len), detail);
}

static int report_no_member(const struct ctl *ctl)
{
    const struct ctl_args *args = &ctl->args;
    auto_text struct text row = text_new(LIMIT_LOG_LINE);
    text_add(&row, "No connection ");
    if (args->member != NULL)
        text_addf(&row, "to member %s ", args->member);
    else if (args->role != NULL)
        text_addf(&row, "to role %s ", args->role);
    text_add(&row, "is available");
    return report_failure(ctl, text_str(&row), "no suitable member; see pgvigilctl list");
}

static int report_error(const struct ctl *ctl, const PGconn *conn, const PGresult *result)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    auto_text struct text row = text_newf(LIMIT_LOG_LINE, "ERROR, SQLSTATE: %s",
                                          state != NULL ? state : PQerrorMessage(conn));
    text_make_printable(row.data);
    return report_failure(ctl, text_str(&row), PQerrorMessage(conn));
}

/* Asks the server whether it has the requested role, because etcd can be out of date. */
static bool server_has_role(PGconn *conn, const char *role)
{
    if (role == NULL || strcmp(role, "any") == 0 || strcmp(role, "leader") == 0)
        return true;
    PGresult *result = PQexec(conn, "SELECT pg_catalog.pg_is_in_recovery()");
    bool fits = PQntuples(result) == 1 &&
                (PQgetvalue(result, 0, 0)[0] == 'f') == (strcmp(role, "primary") == 0);
    PQclear(result);
    return fits;
}

static int print_rows(const struct ctl *ctl, const PGresult *result)
{
    auto_text struct text output = text_new(LIMIT_CTL_OUTPUT);
    ctl_result_write(&output, result, ctl->args.format,
                     ctl->args.delimiter != NULL ? ctl->args.delimiter : "\t");
    if (output.overflow)
        return ctl_fail("the SQL has run, but its result is too large to print; use psql");
    if (fputs(text_str(&output), stdout) == EOF || fflush(stdout) != 0)
        return ctl_fail("could not write the result: %s", strerror(errno));
    return CTL_OK;
}

static int execute_and_print(const struct ctl *ctl, PGconn *conn, const char *sql)
{
    if (PQstatus(conn) != CONNECTION_OK)
        return report_error(ctl, conn, NULL);
    if (!server_has_role(conn, ctl->args.role))
        return report_no_member(ctl);
    PGresult *result = PQexec(conn, sql);
    ExecStatusType kind = PQresultStatus(result);
    int status = CTL_OK;
    if (kind == PGRES_COPY_IN || kind == PGRES_COPY_OUT)
        status = ctl_fail("COPY with STDIN or STDOUT is not supported; use psql");
    else if (kind != PGRES_TUPLES_OK && kind != PGRES_COMMAND_OK && kind != PGRES_EMPTY_QUERY)
        status = report_error(ctl, conn, result);
    else if (kind == PGRES_TUPLES_OK)
        status = print_rows(ctl, result);
    if (status == CTL_OK && PQtransactionStatus(conn) == PQTRANS_INTRANS)
        status = ctl_fail("the SQL left a transaction open, which is rolled back; add COMMIT");
    PQclear(result);
    return status;
}

static int run_query_once(struct ctl *ctl, void *arg)
{
    const struct query *query = arg;
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *member = ctl_pick_one_member(&ctl->args, &cluster);
    PGconn *conn = member != NULL
                       ? ctl_login_connect(&query->login, member, query->login.database, NULL)
                       : NULL;
    int status = member != NULL ? execute_and_print(ctl, conn, query->sql) : report_no_member(ctl);
    PQfinish(conn);
    return status;
}

int ctl_cmd_query(struct ctl *ctl)
{
    static const char bom[] = "\xef\xbb\xbf";
    const struct ctl_args *args = &ctl->args;
    if (!ctl_check_member_options(args))
        return CTL_FAILED;
    if (args->file != NULL && args->command != NULL)
        return ctl_fail("--file and --command are mutually exclusive options");
    if (args->file == NULL && args->command == NULL)
        return ctl_fail("You need to specify either --command or --file");
    auto_text struct text sql = text_new(LIMIT_CTL_OUTPUT);
    struct query query = { 0 };
    struct err err;
    if (read_sql(args, &sql, &err) != ERR_OK || ctl_login_choose(ctl, &query.login, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    query.sql = text_str(&sql) + (text_starts_with(text_str(&sql), bom) ? strlen(bom) : 0);
    int status = ctl_watch(ctl, run_query_once, &query, false);
    ctl_login_done(&query.login);
    return status;
}

int ctl_cmd_dsn(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_check_member_options(&ctl->args))
        return CTL_FAILED;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *member = ctl_pick_one_member(&ctl->args, &cluster);
    if (member == NULL)
        return ctl_fail("Can not find a suitable member");
    printf("host=%s port=%d\n", json_string_or_empty(member, "host"), ctl_member_port(member));
    return CTL_OK;
}
