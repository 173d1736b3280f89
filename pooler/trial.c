#include "pooler/trial.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "pooler/files.h"

#define TRIAL_INI "trial.ini"

enum { TRIAL_MS = 10000 };

static void on_exited(void *arg, const struct process_result *result)
{
    struct trial *trial = arg;
    trial->rejected = strstr(result->output, "cannot load config file") != NULL ||
                      strstr(result->output, "TLS setup failed") != NULL;
    if (trial->rejected)
        log_error("reload: PgBouncer rejects a setting or certificate, and would not start again; "
                  "correct what its own log lines name");
    trial_done(trial);
}

void trial_start(struct trial *trial, struct loop *loop, const struct pooler_config *config)
{
    char path[LIMIT_PATH];
    struct err err;
    auto_text struct text ini = text_newf(
        LIMIT_FILE,
        "%%include %s/" FILES_INI "\nlisten_addr =\nunix_socket_dir =\nlogfile =\nsyslog = 0\n",
        config->run_dir);
    const char *const argv[] = { config->bin, path_join(path, config->run_dir, TRIAL_INI), NULL };
    const struct process_spec spec = { .argv = argv,
                                       .deadline = mono_add(loop_now(loop), TRIAL_MS),
                                       .done = on_exited,
                                       .arg = trial };
    trial_done(trial);
    if (file_replace_in_directory(config->run_dir, TRIAL_INI, &ini, &err) != ERR_OK ||
        process_start(loop, &spec, &trial->process, &err) != ERR_OK)
        log_warn("reload: could not check PgBouncer's configuration: %s", err.text);
}

void trial_done(struct trial *trial)
{
    trial->process = process_free(trial->process);
}
