/* pgvigil-backup: the command line, and the loop of the service. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "backup/agent.h"
#include "base/clean.h"
#include "base/log.h"
#include "cluster/backup.h"
#include "json/json.h"

enum { EXIT_USAGE = 2, PAUSE_MS = 500 };

static const char usage[] =
    "Usage: pgvigil-backup SUBCOMMAND CONFIG\n\n"
    "Takes the scheduled and requested backups with pgBackRest while this member is the primary.\n"
    "CONFIG is the member's configuration file or directory.\n\n"
    "Subcommands:\n"
    "  run     keep running, as in a container\n"
    "  once    do what is due and exit, as from a systemd timer\n\n"
    "To take or list backups, use \"pgvigilctl backup\".\n";

static void on_signal(void *arg, int)
{
    struct agent *agent = arg;
    agent->stopping = true;
    loop_stop(agent->loop);
}

/* Watches for new instructions from the sidecar. Without inotify (fd -1), they are found after
 * PAUSE_MS. */
struct watch {
    struct loop *loop;
    int fd;
};

static void on_state_dir_event(void *arg, int)
{
    const struct watch *watch = arg;
    char buffer[4096];
    struct inotify_event event;
    ssize_t len = read(watch->fd, buffer, sizeof(buffer));
    for (size_t at = 0; len > 0 && at < (size_t)len; at += sizeof(event) + event.len) {
        memcpy(&event, buffer + at, sizeof(event));
        if (event.len > 0 && strcmp(buffer + at + sizeof(event), BACKUP_INSTRUCTIONS_FILE) == 0)
            loop_stop(watch->loop);
    }
}

static void wait_for_instructions(struct watch *watch)
{
    auto_source struct source *renamed =
        watch->fd >= 0 ? loop_fd(watch->loop, watch->fd, LOOP_READ, on_state_dir_event, watch)
                       : NULL;
    loop_run_for(watch->loop, PAUSE_MS);
}

/* Reloads the configuration, so that a change needs no signal, and runs the agent once. */
static enum err_code run_pass(struct agent *agent, const char *path, int inotify, struct err *err)
{
    static char name[LIMIT_NAME];
    struct config *config;
    enum log_level level = LOG_LEVEL_INFO;
    if (config_load_backup(path, &config, err) != ERR_OK)
        return ERR_INVALID;
    if (name[0] == '\0') {
        (void)text_copy(name, sizeof(name), config->name != NULL ? config->name : "backup");
        (void)log_level_from_name(config->log_level, &level);
        log_open(name, level, config->log_type == CONFIG_LOG_JSON);
    }
    agent->config = config;
    if (inotify >= 0 && config->backup.enabled)
        (void)inotify_add_watch(inotify, config->backup.state_dir, IN_MOVED_TO);
    enum err_code code = config->backup.enabled
                             ? agent_run_pass(agent, err)
                             : err_set(err, ERR_INVALID, "%s: backup.enabled is not set", path);
    agent->config = config_free(config);
    return code;
}

/* Runs the agent once or until a stop signal, and returns the exit status. ERR_REFUSED is not
 * logged here, because the agent has already logged it. */
static int run_agent(const char *path, bool once)
{
    struct agent agent = { .loop = loop_new() };
    struct source *term = loop_signal(agent.loop, SIGTERM, on_signal, &agent);
    struct source *interrupt = loop_signal(agent.loop, SIGINT, on_signal, &agent);
    auto_close int inotify = once ? -1 : inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    struct watch watch = { agent.loop, inotify };
    struct err err, logged = { .code = ERR_OK };
    enum err_code code;
    do {
        code = run_pass(&agent, path, inotify, &err);
        if ((code == ERR_INVALID || code == ERR_NOT_FOUND) && strcmp(err.text, logged.text) != 0) {
            log_with(code == ERR_INVALID ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO,
                     (struct log_fields){ .rule = NULL }, "backup: %s", err.text);
            logged = err;
        }
        if (!once && !agent.stopping)
            wait_for_instructions(&watch);
    } while (!once && !agent.stopping);
    source_free(term);
    source_free(interrupt);
    agent_done(&agent);
    loop_free(agent.loop);
    return once && code != ERR_OK && code != ERR_NOT_FOUND ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    const char *subcommand = argc > 1 ? argv[1] : "";
    json_setup();
    log_open("backup", LOG_LEVEL_INFO, false);
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc == 3 && (strcmp(subcommand, "run") == 0 || strcmp(subcommand, "once") == 0))
        return run_agent(argv[2], strcmp(subcommand, "once") == 0);
    if (strcmp(subcommand, "--version") == 0) {
        puts("pgvigil-backup " PGVIGIL_VERSION);
        return EXIT_SUCCESS;
    }
    bool help = strcmp(subcommand, "--help") == 0;
    fputs(usage, help ? stdout : stderr);
    return help ? EXIT_SUCCESS : EXIT_USAGE;
}
