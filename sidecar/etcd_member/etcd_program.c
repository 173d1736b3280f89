#include "sidecar/etcd_member/etcd_program.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"

static void add_path(struct etcd_program *program, const char *dir, size_t len, const char *name,
                     bool visible)
{
    if (program->n_paths == ETCD_PATHS_MAX || len == 0 || dir[0] != '/')
        return;
    char *candidate = program->paths[program->n_paths];
    int need = snprintf(candidate, LIMIT_PATH, "%.*s/%s", (int)len, dir, name);
    for (size_t at = 0; at < program->n_paths; at++) {
        if (strcmp(program->paths[at], candidate) == 0)
            return;
    }
    bool exists = !visible || access(candidate, F_OK) == 0;
    program->n_paths += need > 0 && need < LIMIT_PATH && exists ? 1 : 0;
}

/* Searches PATH, and the usual directories in case the guard's PATH differs. */
static void search_path(struct etcd_program *program, const char *name, bool visible)
{
    const char *path = getenv("PATH");
    while (path != NULL && *path != '\0') {
        size_t len = strcspn(path, ":");
        add_path(program, path, len, name, visible);
        path += path[len] == ':' ? len + 1 : len;
    }
    static const char *const usual[] = { "/usr/local/bin", "/usr/bin", "/bin" };
    for (size_t at = 0; at < sizeof(usual) / sizeof(usual[0]); at++)
        add_path(program, usual[at], strlen(usual[at]), name, visible);
}

/* It is in PREFIX/lib/pgvigil for a guard in PREFIX/bin. */
static void find_bundled(struct etcd_program *program, const char *guard)
{
    char copy[LIMIT_PATH], path[LIMIT_PATH];
    if (guard[0] == '/' && text_copy(copy, sizeof(copy), guard) &&
        access(path_join(path, dirname(dirname(copy)), "lib/pgvigil/etcd"), X_OK) == 0)
        (void)text_copy(program->bundled, sizeof(program->bundled), path);
}

void etcd_program_find(struct etcd_program *program, const char *bin, const char *own_guard)
{
    memset(program, 0, sizeof(*program));
    if (bin != NULL && strchr(bin, '/') != NULL)
        (void)text_copy(program->paths[program->n_paths++], LIMIT_PATH, bin);
    else
        search_path(program, bin != NULL ? bin : "etcd", own_guard != NULL);
    if (bin == NULL && own_guard != NULL)
        find_bundled(program, own_guard);
}

/* The package's is asked last, as number n_paths. It replaces none that exists and cannot be run,
 * because that one may be newer. */
const char *etcd_program_candidate(struct etcd_program *program)
{
    if (program->next < program->n_paths)
        return program->paths[program->next];
    bool comparable = program->n_paths == 0 || program->path[0] != '\0';
    if (program->next == program->n_paths && program->bundled[0] != '\0' && comparable)
        return program->bundled;
    program->next = 0;
    return NULL;
}

static void read_version(const char *output, char ret_version[LIMIT_NAME])
{
    static const char before[] = "etcd Version: ";
    const char *at = strstr(output, before);
    const char *version = at != NULL ? at + strlen(before) : "";
    (void)snprintf(ret_version, LIMIT_NAME, "%.*s", (int)strcspn(version, " \r\n"), version);
}

void etcd_program_note(struct etcd_program *program, const char *output)
{
    char version[LIMIT_NAME];
    bool is_bundled = program->next == program->n_paths, found = program->path[0] != '\0';
    if (output == NULL) {
        program->next++;
        program->chosen = found;
        return;
    }
    read_version(output, version);
    /* A program that states no version may be newer. */
    if (!found || (program->version[0] != '\0' && strverscmp(version, program->version) >= 0)) {
        (void)text_copy(program->path, sizeof(program->path), etcd_program_candidate(program));
        memcpy(program->version, version, sizeof(version));
    }
    program->next = program->n_paths;
    program->chosen = is_bundled || program->bundled[0] == '\0';
}
