#pragma once
/* What a sidecar may see of the three etcd members, for tests of the decision about its own. */
#include "sidecar/core/membership/member_core.h"

enum { FOUNDER, STANDBY, WITNESS, N };
enum { CLUSTER = 0xc1 };

void set_url(char *to, const char *name);
/* Node `self` before anything happened: everything answers, nobody has anything. */
struct member_view empty_view(size_t self);
/* Three voters, the founder leads, `self` looks. */
struct member_view formed_view(size_t self);
/* The quorum lists `at`, too. */
struct member_listed *list_member(struct member_view *view, size_t at, bool started, bool learner);
void runs(struct member_view *view, size_t at, bool voter);
/* `at` came back with nothing and asks; its old entry is still there. */
void lose(struct member_view *view, size_t at);
/* `by` has not heard `whom` for so long. */
void unheard(struct member_view *view, size_t by, size_t whom, int64_t ago_ms);
void expect(const struct member_view *view, const char *rule, enum member_action action);
