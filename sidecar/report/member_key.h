#pragma once
/* The value of members/<name>, and of a witness's key. */
#include <jansson.h>

#include "cluster/member.h"
#include "settings/config.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/machine.h"
#include "sidecar/observe/primary_reach.h"
#include "sidecar/postgres/postgres.h"

/* Returns this member's name, conn_url and api_url; the other fields are zero. */
struct member member_key_self(const struct config *config);

/* What other components add to the key. */
struct member_notes {
    bool lags;
    const char *scheduled; /* the JSON of a scheduled restart, or NULL */
    const char *backup;
    const struct primary_reach *reach;
};

/* Publishes members/<name>. */
void member_key_publish(struct publish *publish, const struct config *config,
                        const struct machine *machine, const struct pg_facts *facts,
                        const struct member_notes *notes);
void member_key_publish_witness(struct publish *publish, const struct config *config,
                                const struct primary_reach *reach);

void member_key_fill_positions(const struct pg_facts *facts, struct member *member);
json_t *member_key_pending_restart(const struct pg_facts *facts); /* new reference */
/* Returns a new reference to the additional fields for member_to_json. */
json_t *member_key_extras(const struct config *config, const struct pg_facts *facts,
                          const char *scheduled);
