/* pgvigil-upgrade: rehearses and runs pg_upgrade, and imports databases. It is linked statically,
 * because it runs in PostgreSQL's image. */
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "program/progress.h"
#include "upgrade/import.h"
#include "upgrade/installed.h"
#include "upgrade/rehearsal.h"
#include "upgrade/servers.h"
#include "upgrade/steps.h"
#include "upgrade/tool.h"
#include "json/json.h"

enum { NOBODY = 65534, GROUPS_MAX = 256 };

/* A client key may be readable through a group, such as Debian's ssl-cert. */
static int join_groups_of(const char *user)
{
    gid_t ids[GROUPS_MAX];
    size_t n = 0;
    FILE *groups = fopen("/etc/group", "re");
    for (const struct group *group; groups != NULL && (group = fgetgrent(groups)) != NULL;)
        for (char *const *member = group->gr_mem; *member != NULL && n < GROUPS_MAX; member++)
            if (text_equal(*member, user))
                ids[n++] = group->gr_gid;
    if (groups != NULL)
        (void)fclose(groups);
    return setgroups(n, ids);
}

/* PostgreSQL does not run as root. A static program cannot use getpwnam(). */
static enum err_code leave_root(struct err *err)
{
    const struct passwd *user = NULL;
    FILE *users = fopen("/etc/passwd", "re");
    if (users != NULL) {
        while ((user = fgetpwent(users)) != NULL && !text_equal(user->pw_name, "postgres"))
            ;
        (void)fclose(users);
    }
    (void)setenv("HOME", user != NULL ? user->pw_dir : "/nonexistent", 1);
    if (join_groups_of("postgres") != 0 || setgid(user != NULL ? user->pw_gid : NOBODY) != 0 ||
        setuid(user != NULL ? user->pw_uid : NOBODY) != 0)
        return err_errno(err, errno, "run this as PostgreSQL's user; could not change to it");
    return ERR_OK;
}

static enum err_code run_command(const struct upgrade_options *options, struct err *err)
{
    char private_dir[LIMIT_PATH];
    enum err_code code = ERR_OK;
    if (options->command == COMMAND_PREPARE || options->command == COMMAND_RUN)
        tool_forget_connection();
    else if (geteuid() == 0)
        code = leave_root(err);
    if (code == ERR_OK)
        code = servers_begin(private_dir, err);
    if (code != ERR_OK)
        return code;
    switch (options->command) {
    case COMMAND_CHECK:
        code = rehearsal_run(options, private_dir, err);
        break;
    case COMMAND_PREPARE:
        code = steps_prepare(options, err);
        break;
    case COMMAND_IMPORT:
        code = import_run(options, private_dir, err);
        break;
    case COMMAND_FILES:
        code = installed_check(options, err);
        break;
    case COMMAND_RUN:
        code = steps_run(options, private_dir, err);
        break;
    }
    (void)dir_remove(private_dir, NULL);
    return code;
}

/* A lost terminal or reader must not leave servers behind. */
static void terminate_orderly(int)
{
    (void)raise(SIGTERM);
}

int main(int argc, char **argv)
{
    struct upgrade_options options;
    struct err err = { .code = ERR_OK };
    if (argc > 1 && strcmp(argv[argc - 1], "--help") == 0)
        return fputs(upgrade_usage, stdout) < 0;
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("pgvigil-upgrade " PGVIGIL_VERSION) < 0;
    if (upgrade_options_parse(argc - 1, (const char *const *)argv + 1, &options, &err) != ERR_OK) {
        fprintf(stderr, "error: %s\n", err.text);
        return 2;
    }
    json_setup();
    (void)setenv("LC_ALL", "C", 1); /* the programs' output is parsed */
    (void)umask(027);
    subprocess_catch_signals();
    (void)signal(SIGPIPE, terminate_orderly);
    if (signal(SIGHUP, terminate_orderly) == SIG_IGN)
        (void)signal(SIGHUP, SIG_IGN);
    (void)alarm((unsigned)options.timeout_s);
    enum err_code code = run_command(&options, &err);
    if (code == ERR_CANCELLED && options.timeout_s > 0 && alarm(0) == 0)
        progress_print("error: %s did not finish within %d s",
                       options.command == COMMAND_RUN ? "pg_upgrade" : argv[1], options.timeout_s);
    else if (code != ERR_OK)
        progress_print("error: %s", err.text);
    return code != ERR_OK;
}
