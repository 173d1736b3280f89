#include "sidecar/backup/mailbox.h"

#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "cluster/backup.h"
#include "json/json.h"

enum { POLL_MS = 500, SLACK_MS = 700, REQUEST_POLL_MS = 50 };

struct mailbox {
    struct loop *loop;
    char directory[LIMIT_PATH];
    loop_fn *polled;
    void *arg;
    struct source *timer, *work;
    char *instructions; /* for pgvigil-backup, as JSON; NULL: not known yet, leave the file alone */
    bool request_pending; /* a backup request is pending, so the status is polled more often */
    json_t *status;
    struct timespec modified; /* mtime of the status file that was last read */
    struct err err;
};

struct job {
    struct mailbox *mailbox;
    char directory[LIMIT_PATH];
    char *instructions;
    struct timespec modified;
    json_t *status; /* NULL: unchanged */
    struct err err;
};

static void job_free(void *arg)
{
    struct job *job = arg;
    json_decref(job->status);
    free(job->instructions);
    free(job);
}

static void exchange_files(void *arg)
{
    struct job *job = arg;
    char path[LIMIT_PATH];
    struct stat info;
    if (job->instructions != NULL && dir_make(job->directory, 0700, &job->err) == ERR_OK)
        (void)file_replace_unsynced(path_join(path, job->directory, BACKUP_INSTRUCTIONS_FILE),
                                    job->instructions, strlen(job->instructions), 0600, &job->err);
    if (stat(path_join(path, job->directory, BACKUP_STATUS_FILE), &info) != 0 ||
        (info.st_mtim.tv_sec == job->modified.tv_sec &&
         info.st_mtim.tv_nsec == job->modified.tv_nsec && info.st_mtim.tv_nsec != 0))
        return;
    auto_text struct text text = text_new(BACKUP_STATUS_MAX);
    if (file_read(path, &text, NULL) == ERR_OK &&
        json_parse(text_str(&text), text.len, path, &job->status, NULL) == ERR_OK)
        job->modified = info.st_mtim;
}

static void on_files_exchanged(void *arg)
{
    struct job *job = arg;
    struct mailbox *mailbox = job->mailbox;
    mailbox->work = source_free(mailbox->work);
    mailbox->err = job->err;
    if (job->status != NULL) {
        json_decref(mailbox->status);
        mailbox->status = take(job->status);
        mailbox->modified = job->modified;
    }
    if (!text_equal(job->instructions, mailbox->instructions))
        source_arm_in(mailbox->timer, 0);
    else if (mailbox->request_pending)
        source_arm_in(mailbox->timer, REQUEST_POLL_MS);
    else
        source_arm_with_slack(mailbox->timer, POLL_MS, SLACK_MS);
    job_free(job);
    mailbox->polled(mailbox->arg);
}

static void on_timer(void *arg)
{
    struct mailbox *mailbox = arg;
    if (mailbox->work != NULL)
        return;
    struct job *job = mem_struct(struct job);
    job->mailbox = mailbox;
    memcpy(job->directory, mailbox->directory, sizeof(job->directory));
    job->instructions = mem_strdup(mailbox->instructions);
    job->modified = mailbox->modified;
    mailbox->work = loop_work(mailbox->loop, exchange_files, on_files_exchanged, job_free, job);
}

struct mailbox *mailbox_new(struct loop *loop, const char *directory, loop_fn *polled, void *arg)
{
    struct mailbox *mailbox = mem_struct(struct mailbox);
    *mailbox = (struct mailbox){ .loop = loop, .polled = polled, .arg = arg };
    (void)text_copy(mailbox->directory, sizeof(mailbox->directory), directory);
    mailbox->timer = loop_timer(loop, on_timer, mailbox);
    source_arm_in(mailbox->timer, 0);
    return mailbox;
}

struct mailbox *mailbox_free(struct mailbox *mailbox)
{
    if (mailbox == NULL)
        return NULL;
    source_free(mailbox->timer);
    source_free(mailbox->work);
    json_decref(mailbox->status);
    free(mailbox->instructions);
    free(mailbox);
    return NULL;
}

void mailbox_set_instructions(struct mailbox *mailbox, json_t *instructions)
{
    auto_text struct text text = json_to_text(instructions, BACKUP_STATUS_MAX);
    mailbox->request_pending = json_object_get(instructions, "request") != NULL;
    json_decref(instructions);
    if (text_equal(text_str(&text), mailbox->instructions))
        return;
    free(mailbox->instructions);
    mailbox->instructions = text_take(&text);
    source_arm_in(mailbox->timer, 0);
}

json_t *mailbox_status(const struct mailbox *mailbox)
{
    return mailbox->status;
}

const char *mailbox_error(const struct mailbox *mailbox)
{
    return mailbox->err.code != ERR_OK ? mailbox->err.text : NULL;
}
