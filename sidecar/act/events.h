#pragma once
/* The event ring `pgvigil/events/00` to `63`. All members write it; administrators and the
 * controller read it. An event is
 * {"n":1234,"at":"2026-01-31T23:59:59.123456+00:00","member":"a","kind":"failover","text":"…"}.
 * n is a cluster-wide sequence number, and the event's slot is n modulo LIMIT_EVENTS. */
#include "sidecar/observe/cluster.h"

struct events;

struct events *events_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster);
struct events *events_free(struct events *events);
/* Queues an event for writing; never fails. While etcd is unreachable, only the newest LIMIT_EVENTS
 * are kept. */
void events_add(struct events *events, const char *kind, const char *text);
