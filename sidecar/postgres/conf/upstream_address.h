#pragma once
/* Maintains hostaddr in primary_conninfo. A WAL receiver or slot sync worker cannot be interrupted
 * while it resolves a name, and a promotion waits for both. So the sidecar resolves the name of an
 * upstream member for them. The remote of a standby cluster is left to libpq. */
#include <stdbool.h>

#include "base/instant.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/conf/conf_state.h"

struct postgres;

struct upstream_address {
    char host[LIMIT_URL];         /* the name that `list` belongs to */
    char list[CONF_HOSTADDR_MAX]; /* "10.0.0.1,fd00::1"; "": PostgreSQL resolves the name */
    struct mono changed_at;
    struct mono resolve_at; /* when to resolve the members' names again */
};

/* Converts a list from http_host_addresses() to hostaddr format. Addresses that do not fit or need
 * an IPv6 zone are omitted. */
void hostaddr_format(const char *resolved, char ret_list[CONF_HOSTADDR_MAX]);
/* Whether two lists have the same addresses, in any order. */
bool hostaddr_same(const char *a, const char *b);

/* For the upstream in postgres->role; "" if there is none or its addresses are unknown. */
const char *upstream_address_list(const struct postgres *postgres);
/* Restores the addresses from postgresql.conf, so that they survive a sidecar restart during a DNS
 * outage. */
void upstream_address_load(struct postgres *postgres, const struct conf_state *conf);
/* Before the files are rendered for writing. */
void upstream_address_writing(struct postgres *postgres, bool starting);
/* After each probe. True if the list has changed. */
bool upstream_address_probed(struct postgres *postgres);
/* Once per cycle: resolves every data member's name, because any of them can become the
 * upstream. */
void upstream_address_resolve_members(struct postgres *postgres, const struct view *view);
