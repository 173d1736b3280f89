#pragma once
/* Reports NOSPACE of an external etcd (E5). Its members are asked in turn for their status: at a sign
 * of trouble, which a refused write is, and seldom without one. */
#include <stddef.h>

#include "loop/loop.h"

struct etcd;
struct etcd_health;

struct etcd_health_spec {
    struct loop *loop;
    struct etcd *etcd;
    loop_fn *changed;
    void *arg;
};

struct etcd_health *etcd_health_new(const struct etcd_health_spec *spec);
struct etcd_health *etcd_health_free(struct etcd_health *health);
/* A static text for the administrator; NULL: no trouble, or `health` is NULL. */
const char *etcd_health_trouble(const struct etcd_health *health);
