#include "sidecar/postgres/pooler/pooler_sql.h"

#include "cluster/pooler.h"
#include "sidecar/postgres/probe/session.h"

#define LOOKUP POOLER_LOOKUP "(text)"
#define FUNCTION_OID "to_regprocedure('" LOOKUP "')"
#define ROLE_OID "to_regrole('" POOLER_ROLE "')"
#define IS_NOT_SET_UP                                                                                  \
    "NOT EXISTS (SELECT FROM pg_proc f JOIN pg_authid o ON o.oid = f.proowner, aclexplode(f.proacl) g" \
    " WHERE f.oid = " FUNCTION_OID " AND o.rolsuper AND g.grantee = " ROLE_OID ")"

/* A dump that an ordinary role has restored leaves that role with a copy of our function, in a
 * schema that holds nothing else. Anybody can imitate that, so both are dropped, with their grants. */
#define IS_RESTORED_COPY                                                                                  \
    "EXISTS (SELECT FROM pg_proc p WHERE p.oid = " FUNCTION_OID                                           \
    " AND p.prokind = 'f' AND p.prosrc LIKE '%pg_authid a%' AND NOT EXISTS (SELECT FROM pg_depend d"      \
    " WHERE d.refclassid = 'pg_namespace'::regclass AND d.refobjid = p.pronamespace AND d.objid <> p.oid" \
    " OR d.refclassid = 'pg_proc'::regclass AND d.refobjid = p.oid"                                       \
    " OR d.deptype = 'e' AND d.objid IN (p.oid, p.pronamespace)))"

/* The objects that a non-superuser controls. Their owner could replace the look-up, and the role's
 * administrator could call it. So could a function that the role owned before we came to it. */
#define UNTRUSTED                                                                                  \
    "(SELECT o.*, r.rolname FROM ("                                                                \
    " SELECT 'role', roleid, member FROM pg_auth_members WHERE roleid = " ROLE_OID                 \
    " AND admin_option"                                                                            \
    " UNION ALL SELECT 'role', refobjid, refobjid FROM pg_shdepend WHERE refobjid = " ROLE_OID     \
    " AND refclassid = 'pg_authid'::regclass AND deptype = 'o' AND " IS_NOT_SET_UP                 \
    " UNION ALL SELECT 'schema', oid, nspowner FROM pg_namespace WHERE nspname = '" POOLER_ROLE    \
    "'"                                                                                            \
    " UNION ALL SELECT 'routine', oid, proowner FROM pg_proc WHERE oid = " FUNCTION_OID            \
    ") o (kind, id, holder) JOIN pg_authid r ON r.oid = o.holder WHERE NOT r.rolsuper) untrusted"

#define END_SESSIONS                                                                               \
    " PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '" POOLER_ROLE "';"

#define CREATE_SCHEMA " CREATE SCHEMA " POOLER_ROLE ";" SESSION_REVOKE_DEFAULTS(POOLER_ROLE)

const char pooler_inspect_sql[] =
    "SELECT current_setting('max_connections')::int - sum(setting::int),"
    " (SELECT format('its %s is controlled by %s. As a superuser, run"
    " \"ALTER %s %s RENAME TO refused_%s\" in the database %I', kind,"
    " CASE WHEN id = holder THEN 'whoever made the objects that it owns'"
    " ELSE quote_ident(rolname) || ', which is not a superuser' END, upper(kind),"
    " CASE kind WHEN 'routine' THEN '" LOOKUP "' ELSE '" POOLER_ROLE
    "' END, id, current_database())"
    " FROM " UNTRUSTED " WHERE kind = 'role' OR NOT " IS_RESTORED_COPY " LIMIT 1)"
    " FROM pg_settings WHERE name IN ('reserved_connections', 'superuser_reserved_connections')";

/* The function hides the verifiers of roles that can read the server's files or take over the
 * cluster: superusers, replication roles, the role for pg_rewind, and their members. It always
 * returns one row without NULL, for the reasons in cluster/pooler.h. */
const char pooler_setup_sql[] =
    "DO $$ BEGIN"
    " IF EXISTS (SELECT FROM " UNTRUSTED ") AND " IS_RESTORED_COPY " THEN"
    " DROP FUNCTION " LOOKUP "; DROP SCHEMA " POOLER_ROLE "; END IF;"
    " IF " ROLE_OID " IS NULL THEN CREATE ROLE " POOLER_ROLE "; END IF;"
    /* They may be those of the role's creator. */
    " IF " IS_NOT_SET_UP " THEN" END_SESSIONS " END IF;"
    /* The user's limits stay, unless they refuse every login. */
    " IF (SELECT rolconnlimit = 0 FROM pg_authid WHERE rolname = '" POOLER_ROLE "') THEN"
    " ALTER ROLE " POOLER_ROLE " CONNECTION LIMIT -1; END IF;"
    " IF (SELECT rolvaliduntil < now() FROM pg_authid WHERE rolname = '" POOLER_ROLE "') THEN"
    " ALTER ROLE " POOLER_ROLE " VALID UNTIL 'infinity'; END IF;"
    " EXECUTE format('GRANT CONNECT ON DATABASE %I TO " POOLER_ROLE "', current_database());"
    " IF to_regrole('pg_use_reserved_connections') IS NOT NULL THEN"
    " SET LOCAL client_min_messages = warning;"
    " GRANT pg_use_reserved_connections TO " POOLER_ROLE "; END IF;"
    /* Only if it cannot be replaced, because a look-up that is under way would fail. */
    " IF (SELECT pg_get_function_arguments(f) || ' ' || pg_get_function_result(f)"
    " FROM " FUNCTION_OID " f)"
    " <> 'login text TABLE(username text, verifier text)' THEN DROP FUNCTION " LOOKUP "; END IF;"
    /* This fails on another user's schema, which could be renamed with our function in it. */
    " IF NOT EXISTS (SELECT FROM pg_namespace n JOIN pg_authid o ON o.oid = n.nspowner"
    " WHERE n.nspname = '" POOLER_ROLE "' AND o.rolsuper) THEN" CREATE_SCHEMA " END IF;"
    " END $$;"
    "CREATE OR REPLACE FUNCTION " POOLER_LOOKUP "(login text)"
    " RETURNS TABLE (username text, verifier text)"
    " LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$"
    " SELECT coalesce(a.rolname::text, '" POOLER_REFUSED_ROLE "'),"
    " CASE WHEN a.rolvaliduntil < now() OR a.rolpassword IS NULL"
    /* The salt shows our PgBouncer that the name has passed to another role. */
    " THEN format('" POOLER_FALSE_VERIFIER(
        "%s") "',"
              " encode(substr(sha256(oidsend(coalesce(a.oid, 0))), 1, 16), 'base64')) ELSE a.rolpassword END"
              " FROM (SELECT) one LEFT JOIN pg_authid a"
              " ON a.rolname = login::name AND a.rolcanlogin AND a.rolconnlimit <> 0 AND NOT EXISTS ("
              " SELECT FROM pg_authid p WHERE (p.rolsuper OR p.rolreplication"
              " OR p.rolname IN ('pg_read_server_files', 'pg_write_server_files',"
              " 'pg_execute_server_program')"
              " OR has_function_privilege(p.oid, 'pg_read_binary_file(text)', 'EXECUTE'))"
              " AND pg_has_role(a.oid, p.oid, 'MEMBER')) $$;"
              /* Somebody may have created one of them since the inspection. */
              "DO $$ BEGIN IF EXISTS (SELECT FROM " UNTRUSTED ") THEN"
              " RAISE 'a non-superuser controls it, its schema or its function'; END IF; END $$;"
              "REVOKE ALL ON FUNCTION " LOOKUP " FROM PUBLIC;"
              "GRANT USAGE ON SCHEMA " POOLER_ROLE " TO " POOLER_ROLE ";"
              "GRANT EXECUTE ON FUNCTION " LOOKUP " TO " POOLER_ROLE ";"
              "ALTER ROLE " POOLER_ROLE " LOGIN PASSWORD ";

const char pooler_lock_out_sql[] =
    "DO $$ BEGIN"
    " IF " ROLE_OID " IS NULL THEN RETURN; END IF;"
    " IF (SELECT prosecdef FROM pg_proc WHERE oid = " FUNCTION_OID ") THEN"
    " ALTER ROUTINE " LOOKUP " SECURITY INVOKER;"
    " REVOKE ALL ON ROUTINE " LOOKUP " FROM " POOLER_ROLE " CASCADE; END IF;"
    " IF (SELECT rolcanlogin FROM pg_authid WHERE rolname = '" POOLER_ROLE "') THEN"
    " ALTER ROLE " POOLER_ROLE " NOLOGIN; END IF;" END_SESSIONS " END $$";

const char pooler_digest_sql[] =
    "SELECT encode(sha256(textsend(ROW(a.rolpassword, a.rolcanlogin, a.rolconnlimit = 0,"
    " (a.rolvaliduntil < now()) IS TRUE, has_database_privilege(a.oid, current_database(), 'CONNECT'),"
    " pg_has_role(a.oid, to_regrole('pg_use_reserved_connections'), 'USAGE'),"
    " EXISTS (SELECT FROM " UNTRUSTED "),"
    " has_schema_privilege(a.oid, p.pronamespace, 'USAGE'),"
    " has_function_privilege(a.oid, p.oid, 'EXECUTE'),"
    " has_function_privilege('public', p.oid, 'EXECUTE'),"
    " p.prosecdef, p.proconfig, p.prosrc)::text)), 'base64')"
    " FROM pg_authid a, pg_proc p"
    " WHERE a.rolname = '" POOLER_ROLE "' AND p.oid = " FUNCTION_OID;
