#include "sidecar/core/upgrade/log_names.h"

const char *action_name_in(const struct view *view, enum action action)
{
    static const char *const names[ACT_MAX] = {
        [ACT_PREPARE_UPGRADE] = "prepare restore",
        [ACT_SETTLE_UPGRADE] = "settle restore",
        [ACT_RECORD_UPGRADE] = "record restore",
    };
    return upgrade_is_restore(&view->dcs.upgrade) && names[action] != NULL ? names[action]
                                                                           : action_name(action);
}

const char *step_name_in(const struct view *view, enum step_kind kind)
{
    static const char *const names[STEP_MAX] = {
        [STEP_BEGIN_UPGRADE] = "begin restore",
        [STEP_COMMIT_UPGRADE] = "commit restore",
        [STEP_RECORD_UPGRADE] = "record restore",
        [STEP_PREPARE_UPGRADE] = "prepare restore",
        [STEP_INSTALL_UPGRADE] = "install restored data",
        [STEP_UNDO_UPGRADE] = "clean up failed restore",
    };
    if (kind == STEP_RESTORE && restore_is_undo(&view->dcs.upgrade.restore))
        return "recover original data";
    return upgrade_is_restore(&view->dcs.upgrade) && names[kind] != NULL ? names[kind]
                                                                         : step_name(kind);
}
