#pragma once
/* A query for the trust lines of pg_hba.conf that admit a superuser, as "!" and a description.
 *
 * A line does not count if one earlier line takes all of its connections for that role, or if it is
 * the temporary line of bootstrap_trust.h. pg_has_role is of no use here: it is true for every
 * superuser, whereas "+group" matches only real members. */
#include "sidecar/postgres/datadir/bootstrap_trust.h"

#define TRUST_LINES_SQL                                                                              \
    "(WITH RECURSIVE belongs (superuser, role) AS ("                                                 \
    "  SELECT rolname, oid FROM pg_roles WHERE rolsuper AND rolcanlogin"                             \
    "  UNION SELECT superuser, roleid FROM belongs JOIN pg_auth_members ON member = role),"          \
    " rule AS (SELECT r.*, superuser, CASE WHEN netmask IS NOT NULL THEN netmask::inet END AS mask," \
    "   CASE WHEN netmask IS NOT NULL THEN address::inet END AS net"                                 \
    "  FROM pg_hba_file_rules() WITH ORDINALITY r, (SELECT DISTINCT superuser FROM belongs) s"       \
    "  WHERE EXISTS (SELECT FROM unnest(user_name) u WHERE CASE"                                     \
    "   WHEN u ^@ '+' THEN EXISTS (SELECT FROM belongs b"                                            \
    "    WHERE b.superuser = s.superuser AND pg_get_userbyid(b.role) = substr(u, 2))"                \
    "   WHEN u ^@ '/' AND current_setting('server_version_num')::int >= 160000"                      \
    "    THEN superuser ~ substr(u, 2)"                                                              \
    "   ELSE u IN ('all', superuser) END))"                                                          \
    " SELECT format('!line %s of pg_hba.conf trusts %s', line_number, min(superuser::text))"         \
    " FROM rule t WHERE auth_method = 'trust' AND NOT EXISTS (SELECT FROM rule e"                    \
    "  WHERE e.ordinality < t.ordinality AND e.superuser = t.superuser"                              \
    "  AND (e.type = t.type OR e.type = 'host' AND t.type <> 'local')"                               \
    "  AND (e.database @> t.database"                                                                \
    "   OR 'all' = ANY (e.database) AND 'replication' <> ALL (t.database))"                          \
    "  AND CASE WHEN family(e.net) = family(t.net)"                                                  \
    "   THEN e.mask <= t.mask AND (e.net & e.mask) = (t.net & e.mask)"                               \
    "   ELSE t.type = 'local' OR e.address IN ('all', t.address) END)"                               \
    " AND NOT (line_number = 1 AND position('" BOOTSTRAP_TRUST_COMMENT "'::bytea"                    \
    "  IN pg_read_binary_file(current_setting('hba_file'), 0, 200)) > 0)"                            \
    " GROUP BY line_number)"
