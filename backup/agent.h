#pragma once
/* pgvigil-backup on one member. All its state is in the status file, so it behaves the same whether
 * a timer starts it for one pass or a service repeats the pass. */
#include "base/err.h"
#include "base/text.h"
#include "loop/loop.h"
#include "loop/process.h"
#include "settings/config.h"

struct agent {
    struct loop *loop;
    const struct config *config;
    bool stopping;
    json_t *instructions; /* from the sidecar (orders.json), as of the start of this pass */
    json_t *status;       /* NULL before the first pass */
    json_t *written;      /* the status as it is on disk */
    bool write_failed;
    bool yields; /* a slow command is canceled for a requested backup */
};

/* Runs one pass: reads the repository if that is due, and on the primary takes a due or requested
 * backup. */
enum err_code agent_run_pass(struct agent *agent, struct err *err);
void agent_done(struct agent *agent);

/* Defined in agent_files.c. */
int64_t agent_now_s(void);
/* Reads a JSON file in the state directory. New reference; NULL if it cannot be read. */
json_t *agent_read_state_file(const struct agent *agent, const char *name);
/* Writes the status file if the status has changed, and every 10 s as a heartbeat. */
void agent_publish_status(struct agent *agent);
/* Puts an error into the status as the reason why the repository cannot be used. */
void agent_report_repository(struct agent *agent, struct err *err);
/* pgBackRest does not notice a missing file, so only earlier backups may have it. The sidecar can
 * find the damage while a backup runs. */
bool agent_primary_is_damaged(struct agent *agent);

/* Defined in agent_verification.c. Updates the result of the last backup verification in the status. If it cannot be read, the
 * previous result is kept, and false is returned. */
bool agent_read_verification(struct agent *agent, const json_t *catalog);

/* Defined in agent_repository.c. ERR_CANCELLED: the program is stopping or the role changed. */
enum err_code agent_read_repository(struct agent *agent, struct err *err);
/* Also applies the retention. */
enum err_code agent_take_backup(struct agent *agent, const char *type, struct err *err);
