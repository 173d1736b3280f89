#pragma once
/* Polls GET /metrics of the data members for the usage of their volumes. */
#include "controller/core/rollout.h"
#include "controller/core/storage.h"
#include "controller/members/rest.h"

struct disk_usage { /* start with a zeroed struct */
    struct disk_reading {
        char pod_uid[LIMIT_UID];
        struct http_call *call;
        struct mono sent, valid_until;
        struct volume usage[CLAIM_KINDS];
        enum archive_state archive;
    } readings[LIMIT_MEMBERS]; /* by ordinal */
};

/* Sends the requests that are due. */
void disk_usage_poll(struct disk_usage *disks, const struct rest *rest,
                     const struct rollout_view *view);
void disk_usage_fill_view(const struct disk_usage *disks, struct mono now,
                          struct storage_view *storage);
void disk_usage_done(struct disk_usage *disks);
/* Returns a size of 0 if the metrics lack that volume. */
struct volume disk_usage_parse(const char *metrics, enum claim_kind kind);
enum archive_state disk_usage_parse_archive(const char *metrics);
