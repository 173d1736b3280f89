#pragma once
/* Runs pgBackRest for the agent. Errors are those of pgbackrest_run. */
#include "backup/agent.h"
#include "program/subprocess.h"

enum { AGENT_READ_MS = 120000, AGENT_WORDS_MAX = 6 };
/* With its retries, pgBackRest gives up on an unreachable repository after about 45 s. */
#define IO_TIMEOUT "--io-timeout=5"

/* Returns false if the program is stopping or the member's role has changed. The repository has no
 * lock, so a former primary must stop before its successor begins. */
bool agent_may_continue(void *arg);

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
                                  int64_t timeout_ms, struct err *err);
