#pragma once
/* Reports etcd's alarms (E5), and an external etcd that is filling up. It polls the members in
 * turn: soon after a failure such as a refused write, and rarely otherwise. */
#include <stddef.h>

#include "cluster/alarm.h"
#include "loop/loop.h"

struct etcd;
struct etcd_health;

struct etcd_health_spec {
    struct loop *loop;
    struct etcd *etcd;
    bool managed; /* etcd_member takes care of its space */
    loop_fn *changed;
    void *arg;
};

struct etcd_health *etcd_health_new(const struct etcd_health_spec *spec);
struct etcd_health *etcd_health_free(struct etcd_health *health);
/* Returns a static message for the administrator, or NULL if there is no alarm or `health` is
 * NULL. */
const char *etcd_health_warning(const struct etcd_health *health);
/* Raises etcd-space-low. Accepts NULL. */
void etcd_health_add_alarm(const struct etcd_health *health, struct alarms *alarms);
