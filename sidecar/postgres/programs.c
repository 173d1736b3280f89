#include "sidecar/postgres/programs.h"

#include <string.h>

#include "base/log.h"
#include "sidecar/postgres/version.h"

struct tool_spec programs_lookup_command(const struct pg_server *server)
{
    static const char *const search[] = { GUARD_FIND_PROGRAMS, NULL };
    static const char *const version[] = { "--version", NULL };
    if (tools_is_configured(server->tools))
        return (struct tool_spec){ .program = "postgres", .args = version };
    return (struct tool_spec){ .program = GUARD_PROGRAM, .args = search };
}

enum err_code programs_store_lookup(const struct pg_server *server,
                                    const struct tool_result *result, int major, struct err *err)
{
    struct installation found;
    enum err_code code = tool_check_result(
        result, tools_is_configured(server->tools) ? "postgres" : GUARD_FIND_PROGRAMS, err);
    if (code != ERR_OK)
        return code;
    if (tools_is_configured(server->tools)) {
        tools_set_version(server->tools, version_parse(result->output));
        return ERR_OK;
    }
    if (!version_choose(result->output, major, &found))
        return err_set(
            err, ERR_NOT_FOUND,
            "found no PostgreSQL programs in PATH or the usual directories; install "
            "PostgreSQL, or set postgresql.bin_dir (Helm: postgres.binDir) to their directory");
    if (strcmp(found.bin_dir, tools_bin_dir(server->tools)) != 0)
        log_info("found PostgreSQL %d.%d in %s", version_major(found.version),
                 found.version % 10000, found.bin_dir);
    tools_set_bin_dir(server->tools, found.bin_dir);
    tools_set_version(server->tools, found.version);
    return ERR_OK;
}

bool programs_match_version(const struct pg_server *server, int major)
{
    int version = tools_version(server->tools);
    return version != 0 && (major == 0 || version_major(version) == major);
}

enum err_code programs_check_version(const struct pg_server *server, int major, const char *owner,
                                     struct err *err)
{
    if (tools_version(server->tools) == 0 || programs_match_version(server, major)) {
        alarm_clear(server->alarms, ALARM_VERSION_MISMATCH);
        return ERR_OK;
    }
    err_set(
        err, ERR_REFUSED,
        "%s has PostgreSQL version %d, but the programs in %.120s are version %d; no data was "
        "changed. Restore the PostgreSQL %d image (helm rollback) or packages%s. Until then, do "
        "not delete the primary's pod",
        owner, major, tools_bin_dir(server->tools), version_major(tools_version(server->tools)),
        major, tools_is_configured(server->tools) ? ", or correct postgresql.bin_dir" : "");
    alarm_raise(server->alarms, ALARM_VERSION_MISMATCH, "%s", err->text);
    return ERR_REFUSED;
}
