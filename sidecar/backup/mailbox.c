#include "sidecar/backup/mailbox.h"

#include <sys/stat.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "cluster/backup.h"
#include "sidecar/postgres/datadir/files.h"
#include "json/json.h"

enum { POLL_MS = 500, SLACK_MS = 700, AWAITED_MS = 50 };

struct mailbox {
    struct loop *loop;
    char directory[LIMIT_PATH];
    loop_fn *polled;
    void *arg;
    struct source *timer, *work;
    char *orders; /* NULL: not known yet, and the file is left as it is */
    bool awaited; /* the orders have a request, so a client waits for the status */
    json_t *status;
    struct timespec modified; /* of the status that was read */
    struct err err;
};

struct job {
    struct mailbox *mailbox;
    char directory[LIMIT_PATH];
    char *orders;
    struct timespec modified;
    json_t *status; /* NULL: unchanged */
    struct err err;
};

static void job_free(void *arg)
{
    struct job *job = arg;
    json_decref(job->status);
    free(job->orders);
    free(job);
}

static void use_files(void *arg)
{
    struct job *job = arg;
    char path[LIMIT_PATH];
    struct stat info;
    if (job->orders != NULL && dir_make(job->directory, 0700, &job->err) == ERR_OK)
        (void)file_replace_soon(path_join(path, job->directory, BACKUP_ORDERS_FILE), job->orders,
                                strlen(job->orders), 0600, &job->err);
    if (stat(path_join(path, job->directory, BACKUP_STATUS_FILE), &info) != 0 ||
        (info.st_mtim.tv_sec == job->modified.tv_sec &&
         info.st_mtim.tv_nsec == job->modified.tv_nsec && info.st_mtim.tv_nsec != 0))
        return;
    auto_text struct text text = text_new(BACKUP_STATUS_MAX);
    if (file_read(path, &text, NULL) == ERR_OK &&
        json_parse(text_str(&text), text.len, path, &job->status, NULL) == ERR_OK)
        job->modified = info.st_mtim;
}

static void on_used(void *arg)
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
    if (!text_equal(job->orders, mailbox->orders))
        source_arm_in(mailbox->timer, 0);
    else if (mailbox->awaited)
        source_arm_in(mailbox->timer, AWAITED_MS);
    else
        source_arm_loosely(mailbox->timer, POLL_MS, SLACK_MS);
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
    job->orders = mem_strdup(mailbox->orders);
    job->modified = mailbox->modified;
    mailbox->work = loop_work(mailbox->loop, use_files, on_used, job_free, job);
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
    free(mailbox->orders);
    free(mailbox);
    return NULL;
}

void mailbox_set_orders(struct mailbox *mailbox, json_t *orders)
{
    auto_text struct text text = text_new(BACKUP_STATUS_MAX);
    json_write(&text, orders);
    mailbox->awaited = json_object_get(orders, "request") != NULL;
    json_decref(orders);
    if (text_equal(text_str(&text), mailbox->orders))
        return;
    free(mailbox->orders);
    mailbox->orders = text_take(&text);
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
