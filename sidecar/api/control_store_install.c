/* Which handler carries out each order that goes to etcd. */
#include "control_store_internal.h"
#include "sidecar/api/overview.h"

void control_store_install(struct control_store *store, struct api_control *control)
{
    control->ops[API_CONFIG_PATCH] = (struct api_op){ .run = control_config_patch, .arg = store };
    control->ops[API_CONFIG_PUT] = (struct api_op){ .run = control_config_put, .arg = store };
    control->ops[API_MEMBER_REMOVE] = (struct api_op){ .run = control_member_remove, .arg = store };
    control->ops[API_SWITCHOVER] = (struct api_op){ .run = control_switchover, .arg = store };
    control->ops[API_SWITCHOVER_FORGET] =
        (struct api_op){ .run = control_switchover_forget, .arg = store };
    overview_install(store->overview, control);
}
