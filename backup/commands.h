#pragma once
/* Runs pgBackRest for the agent. Errors are those of pgbackrest_run.
 *
 * The user's timeouts apply, because a listing takes longer as the archive grows. While a command
 * other than backup or expire lasts, a request for one small file shows whether the repository responds. */
#include "backup/agent.h"
#include "program/subprocess.h"

enum { AGENT_WORDS_MAX = 7 };

/* Returns false if the program is stopping or the member's role has changed. The repository has no
 * lock, so a former primary must stop before its successor begins. */
bool agent_may_continue(void *arg);

/* True if the primary has a request for a backup that it has not answered. */
bool agent_has_request(const struct agent *agent, json_t *instructions);

enum err_code agent_query_text(struct agent *agent, const char *const *args, struct text *result,
                               struct err *err);
enum err_code agent_query_json(struct agent *agent, const char *const *args, json_t **ret_json,
                               struct err *err);
enum err_code agent_read_info(struct agent *agent, json_t **ret_info, struct err *err);
/* `number` is the repository's, and `annotation` the whole option. */
enum err_code agent_annotate(struct agent *agent, int number, const char *label,
                             const char *annotation, struct err *err);

/* Runs a command without a time limit, and logs its output. */
enum err_code agent_run(struct agent *agent, const struct command_line *command, struct err *err);
/* Runs a pgBackRest command that connects to the local server. `words` are the command and its
 * options, followed by NULLs. */
enum err_code agent_run_connected(struct agent *agent, const char *const words[AGENT_WORDS_MAX],
                                  struct err *err);
