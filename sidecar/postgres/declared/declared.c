#include "sidecar/postgres/declared/declared.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/declared/file.h"
#include "sidecar/postgres/declared/pass.h"
#include "sidecar/postgres/upkeep.h"

enum {
    START_MS = 250, /* lets clients reconnect first after a promotion */
    POLL_MS = 2000,
    POLL_SLACK_MS = 3000,
    RETRY_MS = 1000,
    RETRY_MAX_MS = 30000,
    MISSING_ATTEMPTS = 4, /* before a missing file is reported; a volume may be populated late */
};

struct declared {
    struct upkeep upkeep;
    bool finished;
    bool forced;       /* the next load reads the files even if they are unchanged */
    unsigned attempts; /* passes begun since the last success or change */
    struct source *timer;
    struct declared_file *file; /* as last loaded */
    struct pass *pass;
    char revision[LIMIT_NAME]; /* of the last pass that ended */
};

struct load {
    struct declared *declared; /* not to be used in the worker thread */
    struct declared_file *file;
};

static struct loop *loop_of(const struct declared *declared)
{
    return declared->upkeep.server->loop;
}

static int64_t retry_delay_ms(const struct declared *declared)
{
    return declared->attempts > 5 ? RETRY_MAX_MS : (int64_t)RETRY_MS << (declared->attempts - 1);
}

static void poll_later(struct declared *declared)
{
    source_arm_with_slack(declared->timer, POLL_MS, POLL_SLACK_MS);
}

static void retry_later(struct declared *declared)
{
    int64_t delay_ms = retry_delay_ms(declared);
    upkeep_due_in(&declared->upkeep, delay_ms);
    source_arm_in(declared->timer, delay_ms < POLL_MS ? delay_ms : POLL_MS);
}

static void finish_pass(struct declared *declared, const char *revision)
{
    declared->finished = true;
    (void)text_copy(declared->revision, sizeof(declared->revision), revision);
    pg_server_changed(declared->upkeep.server);
}

static void on_pass_done(void *arg, size_t failures, const char *first)
{
    struct declared *declared = arg;
    struct alarms *alarms = declared->upkeep.server->alarms;
    if (failures == 0) {
        alarm_clear(alarms, ALARM_RECONCILE_FAILED);
        declared->attempts = 0;
        poll_later(declared);
    } else {
        alarm_raise(alarms, ALARM_RECONCILE_FAILED,
                    "%s. Failures: %zu, retried automatically; the other entries are applied",
                    first, failures);
        retry_later(declared);
    }
    declared->pass = pass_free(declared->pass);
    finish_pass(declared, declared->file->spec->revision);
}

static void report_unreadable(struct declared *declared)
{
    const struct err *err = &declared->file->err;
    retry_later(declared);
    if (err->code == ERR_NOT_FOUND && declared->attempts < MISSING_ATTEMPTS)
        return;
    alarm_raise(declared->upkeep.server->alarms, ALARM_RECONCILE_FAILED,
                "cannot use pgvigil.roles_file: %s. Roles and databases stay as they are until the "
                "file is corrected",
                err->text);
    finish_pass(declared, "");
}

static void begin_pass(struct declared *declared, struct declared_file *file)
{
    if (declared->file == NULL || !json_equal(declared->file->stamps, file->stamps))
        declared->attempts = 0;
    declared_file_free(declared->file);
    declared->file = file;
    declared->attempts++;
    declared->upkeep.due = MONO_NEVER;
    if (file->spec == NULL) {
        report_unreadable(declared);
        return;
    }
    declared->pass = pass_new(&(struct pass_spec){
        .server = declared->upkeep.server,
        .declared = file->spec,
        .bootstrap = file->bootstrap,
        .log_failures = declared->attempts == 1,
        .done = on_pass_done,
        .arg = declared,
    });
}

static void load_work(void *arg)
{
    struct load *load = arg;
    declared_file_load(load->file);
}

static void load_free(void *arg)
{
    struct load *load = arg;
    declared_file_free(load->file);
    free(load);
}

static void on_loaded(void *arg)
{
    struct load *load = arg;
    struct declared *declared = load->declared;
    declared->upkeep.work = source_free(declared->upkeep.work);
    if (load->file->loaded)
        begin_pass(declared, take(load->file));
    else
        poll_later(declared);
    load_free(load);
}

static void on_timer(void *arg)
{
    struct declared *declared = arg;
    const struct pg_server *server = declared->upkeep.server;
    bool due = declared->forced || declared->file == NULL ||
               upkeep_is_due(&declared->upkeep, loop_now(server->loop));
    declared->forced = false;
    struct load *load = mem_struct(struct load);
    load->declared = declared;
    load->file = declared_file_new(server->config, server->paths.post_bootstrap,
                                   due ? NULL : declared->file->stamps);
    declared->upkeep.work = loop_work(loop_of(declared), load_work, on_loaded, load_free, load);
}

static void deactivate(struct declared *declared)
{
    declared->upkeep.duty = DUTY_NONE;
    declared->finished = false;
    declared->revision[0] = '\0';
    upkeep_cancel(&declared->upkeep);
    declared->pass = pass_free(declared->pass);
    source_disarm(declared->timer);
    alarm_clear(declared->upkeep.server->alarms, ALARM_RECONCILE_FAILED);
}

static bool is_configured(const struct declared *declared)
{
    return declared->upkeep.server->config->roles_file != NULL;
}

void declared_update(struct declared *declared, const struct view *view)
{
    enum upkeep_duty duty = is_configured(declared) ? declared_duty(view) : DUTY_NONE;
    if (!upkeep_assign(&declared->upkeep, duty))
        return;
    if (duty == DUTY_NONE) {
        deactivate(declared);
        return;
    }
    declared->forced = true;
    /* The delay keeps growing across restarts, in case a statement crashes the server. */
    source_arm_in(declared->timer, declared->attempts > 0 ? retry_delay_ms(declared) : START_MS);
}

void declared_reload(struct declared *declared)
{
    declared->forced = true;
    if (!is_configured(declared))
        deactivate(declared);
    else if (source_armed(declared->timer))
        source_arm_in(declared->timer, 0);
}

bool declared_pending(const struct declared *declared)
{
    return is_configured(declared) && !declared->finished;
}

void declared_fill_facts(const struct declared *declared, struct pg_facts *facts)
{
    (void)text_copy(facts->roles_revision, sizeof(facts->roles_revision), declared->revision);
    (void)text_copy(facts->roles_error, sizeof(facts->roles_error),
                    declared->upkeep.server->alarms->message[ALARM_RECONCILE_FAILED]);
    text_make_printable(facts->roles_error);
}

struct declared *declared_new(const struct pg_server *server)
{
    struct declared *declared = mem_struct(struct declared);
    declared->upkeep.server = server;
    declared->upkeep.due = MONO_NEVER;
    declared->timer = loop_timer(loop_of(declared), on_timer, declared);
    return declared;
}

struct declared *declared_free(struct declared *declared)
{
    if (declared == NULL)
        return NULL;
    deactivate(declared);
    source_free(declared->timer);
    declared_file_free(declared->file);
    free(declared);
    return NULL;
}
