#include "sidecar/state/operations_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/operation_json.h"
#include "json/json.h"

struct operations_file {
    struct loop *loop;
    const struct journal *journal;
    uint64_t changes; /* of the journal, when `content` was made */
    bool failing;
    struct source *write; /* while it is set, the fields below belong to its thread */
    char path[LIMIT_PATH];
    char *content;
    struct err err;
};

#define RESTART_FORMAT "{s:I,s:s,s:s,s:s,s:b,s:I}"

static json_t *entry_to_json(const struct journal_entry *entry)
{
    const struct restart_options *restart = &entry->restart;
    return json_pack(
        "{s:o,s:b,s:b,s:b,s:" RESTART_FORMAT "}", "record", operation_to_json(&entry->record),
        "scheduled", entry->stage == ENTRY_SCHEDULED, "copied", entry->stage == ENTRY_COPIED,
        "from_leader", entry->from_leader, "restart", "timeout_ms", (json_int_t)restart->timeout_ms,
        "schedule", restart->schedule, "role", restart->role, "below_version",
        restart->below_version, "if_pending", restart->if_pending, "postmaster_start_us",
        (json_int_t)restart->postmaster_start_us);
}

static bool entry_from_json(json_t *json, struct journal_entry *entry)
{
    struct restart_options *restart = &entry->restart;
    const char *schedule, *role, *version;
    json_int_t timeout_ms, start_us;
    int if_pending;
    if (operation_from_json(json_object_get(json, "record"), &entry->record, NULL) != ERR_OK ||
        json_unpack(json_object_get(json, "restart"), RESTART_FORMAT, "timeout_ms", &timeout_ms,
                    "schedule", &schedule, "role", &role, "below_version", &version, "if_pending",
                    &if_pending, "postmaster_start_us", &start_us) != 0)
        return false;
    entry->stage = json_true_at(json, "scheduled") ? ENTRY_SCHEDULED
                   : json_true_at(json, "copied")  ? ENTRY_COPIED
                                                   : ENTRY_REQUESTED;
    entry->from_leader = json_true_at(json, "from_leader");
    *restart = (struct restart_options){ .timeout_ms = timeout_ms,
                                         .if_pending = if_pending != 0,
                                         .postmaster_start_us = start_us };
    return text_copy(restart->schedule, sizeof(restart->schedule), schedule) &&
           text_copy(restart->role, sizeof(restart->role), role) &&
           text_copy(restart->below_version, sizeof(restart->below_version), version);
}

static char *format_journal(const struct journal *journal)
{
    auto_json json_t *entries = json_array();
    for (size_t i = 0; i < journal->n; i++)
        if (operation_is_local(&journal->entries[i].record))
            json_array_append_new(entries, entry_to_json(&journal->entries[i]));
    return json_dumps(entries, JSON_COMPACT);
}

/* A volume that was copied from another member has that member's operations. */
static void load(const char *path, const char *self, machine_send_fn *send, void *arg)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    if (file_read(path, &text, NULL) == ERR_NOT_FOUND)
        return;
    auto_json json_t *entries = json_parse_or_null(text_str(&text), text.len);
    bool intact = json_is_array(entries);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        struct journal_entry entry = { .stage = ENTRY_REQUESTED };
        if (!entry_from_json(json_array_get(entries, i), &entry))
            intact = false;
        else if (strcmp(entry.record.target, self) == 0)
            send(arg, &(struct machine_event){ MACHINE_JOURNAL_LOADED, .saved = &entry });
    }
    if (!intact)
        log_warn(
            "operation: could not read all of %s; if a restart was scheduled, schedule it again",
            path);
}

struct operations_file *operations_file_new(struct loop *loop, const char *state_dir,
                                            const char *self, const struct journal *journal,
                                            machine_send_fn *send, void *arg)
{
    struct operations_file *file = mem_struct(struct operations_file);
    file->loop = loop;
    file->journal = journal;
    load(path_join(file->path, state_dir, "operations.json"), self, send, arg);
    file->content = format_journal(journal);
    return file;
}

static void release(void *arg)
{
    struct operations_file *file = arg;
    free(file->content);
    free(file);
}

struct operations_file *operations_file_free(struct operations_file *file)
{
    if (file != NULL && file->write != NULL)
        source_free(file->write); /* releases it when the write ends */
    else if (file != NULL)
        release(file);
    return NULL;
}

/* An outdated file could bring back a schedule that was deleted. */
static void write_or_remove(void *arg)
{
    struct operations_file *file = arg;
    file->err.code =
        file_replace(file->path, file->content, strlen(file->content), 0600, &file->err);
    if (file->err.code != ERR_OK)
        (void)file_remove(file->path, NULL);
}

static void on_written(void *arg)
{
    struct operations_file *file = arg;
    file->write = source_free(file->write);
    if (file->err.code != ERR_OK && !file->failing)
        log_warn("operation: %s; a restart of the sidecar would lose this member's operations",
                 file->err.text);
    file->failing = file->err.code != ERR_OK;
    (void)operations_file_save(file);
}

bool operations_file_save(struct operations_file *file)
{
    if (file->write != NULL || file->changes == file->journal->changes)
        return file->write == NULL;
    file->changes = file->journal->changes;
    auto_free char *former = file->content;
    file->content = format_journal(file->journal);
    if (strcmp(former, file->content) != 0)
        file->write = loop_work(file->loop, write_or_remove, on_written, release, file);
    return file->write == NULL;
}
