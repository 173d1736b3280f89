#pragma once
/* Compares this member's files with the others', once a minute: the sections that data members
 * publish in their keys, and the REST password. Nothing about a password is published. Instead, the
 * leader logs in to every member and witness, and they log in to the leader. */
#include "cluster/alarm.h"
#include "http/http.h"
#include "settings/config.h"
#include "sidecar/observe/cluster.h"

struct drift_watch;

/* Everything is borrowed. */
struct drift_watch_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls;
    const struct cluster *cluster;
    struct config *const *config;
};

struct drift_watch *drift_watch_new(const struct drift_watch_spec *spec);
struct drift_watch *drift_watch_free(struct drift_watch *watch);
void drift_watch_add_alarm(const struct drift_watch *watch, struct alarms *alarms);
