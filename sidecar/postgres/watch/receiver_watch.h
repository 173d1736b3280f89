#pragma once
/* Ends a WAL receiver that has kept its former upstream (core/rejoin/former_receiver.h). */
#include "sidecar/core/rejoin/former_receiver.h"
#include "sidecar/postgres/upkeep.h"

struct receiver_watch {
    struct upkeep upkeep;
    struct former_receiver former;
};

void receiver_watch_init(struct receiver_watch *watch, const struct pg_server *server);
/* Call after each probe round. */
void receiver_watch_probed(struct receiver_watch *watch);
