#include "sidecar/state/state_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/text.h"
#include "json/json.h"

/* One read or write for the thread pool. A running job outlives state_file_free. */
struct state_job {
    struct state_file *file;
    struct state_job *next;
    state_file_done_fn *done;
    void *arg;
    char path[LIMIT_PATH];
    char directory[LIMIT_PATH];
    bool write;
    struct dcs_memory memory;
    enum err_code code;
    struct err err;
};

struct state_file {
    struct loop *loop;
    char *directory;
    struct source *work;
    struct state_job *first; /* the running job, followed by the waiting ones */
};

/* ---- in the pool ---- */

static void parse_members(json_t *object, struct known_members *members)
{
    const char *name;
    json_t *url;
    json_object_foreach (object, name, url)
        known_members_add(members, name, json_is_string(url) ? json_string_value(url) : "");
}

static enum err_code parse_state(const struct text *text, struct dcs_memory *ret, struct err *err)
{
    json_t *json = NULL;
    const char *id = NULL;
    struct dcs_memory memory = { .exists = true };
    char *end = NULL;
    enum err_code code = json_parse(text_str(text), text->len, "state.json", &json, err);
    struct json_reader reader = { .object = json, .name = "state.json" };
    if (code == ERR_OK)
        code = json_get_string(reader, "etcd_cluster_id", &id, err);
    if (code == ERR_OK)
        code = json_get_int(reader, "sync_revision", &memory.sync_revision, err);
    if (code == ERR_OK) {
        memory.etcd_cluster_id = strtoull(id, &end, 10);
        if (*id == '\0' || *end != '\0')
            code = err_set(err, ERR_PROTOCOL, "state.json: etcd_cluster_id: not a number");
    }
    parse_members(json_object_get(json, "members"), &memory.members);
    memory.stalled_at = (lsn_t)json_int_at(json, "stalled_at");
    memory.leaderless = json_true_at(json, "leaderless");
    json_decref(json);
    if (code == ERR_OK)
        *ret = memory;
    return code;
}

static enum err_code read_state(struct state_job *job, struct err *err)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = file_read(job->path, &text, err);
    if (code == ERR_NOT_FOUND)
        return ERR_OK; /* job->memory.exists stays false */
    return code == ERR_OK ? parse_state(&text, &job->memory, err) : code;
}

static void format_state(struct text *to, const struct dcs_memory *memory)
{
    char id[24];
    (void)snprintf(id, sizeof(id), "%" PRIu64, memory->etcd_cluster_id);
    auto_json json_t *members = json_object();
    for (size_t i = 0; i < memory->members.n; i++)
        json_object_set_new(members, memory->members.member[i].name,
                            json_string(memory->members.member[i].api_url));
    auto_json json_t *json = json_pack("{s:s,s:I,s:O}", "etcd_cluster_id", id, "sync_revision",
                                       (json_int_t)memory->sync_revision, "members", members);
    if (memory->stalled_at != LSN_NONE)
        json_object_set_new(json, "stalled_at", json_integer((json_int_t)memory->stalled_at));
    if (memory->leaderless)
        json_object_set_new(json, "leaderless", json_true());
    json_write(to, json);
    text_add(to, "\n");
}

static enum err_code write_state(struct state_job *job, struct err *err)
{
    auto_text struct text content = text_new(LIMIT_FILE);
    format_state(&content, &job->memory);
    job->memory.exists = true;
    enum err_code code = dir_make(job->directory, 0700, err);
    return code == ERR_OK ? file_replace(job->path, text_str(&content), content.len, 0600, err)
                          : code;
}

static void run_job(void *arg)
{
    struct state_job *job = arg;
    job->code = job->write ? write_state(job, &job->err) : read_state(job, &job->err);
}

/* ---- on the loop ---- */

struct state_file *state_file_new(struct loop *loop, const char *state_dir)
{
    struct state_file *file = mem_struct(struct state_file);
    file->loop = loop;
    file->directory = mem_strdup(state_dir);
    return file;
}

struct state_file *state_file_free(struct state_file *file)
{
    if (file == NULL)
        return NULL;
    /* The running job frees itself when the thread pool has finished with it. */
    struct state_job *job = file->work != NULL ? file->first->next : file->first;
    while (job != NULL) {
        struct state_job *next = job->next;
        free(job);
        job = next;
    }
    source_free(file->work);
    free(file->directory);
    free(file);
    return NULL;
}

static void start_next(struct state_file *file);

static void on_job_done(void *arg)
{
    struct state_job *job = arg;
    struct state_file *file = job->file;
    file->work = source_free(file->work);
    file->first = job->next;
    start_next(file);
    job->done(job->arg, job->code, &job->memory, &job->err); /* may free the file */
    free(job);
}

static void start_next(struct state_file *file)
{
    if (file->first != NULL)
        file->work = loop_work(file->loop, run_job, on_job_done, free, file->first);
}

static void enqueue_job(struct state_file *file, bool write, const struct dcs_memory *memory,
                        state_file_done_fn *done, void *arg)
{
    struct state_job *job = mem_struct(struct state_job);
    struct state_job **at = &file->first;
    job->file = file;
    job->write = write;
    job->done = done;
    job->arg = arg;
    if (memory != NULL)
        job->memory = *memory;
    text_copy(job->directory, sizeof(job->directory), file->directory);
    path_join(job->path, file->directory, "state.json");
    while (*at != NULL)
        at = &(*at)->next;
    *at = job;
    if (file->work == NULL)
        start_next(file);
}

void state_file_read(struct state_file *file, state_file_done_fn *done, void *arg)
{
    enqueue_job(file, false, NULL, done, arg);
}

void state_file_write(struct state_file *file, const struct dcs_memory *memory,
                      state_file_done_fn *done, void *arg)
{
    enqueue_job(file, true, memory, done, arg);
}
