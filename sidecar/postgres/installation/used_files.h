#pragma once
/* A query for the files of PostgreSQL's installation that the current database and the server's
 * settings use, in the format of upgrade/installed.h. Of a dictionary, it has every file that might
 * exist. pg_settings would show the session's own, empty lists of libraries. */
#define USED_FILES_SQL                                                                                            \
    "WITH setting (name, value) AS (SELECT lower(name), setting FROM pg_file_settings WHERE seqno IN"             \
    "  (SELECT max(seqno) FROM pg_file_settings GROUP BY lower(name))"                                            \
    " UNION SELECT split_part(c, '=', 1), substr(c, strpos(c, '=') + 1)"                                          \
    "  FROM pg_db_role_setting, unnest(setconfig) c),"                                                            \
    " library (name) AS (SELECT probin FROM pg_proc WHERE oid >= 16384 AND probin IS NOT NULL"                    \
    " UNION SELECT plugin FROM pg_replication_slots WHERE plugin IS NOT NULL AND (active OR pg_is_in_recovery())" \
    " UNION SELECT CASE WHEN name ~ '^local' AND item !~ '/' THEN 'plugins/' ELSE '' END || btrim(item, ' \"')"   \
    "  FROM setting, string_to_table(value, ',') item WHERE name ~ '_preload_libraries$|^archive_library$')"      \
    " SELECT format('lib/%s.so', regexp_replace(name, '^[$]libdir/|[.]so$', '', 'g')) FROM library"               \
    " UNION SELECT format('share/extension/%s.control', extname) FROM pg_extension"                               \
    " UNION SELECT format('share/tsearch_data/%s.%s', word[1], suffix)"                                           \
    "  FROM pg_ts_dict, regexp_matches(dictinitoption, '''(\\w+)''', 'g') word,"                                  \
    "  unnest('{dict,affix,stop,syn,ths,rules}'::text[]) suffix WHERE oid >= 16384"
