#pragma once
/* A model of one data directory under PostgreSQL's recovery (xlogrecovery.c) and pg_rewind. It knows
 * what is really in the files, and nothing of what the sidecar believes. The directory was written
 * by the primary or a standby of timeline 2, and timeline 3 has forked from that. */
#include <stdint.h>

#include "postgres/controldata.h"

/* Positions in the WAL, in ascending order. The first is on timeline 1. */
enum { NOWHERE, OLD_CHECKPOINT, PROMOTION, CHECKPOINT, EARLY, FORK, LATE };
enum { FILE_ABSENT, FILE_EMPTY, FILE_HELD }; /* standby.signal */
enum { STOPPED, REPLAYS, WAITS, FOLLOWS };   /* FOLLOWS: it has replayed timeline 3 */

struct server {
    uint8_t state, checkpoint, minimum_recovery; /* pg_control */
    uint8_t wal_end;
    uint8_t pages; /* the newest change in a data file */
    bool leftover; /* a file that no flushed WAL describes */
    bool forged;   /* crash recovery has added a record that no other server has */
    bool label;    /* backup_label */
    uint8_t signal;
    uint8_t process;
    bool latest;        /* it runs with recovery_target_timeline = latest */
    bool own_wal_first; /* no archive has shown it timeline 3 at its start */
};

static inline lsn_t lsn_at(uint8_t position)
{
    enum { SWITCH = 0x4000000, END_OF_RECOVERY = 56, APART = 0x1000 };
    return position == NOWHERE ? LSN_NONE
                               : (lsn_t)(SWITCH + END_OF_RECOVERY + (position - PROMOTION) * APART);
}

static inline uint8_t later_of(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static inline struct controldata server_control(const struct server *server)
{
    return (struct controldata){
        .state = (enum control_state)server->state,
        .checkpoint = lsn_at(server->checkpoint),
        .checkpoint_tli = server->checkpoint == OLD_CHECKPOINT ? 1 : 2,
        .minimum_recovery_end = lsn_at(server->minimum_recovery),
        .minimum_recovery_tli = server->minimum_recovery != NOWHERE ? 2 : 0,
    };
}

static inline bool server_is_ahead(const struct server *server, uint8_t fork)
{
    return server->pages > fork || server->leftover || server->forged;
}

/* With a minimum recovery point, crash recovery is left out. */
static inline void server_start_standby(struct server *server, bool latest)
{
    bool direct = server->minimum_recovery != NOWHERE || server->state == CONTROL_SHUT_DOWN;
    server->state = direct ? CONTROL_IN_ARCHIVE_RECOVERY : CONTROL_IN_CRASH_RECOVERY;
    if (direct)
        server->minimum_recovery = later_of(server->minimum_recovery, server->checkpoint);
    server->process = REPLAYS;
    server->latest = latest;
}

/* `offered`: how far timeline 2 can be fetched. `fork`: where timeline 3 begins, or NOWHERE if it
 * cannot be fetched. Replay that writes no page leaves the minimum recovery point alone. */
static inline void server_replay(struct server *server, uint8_t offered, uint8_t fork)
{
    uint8_t replayed = server->process == WAITS || server->own_wal_first ? server->wal_end
                                                                         : server->minimum_recovery;
    if (server->state == CONTROL_IN_CRASH_RECOVERY) {
        server->state = CONTROL_IN_ARCHIVE_RECOVERY;
        server->minimum_recovery = server->wal_end;
    } else if (server->latest && server->checkpoint < fork && replayed <= fork) {
        server->process = FOLLOWS;
        return;
    } else if (!server->forged) {
        server->wal_end = later_of(server->wal_end, offered);
    }
    server->process = WAITS;
}

/* A fast shutdown leaves the same state during crash recovery. */
static inline void server_shut_down(struct server *server)
{
    if (server->process == WAITS) {
        server->minimum_recovery = server->wal_end;
        server->pages = later_of(server->pages, server->wal_end);
    }
    server->state = CONTROL_SHUT_DOWN_IN_RECOVERY;
    server->process = STOPPED;
}

/* postgres --single. Its shutdown checkpoint begins where the WAL ended. */
static inline void server_recover(struct server *server)
{
    server->state = CONTROL_SHUT_DOWN;
    server->minimum_recovery = NOWHERE;
    server->checkpoint = server->wal_end;
    server->pages = later_of(server->pages, server->wal_end);
    if (server->wal_end <= LATE)
        server->wal_end++;
    server->forged = true;
}

static inline void server_become_copy(struct server *server, uint8_t fork)
{
    *server =
        (struct server){ CONTROL_IN_ARCHIVE_RECOVERY, CHECKPOINT, fork, fork, fork, .label = true };
}

/* pg_rewind --no-ensure-shutdown. It undoes only the WAL that the control file covers. */
static inline bool server_rewind(struct server *server, uint8_t fork)
{
    if (server->state != CONTROL_SHUT_DOWN && server->state != CONTROL_SHUT_DOWN_IN_RECOVERY)
        return false;
    uint8_t covered = later_of((uint8_t)(server->checkpoint + 1), server->minimum_recovery);
    uint8_t missed = server->pages > covered ? server->pages : fork;
    if (covered > fork) {
        server_become_copy(server, fork);
        server->pages = missed;
    }
    return true;
}
