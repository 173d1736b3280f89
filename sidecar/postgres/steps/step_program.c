/* The postgres program as the steps run it: its arguments and its version. */
#include <stdarg.h>

#include "base/text.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/version.h"

void add_arg(struct argv *argv, const char *format, ...)
{
    struct text text = text_new(LIMIT_PATH + LIMIT_URL);
    va_list args;
    if (argv->n == LIMIT_ARGV)
        return;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    argv->item[argv->n++] = text_take(&text);
}

/* patroni-compat 1.3: what only the store may set goes on the command line, so that ALTER SYSTEM
 * cannot win. */
void pg_make_argv(const struct pg_op *op, bool primary, struct argv *ret_argv)
{
    struct parameters parameters = { .n = 0 };
    struct argv *argv = ret_argv;
    argv->n = tools_program(op->pg->tools, "postgres", argv->item);
    add_arg(argv, "-D");
    add_arg(argv, "%s", op->pg->place.data);
    add_arg(argv, "--config-file=%s/postgresql.conf", op->pg->place.conf_dir);
    postgres_parameters(op->pg, primary, &parameters);
    for (size_t i = 0; i < parameters.n; i++)
        if (parameters.item[i].command_line)
            add_arg(argv, "--%s=%s", parameters.item[i].name, parameters.item[i].value);
    parameters_done(&parameters);
}

static void when_version(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_verdict(result, "postgres", &err);
    if (code != ERR_OK) {
        op_fail(op, code, "%s", err.text);
        return;
    }
    op->pg->binary_version = version_parse(result->output);
    op->versioned(op);
}

void pg_ask_version(struct pg_op *op, op_fn *then)
{
    static const char *const args[] = { "--version", NULL };
    op->versioned = then;
    if (op->pg->binary_version != 0)
        then(op);
    else
        op_tool(op, "postgres", args, NULL, NULL, when_version);
}
