#pragma once
/* Decides whether the chart's values may change the site's role, which is either that of a primary
 * cluster or that of a standby cluster. An administrator can change it too, with pgvigilctl, so the
 * controller compares the values and /config with what it has applied before. No I/O. */

/* What the values say. */
enum site_wish {
    SITE_WISH_NONE, /* they do not mention standby_cluster, as after a rollback to before it */
    SITE_WISH_PRIMARY,
    SITE_WISH_STANDBY,
    SITE_WISH_MAX
};

/* What pgvigil/values says. */
enum site_record {
    SITE_RECORD_PRIMARY,
    SITE_RECORD_STANDBY,
    SITE_RECORD_PROMOTING, /* a standby cluster whose promotion the controller may have sent */
    SITE_RECORD_MAX
};

struct site_facts {
    enum site_wish wish;
    enum site_record record;
    bool was_wished_standby; /* by the recorded values, or by those that were sent since */
    bool is_standby;         /* in /config */
};

/* Only with the first does the patch of /config mention standby_cluster. */
enum site_verdict {
    SITE_FOLLOWS_VALUES,
    /* It was promoted by hand, and the values do not object. The record forgets the standby cluster,
     * so that a later wish for one demotes the site. */
    SITE_STAYS_PRIMARY,
    /* It was promoted by hand, against the values. A demotion would discard its commits. */
    SITE_PROMOTED_OUTSIDE_VALUES,
    /* An omission is never a request. The record keeps the standby cluster, so that a later wish for
     * a primary removes it. */
    SITE_PROMOTION_NOT_REQUESTED,
};

enum site_verdict site_role_judge(const struct site_facts *facts);

/* Returns the record that etcd must have before a patch is sent. `leaves_standby`: /config describes
 * a standby cluster after that patch.
 *
 * PROMOTING precedes a promotion, so that no controller takes it as one by hand, which a rollback
 * would not undo. It ends with the wish, or with the next record of the applied values. */
enum site_record site_role_record_before_patch(const struct site_facts *facts, bool leaves_standby);
