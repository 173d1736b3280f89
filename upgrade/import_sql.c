#include "upgrade/import_sql.h"

#include "postgres/warnings.h"
#include "upgrade/tool.h"

const char import_read_roles_sql[] = TOOL_READ_ONLY
    "SELECT CASE WHEN has_table_privilege('pg_authid', 'SELECT') THEN 'pg_authid' ELSE 'pg_roles' END"
    " AS catalog \\gset\n"
    "SELECT coalesce(jsonb_agg(to_jsonb(r) || jsonb_build_object("
    " 'settings', (SELECT setconfig FROM pg_db_role_setting WHERE setrole = r.oid AND setdatabase = 0),"
    " 'groups', (SELECT coalesce(jsonb_agg(to_jsonb(m) || jsonb_build_object('name', pg_get_userbyid(roleid))), '[]')"
    "  FROM pg_auth_members m WHERE member = r.oid))), '[]')"
    " FROM :catalog r WHERE rolname !~ '^pg_' AND rolname <> '" WARNINGS_ROLE "'";

const char import_read_database_sql[] = TOOL_READ_ONLY
    "SELECT to_jsonb(d) || jsonb_build_object('owner', pg_get_userbyid(datdba),"
    " 'major', current_setting('server_version_num')::int / 10000,"
    " 'encoding', pg_encoding_to_char(encoding), 'megabytes', pg_database_size(datname) >> 20,"
    " 'grants', ARRAY(SELECT to_jsonb(a) || jsonb_build_object('role', pg_get_userbyid(nullif(grantee, 0)))"
    "  FROM aclexplode(nullif(datacl::text, '{}')::aclitem[]) a),"
    " 'settings', ARRAY(SELECT jsonb_build_object('role', pg_get_userbyid(nullif(setrole, 0)), 'list', setconfig)"
    "  FROM pg_db_role_setting WHERE setdatabase = d.oid),"
    " 'role_settings', (SELECT jsonb_object_agg(rolname, coalesce(rolconfig, '{}')) FROM pg_roles),"
    " 'of_all', ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = 0),"
    " 'date_style', current_setting('DateStyle'), 'standby', pg_is_in_recovery(),"
    " 'unlogged', EXISTS (SELECT FROM pg_class WHERE relpersistence = 'u'),"
    " 'session', ARRAY(SELECT n || '=' || current_setting(n)"
    "  FROM unnest('{TimeZone,default_text_search_config,lc_monetary}'::text[]) n"
    "  UNION (SELECT DISTINCT ON (split_part(s, '=', 1)) s FROM pg_db_role_setting, unnest(setconfig) s"
    "  WHERE setdatabase IN (0, d.oid) AND setrole = 0 AND s ~ '^[^=]*[.]'"
    "  ORDER BY split_part(s, '=', 1), setdatabase DESC)),"
    " 'exempt_owners', ARRAY(SELECT DISTINCT pg_get_userbyid(relowner) FROM pg_class c"
    "  WHERE relrowsecurity AND NOT relforcerowsecurity AND NOT EXISTS (SELECT FROM pg_depend"
    "   WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')),"
    " 'forced_roles', ARRAY(SELECT DISTINCT rolname FROM pg_policy JOIN pg_class c ON c.oid = polrelid"
    "  JOIN pg_roles r ON r.oid = ANY (polroles) WHERE relrowsecurity AND relforcerowsecurity),"
    " 'mentioned', ARRAY(SELECT rolname FROM pg_roles WHERE oid IN"
    "  (SELECT unnest(polroles) FROM pg_policy UNION SELECT umuser FROM pg_user_mappings)))"
    " FROM pg_database d WHERE datname = current_database()";

#define ONE_DATABASE "(:'plan'::jsonb ? 'database')"
#define COPIED_ROLES                                                                               \
    "jsonb_array_elements(:'roles') r WHERE r->>'rolname' <> session_user"                         \
    " AND NOT :'plan'::jsonb->'reserved' ? (r->>'rolname')"

/* Some objects need a superuser as their creator or owner, so these roles are superusers for now. */
const char import_create_roles_sql[] =
    "SELECT format('CREATE ROLE %I SUPERUSER', name) FROM (SELECT :'plan'::jsonb->>'owner'"
    " UNION SELECT r->>'rolname' FROM jsonb_array_elements(:'roles') r) n (name)"
    " WHERE name <> session_user \\gexec\n";

/* A setting that names the source's libraries or tablespaces would break sessions here, and a
 * database is made read-only for the move. search_path is a list, which a literal cannot express. */
#define APPLY_SETTINGS                                                                                   \
    "CREATE FUNCTION pg_temp.apply(object text, list jsonb) RETURNS SETOF text LANGUAGE plpgsql"         \
    " SET search_path = pg_catalog AS $$DECLARE name text; value text; command text; BEGIN"              \
    " FOR name, value IN SELECT split_part(s, '=', 1), substr(s, strpos(s, '=') + 1)"                    \
    "  FROM jsonb_array_elements_text(nullif(list, 'null')) s WHERE s !~ '^pgvigil[.]' LOOP BEGIN"       \
    "  CONTINUE WHEN name = 'default_transaction_read_only' AND object ~ '^DATABASE';"                   \
    "  IF name ~ '^[a-z_]*(_libraries|tablespaces?)$'"                                                   \
    "   OR (name = 'role' AND to_regrole(quote_ident(value)) IS NULL) THEN"                              \
    "   RAISE 'it is specific to the source';"                                                           \
    "  ELSIF name = 'search_path' THEN"                                                                  \
    "   command := format('ALTER %s SET search_path FROM CURRENT', object);"                             \
    "   PERFORM set_config(name, value, true); EXECUTE command; SET LOCAL search_path = pg_catalog;"     \
    "  ELSE EXECUTE format('ALTER %s SET %I = %L', object, name, value); END IF;"                        \
    " EXCEPTION WHEN OTHERS THEN"                                                                        \
    "  RETURN NEXT format('%s of %s was not copied: %s', name, object, split_part(sqlerrm, ': \"', 1));" \
    " END; END LOOP; END$$;"

const char import_create_database_sql[] =
    "SELECT 'DROP DATABASE postgres' WHERE :'db'::jsonb->>'target' = 'postgres' \\gexec\n"
    "SELECT format('CREATE ROLE %I', name) FROM jsonb_array_elements_text(:'db'::jsonb->'mentioned') name"
    " WHERE name NOT IN (SELECT rolname FROM pg_roles) \\gexec\n"
    "CREATE TEMP VIEW missing AS SELECT d, coalesce(d->>'datlocale', d->>'daticulocale', d->>'datcollate') locale,"
    " format('CREATE DATABASE %I OWNER %I TEMPLATE template0 ENCODING %L', d->>'target',"
    "  coalesce(:'plan'::jsonb->>'owner', d->>'owner'), d->>'encoding') command"
    " FROM (SELECT :'db'::jsonb) s (d) WHERE d->>'target' NOT IN (SELECT datname FROM pg_database);\n"
    "\\set ON_ERROR_STOP off\n"
    "SELECT concat(command, format(' LC_COLLATE %L LC_CTYPE %L LOCALE_PROVIDER ', d->>'datcollate', d->>'datctype'),"
    " format(CASE d->>'datlocprovider' WHEN 'i' THEN 'icu ICU_LOCALE %L'"
    "  WHEN 'b' THEN 'builtin BUILTIN_LOCALE %L' ELSE 'libc' END, locale),"
    " ' ICU_RULES ' || quote_literal(d->>'daticurules')) FROM missing \\gexec\n"
    "\\set ON_ERROR_STOP on\n"
    "SELECT format('the locale %s is not available, so text may sort differently in database %I',"
    " locale, d->>'target') FROM missing;"
    "SELECT command || CASE WHEN d->>'encoding' = getdatabaseencoding() THEN ''"
    " ELSE ' LOCALE_PROVIDER libc LOCALE \"C\"' END FROM missing \\gexec\n"
    "SELECT format('database %I had %s on the source, which affects the meaning of its values;"
    " set that in postgresql.parameters too', :'db'::jsonb->>'target', s)"
    " FROM jsonb_array_elements_text(:'db'::jsonb->'session') s"
    " WHERE s !~ '=((Etc/)?(UTC|GMT)|pg_catalog.english|(C|en_US)([.].*)?)$'"
    " AND NOT :'db'::jsonb->'of_all' ? s"
    " AND NOT :'db'::jsonb->'settings' @> jsonb_build_array(jsonb_build_object('role', NULL, 'list', ARRAY[s]));"
    /* Materialized views are computed again, and money is parsed, with the source's settings. */
    APPLY_SETTINGS
    "SELECT pg_temp.apply(format('ROLE SESSION_USER IN DATABASE %I', :'db'::jsonb->>'target'),"
    " :'db'::jsonb->'session')";

const char import_finish_database_sql[] =
    /* Indexes on expressions were built with the source's DateStyle. */
    "SELECT set_config('DateStyle', :'db'::jsonb->>'date_style', false) AS style \\gset\n"
    "SELECT format('ALTER DATABASE %I SET DateStyle FROM CURRENT', current_database())"
    " WHERE :'style' <> 'ISO, MDY' \\gexec\n"
    "ANALYZE; SET session_replication_role = replica;" /* no event triggers */
    /* The chart's init SQL is for an empty database, and could not be undone in this one. */
    "SELECT format('ALTER ROLE SESSION_USER IN DATABASE %1$I RESET ALL;"
    " ALTER DATABASE %1$I SET pgvigil.first = done', current_database()) \\gexec\n"
    "SELECT format('materialized view %s was filled without row-level security; refresh it if"
    " policies apply to its owner', oid::regclass) FROM pg_class"
    " WHERE relkind = 'm' AND relispopulated AND EXISTS (SELECT FROM pg_class WHERE relrowsecurity);"
    "SELECT format('ALTER %s %I OWNER TO SESSION_USER', kind, name) FROM ("
    " SELECT 'EVENT TRIGGER', evtname FROM pg_event_trigger"
    " UNION SELECT 'FOREIGN DATA WRAPPER', fdwname FROM pg_foreign_data_wrapper"
    " UNION SELECT 'PUBLICATION', pubname FROM pg_publication"
    "  WHERE puballtables OR oid IN (SELECT pnpubid FROM pg_publication_namespace)) o (kind, name) \\gexec\n"
    "SELECT NOT " ONE_DATABASE " AND :'db'::jsonb->>'datacl' IS NOT NULL"
    " AND current_database() <> 'postgres' AS has_grants \\gset\n"
    "\\if :has_grants\n"
    "SELECT format('REVOKE ALL ON DATABASE %I FROM PUBLIC', current_database()) \\gexec\n"
    "SELECT format('GRANT %s ON DATABASE %I TO %I %s', g->>'privilege_type', current_database(),"
    " coalesce(g->>'role', 'public'), CASE WHEN (g->'is_grantable')::bool THEN 'WITH GRANT OPTION' END)"
    " FROM jsonb_array_elements(:'db'::jsonb->'grants') g \\gexec\n"
    "\\endif\n" APPLY_SETTINGS
    "SELECT pg_temp.apply(concat('ROLE ' || quote_ident(s->>'role') || ' IN ', 'DATABASE ',"
    " quote_ident(current_database())), s->'list') FROM jsonb_array_elements(:'db'::jsonb->'settings') s"
    " WHERE s->>'role' IS NULL OR NOT " ONE_DATABASE ";"
    /* The owner gets the settings of its namesake, or else those of the former owner. */
    "WITH lists (role, list, rank) AS (SELECT *, 1 FROM jsonb_each(nullif(:'db'::jsonb->'role_settings', 'null'))"
    " UNION SELECT s->>'role', s->'list', 2 FROM jsonb_array_elements(:'db'::jsonb->'settings') s)"
    " SELECT pg_temp.apply(format('ROLE %I', :'plan'::jsonb->>'owner'), jsonb_agg(s ORDER BY rank))"
    " FROM lists, jsonb_array_elements_text(list) s WHERE " ONE_DATABASE
    " AND s !~ '^[^=]*_read_only='"
    " AND role = coalesce((SELECT min(role) FROM lists WHERE role = :'plan'::jsonb->>'owner'),"
    "  :'db'::jsonb->>'owner') HAVING count(*) > 0";

/* pg_roles shows asterisks for every password. Memberships have options from version 16 on. */
const char import_finish_roles_sql[] =
    "SET session_replication_role = replica; SET pg_stat_statements.track_utility = off;"
    "SET track_activities = off;"
    "SELECT format('ALTER ROLE %I NOSUPERUSER %s', rolname,"
    " CASE WHEN rolname = :'plan'::jsonb->>'owner' THEN 'LOGIN' END)"
    " FROM pg_roles WHERE rolsuper AND rolname <> session_user \\gexec\n"
    "SELECT format('ALTER ROLE %I %s CONNECTION LIMIT %s PASSWORD %L %s', r->>'rolname',"
    " (SELECT string_agg(CASE WHEN (r->('rol' || a))::bool THEN '' ELSE 'no' END || replace(a, 'can', ''), ' ')"
    "  FROM unnest('{canlogin,inherit,createdb,createrole,bypassrls}'::text[]) a),"
    " (r->'rolconnlimit')::int, nullif(r->>'rolpassword', '********'),"
    " 'VALID UNTIL ' || quote_literal(r->>'rolvaliduntil')) FROM " COPIED_ROLES " \\gexec\n"
    "SELECT format('GRANT %I TO %I %s', g->>'name', r->>'rolname', CASE WHEN bool_or(g ? 'set_option')"
    " THEN format('WITH ADMIN %s, INHERIT %s, SET %s', bool_or((g->'admin_option')::bool)::text,"
    "  bool_or((g->'inherit_option')::bool)::text, bool_or((g->'set_option')::bool)::text)"
    " WHEN bool_or((g->'admin_option')::bool) THEN 'WITH ADMIN OPTION' END)"
    " FROM (SELECT r FROM " COPIED_ROLES ") c, jsonb_array_elements(r->'groups') g"
    " WHERE g->>'name' IN (SELECT rolname FROM pg_roles WHERE NOT rolsuper)"
    " AND NOT :'plan'::jsonb->'reserved' ? (g->>'name') GROUP BY g->>'name', r->>'rolname' \\gexec\n" APPLY_SETTINGS
    "SELECT pg_temp.apply(format('ROLE %I', r->>'rolname'), r->'settings') FROM " COPIED_ROLES ";"
    "SELECT format('the settings of role %I are not copied, because pgvigil uses that role', r->>'rolname')"
    " FROM jsonb_array_elements(:'roles') r WHERE r->>'settings' IS NOT NULL"
    " AND (r->>'rolname' = session_user OR :'plan'::jsonb->'reserved' ? (r->>'rolname'));"
    "SELECT format('role %I has lost SUPERUSER or REPLICATION; declare it if it needs them', r->>'rolname')"
    " FROM " COPIED_ROLES " AND ((r->'rolsuper')::bool OR (r->'rolreplication')::bool);"
    "SELECT format('role %I is no longer a member of %I; grant it what it needs', r->>'rolname', g->>'name')"
    " FROM (SELECT r FROM " COPIED_ROLES ") c, jsonb_array_elements(r->'groups') g"
    " WHERE g->>'name' = session_user OR :'plan'::jsonb->'reserved' ? (g->>'name');"
    "SELECT format('role %I is a superuser here, so its views and SECURITY DEFINER functions have more"
    " rights than on the source', session_user) FROM jsonb_array_elements(:'roles') r"
    " WHERE r->>'rolname' = session_user AND NOT (r->'rolsuper')::bool;"
    "SELECT format('role %I needs a new password unless it is declared with one, because %s', r->>'rolname',"
    " CASE WHEN r->>'rolpassword' ~ '^md5' THEN 'SCRAM cannot use an MD5 hash'"
    " ELSE 'only a superuser can read the old one' END)"
    " FROM " COPIED_ROLES " AND (r->'rolcanlogin')::bool AND r->>'rolpassword' !~ '^SCRAM'"
    " AND r->>'rolname' IS DISTINCT FROM :'plan'::jsonb->'application'->>'role';"
    "SELECT format('the Secret <release>-app names database %I and role %I, and so does not lead to the"
    " imported data. Log in as on the source, or declare the imported database with its owner in the"
    " values databases and roles to get a Secret; see docs/install/import.md#several-databases',"
    " a->>'database', a->>'role') FROM (SELECT :'plan'::jsonb->'application') s (a)"
    " WHERE a IS NOT NULL AND NOT (:'plan'::jsonb->'databases' ? (a->>'database')"
    "  AND a->>'role' IN (SELECT rolname FROM pg_roles))";
