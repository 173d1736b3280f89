#!/bin/sh
# post_bootstrap, in the PostgreSQL container; $1 is a connection string. It runs again after a failure, so each part
# checks whether it is done. The init SQL records that in its own transaction. The value "partial" survives only if
# the init SQL commits by itself and then fails; the next attempt then recreates the database. Only superusers can
# connect before the init SQL has succeeded, so it holds no application data. Our own SQL searches only
# pg_catalog, because an imported database can have functions that would take the place of built-in ones.
set -eu

has() {
  if [ -e "/etc/pgvigil/$1" ]; then echo true; else echo false; fi
}

if [ -e /etc/pgvigil/app ]; then
  user=$(cat /etc/pgvigil/app/user)
  case $user in postgres | replicator | rewinder)
    echo "the application's Secret: the user name $user is reserved; choose another" >&2
    exit 1 ;;
  esac
  # A Secret from before the values were corrected would lead to an empty database beside the imported one.
  login="database $(cat /etc/pgvigil/app/dbname) and role $user"
  if [ -e /etc/pgvigil/import-login ] && [ "$login" != "$(cat /etc/pgvigil/import-login)" ]; then
    echo "the Secret <release>-app names $login, but the import is for $(cat /etc/pgvigil/import-login);" \
      "delete the Secret, and the controller creates it again" >&2
    exit 1
  fi
  # \password reads the password twice, and sends only a verifier. Its prompts are of no interest.
  password=$(tr -d '\r\n' </etc/pgvigil/app/password)
  said=$(printf '%s\n%s\n' "$password" "$password" | psql -X -q -v ON_ERROR_STOP=1 -v name="$user" -f /dev/fd/3 "$1" 2>&1 3<<'SQL'
\encoding UTF8
SET search_path = pg_catalog;
SET log_statement = 'none';
SET log_min_duration_statement = -1;
SET log_min_error_statement = 'panic';
SET pg_stat_statements.track_utility = off;
SET track_activities = off;
SELECT format('CREATE ROLE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'name') \gexec
\password :"name"
ALTER ROLE :"name" LOGIN;
SQL
  ) || { printf '%s\n' "$said" >&2; exit 1; }
fi

psql -X -q -v ON_ERROR_STOP=1 -v has_app="$(has app)" -v has_superuser_sql="$(has superuser.sql)" \
  -v has_init_sql="$(has init.sql)" -v imported="$(has import-into-app)" "$1" <<'SQL'
SET search_path = pg_catalog;
\if :has_app
-- Creates the application's database and connects to it. The options and extensions of its entry in
-- `databases` are used as in sidecar/postgres/declared/sql.c. An extension that fails does not stop the bootstrap;
-- the sidecar retries and reports it.
\set name `cat /etc/pgvigil/app/user`
\set db `cat /etc/pgvigil/app/dbname`
\set databases `cat /etc/pgvigil/databases.json`
\encoding UTF8
SELECT format('DO %L', format('BEGIN RAISE USING MESSAGE = %L; END',
    format('the import did not create database %I; set postgresql.database as it was during the import', :'db')))
  WHERE :imported AND NOT EXISTS (SELECT FROM pg_database WHERE datname = :'db') \gexec
SELECT format('DROP DATABASE %I WITH (FORCE)', datname)
  FROM pg_database d JOIN pg_db_role_setting s ON s.setdatabase = d.oid AND s.setrole = 0
  WHERE datname = :'db' AND datconnlimit = 0 AND 'pgvigil.first=partial' = ANY (setconfig) \gexec
SELECT coalesce((SELECT e FROM json_array_elements(:'databases') e WHERE e->>'name' = :'db'), '{}') AS entry \gset
SELECT concat(format('CREATE DATABASE %I OWNER %I CONNECTION LIMIT 0', :'db', :'name'),
    ' TEMPLATE ' || quote_ident(coalesce(template, CASE WHEN coalesce(encoding, locale) IS NOT NULL THEN 'template0' END)),
    ' ENCODING ' || quote_literal(encoding),
    ' LOCALE_PROVIDER ' || CASE locale_provider WHEN 'icu' THEN 'icu ICU_' WHEN 'builtin' THEN 'builtin BUILTIN_' ELSE 'libc ' END
      || 'LOCALE ' || quote_literal(locale))
  FROM json_to_record(:'entry') AS e (template text, encoding text, locale text, locale_provider text)
  WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'db') \gexec
\connect :"db"
SET search_path = pg_catalog;
\encoding UTF8
\set ON_ERROR_STOP off
SELECT concat(
    CASE WHEN to_regnamespace(quote_ident(target)) IS NULL
      THEN format('CREATE SCHEMA IF NOT EXISTS %I; GRANT USAGE ON SCHEMA %1$I TO PUBLIC; ', target) END,
    format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %I CASCADE', e.name, target), ' VERSION ' || quote_literal(e.version))
  FROM json_to_recordset(:'entry'::json->'extensions') AS e (name text, schema text, version text),
    LATERAL (SELECT coalesce(e.schema, max(v.schema::text), 'public') FROM pg_available_extension_versions v
      WHERE v.name = e.name) AS t (target) \gexec
\set ON_ERROR_STOP on
\else
SELECT current_database() AS db \gset
\endif

SELECT current_setting('pgvigil.first', true) IS DISTINCT FROM 'done' AS due,
  :has_superuser_sql OR :has_init_sql AS has_sql \gset
\if :due
BEGIN;
\if :has_sql
ALTER DATABASE :"db" SET pgvigil.first = 'partial';
\endif
RESET search_path;
\if :has_superuser_sql
SET log_statement = 'none';
SET log_min_duration_statement = -1;
SET log_min_error_statement = 'panic';
SET pg_stat_statements.track_utility = off;
SET track_activities = off;
\ir /etc/pgvigil/superuser.sql
RESET SESSION AUTHORIZATION;
RESET ROLE;
RESET ALL;
\encoding UTF8
\endif
\if :has_init_sql
SET ROLE :"name";
\ir /etc/pgvigil/init.sql
RESET ROLE;
\endif
SET search_path = pg_catalog;
SELECT format('ALTER DATABASE %I SET pgvigil.first = done; ALTER DATABASE %1$I CONNECTION LIMIT %s',
  datname, coalesce(nullif(datconnlimit, 0), -1)) FROM pg_database WHERE datname = :'db' \gexec
COMMIT;
\endif
SQL
