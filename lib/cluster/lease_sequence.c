#include "cluster/lease_sequence.h"

struct lease_sequence lease_sequence_begin(uint64_t member_id, uint64_t term)
{
    if (member_id == 0 || term == 0)
        return (struct lease_sequence){ .stage = LEASE_READ_TERM };
    return (struct lease_sequence){ .stage = LEASE_KEEP_ALIVE,
                                    .renewal = { .member_id = member_id, .term_before = term } };
}

void lease_sequence_record_reply(struct lease_sequence *sequence, const struct lease_reply *reply)
{
    struct lease_renewal *renewal = &sequence->renewal;
    if (sequence->stage == LEASE_READ_TERM) {
        renewal->member_id = reply->member_id;
        renewal->term_before = reply->term;
        sequence->stage = LEASE_KEEP_ALIVE;
    } else if (reply->member_id != renewal->member_id) {
        sequence->stage = LEASE_OTHER_MEMBER;
    } else if (sequence->stage == LEASE_KEEP_ALIVE) {
        renewal->sent = reply->sent;
        renewal->term_keepalive = reply->term;
        renewal->keepalive_ttl_s = reply->ttl_s;
        sequence->stage = LEASE_READ_KEY;
    } else {
        renewal->term_read = reply->term;
        renewal->complete = true;
        sequence->stage = LEASE_COMPLETE;
    }
}
