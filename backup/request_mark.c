#include "backup/request_mark.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

#include "backup/commands.h"
#include "base/clean.h"
#include "base/log.h"

#define PREFIX "requested_"

static void run_on_mark(struct agent *agent, const char *command, const char *name)
{
    struct err err;
    auto_text struct text output = text_new(LIMIT_LOG_LINE);
    auto_text struct text path =
        text_newf(LIMIT_PATH, "backup/%s/%s", agent->config->backup.stanza, name);
    const char *const args[] = { command, text_str(&path), NULL };
    enum err_code code = agent_query_text(agent, args, &output, &err);
    if (code != ERR_OK && code != ERR_CANCELLED)
        log_warn("backup: %s failed for %s: %s", command, text_str(&path), err.text);
}

void request_mark_write(struct agent *agent, enum backup_type type, char ret_name[REQUEST_MARK_MAX])
{
    time_t now = (time_t)agent_now_s();
    struct tm local; /* as in pgBackRest's labels */
    size_t len =
        strftime(ret_name, REQUEST_MARK_MAX, PREFIX "%Y%m%d-%H%M%S", localtime_r(&now, &local));
    (void)snprintf(ret_name + len, REQUEST_MARK_MAX - len, "%c",
                   toupper(backup_type_name(type)[0]));
    run_on_mark(agent, "repo-put", ret_name);
}

void request_mark_remove(struct agent *agent, const char *name)
{
    if (text_starts_with(name, PREFIX))
        run_on_mark(agent, "repo-rm", name);
}
