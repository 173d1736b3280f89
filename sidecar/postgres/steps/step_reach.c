/* STEP_REACH_LEADER. The leader's keys remain until its lease expires, and reappear if etcd is
 * restored. So the leader's server is contacted before local data is replaced to follow it. */
#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/remote/remote_query.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"

static void identify_leader(struct pg_op *op);

static void after_identify(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (pg_should_retry_for_older_source(op, result)) {
        identify_leader(op);
        return;
    }
    if (tool_check_result(result, "psql", &err) != ERR_OK) {
        op_fail(op, ERR_UNREACHABLE, "could not connect to %s as a primary: %s", op->step.name,
                err.text);
        return;
    }
    struct remote_identity leader = {};
    (void)remote_parse_identity(result->output, &leader);
    if (op->system_id != 0 && leader.system_id != op->system_id)
        op_fail(op, ERR_REFUSED,
                "the server at %s:%d (member %s) belongs to another cluster (system "
                "identifier %llu, expected %llu)",
                op->host, op->port, op->step.name, (unsigned long long)leader.system_id,
                (unsigned long long)op->system_id);
    else if (op->step.timeline != 0 && leader.tli != op->step.timeline)
        op_fail(op, ERR_UNREACHABLE, "%s is on timeline %u, which its member key does not show yet",
                op->step.name, leader.tli);
    else
        pg_match_source_version(op, result->output, op_done);
}

static void identify_leader(struct pg_op *op)
{
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct conf_target leader = {
        .login = &op->server->config->postgresql.replication,
        .application_name = "pgvigil_reach",
        .version = pg_source_version(op),
        .walsender = true,
        .primary = !op->source_recovers,
    };
    op_conninfo(op, leader, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), "IDENTIFY_SYSTEM");
    arguments_add(&arguments, "--command=" PG_SHOW_VERSION);
    op_run_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_identify);
}

static enum err_code write_pgpass(const struct pg_paths *paths, void *files, struct err *err)
{
    return conf_write_pgpass(paths, files, err);
}

static void drop_files(void *arg)
{
    conf_files_done(arg);
    free(arg);
}

struct preparation {
    op_fn *next;
};

static void after_pgpass_written(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        pg_ensure_version_known(op, op_state(op, struct preparation)->next);
}

void pg_prepare_connection(struct pg_op *op, op_fn *next)
{
    struct conf_files *files = mem_struct(struct conf_files);
    op_state(op, struct preparation)->next = next;
    conf_generate(op->conf, files);
    op_work_with_job(op, files, drop_files, write_pgpass, after_pgpass_written);
}

void pg_check_leader_reachable(struct pg_op *op)
{
    if (op->host[0] == '\0') {
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
        return;
    }
    pg_prepare_connection(op, identify_leader);
}
