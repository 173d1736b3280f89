#pragma once
/* Maintains hostaddr in primary_conninfo. A WAL receiver or slot sync worker cannot be interrupted
 * while it resolves a name, and a promotion waits for both. So the sidecar resolves the name of an
 * upstream member for them. The remote of a standby cluster is left to libpq. */
#include "sidecar/postgres/server.h"

struct http;
struct upstream_address;

/* Converts a list from http_host_addresses() to hostaddr format. Addresses that do not fit or need
 * an IPv6 zone are omitted. */
void hostaddr_format(const char *resolved, char ret_list[CONF_HOSTADDR_MAX]);
/* Whether two lists have the same addresses, in any order. */
bool hostaddr_same(const char *a, const char *b);

/* All arguments are borrowed. Release the result with free(). */
struct upstream_address *upstream_address_new(const struct pg_server *server, struct http *http,
                                              const struct conf_role *role);
/* Returns the upstream's addresses for hostaddr; "" if there is no upstream or they are unknown. */
const char *upstream_address_list(const struct upstream_address *address);
/* Restores the addresses from postgresql.conf, so that they survive a sidecar restart during a DNS
 * outage. */
void upstream_address_load(struct upstream_address *address, const struct conf_state *conf);
/* Call before the files are written. Resolves the upstream if it is new or a start will follow. */
void upstream_address_before_write(struct upstream_address *address, bool starting);
/* Call after a probe round, outside a write. Refreshes the addresses; true if they have changed. */
bool upstream_address_refresh(struct upstream_address *address);
/* Once per cycle: resolves every data member's name, because any of them can become the
 * upstream. */
void upstream_address_resolve_members(struct upstream_address *address, const struct view *view);
/* The addresses for a program that connects to a member, so that a repair needs no DNS either. */
void upstream_address_of_member(const struct upstream_address *address, const char *host,
                                char ret_list[CONF_HOSTADDR_MAX]);
