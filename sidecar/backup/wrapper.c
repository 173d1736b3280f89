#include "sidecar/backup/wrapper.h"

#include <libgen.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "settings/backup.h"

enum { PROGRAM_MAX = 64 << 20 };

/* Fails on a file system that is mounted with noexec. */
static bool copy_program(const struct text *program, const char *directory,
                         char ret_path[LIMIT_PATH])
{
    char path[LIMIT_PATH];
    path_join(path, directory, BACKUP_WRAPPER);
    return file_replace(path, text_str(program), program->len, 0755, NULL) == ERR_OK &&
           access(path, X_OK) == 0 && text_copy(ret_path, LIMIT_PATH, path);
}

void backup_provide_wrapper(struct config *config)
{
    char self[LIMIT_PATH] = "", socket[LIMIT_PATH], *wrapper = config->backup.wrapper;
    auto_text struct text program = text_new(PROGRAM_MAX);
    if (!config->backup.enabled)
        return;
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0 ||
        access(path_join(wrapper, dirname(self), BACKUP_WRAPPER), X_OK) != 0) {
        wrapper[0] = '\0';
        log_warn("backup: " BACKUP_WRAPPER " is not installed beside pgvigil-sidecar; archiving "
                 "fails unless it is in PostgreSQL's PATH");
        return;
    }
    if (config->postgres_socket == NULL)
        return;
    (void)text_copy(socket, sizeof(socket), config->postgres_socket);
    if (file_read(wrapper, &program, NULL) != ERR_OK ||
        !(copy_program(&program, dirname(socket), wrapper) ||
          copy_program(&program, config->state_dir, wrapper)))
        log_warn("backup: could not put an executable copy of %s beside the guard's socket or into "
                 "%s; archiving fails unless PostgreSQL has that program too",
                 wrapper, config->state_dir);
}
