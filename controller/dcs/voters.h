#pragma once
/* Polls each managed etcd member to learn whether it is voting. A pod that is not ready may still
 * have a vote, and a terminating one may have lost it. */
#include "controller/core/view.h"

struct etcd;
struct voters;

/* `etcd` is borrowed. The first label of an endpoint's host name is its member's name. */
struct voters *voters_new(struct etcd *etcd);
struct voters *voters_free(struct voters *voters);

/* Sends a status request to each etcd member whose next poll is due. */
void voters_poll(struct voters *voters, struct mono now);
struct voters_view voters_current_view(const struct voters *voters, struct mono now);
