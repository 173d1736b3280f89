#pragma once
/* The data pods' claims, their file systems, and what the values want of them. Plain data. */
#include "base/volume.h"
#include "controller/core/view.h"

enum claim_kind { CLAIM_DATA, CLAIM_WAL, CLAIM_ETCD, CLAIM_KINDS };

enum { STORAGE_FIT_PERCENT = 80 };

struct claim_wanted {
    uint64_t size_bytes;         /* 0: the members have no such volume */
    char class[LIMIT_KUBE_NAME]; /* "": the default class */
    uint64_t limit_bytes;        /* of automatic growth; 0: off */
    unsigned threshold_percent, step_percent;
};

struct claim_order {
    uint64_t size_bytes;
    char class[LIMIT_KUBE_NAME]; /* "": the default class */
};

/* The zero value is the one that forbids a deletion. */
enum claim_binding {
    BINDING_FOREIGN, /* it has, names or selects a volume or snapshot that may be older than itself */
    BINDING_NONE,    /* it has never had a volume */
    BINDING_OWN,     /* an empty volume was provisioned for it */
};

struct claim {
    char name[LIMIT_KUBE_NAME]; /* "": it does not exist */
    char uid[LIMIT_UID];
    char version[LIMIT_UID];
    char class[LIMIT_KUBE_NAME];
    uint64_t request_bytes;
    uint64_t capacity_bytes; /* 0 until it is bound */
    bool deleting;
    bool protected;                  /* it has the finalizer that waits for its pods to be gone */
    char resize_error[LIMIT_REASON]; /* the driver's message, or "" */
    bool replace;                    /* an administrator has requested the member's replacement */
    struct wall accepted;            /* when the controller accepted that; 0 if it has not yet */
    uint32_t accepted_timeline;      /* the primary's timeline then */
    char replaced_pod[LIMIT_UID];    /* it was created in the replacement of this pod, or "" */
    int64_t created_ms;
    enum claim_binding binding;
    bool labelled;             /* it has the labels that the StatefulSet gives its claims */
    bool generated;            /* its managedFields show that a StatefulSet created it */
    struct claim_order values; /* those for which the controller created it; size 0 if it did not */
    bool prunable;             /* it has no sync options for Argo CD */
};

enum archive_state {
    ARCHIVE_UNKNOWN,
    ARCHIVE_BEHIND,   /* a former primary has WAL to archive, or a primary's has waited for long */
    ARCHIVE_CURRENT,  /* it is not behind, but may write more */
    ARCHIVE_COMPLETE, /* it is a standby with nothing to archive */
};

struct member_storage {
    struct claim claims[CLAIM_KINDS];
    struct volume usage[CLAIM_KINDS]; /* size 0: unknown */
    enum archive_state archive;
};

struct storage_view {
    bool known; /* the claims are being watched */
    struct claim_wanted wanted[CLAIM_KINDS];
    struct claim_order templates[CLAIM_KINDS]; /* the StatefulSet's */
    int64_t set_created_ms;
    /* A claim that all data pods mount and that is being deleted, or "" */
    char shared_deleting[LIMIT_KUBE_NAME];
    struct mono refused_at; /* when Kubernetes last refused a claim with these values, or 0 */
    struct member_storage members[LIMIT_MEMBERS]; /* by ordinal */
};

/* The name of the claim template, and the label `volume` of the metrics. */
const char *claim_kind_name(enum claim_kind kind);
bool claim_has_wanted_class(const struct claim *claim, const struct claim_wanted *wanted);
/* Returns true if the usage is known, and is that of the claim alone. Some provisioners hand out
 * directories of a larger file system. */
bool storage_has_own_file_system(const struct member_storage *member, enum claim_kind kind);
uint64_t storage_used_bytes(const struct member_storage *member, enum claim_kind kind);
/* Returns true if the member's volume is measured to hold more than 80% of `bytes`. */
bool storage_exceeds(const struct member_storage *member, enum claim_kind kind, uint64_t bytes);
/* Returns a bound claim that Kubernetes removes once the member's pod is gone, or NULL. */
const struct claim *storage_deleted_claim(const struct member_storage *member);
