#pragma once
/* The settings in force: etcd's /config merged with the local configuration. */

#include "base/err.h"
#include "base/text.h"
#include "cluster/alarm.h"
#include "settings/config.h"
#include "settings/settings.h"
#include "sidecar/core/view/view.h"
#include "sidecar/observe/cluster.h"

/* Detects a CPU limit on this container, which requires a larger fencing margin (L3). Kubernetes
 * may set one through a LimitRange, without the configuration showing it. `path` is a cgroup v2
 * file that contains "<quota or max> <period>". Returns false if it cannot be read. */
#define CPU_LIMIT_FILE "/sys/fs/cgroup/cpu.max"
bool cpu_limit_is_set(const char *path);

struct live_settings;

struct live_settings_spec {
    bool cpu_limited; /* the cgroup has a CPU limit, whatever the configuration says */
    /* Called with the new settings. The former ones are freed afterwards. */
    void (*changed)(void *arg, const struct settings *settings);
    void *arg;
};

/* Where settings may come from, in this order. */
struct settings_sources {
    const struct cluster_key *key; /* /config; NULL: absent */
    const char *kept;              /* its copy in the data directory; NULL: none */
    const struct dcs_view *dcs;    /* shows whether etcd lost its data; the settings then stay */
    enum data_dir dir;
};

/* Creates the settings, initially with the defaults of `local`. */
enum err_code live_settings_new(const struct live_settings_spec *spec, const struct config *local,
                                struct live_settings **ret_live, struct err *err);
struct live_settings *live_settings_free(struct live_settings *live);
/* Returns the current settings, which are valid until the next update. */
const struct settings *live_settings_get(const struct live_settings *live);

/* Applies a changed /config, in every cycle. Invalid entries do not affect the others. */
void live_settings_update(struct live_settings *live, const struct config *local,
                          const struct settings_sources *sources);
/* The message of the alarm config-invalid, or "". */
const char *live_settings_alarm(const struct live_settings *live);
/* Checks that `local` is valid together with the current /config. Errors: ERR_INVALID. */
enum err_code live_settings_check_local(const struct live_settings *live,
                                        const struct config *local, struct err *err);
/* Makes the next update merge the settings again, after the local configuration was reloaded. */
void live_settings_invalidate(struct live_settings *live);

struct policy live_settings_policy(const struct live_settings *live, const struct config *local);
/* Writes the value for a missing /config. As in Patroni, a leader writes its cached copy back. A
 * new cluster gets the defaults, and require_client_tls with `new_data`: this member has created
 * it, or it was restored in place after the loss of every copy of the settings. */
void live_settings_format_config_key(const struct live_settings *live, const struct config *local,
                                     bool new_cluster, bool new_data, struct text *to);
