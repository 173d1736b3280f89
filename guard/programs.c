#include "guard/programs.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/limits.h"
#include "guard/os.h"
#include "guard/spawn.h"

enum { OUTPUT_MAX = 4096 };

/* The directories of Debian, RHEL, Alpine, SUSE, a source build and Bitnami. The chart's
 * pgvigil.findPrograms has the same list, for pods without a guard. */
static const struct place {
    const char *parent, *pattern, *below;
} places[] = {
    { "/usr/lib/postgresql", "*", "/bin" }, { "/usr", "pgsql-*", "/bin" },
    { "/usr/libexec", "postgresql*", "" },  { "/usr/lib", "postgresql[0-9]*", "/bin" },
    { "/usr/local", "pgsql", "/bin" },      { "/opt/bitnami", "postgresql", "/bin" },
};

static bool read_version(char *program, char output[OUTPUT_MAX])
{
    char option[] = "--version";
    char *const argv[] = { program, option, NULL };
    int ends[2], result_fd, status;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    pid_t pid =
        spawn_start(&(struct spawn){ .argv = argv, .env = environ, .output = ends[1] }, &result_fd);
    close(ends[1]);
    size_t len = 0;
    for (ssize_t got; (got = read(ends[0], output + len, OUTPUT_MAX - 1 - len)) > 0;)
        len += (size_t)got;
    output[len] = '\0';
    close(ends[0]);
    if (pid < 0)
        return false;
    close(result_fd);
    return waitpid(pid, &status, 0) == pid && status == 0;
}

static void show(const char *origin, const char *directory, int len)
{
    char path[2 * LIMIT_PATH], output[OUTPUT_MAX];
    (void)snprintf(path, sizeof(path), "%.*s/pg_controldata", len, directory);
    if (len >= LIMIT_PATH || access(path, X_OK) != 0)
        return;
    (void)snprintf(path, sizeof(path), "%.*s/postgres", len, directory);
    if (!read_version(path, output))
        return;
    const char *banner =
        strstr(output, "(PostgreSQL) "); /* warnings of the loader may precede it */
    banner = banner != NULL ? banner : output;
    printf("%s\t%.*s\t%.*s\n", origin, len, directory, (int)strcspn(banner, "\n"), banner);
}

static const char *search_path(void)
{
    const char *path = getenv("PATH");
    return path != NULL ? path : "";
}

static bool is_in_path(const char *directory)
{
    const char *path = search_path();
    size_t len = strlen(directory);
    for (const char *at = path; (at = strstr(at, directory)) != NULL; at++)
        if ((at == path || at[-1] == ':') && (at[len] == ':' || at[len] == '\0'))
            return true;
    return false;
}

static void show_if_matching(int, const char *name, void *arg)
{
    const struct place *place = arg;
    char directory[LIMIT_PATH];
    int len = snprintf(directory, sizeof(directory), "%s/%s%s", place->parent, name, place->below);
    if (fnmatch(place->pattern, name, FNM_PERIOD) == 0 && !is_in_path(directory))
        show("other", directory, len);
}

int programs_main(void)
{
    for (const char *at = search_path(); *at != '\0'; at += *at == ':') {
        size_t len = strcspn(at, ":");
        if (*at == '/')
            show("path", at, (int)len);
        at += len;
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        struct place place = places[i];
        (void)os_list_directory(place.parent, show_if_matching, &place);
    }
    return EXIT_SUCCESS;
}
