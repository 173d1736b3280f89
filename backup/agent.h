#pragma once
/* pgvigil-backup on one member. Its whole state is the status file, so a timer that starts it for one
 * pass and a service that repeats the pass behave alike. */
#include "base/err.h"
#include "base/text.h"
#include "loop/loop.h"
#include "loop/process.h"
#include "settings/config.h"

struct agent {
    struct loop *loop;
    const struct config *config;
    bool stopping;
    json_t *orders;  /* the sidecar's, as of the start of this pass */
    json_t *status;  /* NULL before the first pass */
    json_t *written; /* the status as it is on disk */
    bool write_failed;
};

/* Reads the repository if that is due, and on the primary takes the backup that is due or requested. */
enum err_code agent_pass(struct agent *agent, struct err *err);
void agent_done(struct agent *agent);

/* agent_files.c */
int64_t agent_now_s(void);
/* A value by its dotted path. NULL, 0 or "" if it is absent. */
json_t *agent_value(json_t *object, const char *path);
int64_t agent_number(json_t *object, const char *path);
const char *agent_text(json_t *object, const char *path);
/* A file of the state directory. New reference; NULL if it cannot be read. */
json_t *agent_read(const struct agent *agent, const char *name);
/* Writes the status if it has changed, or to show that the program is alive. */
void agent_publish(struct agent *agent);

/* agent_repository.c. ERR_CANCELLED: the program is stopping, or the member's role has changed. */
enum err_code agent_read_repository(struct agent *agent, struct err *err);
/* A result that cannot be read leaves the last one in place. */
void agent_read_verification(struct agent *agent);
enum err_code agent_take_backup(struct agent *agent, const char *type, struct err *err);
