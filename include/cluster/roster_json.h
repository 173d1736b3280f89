#pragma once
/* A roster lists every member that should exist, also those whose key in etcd has expired, together
 * with what each of them answered. It is a JSON array of objects:
 *
 *   name        always present
 *   api_url     host, port   REST API and PostgreSQL, where known
 *   witness     registered   true if it is a witness; true if it has a key in etcd
 *   etcd_url    client URL of its managed etcd member
 *   status      its reply to ROSTER_PATH, or else
 *   error       why there is no reply */
#include <jansson.h>
#include <stdbool.h>

/* Members that predate `details` ignore the argument and still answer. */
#define ROSTER_PATH "/patroni?details=1"

/* Adds the member, or the keys that its entry lacks. Entries with the same REST address are one member
 * unless both are registered, because an etcd member may be named differently from its sidecar. Ignores
 * an entry without a name, and new members beyond twice LIMIT_MEMBERS. */
void roster_merge(json_t *roster, const json_t *entry);
/* The same for a key under members/ or pgvigil/witness/. `value` may be anything. */
void roster_merge_key(json_t *roster, const char *name, const json_t *value, bool witness);
/* Borrowed; NULL if there is none. */
json_t *roster_find(const json_t *roster, const char *name);
/* The URL to ask, or NULL after setting `error` if the address is unknown. New reference to a string. */
json_t *roster_url(json_t *entry);
/* Sets `status`, or `error` if the reply is not from that member of cluster `scope` (NULL: any). */
void roster_take_reply(json_t *entry, const char *scope, int http_status, const char *body);
void roster_set_error(json_t *entry, const char *error);
/* After all replies: merges an entry that turned out to be another name and address of a listed member. */
void roster_fold_aliases(json_t *roster);
