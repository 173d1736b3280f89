/* Registers the operations of the control requests that write to etcd. */
#include "control_dcs_internal.h"
#include "sidecar/api/overview.h"

void control_dcs_install(struct control_dcs *control_dcs, struct api_control *control)
{
    control->ops[API_CONFIG_PATCH] =
        (struct api_op){ .run = control_config_patch, .arg = control_dcs };
    control->ops[API_CONFIG_PUT] = (struct api_op){ .run = control_config_put, .arg = control_dcs };
    control->ops[API_DISMISS] = (struct api_op){ .run = control_dismiss, .arg = control_dcs };
    control->ops[API_MEMBER_REMOVE] =
        (struct api_op){ .run = control_member_remove, .arg = control_dcs };
    control->ops[API_SWITCHOVER] = (struct api_op){ .run = control_switchover, .arg = control_dcs };
    control->ops[API_SWITCHOVER_CANCEL] =
        (struct api_op){ .run = control_switchover_cancel, .arg = control_dcs };
    control->ops[API_UPGRADE] = (struct api_op){ .run = control_upgrade, .arg = control_dcs };
    control->ops[API_RESTORE] = (struct api_op){ .run = control_restore, .arg = control_dcs };
    overview_install(control_dcs->overview, control);
}
