/* Reads and writes the file that lists the slots which pgvigil manages. The decisions are in
 * rules/slot_owners.c. */
#include "sidecar/postgres/slots/slots.h"

#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/slots/rules/slot_owners.h"

struct slots_job {
    struct slots *slots;
    char path[LIMIT_PATH];
    struct text content;
    enum err_code code;
    struct err err;
};

static void read_file(void *arg)
{
    struct slots_job *job = arg;
    job->code = file_read(job->path, &job->content, &job->err);
}

static void free_job(void *arg)
{
    struct slots_job *job = arg;
    text_done(&job->content);
    free(job);
}

static void on_read(void *arg)
{
    struct slots_job *job = arg;
    struct slots *slots = job->slots;
    char name[LIMIT_NAME];
    slots->work = source_free(slots->work);
    for (const char *line = text_str(&job->content); *line != '\0';) {
        size_t len = strcspn(line, "\n");
        if (len < sizeof(name)) {
            memcpy(name, line, len);
            name[len] = '\0';
            slot_owners_set_managed(slots, name, loop_now(slots->loop));
        }
        line += len + (line[len] == '\n');
    }
    if (job->code != ERR_OK && job->code != ERR_NOT_FOUND)
        log_debug("slots: %s", job->err.text);
    slots->read = true;
    free_job(job);
}

static void write_file(void *arg)
{
    struct slots_job *job = arg;
    if (job->content.overflow)
        job->code = err_set(&job->err, ERR_LIMIT, "%s: too many slots", job->path);
    else
        job->code =
            file_replace(job->path, text_str(&job->content), job->content.len, 0600, &job->err);
}

static void on_written(void *arg)
{
    struct slots_job *job = arg;
    struct slots *slots = job->slots;
    slots_done_fn *done = slots->done;
    slots->work = source_free(slots->work);
    slots->done = NULL;
    if (done != NULL)
        done(slots->arg, job->code, &job->err);
    else if (job->code != ERR_OK)
        log_warn("could not record which replication slots pgvigil manages: %s", job->err.text);
    free_job(job);
}

static struct slots_job *new_job(struct slots *slots)
{
    struct slots_job *job = mem_struct(struct slots_job);
    job->slots = slots;
    job->content = text_new(LIMIT_FILE);
    text_copy(job->path, sizeof(job->path), slots->path);
    return job;
}

struct slots *slots_new(struct loop *loop, const char *path)
{
    struct slots *slots = mem_struct(struct slots);
    slots->loop = loop;
    slots->now = loop_now(loop);
    slots->path = mem_strdup(path);
    slots->work = loop_work(loop, read_file, on_read, free_job, new_job(slots));
    return slots;
}

struct slots *slots_free(struct slots *slots)
{
    if (slots == NULL)
        return NULL;
    source_free(slots->work);
    free(slots->path);
    free(slots->owners);
    free(slots);
    return NULL;
}

void slots_cancel_save_callback(struct slots *slots)
{
    slots->done = NULL;
}

void slots_save_plan(struct slots *slots, const struct slot_plan *plan, slots_done_fn *done,
                     void *arg)
{
    for (size_t i = 0; i < plan->n_create; i++)
        slot_owners_set_managed(slots, plan->create[i], loop_now(slots->loop));
    struct slots_job *job = new_job(slots);
    for (size_t i = 0; i < slots->n; i++)
        if (slots->owners[i].managed)
            text_addf(&job->content, "%s\n", slots->owners[i].name);
    source_free(slots->work);
    slots->unsaved = false;
    slots->done = done;
    slots->arg = arg;
    slots->work = loop_work(slots->loop, write_file, on_written, free_job, job);
}

void slots_save(struct slots *slots)
{
    static const struct slot_plan nothing = { .n_create = 0 };
    if (slots->unsaved && slots->read && slots->work == NULL)
        slots_save_plan(slots, &nothing, NULL, NULL);
}
