#include "sidecar/relocation/progress.h"

#include "base/clean.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/relocation/detach.h"
#include "json/json.h"

static json_t *former_members(const struct dcs_memory *known)
{
    json_t *names = json_array();
    for (size_t i = 0; i < known->members.n; i++)
        json_array_append_new(names, json_string(known->members.member[i].name));
    return names;
}

static void add_postgres_facts(json_t *facts, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool leads =
        (view_is_primary(view) && view_self_leads(view)) || is_running_standby_leader(view);
    json_object_update_new(facts,
                           json_pack("{s:b,s:b,s:b}", "leads", leads && pg->state == PG_UP, "empty",
                                     pg->state == PG_DOWN && pg->dir == DATA_DIR_EMPTY,
                                     "nofailover", view->tags.nofailover));
    if (pg->state == PG_UP && pg->standby.final_position != LSN_NONE)
        json_object_update_new(facts,
                               json_pack("{s:I,s:I}", "timeline", (json_int_t)pg->timeline.tli,
                                         "wal_end", (json_int_t)pg->standby.final_position));
}

static void on_relocate(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    const struct machine *machine = arg;
    const struct dcs_memory *known = &machine->record.known;
    if (!json_true_at(request->body, "check")) {
        api_pending_reply(pending, 409, "this member's address has not changed");
        return;
    }
    bool detached = known->exists && known->etcd_cluster_id == DETACHED_CLUSTER_ID;
    auto_json json_t *facts =
        json_pack("{s:s,s:b,s:b,s:b,s:o}", "name", machine->view->self, "held", false, "detached",
                  detached, "accepted", known->exists && machine->view->dcs.same_cluster, "members",
                  detached ? former_members(known) : json_array());
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    add_postgres_facts(facts, machine->view);
    json_write_python(&body, facts);
    api_pending_reply(pending, 200, text_str(&body));
}

void relocation_progress_install(struct machine *machine, struct api_control *control)
{
    control->ops[API_RELOCATE] = (struct api_op){ on_relocate, machine };
}
