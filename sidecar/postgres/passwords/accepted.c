#include "sidecar/postgres/passwords/accepted.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "settings/password.h"
#include "json/json.h"

enum { RETRY_MS = 10000 };

struct accepted {
    struct loop *loop;
    char path[LIMIT_PATH];
    json_t *roles;
    struct source *due;
    struct source *work;
    bool dirty;
    bool error_logged;
};

struct job {
    struct accepted *accepted; /* not to be used in the worker thread */
    char path[LIMIT_PATH];
    char *content;
    size_t len;
    enum err_code code;
    struct err err;
};

static void write_file(void *arg)
{
    struct job *job = arg;
    job->code = file_replace(job->path, job->content, job->len, 0600, &job->err);
}

static void free_job(void *arg)
{
    struct job *job = arg;
    password_free(job->content);
    free(job);
}

static void on_written(void *arg)
{
    struct job *job = arg;
    struct accepted *accepted = job->accepted;
    bool failed = job->code != ERR_OK;
    accepted->work = source_free(accepted->work);
    if (failed && !accepted->error_logged)
        log_warn("passwords: %s; will retry", job->err.text);
    accepted->error_logged = failed;
    if (failed || accepted->dirty)
        source_arm_in(accepted->due, failed ? RETRY_MS : 0);
    free_job(job);
}

static void on_save_timer(void *arg)
{
    struct accepted *accepted = arg;
    if (accepted->work != NULL)
        return;
    struct job *job = mem_struct(struct job);
    struct text content = json_to_text(accepted->roles, LIMIT_FILE);
    job->accepted = accepted;
    (void)text_copy(job->path, sizeof(job->path), accepted->path);
    job->len = content.len;
    job->content = text_take(&content);
    accepted->dirty = false;
    accepted->work = loop_work(accepted->loop, write_file, on_written, free_job, job);
}

static void schedule_save(struct accepted *accepted)
{
    accepted->dirty = true;
    source_arm_in(accepted->due, 0);
}

struct accepted *accepted_passwords_new(struct loop *loop, const char *state_dir)
{
    struct accepted *accepted = mem_struct(struct accepted);
    auto_text struct text content = text_new(LIMIT_FILE);
    auto_json json_t *roles = NULL;
    struct err err;
    accepted->loop = loop;
    accepted->due = loop_timer(loop, on_save_timer, accepted);
    if (file_read(path_join(accepted->path, state_dir, "passwords.json"), &content, &err) == ERR_OK)
        (void)json_parse(text_str(&content), content.len, "passwords.json", &roles, NULL);
    accepted->roles = json_is_object(roles) ? take(roles) : json_object();
    return accepted;
}

struct accepted *accepted_passwords_free(struct accepted *accepted)
{
    if (accepted == NULL)
        return NULL;
    source_free(accepted->work);
    source_free(accepted->due);
    json_decref(accepted->roles);
    free(accepted);
    return NULL;
}

const char *accepted_password(const struct accepted *accepted, const char *role)
{
    return json_string_at(json_object_get(accepted->roles, role), "password");
}

const char *accepted_password_verifier(const struct accepted *accepted, const char *role)
{
    return json_string_at(json_object_get(accepted->roles, role), "verifier");
}

void accepted_passwords_set(struct accepted *accepted, const char *role, const char *password,
                            const char *verifier)
{
    auto_json json_t *entry = json_pack("{s:s,s:s*}", "password", password, "verifier", verifier);
    if (json_equal(entry, json_object_get(accepted->roles, role)))
        return;
    json_object_set(accepted->roles, role, entry);
    schedule_save(accepted);
}

void accepted_passwords_clear(struct accepted *accepted)
{
    if (json_object_size(accepted->roles) == 0)
        return;
    json_object_clear(accepted->roles);
    schedule_save(accepted);
}
