#include "pooler/core/adapt.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct pool_demand demand_of(int busy, int quiet)
{
    struct pool_demand demand = { .most_active = 0 };
    for (int i = 0; i < busy; i++)
        adapt_count_pool(&demand, 15, 0, 30);
    for (int i = 0; i < quiet; i++)
        adapt_count_pool(&demand, 0, 1, 0);
    return demand;
}

START_TEST(quiet_pools_do_not_limit_a_busy_one)
{
    struct adapted adapted = { 0 };
    const struct pool_demand demand = demand_of(1, 200);
    ck_assert(adapt_pool_size(&adapted, &demand, 38));
    ck_assert_int_eq(adapted.pool_size, ADAPT_POOL_SIZE_MAX);
    ck_assert(!adapted.recycle);
    ck_assert(!adapt_pool_size(&adapted, &demand, 38));
}
END_TEST

START_TEST(busy_pools_shrink_at_once_and_grow_in_steps)
{
    struct adapted adapted = { 0 };
    struct pool_demand demand = demand_of(3, 2);
    ck_assert(adapt_pool_size(&adapted, &demand, 38));
    ck_assert(adapted.pool_size == 12 && adapted.recycle);
    demand = demand_of(50, 0);
    ck_assert(adapt_pool_size(&adapted, &demand, 38));
    ck_assert_int_eq(adapted.pool_size, 1);
    demand = demand_of(0, 0);
    ck_assert(adapt_pool_size(&adapted, &demand, 38));
    ck_assert(adapted.pool_size == 5 && !adapted.recycle);
    ck_assert(adapt_pool_size(&adapted, &demand, 0));
    ck_assert_int_eq(adapted.pool_size, 0);
}
END_TEST

START_TEST(idle_connections_stay_while_there_is_room)
{
    struct adapted adapted = { 0 };
    struct pool_demand demand = demand_of(2, 5);
    demand.databases = 7;
    ck_assert(adapt_idle_limits(&adapted, &demand, 38));
    ck_assert(adapted.per_database == 38 + ADAPT_LOOKUP_POOL_SIZE && !adapted.crowded);
    ck_assert(!adapt_idle_limits(&adapted, &demand, 38));
}
END_TEST

START_TEST(idle_connections_give_way)
{
    struct adapted adapted = { 0 };
    struct pool_demand demand = demand_of(0, 14);
    demand.databases = 2;
    ck_assert(adapt_idle_limits(&adapted, &demand, 38));
    ck_assert(adapted.per_database == 19 && !adapted.crowded);
    demand = demand_of(1, 30);
    demand.databases = 31;
    ck_assert(adapt_idle_limits(&adapted, &demand, 38));
    ck_assert(adapted.per_database == ADAPT_POOL_SIZE_MAX + 1 && adapted.crowded);
    ck_assert(adapt_idle_limits(&adapted, &demand, 0));
    ck_assert(adapted.per_database == 0 && !adapted.crowded);
}
END_TEST

START_TEST(a_slow_statement_suspends_the_idle_timeout)
{
    struct mono state = { 0 };
    ck_assert(!adapt_may_close_idle(&state, 0, (struct mono){ 1000 }));
    ck_assert(adapt_may_close_idle(&state, 1, (struct mono){ 4000 }));
    ck_assert(!adapt_may_close_idle(&state, 2, (struct mono){ 5000 }));
    ck_assert(!adapt_may_close_idle(&state, 0, (struct mono){ 7000 }));
    ck_assert(adapt_may_close_idle(&state, 0, (struct mono){ 8000 }));
}
END_TEST

START_TEST(recycling_ends_when_the_pools_fit)
{
    struct adapted adapted = { .pool_size = 12, .recycle = true };
    struct pool_demand demand = demand_of(3, 0);
    demand.most_active = 12;
    ck_assert(adapt_pool_size(&adapted, &demand, 38));
    ck_assert(adapted.pool_size == 12 && !adapted.recycle);
}
END_TEST

START_TEST(a_pool_wants_no_more_than_the_largest_size)
{
    struct pool_demand wanted = { 0 };
    adapt_count_pool(&wanted, 5, 0, 100);
    ck_assert_int_eq(wanted.wanting[ADAPT_POOL_SIZE_MAX - 1], 1);
    ck_assert_int_eq(wanted.most_active, 5);
}
END_TEST

START_TEST(the_share_is_divided_only_among_databases_whose_demand_fits)
{
    struct adapted limits = { 0 };
    struct pool_demand wanted = { .pools = 20, .databases = 1 };
    ck_assert(adapt_idle_limits(&limits, &wanted, 30));
    ck_assert_int_eq(limits.per_database, 30 + ADAPT_LOOKUP_POOL_SIZE);
    wanted.databases = 2;
    wanted.wanting[0] = 40;
    ck_assert(!adapt_idle_limits(&limits, &wanted, 30));
    wanted.connections = 21;
    ck_assert(adapt_idle_limits(&limits, &wanted, 30));
    ck_assert(limits.crowded);
}
END_TEST

START_TEST(sessions_follow_the_share_and_a_planned_stop)
{
    struct adapted limits = { 0 };
    ck_assert(adapt_sessions(&limits, 30, false));
    ck_assert(!adapt_sessions(&limits, 30, false));
    ck_assert(adapt_sessions(&limits, 30, true));
    ck_assert(limits.sessions == 30 && limits.end_sessions);
}
END_TEST

START_TEST(a_small_pool_wants_as_many_as_it_has_clients)
{
    struct pool_demand wanted = { 0 };
    adapt_count_pool(&wanted, 2, 0, 1);
    ck_assert(wanted.wanting[2] == 1 && wanted.wanting[3] == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pooler/core/adapt");
    TCase *tests = tcase_create("rules");
    tcase_add_test(tests, quiet_pools_do_not_limit_a_busy_one);
    tcase_add_test(tests, busy_pools_shrink_at_once_and_grow_in_steps);
    tcase_add_test(tests, a_slow_statement_suspends_the_idle_timeout);
    tcase_add_test(tests, recycling_ends_when_the_pools_fit);
    tcase_add_test(tests, idle_connections_stay_while_there_is_room);
    tcase_add_test(tests, idle_connections_give_way);
    tcase_add_test(tests, a_pool_wants_no_more_than_the_largest_size);
    tcase_add_test(tests, the_share_is_divided_only_among_databases_whose_demand_fits);
    tcase_add_test(tests, sessions_follow_the_share_and_a_planned_stop);
    tcase_add_test(tests, a_small_pool_wants_as_many_as_it_has_clients);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
