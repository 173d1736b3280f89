#pragma once
/* Decides whether recovery reads the archive. The startup process neither streams nor promotes while
 * restore_command runs, and exits if the command is killed or has an exit status above 125. The
 * remedy for both is to run without it for a limited time. Meanwhile the archive may have WAL that
 * the upstream lacks, so missing WAL is no evidence for a new clone (I2). */
#include "cluster/archive.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/view/view.h"

/* What recovery is configured with. */
struct archive_access {
    bool bypassed; /* restore_command is left out */
    bool diverged; /* it runs past the fork without a hold, so it must not restart by itself */
    bool from_repository; /* recovery may read the backup repository; see settings/backup.h */
    /* The highest timeline that recovery may learn of from that repository; 0: any. */
    uint32_t newest_timeline;
};

struct archive_use {
    struct archive_access access;
    enum takeover_phase phase;
    lsn_t replayed;
    struct mono bypass_ends_at; /* when to end the bypass if it has not helped */
    bool returning; /* restore_command is enabled again, but the server is not reloaded yet */
    bool needed;    /* a bypass did not help: do not repeat it, except to promote */
    bool ledger_read;
    unsigned exits_seen;
    unsigned exits; /* consecutive exits of a standby that had a restore_command */
    struct mono exited_at, enabled_at, diverged_at;
};

struct archive_facts {
    unsigned exits; /* counts the server's unrequested exits */
    lsn_t replayed;
    int64_t stalled_ms; /* how long restore_command has been running */
    bool streams;       /* and has not just lost its connection */
    bool reads_archive; /* it is configured as a standby with a restore_command */
    /* One is configured, and the running server is not known to have it. An earlier sidecar may have
 * left it out. */
    bool lacks_command;
    bool writing_conf;   /* the configuration files are being written or compared */
    bool has_repository; /* the built-in backups are enabled */
    bool backup_label;
    const struct archive_ledger *ledger; /* NULL: not read yet */
};

/* What the caller must do, after applying `access`. */
struct archive_effects {
    bool restart_timing; /* replay has advanced, or the server is not recovering */
    bool keep_timing;    /* a restore_command that blocks would be bypassed */
    bool fatal;          /* the bypass has begun because the server keeps exiting */
    bool enabled;        /* the bypass has ended; check the upstream again */
    bool fetching;       /* the use of the repository has begun; check the upstream again */
    bool reload;         /* a running server needs the new `access` */
};

struct archive_use archive_use_new(void);
/* Call once per cycle, after view->pg is filled. Completes view->pg.standby. */
struct archive_effects archive_use_update(struct archive_use *use,
                                          const struct archive_facts *facts, struct view *view);
/* STEP_BYPASS_ARCHIVE. */
void archive_use_bypass(struct archive_use *use, struct mono now);
