#pragma once
/* The interface to the local PostgreSQL server: its observed state (probe, pg_controldata, data
 * directory), its configuration files and its programs. This module observes and caches. It makes
 * no decisions, and changes are left to the steps (steps_postgres.h), which are built on it.
 *
 * Nothing here blocks: queries run on the event loop, files are accessed in the thread pool, and
 * programs run through the guard, because the sidecar's image has no PostgreSQL. */

#include "base/instant.h"
#include "cluster/alarm.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "settings/settings.h"
#include "sidecar/core/health/space.h"
#include "sidecar/core/view/view.h"
#include "sidecar/facts/pg_facts.h"
#include "sidecar/guard_client/guard_client.h"
#include "sidecar/postgres/conf/ssl_check.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/slots/slot_upkeep.h"
#include "sidecar/postgres/storage/archiver.h"

struct http;
struct http_tls;
struct postgres;

/* Called when the state of PostgreSQL has changed, so that the view is stale. */
typedef void postgres_stale_fn(void *arg);

struct postgres_parts {
    struct loop *loop;
    struct guard_client *guard;      /* borrowed; must outlive struct postgres */
    struct http *http;               /* borrowed like `guard` */
    const struct http_tls *peer_tls; /* for other members' REST APIs; NULL: none */
    const struct config *config;     /* borrowed until postgres_config_changed */
    const struct settings *settings; /* borrowed until postgres_settings_changed */
    postgres_stale_fn *stale;        /* called from the loop, never from inside a postgres_* call */
    pg_password_fn *password_set;    /* may be NULL */
    void *arg;
};

struct postgres *postgres_new(const struct postgres_parts *parts);
/* Accepts NULL and returns NULL. The PostgreSQL server keeps running. */
struct postgres *postgres_free(struct postgres *postgres);

/* These switch to new settings or a new config; the previous one may be freed afterwards. No file
 * is written here: a difference sets pending_reload, and the reload plan writes the files. */
void postgres_settings_changed(struct postgres *postgres, const struct settings *settings);
void postgres_config_changed(struct postgres *postgres, const struct config *config);

/* Call from guard_client's `changed` callback, when the guard's status has changed. */
void postgres_guard_changed(struct postgres *postgres);

/* Fills view->pg. The time, this member and the etcd state (the members that need a slot) must
 * already be in the view. */
void postgres_fill_view(struct postgres *postgres, struct view *view);

/* Returns the facts that the REST API, metrics and the member key need besides the view. The result
 * is borrowed until the next iteration of the loop. */
const struct pg_facts *postgres_facts(const struct postgres *postgres);

const struct alarms *postgres_alarms(const struct postgres *postgres);
/* The array of lines that the alarm left-behind sums up. It lives as long as `postgres`. */
const json_t *postgres_warnings(const struct postgres *postgres);
const struct pg_server *postgres_server(const struct postgres *postgres);
/* The size of a WAL segment according to the last scan; 0: not known. */
uint64_t postgres_segment_size(const struct postgres *postgres);
struct passwords *postgres_passwords(const struct postgres *postgres);
struct ssl_check *postgres_ssl_check(const struct postgres *postgres);
struct damage_check *postgres_damage_check(const struct postgres *postgres);
struct archiver *postgres_archiver(const struct postgres *postgres);
struct slot_upkeep *postgres_slot_upkeep(const struct postgres *postgres);
void postgres_get_storage_usage(const struct postgres *postgres, struct storage_usage *ret_usage);

/* True once this process has begun to finish a bootstrap that made new data. */
bool postgres_created_data(const struct postgres *postgres);
/* Returns the copy of etcd's /config in patroni.dynamic.json, or NULL if there is none. The result
 * is borrowed until the next iteration of the loop. */
const char *postgres_saved_dynamic_config(const struct postgres *postgres);

/* postgres_probe_now probes the server as soon as possible. While `busy` is set (a plan is running
 * or a client is waiting), the server is probed at a shorter interval. */
void postgres_probe_now(struct postgres *postgres);
void postgres_set_busy(struct postgres *postgres, bool busy);

/* Has the next plan drop the replication slot of `member` without waiting for member_slots_ttl,
 * unless it is in use. Returns false if pgvigil manages no such slot. */
bool postgres_drop_slot(struct postgres *postgres, const char *member);
/* See conf_configured_value. */
const char *postgres_configured_value(const struct postgres *postgres, const char *name);
