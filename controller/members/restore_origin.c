#include "controller/members/restore_origin.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "json/json.h"

enum { RETRY_MS = 3000, REFUSED_MS = 60000, PATCH_MS = 10000 };

struct restore_origin {
    struct loop *loop;
    struct kube *kube;
    const char *ns, *release;
    json_t *installation; /* a string, or NULL */
    json_t *restore;      /* the annotation pgvigil/restore: "none", or a digest; NULL: absent */
    json_t *target;       /* the annotation pgvigil/restore-target, or NULL */
    bool sourceless;      /* the values name no restore, import or standby cluster */
    bool unmarked;        /* see restore_origin_remove_source_mark() */
    struct mono unmark_at;
    struct http_call *unmark;
};

void restore_origin_read_values(struct restore_origin *origin, const json_t *config_map)
{
    const json_t *annotations = json_at_path(config_map, "metadata.annotations");
    json_decref(origin->restore);
    origin->restore = json_incref(json_object_get(annotations, "pgvigil/restore"));
    json_decref(origin->target);
    origin->target = json_incref(json_object_get(annotations, "pgvigil/restore-target"));
    origin->sourceless = json_object_get(annotations, "pgvigil/no-source") != NULL;
}

void restore_origin_set_installation(struct restore_origin *origin, const char *uid)
{
    json_decref(origin->installation);
    origin->installation = json_string(uid);
}

static bool asks_for_restore(const struct restore_origin *origin)
{
    return origin->restore != NULL && !text_equal(json_string_value(origin->restore), "none");
}

static bool is_same_installation(const struct restore_origin *origin, const json_t *stored)
{
    return text_equal(json_string_at(stored, "installation"),
                      json_string_value(origin->installation));
}

static bool is_same_restore(const struct restore_origin *origin, const json_t *stored)
{
    return json_equal(json_object_get(stored, "restore"), origin->restore) ||
           json_equal(json_object_get(stored, "moved"), origin->restore);
}

/* A repository can move, so a running release asks for other data only with another target. */
static bool only_source_changed(const struct restore_origin *origin, const json_t *stored)
{
    return !is_same_restore(origin, stored) && is_same_installation(origin, stored) &&
           json_equal(json_object_get(stored, "target"), origin->target);
}

const char *restore_origin_wait_reason(const struct restore_origin *origin, const json_t *stored)
{
    if (!asks_for_restore(origin))
        return NULL;
    if (stored == NULL)
        return "the restore has not been recorded yet";
    if (is_same_restore(origin, stored) || only_source_changed(origin, stored))
        return NULL;
    return "the restore was not run, because the volumes already had other data. To keep this "
           "data, as when you reinstall on purpose, set restore.enabled=false. To restore, install "
           "under another name, or on new volumes";
}

const char *restore_origin_source_warning(const struct restore_origin *origin, const json_t *stored)
{
    if (!only_source_changed(origin, stored))
        return NULL;
    return "restore.source has changed, which has no effect on a release that has data. To restore "
           "from there, install under another name; otherwise set restore.enabled=false";
}

bool restore_origin_was_skipped(const struct restore_origin *origin, const json_t *stored)
{
    return asks_for_restore(origin) && json_true_at(stored, "reinstalled") &&
           is_same_restore(origin, stored);
}

static void on_source_mark_removed(void *arg, const struct http_result *result)
{
    struct restore_origin *origin = arg;
    struct err err;
    enum err_code code = kube_response_to_err_code(origin->kube, result, &err);
    origin->unmarked = code == ERR_OK || code == ERR_NOT_FOUND;
    origin->unmark_at = mono_add(
        loop_now(origin->loop), kube_retry_ms(result, code == ERR_REFUSED ? REFUSED_MS : RETRY_MS));
    if (!origin->unmarked)
        log_warn("settings: could not empty the Secret %s-source-named: %s; will retry",
                 origin->release, err.text);
    origin->unmark = http_call_free(origin->unmark);
}

/* Members that see this mark begin without a source only with an administrator's consent, which then
 * holds for later installations too. A cluster that arrives in a new etcd with its data looks the
 * same, and also loses the mark. */
void restore_origin_remove_source_mark(struct restore_origin *origin, const json_t *record)
{
    bool due = origin->sourceless && json_true_at(record, "unmark");
    origin->unmarked &= due;
    if (!due || origin->unmarked || origin->unmark != NULL ||
        mono_before(loop_now(origin->loop), origin->unmark_at))
        return;
    auto_text struct text path = text_newf(
        LIMIT_PATH, "/api/v1/namespaces/%s/secrets/%s-source-named", origin->ns, origin->release);
    auto_json json_t *patch = json_pack("{s:{s:n}}", "data", "source-named");
    const struct kube_request request = { "PATCH", text_str(&path), patch, .timeout_ms = PATCH_MS };
    origin->unmark = kube_send(origin->kube, &request, on_source_mark_removed, origin);
}

static json_t *first_record(const struct restore_origin *origin)
{
    json_t *record = json_pack("{s:O,s:O*,s:O*}", "restore", origin->restore, "target",
                               origin->target, "installation", origin->installation);
    if (origin->sourceless)
        json_object_set_new(record, "unmark", json_true());
    return record;
}

json_t *restore_origin_build_record(const struct restore_origin *origin, const json_t *stored,
                                    bool exists)
{
    if (!exists)
        return first_record(origin);
    json_t *record = json_deep_copy(stored);
    if (origin->unmarked || !origin->sourceless)
        (void)json_object_del(record, "unmark");
    if (only_source_changed(origin, stored)) {
        json_object_set(record, "moved", origin->restore);
    } else if (is_same_restore(origin, stored) && !is_same_installation(origin, stored)) {
        json_object_set(record, "installation", origin->installation);
        json_object_set_new(record, "reinstalled", json_true());
    }
    return record;
}

struct restore_origin *restore_origin_new(struct loop *loop, struct kube *kube, const char *ns,
                                          const char *release)
{
    struct restore_origin *origin = mem_struct(struct restore_origin);
    *origin = (struct restore_origin){ .loop = loop, .kube = kube, .ns = ns, .release = release };
    return origin;
}

struct restore_origin *restore_origin_free(struct restore_origin *origin)
{
    if (origin == NULL)
        return NULL;
    http_call_free(origin->unmark);
    json_decref(origin->installation);
    json_decref(origin->restore);
    json_decref(origin->target);
    free(origin);
    return NULL;
}
