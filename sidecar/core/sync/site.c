#include "sidecar/core/sync/site.h"

#include "base/text.h"

static enum cross_site rule_in_force(const struct view *view)
{
    return view->site[0] != '\0' ? view->policy.cross_site : CROSS_SITE_ANY;
}

static bool restricts(enum cross_site rule)
{
    return rule == CROSS_SITE_LOCAL_ONLY || rule == CROSS_SITE_REMOTE_ONLY;
}

bool site_is_preferred(const struct view *view, const struct peer *peer)
{
    enum cross_site rule = rule_in_force(view);
    if (rule == CROSS_SITE_ANY)
        return true;
    bool wants_local = rule == CROSS_SITE_LOCAL_ONLY || rule == CROSS_SITE_PREFER_LOCAL;
    return peer->member.site[0] != '\0' && text_equal(peer->member.site, view->site) == wants_local;
}

/* The WAL sender of a standby that is cut off can outlast its key. */
static bool may_confirm_commits(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    bool silent = peer != NULL && view->pg.primary.waiters > 0 &&
                  mono_diff(view->now, peer->progress_at) > view->policy.ttl_ms / 2;
    return view_walsender(view, name) != NULL && !silent;
}

/* A standby whose key this primary has never seen has no known site. One that confirms nothing does no harm in /sync,
 * where strict mode keeps it as a successor (S5). */
bool site_excludes(const struct view *view, const char *name)
{
    if (!restricts(rule_in_force(view)))
        return false;
    const struct peer *peer = view_peer(view, name);
    bool is_known = peer != NULL && (peer->has_key || peer->member.site[0] != '\0');
    return is_known ? !site_is_preferred(view, peer) : may_confirm_commits(view, name);
}

bool site_excludes_synchronous(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.sync.standbys.n; i++)
        if (site_excludes(view, view->dcs.sync.standbys.name[i]))
            return true;
    return false;
}

const char *site_restriction_text(const struct view *view)
{
    enum cross_site rule = rule_in_force(view);
    if (!restricts(rule))
        return "";
    return rule == CROSS_SITE_LOCAL_ONLY ? " in this site" : " in another site";
}
