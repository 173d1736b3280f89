#pragma once
/* Seeds that failed once, run before all others. A seed is a life
 * only as long as the model draws its dice alike: the faults that they showed are held by unit tests of the
 * core (or were the model's own); here they cost nothing and may show the next one. */
#include <stddef.h>
#include <stdint.h>

static const struct {
    uint64_t seed;
    const char *focus; /* NULL: none */
    const char *showed;
} regressions[] = {
    { 5825, NULL, "after a restored etcd the operator kept choosing a member outside /failsafe" },
    { 11592, NULL, "after a restored etcd nobody chose a member" },
    { 16471, NULL, "initialize written over another's" },
    { 22923, NULL, "initialize written over another's" },
    { 27191, NULL, "after a restored etcd nobody chose a member" },
    { 31043, NULL, "what a thawed node had begun" },
    { 2347, NULL, "a complete initdb was made again, a late write named the former one" },
    { 7650, NULL, "what a replaced raft leader had queued was committed when it led again" },
    { 4678, NULL, "/failsafe written by one that was not primary yet: nobody could race" },
    { 1378, NULL, "two timelines that look alike, and a store that was set back" },
    { 1716, NULL, "a lift's mark cleared by a second guard's sidecar" },
    { 300351, NULL, "a lift's mark left by one that was started as a standby in pause (L8)" },
    { 305536, NULL, "the key taken anew in pause while the lifted primary restarted itself" },
    { 2882, NULL, "waiting for a rival that /failsafe keeps out (L6)" },
    { 11398, NULL, "a lost leader that /failsafe did not name yet was kept out by it (L6)" },
    { 401581, NULL, "a key that came back with a restored store" },
    { 191777, NULL,
      "a thawed node began to accept writes just when the next leader's key was gone" },
    { 269303, NULL, "a key taken anew in pause came after the guard had ended the primary" },
    { 54482, "late-failsafe-write",
      "a key taken anew in pause came after the guard had ended the primary" },
    { 1511833, NULL, "a restored store in which nobody writes: nobody read it again" },
    { 1525505, NULL, "a thawed primary beside a key that came back with a restored store" },
    { 1087212, NULL, "a guard that was killed just after it had been told to kill" },
    { 1216855, NULL,
      "a member named in /failsafe while the lease stood on the others' promises (L6)" },
    { 3020266, NULL, "etcd stayed frozen where its guard was not scheduled as the others went on" },
    { 3528269, NULL, "etcd went away in the very moment in which it had been brought back" },
    { 3786326, NULL, "a tool ran while its guard stood still" },
    { 3829511, NULL, "pg_rewind without a leader to ask was taken for one that failed" },
    { 1260260, NULL, "a pause whose writing a frozen etcd kept until it had been ended" },
    { 1733390, NULL, "a clone went on under a /sync that came back with a restored store" },
    { 4138738, NULL, "data removed for a leader whose key came back with a restored store" },
    { 4140841, NULL, "data removed for a leader whose key came back with a restored store" },
    { 11260, NULL, "a walsender that read the names after the last answer, and asked for none" },
    { 16590, NULL, "a word of a member that had not looked at its disk" },
    { 99668, NULL, "a guard killed in a stop left the etcd of its node down for good" },
    { 33276, NULL, "the operator counted an accept on a frozen node as done" },
    { 6408, NULL, "a stopping node released the key beside a primary that was started by hand" },
    { 7481, NULL, "a search of the WAL that had no result was never repeated" },
    { 19730, NULL, "backends still hung in two shutdowns in a row after the faults had ended" },
    { 45143, NULL,
      "a reinit outlasted the standby leader, and deleted data without a source (I2)" },
    { 66622, NULL,
      "the guard reported nothing during a pause in which a server was started by hand" },
    { 47337, NULL, "a delayed write of /initialize undid that of a major upgrade" },
    { 32827, NULL, "pg_rewind accepted a source of another system" },
    { 35401, NULL, "revisions were compared across a restore of etcd (O1)" },
    { 52007, NULL, "a clone of the new version finished after the upgrade was reverted (U6)" },
    { 13974, NULL, "a frozen primary resumed just after a restore without a leader" },
    { 58192, NULL, "a closed standby was the only candidate after a restore of etcd (V1)" },
    { 99, "two-processes", "a removed standby released a commit that a remaining one lacked (S2)" },
    { 3950, NULL, "each stop of a last primary ended the bypass of a restore_command that hung" },
    { 839, "archive-outages",
      "a switchover skipped the archive although its stream had broken (V5)" },
};

enum { REGRESSIONS = sizeof(regressions) / sizeof(regressions[0]) };
