/* The arguments and the version of the postgres program that the steps run. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/postgres/programs.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/version.h"

void add_arg(struct argv *argv, const char *format, ...)
{
    struct text text = text_new(LIMIT_FRAME);
    va_list args;
    if (argv->n == LIMIT_ARGV)
        return;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    argv->item[argv->n++] = text_take(&text);
}

/* As in Patroni, parameters that may only be set in etcd go on the command line, so that ALTER
 * SYSTEM cannot override them. */
void pg_make_argv(const struct pg_op *op, bool primary, struct argv *ret_argv)
{
    struct parameters parameters = { .n = 0 };
    struct argv *argv = ret_argv;
    argv->n = tools_program_argv(op->pg->tools, "postgres", argv->item);
    add_arg(argv, "-D");
    add_arg(argv, "%s", op->pg->paths.data);
    add_arg(argv, "--config-file=%s/postgresql.conf", op->pg->paths.conf_dir);
    postgres_parameters(op->pg, primary, &parameters);
    for (size_t i = 0; i < parameters.n; i++)
        if (parameters.item[i].command_line)
            add_arg(argv, "--%s=%s", parameters.item[i].name, parameters.item[i].value);
    parameters_done(&parameters);
}

static void locate_programs(struct pg_op *op, op_tool_fn *after)
{
    const struct tool_spec spec = programs_lookup(op->pg);
    op_tool(op, spec.program, spec.args, NULL, NULL, after);
}

/* Returns false after failing the operation. */
static bool store_programs(struct pg_op *op, const struct tool_result *result, int major)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = programs_store_lookup(op->pg, result, major, &err);
    if (code != ERR_OK)
        op_fail_with(op, code, &err);
    return code == ERR_OK;
}

static void after_programs_located(struct pg_op *op, const struct tool_result *result)
{
    if (store_programs(op, result, op->pg->scan.result.dir.major))
        op->after_version(op);
}

void pg_ensure_version(struct pg_op *op, op_fn *then)
{
    op->after_version = then;
    if (programs_match_version(op->pg, 0))
        then(op);
    else
        locate_programs(op, after_programs_located);
}

static void check_source_version(struct pg_op *op)
{
    char owner[LIMIT_NAME + 8];
    struct err err = { .code = ERR_OK };
    (void)snprintf(owner, sizeof(owner), "member %s", op->step.name);
    if (programs_check(op->pg, op->source_major, owner, &err) == ERR_OK)
        op->after_version(op);
    else
        op_fail_with(op, err.code, &err);
}

static void after_source_programs_located(struct pg_op *op, const struct tool_result *result)
{
    if (store_programs(op, result, op->source_major))
        check_source_version(op);
}

/* The output may also contain warnings from the server. */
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
    op->after_version = then;
    op->source_major = parse_major_version(output);
    if (op->source_major == 0)
        then(op);
    else if (programs_match_version(op->pg, op->source_major))
        check_source_version(op);
    else
        locate_programs(op, after_source_programs_located);
}

bool pg_retry_older_source(struct pg_op *op, const struct tool_result *result)
{
    if (op->old_source || strstr(result->output, "transaction_timeout") == NULL)
        return false;
    op->old_source = true;
    return true;
}

int pg_source_version(const struct pg_op *op)
{
    return op->old_source ? 160000 : postgres_version(op->pg);
}
