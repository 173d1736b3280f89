#pragma once
/* Restores in place: an administrator who requests and cancels them, the recovery, T1 and T2. The
 * other steps are the upgrade's. */
#include "tests/sim/upgrade.h"

struct pg;

bool restore_is_simulated(const struct sim *sim);
void restore_fill_request(struct upgrade *record, int64_t id, bool leaderless);
void restore_after_cycle(struct sim *sim, int node);
enum err_code restore_step(struct sim *sim, int node); /* like upgrade_step */
void restore_install(struct pg *pg);

/* Gives up the commits that the restored data lacks, and only those. */
void restore_committed(struct sim *sim, int node);
/* By the model's branches, and not by timeline numbers as the product judges it. */
bool restore_has_abandoned(const struct sim *sim, int node);
void restore_check_outcome(struct sim *sim, int node, bool installs);
void restore_check_writable(struct sim *sim, int node);
