#pragma once
/* The record of a switchover or a manual failover. The request is Patroni's /failover key, whoever
 * wrote it. Every member derives the outcome from etcd, so the record outlasts any of them and needs
 * nothing from the leader. Only the leader can add why it refused. */
#include "sidecar/core/operations/journal.h"

/* Returns the request's entry, and begins one if needed. With a `refusal`, the request was never
 * written to etcd. */
struct journal_entry *switchover_request(struct journal *journal, const struct view *view,
                                         const struct failover_request *request,
                                         const char *refusal);
/* Begins a record if /failover has a new request. */
void switchover_notice(struct journal *journal, const struct view *view);
void switchover_advance(const struct operation_cycle *cycle, struct journal_entry *entry);
