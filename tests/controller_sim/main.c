/* Simulates controller/core against a model of Kubernetes and the members (README.md). */
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "tests/controller_sim/parts.h"

enum { START_MS = 100000, FAULTS_MS = 300000, SETTLE_MS = 1800000 };

struct arguments {
    long first, seeds;
    bool verbose;
    const char *find; /* the check that a mutation should break, or "any" */
};

static void tick(struct world *world, struct sim_controller *controller)
{
    kubernetes_tick(world);
    database_tick(world);
    controller_tick(world, controller);
    world->now += TICK_MS;
}

static void settle(struct world *world, struct sim_controller *controller)
{
    int64_t end = world->now + SETTLE_MS;
    do {
        faults_repair(world);
        tick(world, controller);
    } while (world->broken == NULL && !world->abandoned && check_unfinished(world) != NULL &&
             world->now < end);
    check_progress(world);
}

/* Among faults, few rollouts get as far as the upgrade. */
static void begin_upgrade(struct world *world, struct sim_controller *controller)
{
    faults_change_major(world, 0);
    for (int64_t end = world->now + SETTLE_MS;
         world->keys.upgrade.phase == UPGRADE_NONE && world->now < end;)
        tick(world, controller);
}

static struct world run_seed(long seed, bool verbose)
{
    static struct sim_controller controller;
    const struct sim_template first = { .revision = 1 };
    struct world world = {
        .rng = rng_seed((uint64_t)seed),
        .now = START_MS,
        .last_id = 1,
        .api.workloads = { .data = first, .witness = first, .size_gb = TEMPLATE_GB },
        .previous = first,
        .keys = { .leader = NOBODY, .sync_standby = NOBODY, .timeline = 1 },
        .nodes = { { .has_etcd_data = true, .has_data = true, .has_all_commits = true },
                   { .has_etcd_data = true, .has_data = true } },
        .verbose = verbose
    };
    world.api.workloads.replicas = (int)rng_tail(&world.rng, 2, DATA_SLOTS);
    controller.started = false;
    settle(&world, &controller);
    if (seed % 4 == 3)
        begin_upgrade(&world, &controller);
    uint64_t kinds = rng_next(&world.rng) >> 16;
    world.faulty = true;
    for (int64_t end = world.now + FAULTS_MS; world.broken == NULL && world.now < end;) {
        faults_inject(&world, kinds);
        tick(&world, &controller);
    }
    world.faulty = false;
    world_note(&world, "the faults end");
    settle(&world, &controller);
    return world;
}

static bool read_argument(const char *name, const char *value, struct arguments *arguments)
{
    char *end;
    long number = strtol(value, &end, 10);
    if (text_equal(name, "--find")) {
        arguments->find = value;
        return true;
    }
    if (text_equal(name, "--seed"))
        *arguments = (struct arguments){ .first = number, .seeds = 1, .verbose = true };
    else if (text_equal(name, "--first"))
        arguments->first = number;
    else if (text_equal(name, "--seeds"))
        arguments->seeds = number;
    else
        return false;
    return *end == '\0' && number > 0 && number <= INT32_MAX;
}

int main(int argc, char **argv)
{
    struct arguments arguments = { .first = 1, .seeds = 1000 };
    for (int i = 1; i < argc; i += 2) {
        if (i + 1 == argc || !read_argument(argv[i], argv[i + 1], &arguments)) {
            (void)fprintf(stderr, "usage: %s --seed N | [--first N] [--seeds N] [--find CHECK]\n",
                          argv[0]);
            return 2;
        }
    }
    long failed = 0, abandoned = 0;
    const char *find = arguments.find;
    for (long seed = arguments.first; seed < arguments.first + arguments.seeds; seed++) {
        const struct world world = run_seed(seed, arguments.verbose);
        abandoned += world.abandoned;
        if (world.broken == NULL ||
            (find != NULL && !text_equal(find, "any") && !text_equal(find, world.broken)))
            continue;
        printf("seed %ld breaks %s: %s\n", seed, world.broken, world.how);
        if (find != NULL)
            return 0;
        failed++;
    }
    if (find == NULL)
        printf(
            "controller: %ld seeds, %ld failed, %ld ended by an administrator's loss of the data\n",
            arguments.seeds, failed, abandoned);
    return failed > 0;
}
