#pragma once
/* What the leader asks of the synchronous standby that grants its short lease (N1). */
#include <stdint.h>

#define SHORT_ASKS(X)                                                                              \
    X(IDENTIFY, "identify") /* only name the process, which binds nobody */                        \
    X(GRANT, "grant")                                                                              \
    X(RETURN, "return") /* promise never to release this revision (N3) */

#define SHORT_ASK_ENUM(name, text) SHORT_##name,
enum short_ask { SHORT_ASKS(SHORT_ASK_ENUM) SHORT_ASK_MAX };
#undef SHORT_ASK_ENUM

struct short_request {
    enum short_ask ask;
    int64_t process;  /* the only one that may agree */
    int64_t revision; /* of the holder record */
    int64_t lease_id; /* in that record */
    int64_t length_ms;
};
