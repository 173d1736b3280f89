#pragma once
/* Derives a member's configuration from that of another data member, the model. No I/O. */
#include "base/text.h"
#include "ctl/init/inventory.h"

/* The entry of pgvigil.etcd.members with that name (borrowed), or NULL. */
json_t *derive_find_voter(const json_t *config, const char *name);
/* True if the entry's REST API is at that host. */
bool derive_voter_is_at(const json_t *voter, const char *host);

/* Returns a new reference. The machine takes the vote of `predecessor`, which may be its own name,
 * if that has one. A witness gets none of the sections that have PostgreSQL's passwords. */
json_t *derive_config(const json_t *model, const struct machine *machine, const char *predecessor);

/* Calls `visit` for each string of the configuration, with the dotted path of its key. */
typedef void derive_visit_fn(void *arg, const char *key, const char *value);
void derive_visit_strings(json_t *config, derive_visit_fn *visit, void *arg);
/* Appends the keys that still have the model's own address, separated by commas. */
void derive_list_models_addresses(json_t *config, const json_t *model, struct text *to);
