#pragma once
/* The healthy release of members_fixture.h, on old claims of 1000 bytes that hold 400. */
#include "tests/unit/controller/core/members_fixture.h"

#define SET_TEXT(field, text) (void)text_copy(field, sizeof(field), text)

static struct storage_view storage;
static struct claim *const data_0 = &storage.members[0].claims[CLAIM_DATA];
static struct claim *const data_1 = &storage.members[1].claims[CLAIM_DATA];

static inline void install_on_claims(void)
{
    install(2);
    storage = (struct storage_view){ .known = true };
    view.storage = &storage;
    view.namespace = "x";
    storage.wanted[CLAIM_DATA].size_bytes = storage.templates[CLAIM_DATA].size_bytes = 1000;
    storage.wanted[CLAIM_ETCD].size_bytes = storage.templates[CLAIM_ETCD].size_bytes = 1000;
    for (int i = 0; i < 2; i++) {
        storage.members[i].usage[CLAIM_DATA] = (struct volume){ .size = 1000, .free = 600 };
        storage.members[i].claims[CLAIM_DATA] = storage.members[i].claims[CLAIM_ETCD] =
            (struct claim){ .name = "c",
                            .uid = "u",
                            .class = "default",
                            .request_bytes = 1000,
                            .capacity_bytes = 1000,
                            .created_ms = 1,
                            .binding = BINDING_OWN,
                            .labelled = true,
                            .protected = true };
    }
}

static inline void recreate_standby_pod(void)
{
    db[1].ready = db[1].was_ready = cluster.members[1].streaming = false;
    db[1].created_ms = view.wall.ms;
    cluster.sync.standbys.n = 0;
}

static inline void unbind_standby(void)
{
    db[1].node[0] = '\0';
    data_1->binding = BINDING_NONE;
    data_1->capacity_bytes = 0;
}
