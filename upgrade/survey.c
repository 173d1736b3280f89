#include "upgrade/survey.h"

#include "base/clean.h"
#include "upgrade/slots.h"
#include "upgrade/tool.h"

#define BOUNDED "SET statement_timeout = '5min'; SET default_transaction_read_only = on;"
#define CONF_LINE                                                                                  \
    "format(E'%s = ''%s''\\n', name,"                                                              \
    " replace(replace(replace(setting, '\\', '\\\\'), '''', ''''''), E'\\n', '\\n'))"
#define BEFORE_17 "current_setting('server_version_num')::int < 170000"

static const char server_sql[] = BOUNDED
    "SELECT split_part(current_setting('server_version'), ' ', 1),"
    " current_setting('data_checksums'), pg_size_bytes(current_setting('wal_segment_size')) >> 20,"
    " pg_encoding_to_char(encoding), datcollate, datctype,"
    " (SELECT string_agg(" CONF_LINE ", '' ORDER BY seqno) FROM pg_file_settings"
    "  WHERE setting IS NOT NULL AND lower(name) NOT IN ('data_directory', 'primary_conninfo')),"
    " (SELECT string_agg(" CONF_LINE ", '') FROM pg_settings WHERE name IN"
    "  ('shared_preload_libraries', 'dynamic_library_path', 'extension_control_path', 'wal_level',"
    "   'max_connections', 'max_locks_per_transaction', 'max_prepared_transactions',"
    "   'max_wal_senders', 'max_replication_slots', 'track_commit_timestamp')),"
    " (SELECT string_agg(replace(encode(pg_read_binary_file(file), 'escape'), '\\\\', '\\'), E'\\n'"
    "  ORDER BY file <> current_setting('hba_file')) FROM (SELECT current_setting('hba_file')"
    "  UNION SELECT to_jsonb(r)->>'file_name' FROM pg_hba_file_rules r) f (file))"
    " FROM pg_database WHERE datname = current_database()";

static const char cluster_findings_sql[] = BOUNDED
    "SELECT 'obstacle', 'This server is a standby. If it leads a standby cluster, upgrade the primary"
    " cluster and clone this one again, or run \"pgvigilctl promote-cluster\" first.'"
    " WHERE pg_is_in_recovery();"

    "SELECT 'obstacle', format('pg_upgrade needs the role that initdb created. Make %I the"
    " superuser in postgresql.authentication.', rolname)"
    " FROM pg_roles WHERE oid = 10 AND rolname <> session_user;"

    "SELECT 'obstacle', format('Database %I has a prepared transaction. Run COMMIT PREPARED %L or"
    " ROLLBACK PREPARED there, and prepare none during the upgrade.', database, gid)"
    " FROM pg_prepared_xacts;"

    "SELECT 'obstacle', format('Tablespace %1$I cannot be upgraded in place. Move its contents with"
    " ALTER TABLE ALL IN TABLESPACE %1$I SET TABLESPACE pg_default (likewise indexes and databases)"
    " and drop it, or move to a new cluster by logical replication.', spcname)"
    " FROM pg_tablespace WHERE oid >= 16384;"

    "SELECT 'obstacle', format(CASE WHEN datconnlimit = -2"
    " THEN 'Database %1$I is invalid. Run DROP DATABASE %1$I.'"
    " ELSE 'pg_upgrade refuses database %1$I. Run ALTER DATABASE %1$I ALLOW_CONNECTIONS %2$s.' END,"
    " datname, (NOT datallowconn)::text)"
    " FROM pg_database WHERE datconnlimit = -2 OR datallowconn = (datname = 'template0');"

    "SELECT 'obstacle', format('%s leads out of the data directory, which has another place during"
    " the upgrade. Set it to an absolute path.', name) FROM pg_settings"
    " WHERE name LIKE 'ssl%' AND setting LIKE '../%' AND current_setting('ssl')::bool;"

    /* The running server has ignored such a file since a reload. */
    "SELECT 'obstacle', format('Line %s of %s would keep PostgreSQL from starting: %s. Correct it.',"
    " line_number, coalesce(to_jsonb(r)->>'file_name', 'pg_hba.conf'), coalesce(error, 'see its log'))"
    " FROM pg_hba_file_rules r WHERE type IS NULL;"

    "SELECT 'obstacle', format('pg_upgrade keeps the position of subscription %1$I in database %2$I"
    " only from PostgreSQL 17 on. Stop writes on the publisher, let it catch up, and run"
    " ALTER SUBSCRIPTION %1$I DISABLE.', subname, datname)"
    " FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE subenabled AND " BEFORE_17;

static const char subscription_findings_sql[] = BOUNDED
    "SELECT 'obstacle', format('A subscription is still copying table %s in database %I. Wait until"
    " it has finished.', srrelid::regclass, current_database())"
    " FROM pg_subscription_rel WHERE srsubstate NOT IN ('i', 'r');";

/* Version 18 limits them with max_active_replication_origins, which cannot be set beforehand. */
static const char origin_findings_sql[] = BOUNDED
    "SELECT 'obstacle', format('There are %s subscriptions and other replication origins, and the new"
    " version starts with room for 10. Drop the others. After the upgrade, raise"
    " max_active_replication_origins, restart the members, and create them again.', count(*))"
    " FROM pg_replication_origin WHERE roname !~ '^pg_' OR NOT " BEFORE_17 " HAVING count(*) > 10";

/* pg_settings would show this session's own, empty lists. */
static const char library_needs_sql[] = BOUNDED
    "SELECT format('INSERT INTO used_library VALUES (%L, %L);', name,"
    " CASE WHEN name LIKE 'local%' AND library !~ '/' THEN '$libdir/plugins/' ELSE '' END || library)"
    " FROM (SELECT lower(name), setting FROM pg_file_settings WHERE seqno IN"
    "   (SELECT max(seqno) FROM pg_file_settings GROUP BY lower(name))"
    "  UNION SELECT split_part(c, '=', 1), substr(c, strpos(c, '=') + 1)"
    "   FROM pg_db_role_setting, unnest(setconfig) c"
    "  UNION SELECT 'a logical slot', plugin FROM pg_replication_slots WHERE active) s (name, setting),"
    " string_to_table(setting, ',') item, btrim(item, ' \"') library"
    " WHERE name ~ '^(session|local)_preload_libraries$|^archive_library$|^a logical slot$' AND library <> ''";

/* The number of tables, then the needs. The columns for an ICU locale were renamed in 17. */
static const char needs_sql[] = BOUNDED
    "SELECT count(*) FROM pg_class WHERE relkind IN ('r', 'm') AND oid >= 16384;"

    "SELECT format('INSERT INTO used_extension VALUES (%L, %L, %L);',"
    /* The sidecar works with any version of the extension that it has created. */
    " current_database(), extname, CASE WHEN extname <> 'pg_buffercache'"
    " OR extnamespace::regnamespace::text <> 'pgvigil_warm' THEN extversion END) FROM pg_extension;"

    "SELECT format('INSERT INTO used_collation VALUES (%L, %L, %L);', provider, locale, version) FROM ("
    " SELECT datlocprovider, coalesce(j->>'datlocale', j->>'daticulocale', datcollate),"
    "  pg_database_collation_actual_version(oid)"
    " FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()"
    " UNION SELECT collprovider, coalesce(j->>'colllocale', j->>'colliculocale', collcollate),"
    "  pg_collation_actual_version(oid)"
    " FROM pg_collation c, to_jsonb(c) j WHERE collprovider <> 'd' AND oid IN"
    "  (SELECT unnest(indcollation) FROM pg_index"
    "   UNION SELECT unnest(partcollation) FROM pg_partitioned_table)"
    ") used (provider, locale, version) WHERE version IS NOT NULL";

enum err_code survey_server(struct survey *survey, const char *bin, struct err *err)
{
    const char *checksums = "", *segment_mb = "", *value = NULL;
    const char **columns[] = { &survey->version,    &checksums,
                               &segment_mb,         &survey->encoding,
                               &survey->collate,    &survey->ctype,
                               &survey->parameters, &survey->twin_parameters,
                               &survey->hba };
    survey->values = text_new(CONF_FILE_MAX);
    survey->needs = text_new(CONF_FILE_MAX);
    tool_set_session(0);
    if (tool_query(bin, server_sql, &survey->values, err) != ERR_OK)
        return err_wrap(err, "could not query the primary as the superuser");
    for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
        value = tool_next_value(&survey->values, value);
        if (value == NULL)
            return err_set(err, ERR_PROTOCOL, "psql printed an incomplete row");
        *columns[i] = value;
    }
    survey->major = (int)strtol(survey->version, NULL, 10);
    survey->format =
        (struct storage_format){ text_equal(checksums, "on"), (int)strtol(segment_mb, NULL, 10) };
    tool_set_session(survey->major);
    return ERR_OK;
}

static void add_to_needs(struct survey *survey, const struct text *values, const char *after)
{
    while ((after = tool_next_value(values, after)) != NULL)
        text_addf(&survey->needs, "%s\n", after);
}

static enum err_code survey_database(struct survey *survey, const char *bin,
                                     struct findings *findings, struct err *err)
{
    auto_text struct text values = text_new(CONF_FILE_MAX);
    enum err_code code = tool_query(bin, needs_sql, &values, err);
    if (code != ERR_OK)
        return code;
    const char *value = text_str(&values);
    survey->databases++;
    survey->tables += strtol(value, NULL, 10);
    add_to_needs(survey, &values, value);
    if (survey->needs.overflow)
        return err_set(err, ERR_LIMIT, "the list of extensions exceeds %d bytes", CONF_FILE_MAX);
    return findings_query(findings, bin, subscription_findings_sql, err);
}

enum err_code survey_databases(struct survey *survey, const char *bin, int to,
                               struct findings *findings, struct err *err)
{
    auto_text struct text names = text_new(CONF_FILE_MAX), libraries = text_new(CONF_FILE_MAX);
    enum err_code code = findings_query(findings, bin, cluster_findings_sql, err);
    if (code == ERR_OK && survey->major < 18 && to >= 18)
        code = findings_query(findings, bin, origin_findings_sql, err);
    if (code == ERR_OK)
        code = tool_query(bin, library_needs_sql, &libraries, err);
    add_to_needs(survey, &libraries, NULL);
    if (code == ERR_OK)
        code = slots_predict_losses(bin, survey->major, findings, &survey->slow_consumer, err);
    if (code == ERR_OK)
        code = tool_list_databases(bin, &names, err);
    for (const char *name = NULL;
         code == ERR_OK && (name = tool_next_value(&names, name)) != NULL;) {
        tool_use_database(name);
        if (survey_database(survey, bin, findings, err) != ERR_OK)
            code = err_wrap(err, "could not examine database %s", name);
    }
    return code;
}

enum err_code survey_dump_schema(const char *bin, const char *path, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    command_add(&command, "%s/pg_dumpall", bin);
    command_add(&command, "--schema-only");
    /* This keeps the installed version of each extension, and the number of large objects. */
    command_add(&command, "--binary-upgrade");
    /* These would reach outside the copy. */
    command_add(&command, "--no-subscriptions");
    command_add(&command, "--no-tablespaces");
    command_add(&command, "--no-role-passwords");
    command_add(&command, "--lock-wait-timeout=30000");
    command_add(&command, "--no-password");
    command_add(&command, "--no-sync");
    command_add(&command, "--file=%s", path);
    return subprocess_run_checked(&command, NULL, NULL, err) == ERR_OK
               ? ERR_OK
               : err_wrap(err, "could not dump the schema");
}

void survey_done(struct survey *survey)
{
    text_done(&survey->values);
    text_done(&survey->needs);
}
