#pragma once
/* Detects that a member's volumes were moved or copied from another address, and decides what that
 * means for etcd (E7). Addresses are "host:port", so that turning TLS on changes none. No I/O. */
#include <stddef.h>

#include "base/limits.h"

struct addresses {
    char name[LIMIT_NAME]; /* the member; "": not known */
    char rest[LIMIT_URL];  /* this member's REST API; "": not known */
    char peer[LIMIT_URL];  /* peer address of its etcd member; "": it has none */
    char local[LIMIT_URL]; /* the local IP address that its host resolved to; "": none */
    bool external;
    char prefix[LIMIT_PATH]; /* the cluster's key prefix in etcd */
    size_t n; /* managed etcd: the members' peer addresses; external: the endpoints */
    char etcd[LIMIT_MEMBERS + LIMIT_ENDPOINTS][LIMIT_URL];
};

enum relocation {
    RELOCATION_MOVED, /* the original no longer runs */
    RELOCATION_COPY,  /* the original may still run, and must not be contacted */
};

/* Were the volumes last used at another address? In a pod, only a changed host name counts. */
bool relocation_address_has_changed(const struct addresses *former, const struct addresses *now,
                                    bool in_pod);

/* An etcd address that a copy would share with the original; NULL: none. */
const char *relocation_shared_etcd_address(const struct addresses *former,
                                           const struct addresses *now);

/*
 * Whether etcd's data is discarded and a new cluster is created. After a move, etcd's members find
 * each other only through a member that has kept its address.
 */
bool relocation_rebuilds_etcd(const struct addresses *former, const struct addresses *now,
                              enum relocation as);

/* Why a member cannot move to its configured address. */
enum move_obstacle {
    MOVE_IS_POSSIBLE,
    MOVE_OTHER_MEMBER, /* the volumes belong to another member of the cluster */
    /* Two etcd members have each other's address. etcd would accept neither new peer URL, because
     * the other member still has it. */
    MOVE_EXCHANGED,
};

/* `known_as_peer`: the volumes list the configured name among the other members. */
enum move_obstacle relocation_move_obstacle(const struct addresses *former,
                                            const struct addresses *now, bool known_as_peer);

/*
 * Whether two addresses certainly differ although they come from different settings. A name may
 * stand for any IP address, and a name without its domain for the full one.
 */
bool relocation_addresses_clearly_differ(const char *one, const char *other);
