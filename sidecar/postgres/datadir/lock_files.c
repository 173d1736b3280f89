#include "sidecar/postgres/datadir/lock_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"

enum { SOCKET_DIR = 0755 };
/* The default of unix_socket_directories depends on how PostgreSQL was built. */
#define USUAL_DIRECTORIES "/var/run/postgresql, /tmp"

/* Lines of postmaster.pid and of a socket lock file: PID, data directory, start time, port, and the
 * directory of the first socket. */
enum pid_line { PID_DATA = 1, PID_PORT = 3, PID_SOCKET = 4 };

static void get_pid_line(const char *content, enum pid_line line, char to[LIMIT_PATH])
{
    for (int i = 0; i < (int)line; i++) {
        const char *end = strchr(content, '\n');
        content = end == NULL ? "" : end + 1;
    }
    size_t len = strcspn(content, "\n");
    len = len < LIMIT_PATH ? len : 0;
    memcpy(to, content, len);
    to[len] = '\0';
}

static enum err_code remove_stale(const char *path, struct err *err)
{
    if (unlink(path) != 0 && errno != ENOENT)
        return err_errno(err, errno, "could not remove stale file %s", path);
    return ERR_OK;
}

static enum err_code remove_socket_lock(const struct pg_paths *paths, const char *directory,
                                        const char *port, struct err *err)
{
    char data[LIMIT_PATH], path[LIMIT_PATH];
    int len = snprintf(path, sizeof(path), "%s/.s.PGSQL.%s.lock", directory, port);
    if (directory[0] != '/' || len >= (int)sizeof(path))
        return ERR_OK;
    auto_text struct text lock = text_new(LIMIT_FILE);
    if (file_read(path, &lock, NULL) != ERR_OK)
        return ERR_OK;
    get_pid_line(text_str(&lock), PID_DATA, data);
    /* PostgreSQL normalizes the path, so the text can differ from data_dir. */
    return lock.len == 0 || file_is_same(paths->data, data) ? remove_stale(path, err) : ERR_OK;
}

enum err_code lock_files_remove_stale(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH], directory[LIMIT_PATH], port[LIMIT_PATH];
    path_join(path, paths->data, "postmaster.pid");
    auto_text struct text content = text_new(LIMIT_FILE);
    if (file_read(path, &content, NULL) != ERR_OK)
        return remove_stale(path, err);
    get_pid_line(text_str(&content), PID_SOCKET, directory);
    get_pid_line(text_str(&content), PID_PORT, port);
    enum err_code code = remove_socket_lock(paths, directory, port, err);
    return code == ERR_OK ? remove_stale(path, err) : code;
}

void lock_files_prepare_sockets(const struct pg_paths *paths, const char *directories,
                                const char *port, bool stale)
{
    const char *list = directories != NULL ? directories : USUAL_DIRECTORIES;
    while (*(list += strspn(list, ", \t")) != '\0') {
        char path[LIMIT_PATH];
        bool quoted = *list == '"';
        size_t end = strcspn(list += quoted, quoted ? "\"" : ","), len = end;
        while (!quoted && list[len - 1] == ' ')
            len--;
        bool usable =
            *list == '/' && snprintf(path, sizeof(path), "%.*s", (int)len, list) < LIMIT_PATH;
        if (usable && directories != NULL)
            (void)dir_make_all(path, SOCKET_DIR, NULL);
        if (usable && stale && port != NULL)
            (void)remove_socket_lock(paths, path, port, NULL);
        list += end + (list[end] != '\0');
    }
}
