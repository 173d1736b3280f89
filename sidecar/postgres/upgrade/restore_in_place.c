#include "sidecar/postgres/upgrade/restore_in_place.h"

#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "settings/backup.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/postgres/passwords/role_password.h"
#include "sidecar/postgres/upgrade/files.h"

struct restore_in_place restore_in_place_from_view(const struct view *view,
                                                   const struct restore_request *request)
{
    /* Without a primary, a restore asks the archive, which an undo does not read. */
    uint32_t recorded = restore_is_undo(request) ? history_latest_timeline(&view->dcs) : 0;
    return (struct restore_in_place){
        .request = *request,
        .system_id = view->dcs.initialize,
        .timeline = request->leaderless ? recorded : view->pg.timeline.tli,
        .used_timeline = restore_used_timeline(view),
        .first_timeline = restore_first_timeline(&view->dcs.upgrade, view->dcs.initialize),
        .has_data = !request->leaderless || view->pg.dir == DATA_DIR_VALID,
        .kept = view->dcs.upgrade.restored.kept,
        .original = restore_original_timeline(view, 0),
    };
}

static void add_target(const struct restore_request *request, struct arguments *arguments)
{
    if (!text_equal(request->kind, "backup"))
        arguments_add(arguments, "--%s=%s", request->kind,
                      request->target[0] != '\0' ? request->target : "true");
    if (request->accepts_growth)
        arguments_add(arguments, "--accept-growth=true");
    if (request->new_timeline != 0)
        arguments_add(arguments, "--new-timeline=%u", request->new_timeline);
    if (request->exclusive)
        arguments_add(arguments, "--exclusive");
    if (request->timeline != 0)
        arguments_add(arguments, "--timeline=%u", request->timeline);
    if (request->backup[0] != '\0')
        arguments_add(arguments, "--backup=%s", request->backup);
}

void restore_in_place_build(const struct restore_in_place *command, const struct pg_server *server,
                            struct arguments *arguments)
{
    const struct config_backup *backup = &server->config->backup;
    const char *bin_dir = tools_bin_dir(server->tools);
    char path[LIMIT_PATH];
    arguments_add(arguments, "%s", backup->wrapper[0] != '\0' ? backup->wrapper : BACKUP_WRAPPER);
    arguments_add(arguments, "in-place");
    add_target(&command->request, arguments);
    arguments_add(arguments, "--bin=%s", backup->bin);
    arguments_add(arguments, "--stanza=%s", backup->stanza);
    if (backup->config_path != NULL)
        arguments_add(arguments, "--config-path=%s", backup->config_path);
    if (bin_dir[0] != '\0' && (command->has_data || tools_is_configured(server->tools)))
        arguments_add(arguments, "--bin-dir=%s", bin_dir);
    arguments_add(arguments, "--user=%s", server->config->postgresql.superuser.username);
    arguments_add(arguments, "--old-data=%s", server->paths.data);
    arguments_add(arguments, "--datadir=%s", upgrade_path(path, server->paths.data, "new"));
    arguments_add(arguments, "--system-id=%" PRIu64, command->system_id);
    arguments_add(arguments, "--own-timeline=%u", command->timeline);
    arguments_add(arguments, "--used-timeline=%u", command->used_timeline);
    arguments_add(arguments, "--first-timeline=%u", command->first_timeline);
    if (command->original == 0)
        return;
    arguments_add(arguments, "--original-timeline=%u", command->original);
    arguments_add(arguments, "--kept=%" PRId64,
                  command->request.source != 0 ? command->request.source : command->kept);
}

enum err_code restore_in_place_result(const struct tool_result *result, struct err *err)
{
    static const char prefix[] = "error: ";
    enum err_code code = command_check_result(result, BACKUP_WRAPPER, err);
    for (const char *line = result->output; code != ERR_OK && *line != '\0';) {
        size_t len = strcspn(line, "\n");
        if (text_starts_with(line, prefix))
            (void)err_set(err, code, "%.*s", (int)(len - strlen(prefix)), line + strlen(prefix));
        line += len + (line[len] == '\n');
    }
    return code;
}

void restore_in_place_add_roles(const struct config_postgresql *pg, struct text *sql)
{
    const struct config_login *const logins[] = { &pg->rewind, &pg->replication, &pg->superuser };
    for (size_t i = 0; i < sizeof(logins) / sizeof(logins[0]); i++) {
        if (logins[i]->username == NULL)
            continue;
        role_add_create_sql(sql, pg, logins[i]->username);
        if (logins[i]->password == NULL)
            continue;
        auto_free char *name = session_quote_identifier(logins[i]->username);
        auto_free char *password = session_quote_literal(logins[i]->password);
        text_addf(sql, "ALTER ROLE %s VALID UNTIL 'infinity' PASSWORD %s;\n", name, password);
    }
}
