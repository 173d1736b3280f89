#pragma once
/* What only the controller can see, for pgvigilctl doctor. The Lease holder writes
 *
 *     {"at": seconds since 1970, "problems": [{code, critical, member, message, remedy}]}
 *
 * on every change, and regularly to show that it runs. `member` may be absent. */

#define KEY_PROBLEMS "pgvigil/problems"

enum { PROBLEMS_REWRITE_S = 20, PROBLEMS_VALID_S = 75 };
