#pragma once
/* A primary cannot see that a firewall drops its port. While no standby streams from it, the other members
 * therefore test that port and publish the result, and the primary raises primary-unreachable. No
 * decision depends on it. */
#include "cluster/alarm.h"
#include "sidecar/core/view/view.h"

enum reach { REACH_UNKNOWN, REACH_CONNECTS, REACH_FAILS };

/* A member's tests of the primary's port. It starts zeroed. */
struct reach_tests {
    char leader[LIMIT_NAME], conn_url[LIMIT_URL]; /* "": no other member is a running primary */
    bool has_tested, has_connected;
    bool doubts; /* no standby is known to stream from that primary */
    struct mono began_at;
    enum reach last;   /* since the doubt began */
    unsigned failures; /* in a row */
};

/* Call in every cycle. Returns true if a test of `conn_url` is to begin now. */
bool reach_test_is_due(struct reach_tests *tests, const struct view *view, bool witness);
void reach_note_result(struct reach_tests *tests, const char *conn_url, enum reach result);
/* What to publish. A witness need not have access, so its failures count only if it once had. */
enum reach reach_finding(const struct reach_tests *tests, bool witness);

/* What the others have published about this member. */
struct reach_reports {
    struct names standbys;    /* that cannot connect */
    char witness[LIMIT_NAME]; /* likewise; "": none */
    bool any_connects;
};

void reach_raise_alarm(struct alarms *alarms, const struct view *view,
                       const struct reach_reports *reports);
