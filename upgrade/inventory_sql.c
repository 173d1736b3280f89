#include "upgrade/inventory_sql.h"

#include "postgres/warnings.h"
#include "upgrade/tool.h"

enum {
    UPGRADE = INVENTORY_UPGRADE,
    LIST = INVENTORY_IMPORT_LIST,
    ONE = INVENTORY_IMPORT_ONE,
    IMPORT = LIST | ONE,
};

struct item {
    int methods;
    int since; /* the source's major version; an import's source can be as old as 9.5 */
    const char *sql;
};

#define GRANTEE "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END"
#define GRANT_OPTION "CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END"
#define SETTINGS_OF_ALL                                                                            \
    " FROM pg_db_role_setting, unnest(setconfig) s, split_part(s, '=', 1) AS name,"                \
    " substr(s, strpos(s, '=') + 1) AS value WHERE setrole = 0 AND setdatabase = 0"
#define SOURCE_SPECIFIC "name ~ '^([a-z_]*(_libraries|tablespaces?|_read_only)|role)$'"
/* A literal cannot express a list. */
#define CARRY_SETTING                                                                              \
    "SELECT 'ALTER ROLE ALL SET ' || name, format(CASE"                                            \
    " WHEN name ~ '^(search_path|temp_tablespaces|[a-z_]+_libraries)$'"                            \
    " THEN 'SELECT set_config(%1$L, %2$L, false); ALTER ROLE ALL SET %1$I FROM CURRENT'"           \
    " ELSE 'ALTER ROLE ALL SET %1$I = %2$L' END, name, value)" SETTINGS_OF_ALL
#define OWN_ORIGIN "roname !~ '^pg_'" /* the others belong to subscriptions */

/* By shared catalog. An upgrade has pg_dumpall, which skips whatever is named pg_*. An import has
 * import_sql.c instead, for roles, memberships, and the settings and privileges of databases. */
static const struct item shared_items[] = {
    /* pg_db_role_setting */
    { UPGRADE, 0, CARRY_SETTING },
    { IMPORT, 0, CARRY_SETTING " AND NOT " SOURCE_SPECIFIC },
    { IMPORT, 0,
      "SELECT format('ALTER ROLE ALL SET %s is not copied, because it is specific to the source',"
      " name), NULL" SETTINGS_OF_ALL " AND " SOURCE_SPECIFIC },

    /* pg_auth_members */
    { UPGRADE | LIST, 0,
      "SELECT format('the membership of %s in %s', member::regrole, roleid::regrole),"
      " format('GRANT %s TO %s %s', roleid::regrole, member::regrole, CASE WHEN j ? 'set_option'"
      "  THEN format('WITH ADMIN %s, INHERIT %s, SET %s', j->>'admin_option', j->>'inherit_option',"
      "  j->>'set_option') WHEN admin_option THEN 'WITH ADMIN OPTION' END)"
      " FROM pg_auth_members m, to_jsonb(m) j WHERE member::regrole::text ~ '^pg_'"
      " AND (roleid::regrole::text ~ '^pg_' OR NOT :upgrade) AND roleid <> 10"
      " AND NOT (member::regrole::text = 'pg_monitor' AND roleid::regrole::text IN"
      "  ('pg_read_all_settings', 'pg_read_all_stats', 'pg_stat_scan_tables'))" },

    /* pg_parameter_acl */
    { LIST, 15,
      "SELECT 'a privilege on parameter ' || parname, format('GRANT %s ON PARAMETER %I TO %s %s',"
      " privilege_type, parname, " GRANTEE ", " GRANT_OPTION ")"
      " FROM pg_parameter_acl, aclexplode(paracl) WHERE grantee <> 10" },

    /* pg_shdescription and pg_shseclabel */
    { UPGRADE | LIST, 0,
      "SELECT format('the comment on %s %s', type, identity),"
      " format('COMMENT ON %s %s IS %L', type, identity, description)"
      " FROM pg_shdescription, pg_identify_object(classoid, objoid, 0)"
      " WHERE type <> 'database' AND (identity ~ '^pg_'"
      "  OR type = 'role' AND NOT :upgrade AND identity <> '" WARNINGS_ROLE "')" },
    { LIST, 0,
      "SELECT format('the security label of role %s', objoid::regrole),"
      " format('SECURITY LABEL FOR %I ON ROLE %s IS %L', provider, objoid::regrole, label)"
      " FROM pg_shseclabel WHERE classoid = 'pg_authid'::regclass" },

    /* pg_tablespace */
    { UPGRADE | LIST, 0,
      "SELECT 'the options of tablespace ' || spcname,"
      " format('ALTER TABLESPACE %I SET (%s)', spcname, array_to_string(spcoptions, ', '))"
      " FROM pg_tablespace WHERE oid < 16384 AND spcoptions IS NOT NULL"
      " UNION ALL SELECT 'a privilege on tablespace ' || spcname,"
      " format('GRANT CREATE ON TABLESPACE %I TO %s %s', spcname, " GRANTEE ", " GRANT_OPTION ")"
      " FROM pg_tablespace t, aclexplode(nullif(spcacl::text, '{}')::aclitem[])"
      " WHERE t.oid < 16384 AND grantee <> 10" },

    /* pg_replication_origin. In an import, a position would not be that of the copied rows. */
    { UPGRADE, 0,
      "SELECT format('replication origin %I', roname),"
      " concat(format('SELECT pg_replication_origin_create(%L);', roname),"
      "  format('SELECT pg_replication_origin_advance(%L, ', roname) || quote_literal(remote_lsn) || ')')"
      " FROM pg_replication_origin LEFT JOIN pg_replication_origin_status ON local_id = roident"
      " WHERE " OWN_ORIGIN " ORDER BY roident" },
    { IMPORT, 0,
      "SELECT format('replication origin %I is not copied; create and advance it before its"
      " program applies changes', roname), NULL FROM pg_replication_origin WHERE " OWN_ORIGIN },

    /* State outside the catalogs. upgrade/slots.c has an upgrade's logical slots. */
    { UPGRADE, 0,
      "SELECT format('physical slot %I does not survive the upgrade; create it again unless the"
      " setting slots declares it, and give its consumer a new base backup', slot_name), NULL"
      " FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary"
      " AND slot_name !~ '^pgvigil_' AND slot_name <> ALL (string_to_array(:'member_slots', ','))" },
    { UPGRADE | IMPORT, 0,
      "SELECT 'the commit timestamps of existing rows are not carried over, so"
      " pg_xact_commit_timestamp() no longer tells when they were written', NULL"
      " WHERE current_setting('track_commit_timestamp')::bool" },
    { IMPORT, 0,
      "SELECT format('the source has search_path = %s; set that in postgresql.parameters too',"
      " reset_val), NULL FROM pg_settings WHERE name = 'search_path' AND reset_val <> boot_val"
      " AND NOT EXISTS (SELECT FROM pg_db_role_setting WHERE 'search_path=' || reset_val = ANY (setconfig))" },
    { 0 },
};

#define THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
#define NEW_NAME "coalesce(nullif(:'database', ''), current_database())"

/* The schemas that "$user" finds on the source, but not for the new owner. Unless that has a
 * namesake, it succeeds one of their roles: that of the URI, or else the database's owner. */
#define USER_SCHEMAS                                                                                                     \
    "WITH paths AS (SELECT rolname, rolcanlogin, r.oid = datdba AS owns, coalesce((SELECT substr(s, strpos(s, '=') + 1)" \
    "  FROM pg_db_role_setting, unnest(setconfig) s WHERE s ~ '^search_path='"                                           \
    "  AND setrole IN (0, r.oid) AND setdatabase IN (0, d.oid) ORDER BY setrole DESC, setdatabase DESC LIMIT 1),"        \
    "  (SELECT reset_val FROM pg_settings WHERE name = 'search_path')) AS path"                                          \
    " FROM pg_roles r, pg_database d WHERE datname = current_database()),"                                               \
    " lost AS (SELECT paths.* FROM paths JOIN pg_namespace ON nspname = rolname"                                         \
    "  WHERE (rolcanlogin OR owns) AND rolname <> :'owner' AND path ~ '[$]user'),"                                       \
    " inherited AS (SELECT * FROM lost WHERE (rolname = session_user OR owns)"                                           \
    "  AND :'owner' NOT IN (SELECT rolname FROM pg_roles) ORDER BY rolname <> session_user LIMIT 1)"

static const struct item database_items[] = {
    /* pg_authid */
    { ONE, 0,
      USER_SCHEMAS
      " SELECT format('the search_path of role %I', rolname),"
      " format('SELECT set_config(''search_path'', %L, false);"
      "  ALTER ROLE %I IN DATABASE %I SET search_path FROM CURRENT',"
      "  replace(path, '\"$user\"', quote_ident(rolname)), :'owner', :'database') FROM inherited"
      " UNION ALL SELECT format('schema %1$I is named after a role of the source, so role %2$I does not"
      " find its tables; add it to that role''s search_path, or import with postgresql.owner=%1$s',"
      " rolname, :'owner'), NULL FROM (TABLE lost EXCEPT TABLE inherited) l" },
    /* The reverse: a schema that "$user" finds only for the new owner. A superuser in the URI says
     * nothing about the application's role. */
    { ONE, 0,
      USER_SCHEMAS
      " SELECT format('schema %1$I is named after the new owner, so its tables now hide those of the"
      " same name in other schemas, and new tables go there; unless the application had that schema"
      " in its path, run: ALTER ROLE %1$I SET search_path = %2$s', nspname,"
      " regexp_replace(path, '\"[$]user\", *|, *\"[$]user\"', '')), NULL FROM pg_namespace,"
      " (SELECT * FROM paths WHERE rolname = :'owner' OR owns ORDER BY rolname <> :'owner' LIMIT 1) p"
      " WHERE nspname = :'owner' AND nspname <> session_user AND path ~ '[$]user'"
      " AND NOT (rolname = nspname AND owns AND current_setting('is_superuser')::bool)"
      " AND NOT EXISTS (TABLE inherited)" },

    /* pg_database. A limit of 0 is a way to stop the source's writes. */
    { IMPORT, 0,
      "SELECT format('the connection limit or template flag of database %I', datname),"
      " format('ALTER DATABASE %I CONNECTION LIMIT %s IS_TEMPLATE %s', " NEW_NAME ","
      "  coalesce(nullif(datconnlimit, 0), -1), datistemplate::text)"
      " FROM pg_database WHERE datname = current_database() AND (datconnlimit > 0 OR datistemplate)"
      " UNION ALL SELECT format('CONNECTION LIMIT 0 of database %I is not copied', datname), NULL"
      " FROM pg_database WHERE datname = current_database() AND datconnlimit = 0" },
    { IMPORT, 0,
      "SELECT format('the comment on database %I', current_database()),"
      " format('COMMENT ON DATABASE %I IS %L', " NEW_NAME ", description) FROM pg_shdescription"
      " WHERE classoid = 'pg_database'::regclass AND objoid = " THIS_DATABASE
      " UNION ALL SELECT format('the security label of database %I', current_database()),"
      " format('SECURITY LABEL FOR %I ON DATABASE %I IS %L', provider, " NEW_NAME ", label)"
      " FROM pg_shseclabel WHERE classoid = 'pg_database'::regclass AND objoid = " THIS_DATABASE },

    /* pg_subscription */
    { UPGRADE, 0,
      "SELECT format('subscription %1$I in database %2$I does not keep its tables and position;"
      " before the publisher takes writes, run: ALTER SUBSCRIPTION %1$I ENABLE;"
      " ALTER SUBSCRIPTION %1$I REFRESH PUBLICATION WITH (copy_data = false)',"
      " subname, current_database()), NULL"
      " FROM pg_subscription WHERE :from < 17 AND subdbid = " THIS_DATABASE },
    { IMPORT, 10,
      "SELECT format('subscription %I of database %I is not copied; create it again',"
      " subname, current_database()), NULL FROM pg_subscription WHERE subdbid = " THIS_DATABASE },

    /* pg_shdepend and pg_tablespace */
    { ONE, 0,
      "SELECT format('the privileges of %s are not copied; grant them again, or use"
      " import.databases', string_agg(DISTINCT quote_ident(rolname), ', ')), NULL"
      " FROM pg_shdepend JOIN pg_roles r ON r.oid = refobjid JOIN pg_database d ON d.oid = dbid"
      " WHERE deptype = 'a' AND datname = current_database() AND r.oid <> datdba"
      " AND rolname NOT IN (:'owner', session_user) HAVING count(*) > 0" },
    { ONE, 0,
      "SELECT format('the privileges of PUBLIC on %s objects, such as %s, return to the defaults; grant"
      " or revoke them again, or use import.databases', count(*), min(pg_describe_object(class, id, 0))), NULL"
      " FROM (SELECT tableoid, oid FROM pg_proc WHERE proacl::text !~ '[{,]\"?='"
      "  UNION SELECT tableoid, oid FROM pg_class WHERE relacl::text ~ '[{,]\"?=') o (class, id)"
      " WHERE id >= 16384 AND NOT EXISTS (SELECT FROM pg_depend"
      "  WHERE classid = class AND objid = id AND deptype = 'e') HAVING count(*) > 0" },
    { ONE, 0,
      "SELECT format('the privileges of PUBLIC on %s return to the defaults; grant or revoke them"
      " again, or use import.databases', string_agg(name, ', ')), NULL FROM ("
      " SELECT 'the database' WHERE NOT (has_database_privilege('public', current_database(), 'CONNECT')"
      "  AND has_database_privilege('public', current_database(), 'TEMP'))"
      " UNION SELECT format('schema %I', nspname) FROM pg_namespace"
      "  WHERE nspname !~ '^(pg_|information_schema$)'"
      "  AND has_schema_privilege('public', oid, 'USAGE') <> (nspname = 'public')"
      "  AND oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_namespace'::regclass AND deptype = 'e')"
      " UNION SELECT 'new objects' FROM pg_default_acl WHERE (defaclacl::text ~ '[{,]\"?=')"
      "  <> (defaclnamespace = 0 AND defaclobjtype IN ('f', 'T'))) o (name) HAVING count(*) > 0" },
    /* import_sql.c copies those of the new owner's namesake, or else of the former owner. */
    { ONE, 0,
      "WITH settings AS (SELECT rolname, r.oid = datdba AS owns, split_part(s, '=', 1) AS name"
      " FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) s, pg_database d"
      " WHERE datname = current_database() AND setdatabase IN (0, d.oid))"
      " SELECT format('role %I does not get the settings of role %I (%s); set those that it needs',"
      " :'owner', rolname, string_agg(DISTINCT name, ', ')), NULL FROM settings"
      " WHERE (rolname = session_user OR owns) AND rolname <> :'owner' AND name !~ '^pgvigil[.]|_read_only$'"
      " AND (NOT owns OR :'owner' IN (SELECT rolname FROM pg_roles)) GROUP BY rolname" },
    { ONE, 0,
      "SELECT format('role %I does not get the memberships, attributes or privileges on parameters"
      " that role %I had; declare or grant what it needs', :'owner', rolname), NULL"
      " FROM pg_roles r, pg_database WHERE datname = current_database() AND NOT rolsuper"
      " AND (r.oid = datdba OR rolname = :'owner') AND (rolconnlimit >= 0 OR rolbypassrls"
      "  OR r.oid IN (SELECT member FROM pg_auth_members"
      "   UNION SELECT refobjid FROM pg_shdepend WHERE classid::regclass::text = 'pg_parameter_acl'))" },
    { IMPORT, 0,
      "SELECT format('what database %I has in tablespace %I goes to the default tablespace',"
      " current_database(), spcname), NULL FROM pg_tablespace WHERE oid >= 16384 AND oid IN"
      " (SELECT reltablespace FROM pg_class"
      "  UNION SELECT dattablespace FROM pg_database WHERE datname = current_database())" },

    /* State outside the catalogs */
    { IMPORT, 0,
      "SELECT format('logical slot %I is not copied; create it before the applications write',"
      " slot_name), NULL FROM pg_replication_slots WHERE database = current_database()"
      " UNION ALL SELECT format('the changes of prepared transaction %L are not copied', gid), NULL"
      " FROM pg_prepared_xacts WHERE database = current_database()" },

    /* What pg_dump skips in a database. The rows of initdb's first stage have an xmin of 1. */
    { UPGRADE | IMPORT, 0,
      "SELECT format('%s in database %I is not carried over, because it is in a system schema;"
      " create it again', pg_describe_object(class, id, 0), current_database()), NULL FROM ("
      " SELECT tableoid, oid, pronamespace FROM pg_proc"
      " UNION ALL SELECT tableoid, oid, relnamespace FROM pg_class WHERE relkind <> 'i'"
      " UNION ALL SELECT tableoid, oid, typnamespace FROM pg_type"
      " UNION ALL SELECT tableoid, oid, oprnamespace FROM pg_operator"
      " UNION ALL SELECT tableoid, oid, cfgnamespace FROM pg_ts_config"
      " UNION ALL SELECT tableoid, oid, dictnamespace FROM pg_ts_dict) o (class, id, schema)"
      " JOIN pg_namespace n ON n.oid = schema WHERE id >= 16384"
      " AND nspname IN ('pg_catalog', 'information_schema') AND n.oid < 16384"
      " AND NOT EXISTS (SELECT FROM pg_depend"
      "  WHERE classid = class AND objid = id AND deptype IN ('e', 'i'))" },
    { UPGRADE | IMPORT, 0,
      "SELECT format('a change to the built-in %s in database %I is not carried over; repeat it',"
      " pg_describe_object(class, id, 0), current_database()), NULL FROM ("
      " SELECT tableoid, oid FROM pg_cast WHERE NOT xmin = 1"
      " UNION SELECT tableoid, oid FROM pg_proc WHERE NOT xmin = 1 AND proleakproof AND proacl IS NULL"
      " UNION SELECT 'pg_ts_config'::regclass, mapcfg FROM pg_ts_config_map WHERE mapdict >= 16384"
      ") o (class, id) WHERE id < 16384" },
    { UPGRADE | IMPORT, 0,
      "SELECT format('index %s in database %I is not carried over, because it is invalid; create it"
      " again if you need it', indexrelid::regclass, current_database()), NULL"
      " FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE NOT indisvalid AND relkind = 'i'" },
    { IMPORT, 0,
      "SELECT format('the options of the user mapping for %I on server %I cannot be read without a"
      " superuser; set them again', usename, srvname), NULL FROM pg_user_mappings"
      " WHERE umoptions IS NULL AND usename <> session_user"
      " AND NOT current_setting('is_superuser')::bool" },

    /* From version 18 on, text search and pg_trgm fold case with the database's provider. */
    { UPGRADE, 0,
      "SELECT format('an index in database %I may miss rows after the upgrade, until you run:"
      " REINDEX INDEX CONCURRENTLY %s', datname, indexrelid::regclass), NULL"
      " FROM pg_index JOIN pg_class c ON c.oid = indexrelid, pg_database"
      " WHERE :from < 18 AND :to >= 18 AND datname = current_database() AND datlocprovider <> 'c'"
      " AND relkind = 'i' AND relpersistence <> 't' AND EXISTS (SELECT FROM pg_opclass o"
      "  WHERE o.oid = ANY (indclass) AND (opcintype = 'tsvector'::regtype OR opcname LIKE '%trgm_ops'))"
      " ORDER BY 1" },
    { 0 },
};

void inventory_sql(const struct inventory_scope *scope, enum inventory_part part, struct text *sql)
{
    tool_set_variable(sql, "member_slots", scope->member_slots);
    tool_set_variable(sql, "database", scope->database);
    tool_set_variable(sql, "owner", scope->owner);
    text_addf(sql, "\\set from %d\n\\set to %d\n\\set upgrade %s\n" TOOL_READ_ONLY, scope->from,
              scope->to, scope->method == INVENTORY_UPGRADE ? "true" : "false");
    for (const struct item *item = part == INVENTORY_SHARED ? shared_items : database_items;
         item->sql != NULL; item++)
        if ((item->methods & (int)scope->method) != 0 && scope->from >= item->since)
            text_addf(sql, "%s;\n", item->sql);
}
