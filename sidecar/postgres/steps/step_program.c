#include "sidecar/postgres/steps/step_program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sidecar/postgres/programs.h"
#include "sidecar/postgres/version.h"

struct version_check {
    op_fn *then;
    int source_major;
    bool old_source; /* see pg_should_retry_for_older_source */
};

static struct version_check *version_check_state(struct pg_op *op)
{
    return op_state(op, struct version_check);
}

/* As in Patroni, parameters that may only be set in etcd go on the command line, so that ALTER
 * SYSTEM cannot override them. */
void pg_make_postmaster_argv(const struct pg_op *op, bool primary, struct arguments *ret_argv)
{
    struct parameters parameters = { .n = 0 };
    struct arguments *argv = ret_argv;
    argv->n = tools_program_argv(op->server->tools, "postgres", argv->item);
    arguments_add(argv, "-D");
    arguments_add(argv, "%s", op->server->paths.data);
    arguments_add(argv, "--config-file=%s/postgresql.conf", op->server->paths.conf_dir);
    conf_parameters(op->conf, primary, &parameters);
    for (size_t i = 0; i < parameters.n; i++)
        if (parameters.item[i].command_line)
            arguments_add(argv, "--%s=%s", parameters.item[i].name, parameters.item[i].value);
    parameters_done(&parameters);
}

static void locate_programs(struct pg_op *op, op_tool_fn *after)
{
    const struct tool_spec spec = programs_lookup_command(op->server);
    op_run_tool(op, spec.program, spec.args, NULL, NULL, after);
}

/* Stores the result of the program lookup. On an error, fails the operation and returns false. */
static bool store_programs(struct pg_op *op, const struct tool_result *result, int major)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = programs_store_lookup(op->server, result, major, &err);
    return !op_fail_if_error(op, code, &err);
}

static void after_programs_located(struct pg_op *op, const struct tool_result *result)
{
    if (store_programs(op, result, op->found->dir.major))
        version_check_state(op)->then(op);
}

void pg_ensure_version_known(struct pg_op *op, op_fn *then)
{
    version_check_state(op)->then = then;
    if (programs_match_version(op->server, 0))
        then(op);
    else
        locate_programs(op, after_programs_located);
}

static void check_source_version(struct pg_op *op)
{
    char owner[LIMIT_NAME + 8];
    struct err err = { .code = ERR_OK };
    (void)snprintf(owner, sizeof(owner), "member %s", op->step.name);
    if (programs_check_version(op->server, version_check_state(op)->source_major, owner, &err) ==
        ERR_OK)
        version_check_state(op)->then(op);
    else
        op_fail_with(op, err.code, &err);
}

static void after_source_programs_located(struct pg_op *op, const struct tool_result *result)
{
    if (store_programs(op, result, version_check_state(op)->source_major))
        check_source_version(op);
}

/* Finds server_version_num among psql's output lines, and returns its major version, or 0. */
static int parse_major_version(const char *output)
{
    for (const char *line = output; *line != '\0';) {
        size_t len = strcspn(line, "\n");
        if (len == 6 && strspn(line, "0123456789") == len)
            return version_major((int)strtol(line, NULL, 10));
        line += len + (line[len] == '\n');
    }
    return 0;
}

void pg_match_source_version(struct pg_op *op, const char *output, op_fn *then)
{
    version_check_state(op)->then = then;
    version_check_state(op)->source_major = parse_major_version(output);
    if (version_check_state(op)->source_major == 0)
        then(op);
    else if (programs_match_version(op->server, version_check_state(op)->source_major))
        check_source_version(op);
    else
        locate_programs(op, after_source_programs_located);
}

bool pg_should_retry_for_older_source(struct pg_op *op, const struct tool_result *result)
{
    if (version_check_state(op)->old_source ||
        strstr(result->output, "transaction_timeout") == NULL)
        return false;
    version_check_state(op)->old_source = true;
    return true;
}

int pg_source_version(struct pg_op *op)
{
    return version_check_state(op)->old_source ? 160000 : pg_server_version(op->server);
}
