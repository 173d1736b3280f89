#pragma once
/*
 * The implementation behind etcd_member.h. It is separate from that header's handle because
 * etcd/members.h uses the name struct etcd_member for an entry of etcd's member list.
 */
#include "base/text.h"
#include "sidecar/etcd_member/etcd_member.h"

struct membership;

struct membership *membership_new(const struct etcd_member_spec *spec);
struct membership *membership_free(struct membership *membership);
const struct etcd_member_status *membership_status(const struct membership *membership);
/* Reports whether this node is the PostgreSQL leader, with a recently renewed lease. */
void membership_set_postgres_leader(struct membership *membership, bool leads);
void membership_set_tls(struct membership *membership, struct etcd_member_tls tls);
bool membership_stop(struct membership *membership);

/*
 * E4: an administrator's recovery request (docs/recover-quorum.md). membership_recover checks it,
 * and carries it out unless `only_check` is set. It returns the HTTP status. The body is a sentence
 * or, for `only_check`, the facts as JSON.
 */
struct membership_recover {
    const char *member; /* must name this member; NULL: not given */
    bool join;          /* join the other members' quorum instead of creating a new one */
    bool only_check;
    bool force; /* rebuild even if a peer has etcd data, but never if a quorum exists */
};
int membership_recover(struct membership *membership, struct membership_recover request,
                       struct text *ret_body);
