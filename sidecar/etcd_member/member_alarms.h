#pragma once
/* The alarms for an etcd that differs from the configuration. No I/O. */
#include "cluster/alarm.h"
#include "settings/config.h"
#include "sidecar/core/membership/member_view.h"
#include "sidecar/etcd_member/loaded_files.h"

void member_alarms_add_loaded(struct loaded_difference difference, struct alarms *alarms);
/* `managed` is the latest configuration, which the view follows only after a restart. */
void member_alarms_add_unconfigured(const struct member_view *view,
                                    const struct config_managed_etcd *managed,
                                    struct alarms *alarms);
