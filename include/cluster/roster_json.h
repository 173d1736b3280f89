#pragma once
/* A roster lists every member that should exist, including those whose etcd key has expired, with
 * each member's response. It is a JSON array of objects:
 *
 *   name        always present
 *   api_url     URL of its REST API, if known
 *   host, port  address of its PostgreSQL, if known
 *   witness     true if it is a witness
 *   registered  true if it has a key in etcd
 *   etcd_url    client URL of its managed etcd member
 *   status      its reply to ROSTER_PATH, if any
 *   error       otherwise, why there is no reply */
#include <jansson.h>

/* Members that predate `details` ignore the argument and still answer. */
#define ROSTER_PATH "/patroni?details=1"

/* Adds the member, or the keys that its entry lacks. Entries with the same REST address are one
 * member unless both are registered, because an etcd member may be named differently from its
 * sidecar. Ignores an entry without a name, and new members beyond twice LIMIT_MEMBERS. */
void roster_merge(json_t *roster, const json_t *entry);
/* Adds to the roster the member that a key under members/ or pgvigil/witness/ describes. `value`
 * may be any JSON value. */
void roster_merge_key(json_t *roster, const char *name, const json_t *value, bool witness);
/* Returns the entry (borrowed), or NULL. */
json_t *roster_find(const json_t *roster, const char *name);
/* Returns a new reference to the URL of the member's status. If its address is unknown, sets
 * `error` and returns NULL. */
json_t *roster_status_url(json_t *entry);
/* The name that must answer at the entry's address, or "" if it has only an etcd member's name. */
const char *roster_registered_name(const json_t *entry);
/* Stores a reply in the entry's `status`. Sets `error` instead if the request failed or the reply
 * is not from that member of cluster `scope` (NULL: any). */
void roster_record_reply(json_t *entry, const char *scope, int http_status, const char *body);
void roster_set_error(json_t *entry, const char *error);
/* Merges entries whose reply shows that they are another listed member. Call after all replies. */
void roster_merge_aliases(json_t *roster);
