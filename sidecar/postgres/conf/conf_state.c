#include "sidecar/postgres/conf/conf_state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/text.h"

/* Parses "name = 'value'" as conf_render.c writes it. As in PostgreSQL, a later line
 * overrides an earlier one. */
static bool parse_setting(const char *line, const char *name, char *ret_value, size_t size)
{
    size_t len = strlen(name);
    if (strncmp(line, name, len) != 0 || strncmp(line + len, " = '", 4) != 0)
        return false;
    size_t used = 0;
    for (const char *at = line + len + 4; *at != '\0' && *at != '\n' && used + 1 < size; at++) {
        bool escape = *at == '\'' || *at == '\\';
        if (escape && at[1] != at[0])
            break; /* the closing quote */
        at += escape;
        ret_value[used++] = *at;
    }
    ret_value[used] = '\0';
    return true;
}

static void parse_upstream_comment(const char *line, struct conf_state *state)
{
    char name[LIMIT_NAME];
    char host[LIMIT_URL];
    char hostaddr[CONF_HOSTADDR_MAX] = "";
    int port;
    static_assert(LIMIT_NAME == 64 && LIMIT_URL == 256 && CONF_HOSTADDR_MAX == 128,
                  "the widths below");
    if (sscanf(line, "# upstream: %63s %255s %d%*[ ]%127[0-9a-f.:,]", name, host, &port, hostaddr) <
        3)
        return;
    memcpy(state->upstream_hostaddr, hostaddr, sizeof(hostaddr));
    memcpy(state->upstream, name, sizeof(name));
    memcpy(state->upstream_host, host, sizeof(host));
    state->upstream_port = port;
}

static void parse_address_comment(const char *line, struct conf_state *state)
{
    char host[LIMIT_URL];
    int port;
    if (sscanf(line, "# reached at: %255s %d", host, &port) != 2)
        return;
    memcpy(state->local_host, host, sizeof(host));
    state->local_port = port;
}

void conf_state_parse(const char *text, struct conf_state *ret)
{
    struct conf_state state = { .ours = text_starts_with(text, CONF_FILE_HEADER) };
    for (const char *line = text; state.ours && line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        parse_upstream_comment(line, &state);
        parse_address_comment(line, &state);
        if (text_starts_with(line, CONF_CRASHED_ON))
            state.crashed_on = (uint32_t)strtoul(line + strlen(CONF_CRASHED_ON), NULL, 10);
        (void)parse_setting(line, "synchronous_standby_names", state.sync_names,
                            sizeof(state.sync_names));
    }
    state.started_held =
        state.ours && strstr(text, "\nrecovery_target_timeline = 'latest'") == NULL;
    state.sync_names_kind =
        sync_names_parse(state.sync_names, &state.sync_names_list, &state.sync_names_any);
    *ret = state;
}

void conf_state_read(const struct pg_paths *paths, struct conf_state *ret)
{
    char path[LIMIT_PATH];
    struct text text = text_new(CONF_FILE_MAX);
    if (file_read(path_join(path, paths->conf_dir, "postgresql.conf"), &text, NULL) != ERR_OK)
        text_clear(&text);
    conf_state_parse(text_str(&text), ret);
    text_done(&text);
}
