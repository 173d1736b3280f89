#pragma once
/* A bootstrap command may restore a backup with subscriptions, whose workers would take the
 * original's slots. While <state_dir>/held_subscriptions exists, PostgreSQL starts without such
 * workers, until the sidecar has disabled the subscriptions, or this member is cloned or follows
 * another. A start as a standby does not end the hold, because a promotion may follow. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

enum err_code held_subscriptions_begin(const struct pg_paths *paths, struct err *err);
bool held_subscriptions_exist(const struct pg_paths *paths);
enum err_code held_subscriptions_release(const struct pg_paths *paths, struct err *err);
