/* Writes Kubernetes Events for changes that the controller detects, and copies the sidecars'
 * events. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "controller/controller_internal.h"
#include "etcd/table.h"

enum { MAX_AGE_MS = 600000 }; /* older events were already copied, or their copies have expired */

/* Converts a lower-case event kind such as "one-copy" to an Event reason such as "OneCopy". */
static void to_camel_case(const char *kind, char *to, size_t size)
{
    size_t len = 0;
    for (const char *c = kind; *c != '\0' && len + 1 < size; c++) {
        bool first = c == kind || c[-1] == '-';
        bool letter = *c >= 'a' && *c <= 'z';
        if (*c != '-')
            to[len++] = (char)(first && letter ? *c - 'a' + 'A' : *c);
    }
    to[len] = '\0';
}

/* Derives the Event reason from the event's kind or, for an alarm ("<code>: <message>"), its
 * code. */
static void format_event_reason(const char *kind, const char *text, char ret_reason[LIMIT_NAME])
{
    char code[LIMIT_NAME];
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz-");
    bool coded = strcmp(kind, "alarm") == 0 && len > 0 && len < sizeof(code) && text[len] == ':';
    if (coded)
        (void)text_copy(code, len + 1, text);
    to_camel_case(coded ? code : kind, ret_reason, LIMIT_NAME);
}

static void copy_sidecar_event(struct controller *controller, const struct etcd_entry *entry)
{
    auto_json json_t *json = json_parse_or_null(entry->value, entry->len);
    const char *member = json_string_at(json, "member"), *kind = json_string_at(json, "kind");
    const char *text = json_string_at(json, "text");
    struct wall wall;
    if (member == NULL || kind == NULL || text == NULL ||
        iso_parse(json_string_or_empty(json, "at"), &wall) != ISO_OK)
        return;
    if (clock_wall().ms - wall.ms > MAX_AGE_MS)
        return;
    bool warning =
        changes_note_sidecar_event(&controller->changes, kind, loop_now(controller->loop));
    char reason[LIMIT_NAME];
    format_event_reason(kind, text, reason);
    auto_text struct text name =
        text_newf(LIMIT_KUBE_NAME, "%s.event.%" PRIx64 ".%" PRIx64, controller->options->release,
                  (uint64_t)wall.ms, (uint64_t)entry->mod_revision);
    const struct kube_event_text event = { .name = text_str(&name),
                                           .reason = reason,
                                           .message = text,
                                           .warning = warning,
                                           .pod = pods_named(&controller->pods.pods, member) };
    kube_events_add(controller->events, &event);
}

/* Copies the entries of pgvigil/events/ that this process has not copied yet. */
static void copy_sidecar_events(struct controller *controller)
{
    int64_t highest = 0;
    const struct etcd_entry *entry = NULL;
    while ((entry = dcs_next(controller->dcs, KEY_EVENTS, entry ? entry->name : "")) != NULL) {
        if (entry->mod_revision > controller->copied_revision)
            copy_sidecar_event(controller, entry);
        if (entry->mod_revision > highest)
            highest = entry->mod_revision;
    }
    /* A rebuilt or restored etcd has lower revisions. A repeated copy has the same name. */
    controller->copied_revision = highest < controller->copied_revision ? 0 : highest;
}

void controller_write_event(void *arg, const char *reason, bool warning, const char *text)
{
    struct controller *controller = arg;
    const struct kube_event_text event = { .reason = reason, .message = text, .warning = warning };
    if (controller->events != NULL)
        kube_events_add(controller->events, &event);
}

void controller_report_changes(struct controller *controller, const struct cluster_view *cluster,
                               bool holds_lease)
{
    if (controller->events == NULL || controller->dcs == NULL)
        return;
    /* The standby controller tracks changes too, so that it does not report old ones after a
     * takeover. */
    const struct pods *pods = &controller->pods.pods;
    const struct changes_view view = { .now = loop_now(controller->loop),
                                       .cluster = cluster,
                                       .pods = pods };
    struct change_list *list = mem_struct(struct change_list);
    *list = changes_detect(&controller->changes, &view);
    for (size_t i = 0; holds_lease && i < list->n; i++) {
        const struct change *change = &list->change[i];
        log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = change->reason }, "event: %s: %s",
                 change->reason, change->text);
        const struct kube_event_text event = { .reason = change->reason,
                                               .message = change->text,
                                               .warning = change->warning,
                                               .pod = pods_named(&controller->pods.pods,
                                                                 change->pod) };
        kube_events_add(controller->events, &event);
    }
    free(list);
    if (holds_lease && cluster->known)
        copy_sidecar_events(controller);
}
