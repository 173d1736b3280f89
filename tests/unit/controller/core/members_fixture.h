#pragma once
/* A healthy release "db", for tests of members_decide(). */
#include <check.h>
#include <stdio.h>

#include "base/text.h"
#include "controller/core/members.h"

static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;
static struct pod *const db = pods.pod;
static struct pod *witness;

static inline struct pod *add_running_pod(const char *name, enum component component)
{
    struct pod *pod = &pods.pod[pods.n++];
    *pod = (struct pod){ .component = component,
                         .revision = "r",
                         .ready = true,
                         .was_ready = true,
                         .has_running_container = true };
    (void)text_copy(pod->name, sizeof(pod->name), name);
    (void)snprintf(pod->node, sizeof(pod->node), "node-%zu", pods.n);
    return pod;
}

static inline void set_roles(size_t primary, size_t synchronous)
{
    cluster.sync = (struct sync_state){ .exists = true };
    (void)text_copy(cluster.leader, LIMIT_NAME, db[primary].name);
    (void)text_copy(cluster.sync.leader, LIMIT_NAME, db[primary].name);
    names_add(&cluster.sync.standbys, db[synchronous].name);
    for (size_t i = 0; i < cluster.n_members; i++) {
        cluster.members[i].role = i == primary ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_REPLICA;
        cluster.members[i].streaming = i != primary;
    }
}

static inline struct members_plan after(int64_t ms)
{
    members_track(&view);
    view.now.ms += ms;
    view.wall.ms += ms;
    const struct members_plan plan = members_decide(&view);
    view.waiting = plan.stops.waiting;
    return plan;
}

static inline void install(int replicas)
{
    cluster = (struct cluster_view){ .known = true, .configured = true, .sync_count = 1 };
    pods.n = 0;
    view = (struct rollout_view){ .now = { 1 },
                                  .wall = { 1000000 },
                                  .cluster = &cluster,
                                  .pods = &pods,
                                  .set = "db",
                                  .set_known = true,
                                  .replicas = replicas,
                                  .revision = "r",
                                  .witness_known = true,
                                  .witness_exists = true,
                                  .voters.known = true,
                                  .settings_current = true };
    for (int i = 0; i < replicas; i++) {
        struct member *member = &cluster.members[cluster.n_members++];
        *member = (struct member){ .state = MEMBER_RUNNING, .tags = tags_default() };
        (void)snprintf(member->name, sizeof(member->name), "db-%d", i);
        (void)add_running_pod(member->name, COMPONENT_DATA);
    }
    witness = add_running_pod("db-witness-a", COMPONENT_WITNESS);
    names_add(&view.voters.voting, "db-0");
    names_add(&view.voters.voting, "db-1");
    names_add(&view.voters.voting, "db-witness");
    set_roles(0, 1);
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_DONE);
}

static inline void shrink_to_single_instance(void)
{
    pods.n = cluster.n_members = 1;
    cluster.sync.standbys.n = 0;
    view.replicas = view.chart_replicas = 1;
    view.witness_exists = false;
}

static inline void terminate(struct pod *pod)
{
    pod->deleting = true;
    pod->grace_ms = 120000;
    pod->deadline_ms = view.wall.ms + pod->grace_ms;
}

/* The last pod takes its place in the list. */
static inline void remove_pod(struct pod *pod)
{
    *pod = pods.pod[--pods.n];
}

static inline enum rollout_action action(void)
{
    return after(0).step.action;
}
