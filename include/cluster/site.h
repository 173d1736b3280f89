#pragma once
/* The values of synchronous_cross_site, which compares a standby's site with the primary's. */

/* In the order of the option's choices. */
enum cross_site {
    CROSS_SITE_ANY,
    CROSS_SITE_LOCAL_ONLY,
    CROSS_SITE_REMOTE_ONLY,
    CROSS_SITE_PREFER_LOCAL,
    CROSS_SITE_PREFER_REMOTE,
};
