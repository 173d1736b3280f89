#include "sidecar/postgres/upgrade/used_files.h"

#include <string.h>

#include "base/clean.h"
#include "base/mem.h"

enum { QUERY_MS = 10000, LIST_MAX = LIMIT_FRAME / 2 };

struct used_files {
    struct session *cluster, *session; /* the latter to `database` */
    char database[4 * LIMIT_NAME], oid[LIMIT_NAME];
    struct text lines;
    used_files_fn *done;
    void *arg;
};

/* pg_settings would show this session's own, empty lists of libraries. */
static const char files_sql[] =
    "WITH setting (name, value) AS (SELECT lower(name), setting FROM pg_file_settings WHERE seqno IN"
    "  (SELECT max(seqno) FROM pg_file_settings GROUP BY lower(name))"
    " UNION SELECT split_part(c, '=', 1), substr(c, strpos(c, '=') + 1)"
    "  FROM pg_db_role_setting, unnest(setconfig) c),"
    " library (name) AS (SELECT probin FROM pg_proc WHERE oid >= 16384 AND probin IS NOT NULL"
    " UNION SELECT plugin FROM pg_replication_slots WHERE plugin IS NOT NULL AND (active OR pg_is_in_recovery())"
    " UNION SELECT CASE WHEN name ~ '^local' AND item !~ '/' THEN 'plugins/' ELSE '' END || btrim(item, ' \"')"
    "  FROM setting, string_to_table(value, ',') item WHERE name ~ '_preload_libraries$|^archive_library$')"
    " SELECT format('lib/%s.so', regexp_replace(name, '^[$]libdir/|[.]so$', '', 'g')) FROM library"
    " UNION SELECT format('share/extension/%s.control', extname) FROM pg_extension"
    " UNION SELECT format('share/tsearch_data/%s.%s', word[1], suffix)"
    "  FROM pg_ts_dict, regexp_matches(dictinitoption, '''(\\w+)''', 'g') word,"
    "  unnest('{dict,affix,stop,syn,ths,rules}'::text[]) suffix WHERE oid >= 16384";

static void find_next_database(struct used_files *files);

static void finish(struct used_files *files, const char *error)
{
    if (files->lines.overflow)
        error = "they use too many files";
    files->done(files->arg, text_str(&files->lines), error);
    session_close(files->session);
    session_close(files->cluster);
}

static void on_files(void *arg, const struct session_answer *answer)
{
    struct used_files *files = arg;
    if (answer->code != ERR_OK) {
        finish(files, answer->err->text);
        return;
    }
    for (int row = 0; row < PQntuples(answer->result); row++) {
        auto_text struct text line =
            text_newf(LIST_MAX, "%s\n", PQgetvalue(answer->result, row, 0));
        if (strstr(text_str(&files->lines), text_str(&line)) == NULL)
            text_add(&files->lines, text_str(&line));
    }
    session_close(files->session);
    find_next_database(files);
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct used_files *files = arg;
    if (answer->code != ERR_OK || PQntuples(answer->result) == 0) {
        finish(files, answer->code != ERR_OK ? answer->err->text : NULL);
        return;
    }
    session_copy_column(answer->result, 0, files->oid, sizeof(files->oid));
    session_copy_column(answer->result, 1, files->database, sizeof(files->database));
    session_run(files->session, files_sql, QUERY_MS, on_files, files);
}

static void find_next_database(struct used_files *files)
{
    auto_text struct text sql =
        text_newf(LIMIT_PATH,
                  "SELECT oid, datname FROM pg_database WHERE oid > '%s' AND datallowconn"
                  " AND datconnlimit <> -2 ORDER BY oid LIMIT 1",
                  files->oid);
    session_run(files->cluster, text_str(&sql), QUERY_MS, on_next_database, files);
}

struct used_files *used_files_list(const struct pg_server *server, used_files_fn *done, void *arg)
{
    struct used_files *files = mem_struct(struct used_files);
    *files =
        (struct used_files){ .oid = "0", .lines = text_new(LIST_MAX), .done = done, .arg = arg };
    files->cluster = pg_server_session(server, NULL);
    files->session = pg_server_session_with_options(
        server, (struct session_options){ .database = files->database });
    find_next_database(files);
    return files;
}

struct used_files *used_files_free(struct used_files *files)
{
    if (files == NULL)
        return NULL;
    session_free(files->cluster);
    session_free(files->session);
    text_done(&files->lines);
    free(files);
    return NULL;
}
