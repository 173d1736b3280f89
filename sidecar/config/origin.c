#include "sidecar/config/origin.h"

#include <libgen.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "settings/methods.h"

#define SOURCE_FILE "source-named"
#define DATA_FILE "had-data"

enum { READ_MS = 1000, WRITE_MS = 3000 };

struct origin {
    struct loop *loop;
    struct etcd *etcd;
    loop_fn *changed;
    void *arg;
    struct source *work;
    struct etcd_call *write;
    struct mono due;
    uint32_t stored, found; /* in the state directory, and in any file */
    bool in_secret;
};

struct job {
    struct origin *origin; /* only for the loop's thread */
    char state_dir[LIMIT_PATH], roles_file[LIMIT_PATH];
    uint32_t wanted, stored, found;
    bool in_secret;
};

/* A state directory can also have its facts in the files "imported" and "bootstrap-source". */
uint32_t origin_read_facts(const char *directory)
{
    char path[LIMIT_PATH];
    auto_text struct text former = text_new(LIMIT_NAME);
    uint32_t facts = 0;
    (void)file_read(path_join(path, directory, "bootstrap-source"), &former, NULL);
    if (file_exists(path_join(path, directory, SOURCE_FILE)) ||
        text_equal(text_str(&former), "required"))
        facts |= ORIGIN_SOURCE;
    if (file_exists(path_join(path, directory, DATA_FILE)) ||
        file_exists(path_join(path, directory, "imported")))
        facts |= ORIGIN_HAD_DATA;
    return facts;
}

/* A failed write is repeated. The state file reports a volume that cannot be written. */
static void update_files(void *arg)
{
    struct job *job = arg;
    char path[LIMIT_PATH];
    if ((job->wanted & ORIGIN_SOURCE) != 0)
        (void)file_replace(path_join(path, job->state_dir, SOURCE_FILE), "", 0, 0600, NULL);
    if ((job->wanted & ORIGIN_HAD_DATA) != 0)
        (void)file_replace(path_join(path, job->state_dir, DATA_FILE), "", 0, 0600, NULL);
    job->found = job->stored = origin_read_facts(job->state_dir);
    if (job->roles_file[0] == '\0')
        return;
    const char *secrets = dirname(job->roles_file);
    job->found |= origin_read_facts(secrets);
    job->in_secret = file_exists(path_join(path, secrets, SOURCE_FILE));
}

static void on_files_updated(void *arg)
{
    auto_free struct job *job = arg;
    struct origin *origin = job->origin;
    bool changed = origin->found != job->found;
    origin->work = source_free(origin->work);
    origin->stored = job->stored;
    origin->found = job->found;
    origin->in_secret = job->in_secret;
    if (changed)
        origin->changed(origin->arg);
}

static void on_shared(void *arg, const struct etcd_write_result *result)
{
    struct origin *origin = arg;
    (void)result; /* repeated until the key has this member's facts */
    origin->write = etcd_call_free(origin->write);
}

static void share_facts(struct origin *origin, const struct config *config, uint32_t facts)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s" KEY_EXPECTED, config->prefix);
    auto_text struct text value = text_newf(LIMIT_NAME, "%u", facts);
    const struct etcd_put put = { text_str(&key), text_str(&value), value.len };
    if (origin->write == NULL)
        origin->write = etcd_put(origin->etcd, &put, (struct etcd_options){ WRITE_MS, ETCD_ANY },
                                 on_shared, origin);
}

/* A second import would bring outdated data. Every other source is what a loss calls for. */
static uint32_t facts_that_bar(const char *method)
{
    if (text_equal(method, "initdb"))
        return ORIGIN_UNREAD | ORIGIN_HAD_DATA | ORIGIN_SOURCE;
    return text_equal(method, "import") ? ORIGIN_UNREAD | ORIGIN_HAD_DATA : 0;
}

void origin_update(struct origin *origin, const struct config *config,
                   const struct cluster *cluster, uint32_t reported, struct view *view)
{
    const char *method = method_for_bootstrap(config).name;
    bool empty = view->dcs.initialize == 0, standby = view->policy.standby_cluster;
    uint32_t facts = !empty && dcs_has_config(&view->dcs) ? ORIGIN_HAD_DATA : 0;
    if (standby || !text_equal(method, "initdb"))
        facts |= ORIGIN_SOURCE;
    const char *value = cluster_value(cluster, KEY_EXPECTED);
    uint32_t shared = value != NULL ? (uint32_t)strtoul(value, NULL, 10) : 0;
    view->origin =
        standby ? 0 : (origin->found | facts | shared | reported) & facts_that_bar(method);
    if (origin->work != NULL || mono_before(view->now, origin->due) ||
        (!empty && (facts & ~origin->stored) == 0))
        return;
    if (empty && view->dcs.loaded && view->pg.dir == DATA_DIR_EMPTY &&
        (origin->stored & ~shared) != 0)
        share_facts(origin, config, origin->stored | shared);
    struct job *job = mem_struct(struct job);
    *job = (struct job){ .origin = origin, .wanted = facts };
    (void)text_copy(job->state_dir, LIMIT_PATH, config->state_dir);
    if (config->roles_file != NULL)
        (void)text_copy(job->roles_file, LIMIT_PATH, config->roles_file);
    origin->due = mono_add(view->now, READ_MS);
    origin->work = loop_work(origin->loop, update_files, on_files_updated, free, job);
}

void origin_explain_refusal(const struct origin *origin, const char *scope, const char *refusal,
                            struct alarms *alarms)
{
    if (origin->in_secret)
        alarm_raise(alarms, ALARM_OPERATION_FAILED,
                    "%s. The Secret %s-" SOURCE_FILE
                    " remembers the source, also across installations",
                    refusal, scope);
}

struct origin *origin_new(struct loop *loop, struct etcd *etcd, loop_fn *changed, void *arg)
{
    struct origin *origin = mem_struct(struct origin);
    *origin = (struct origin){ loop, etcd, changed, arg, .found = ORIGIN_UNREAD };
    return origin;
}

struct origin *origin_free(struct origin *origin)
{
    if (origin == NULL)
        return NULL;
    source_free(origin->work);
    etcd_call_free(origin->write);
    free(origin);
    return NULL;
}
