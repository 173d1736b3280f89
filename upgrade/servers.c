#include "upgrade/servers.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "upgrade/cause.h"
#include "upgrade/tool.h"

enum { CLEAN_STOP_MS = 20000, IMMEDIATE_STOP_MS = 27000, GIVE_UP_MS = 30000, POLL_NS = 20000000 };

enum err_code servers_begin(char ret_directory[LIMIT_PATH], struct err *err)
{
    auto_text struct text hba = text_newf(LIMIT_PATH, "local all all trust\n");
    /* A socket's path is short, and pg_upgrade passes this one through two shells. */
    (void)text_copy(ret_directory, LIMIT_PATH, "/tmp/pgvigil-upgrade.XXXXXX");
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        return err_errno(err, errno, "could not become a subreaper");
    if (mkdtemp(ret_directory) == NULL || chdir(ret_directory) != 0)
        return err_errno(err, errno, "could not create a directory in /tmp");
    return file_replace_in_directory(ret_directory, "pg_hba.conf", &hba, err);
}

enum err_code servers_start(const char *bin, const char *data, const char *options, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text cause = text_new(LIMIT_LOG_LINE);
    (void)unlink(SERVERS_LOG);
    command_add(&command, "%s/pg_ctl", bin);
    command_add(&command, "start");
    command_add(&command, "--pgdata=%s", data);
    command_add(&command, "--log=" SERVERS_LOG);
    command_add(&command, "--options=%s", options);
    enum err_code code = subprocess_run_checked(&command, NULL, NULL, err);
    if (code == ERR_REFUSED)
        cause_from_log(SERVERS_LOG, &cause);
    return cause.len > 0 ? err_set(err, code, "%s", text_str(&cause)) : code;
}

static void signal_if_adopted(const char *data, int signum)
{
    char path[LIMIT_PATH];
    auto_text struct text content = text_new(LIMIT_FILE);
    (void)file_read(path_join(path, data, "postmaster.pid"), &content, NULL);
    pid_t pid = (pid_t)strtol(text_str(&content), NULL, 10);
    if (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0)
        (void)kill(pid, signum);
}

static bool has_children(void)
{
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
        ;
    return pid == 0;
}

enum err_code servers_stop(const char *old_data, const char *new_data, struct err *err)
{
    struct mono began = clock_mono();
    sigset_t exited;
    sigemptyset(&exited);
    sigaddset(&exited, SIGCHLD);
    /* The signal is repeated, because a server that is starting has no postmaster.pid yet. */
    while (has_children()) {
        int64_t waited_ms = mono_diff(clock_mono(), began);
        if (waited_ms > GIVE_UP_MS)
            return err_set(err, ERR_TIMEOUT, "a process of the upgrade did not exit within %d s",
                           GIVE_UP_MS / 1000);
        /* Crash recovery would empty the unlogged tables. */
        int signum = waited_ms < CLEAN_STOP_MS       ? SIGINT
                     : waited_ms < IMMEDIATE_STOP_MS ? SIGQUIT
                                                     : SIGKILL;
        signal_if_adopted(old_data, signum);
        signal_if_adopted(new_data, signum);
        (void)sigtimedwait(&exited, NULL, &(struct timespec){ .tv_nsec = POLL_NS });
    }
    return ERR_OK;
}

enum err_code servers_check_clean_stop(const char *bin, const char *data, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_FILE);
    command_add(&command, "%s/pg_controldata", bin);
    command_add(&command, "%s", data);
    enum err_code code = subprocess_run_checked(&command, NULL, &output, err);
    if (code == ERR_OK && strstr(text_str(&output), " shut down\n") == NULL)
        return err_set(err, ERR_SYSTEM, "PostgreSQL did not shut down cleanly");
    return code;
}

/* Leaves out the references to the file, which may be a temporary one. */
static int collect_complaint(void *arg, const char *line)
{
    struct text *complaints = arg;
    const char *level = strstr(line, ":  ");
    const char *message = level != NULL ? level + strlen(":  ") : line;
    const char *place = strstr(message, " in file \"");
    if (!text_starts_with(message, "configuration file \"") || complaints->len == 0)
        text_addf(complaints, "%s%.*s", complaints->len > 0 ? "; " : "",
                  place != NULL ? (int)(place - message) : (int)strlen(message), message);
    return 0;
}

enum err_code servers_check_parameters(const char *bin, const char *data, const char *file,
                                       const char *parameter, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text complaints = text_new(LIMIT_FILE);
    const struct subprocess_spec spec = { &command, NULL, NULL, collect_complaint, &complaints };
    int status = 0;
    command_add(&command, "%s/postgres", bin);
    command_add(&command, "-C%s", parameter);
    command_add(&command, "-D%s", data);
    command_add(&command, "--config-file=%s", file);
    command_add(&command, "--ssl=off");
    command_add(&command, "--log-line-prefix=");
    command_add(&command, "--log-destination=stderr");
    enum err_code code = subprocess_run(&spec, &status, err);
    return code == ERR_OK && status != 0 ? err_set(err, ERR_REFUSED, "%s", text_str(&complaints))
                                         : code;
}
