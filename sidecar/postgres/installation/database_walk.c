#include "sidecar/postgres/installation/database_walk.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "postgres/session_settings.h"

enum { QUERY_MS = 10000, LIST_MAX = LIMIT_FRAME / 2 };

struct database_walk {
    struct database_walk_spec spec;
    struct session *cluster, *session; /* the latter to `database` */
    char database[4 * LIMIT_NAME], oid[LIMIT_NAME];
    struct text lines; /* after a newline, so that each line has one before it */
};

static void find_next_database(struct database_walk *walk);

static void finish(struct database_walk *walk, const char *error)
{
    if (walk->lines.overflow)
        error = "they use too many files";
    session_close(walk->session);
    session_close(walk->cluster);
    walk->spec.done(walk->spec.arg, text_str(&walk->lines) + 1, error);
}

static void add_line(struct database_walk *walk, const char *prefix, const char *value)
{
    auto_text struct text line = text_newf(LIST_MAX, "\n%s%s\n", prefix, value);
    if (strstr(text_str(&walk->lines), text_str(&line)) == NULL)
        text_addf(&walk->lines, "%s%s\n", prefix, value);
}

static void on_values(void *arg, const struct session_answer *answer)
{
    struct database_walk *walk = arg;
    if (answer->code != ERR_OK &&
        (walk->spec.failure_prefix == NULL || walk->database[0] == '\0')) {
        finish(walk, answer->err->text);
        return;
    }
    if (answer->code != ERR_OK) {
        log_debug("database %s: %s", walk->database, answer->err->text);
        add_line(walk, walk->spec.failure_prefix, walk->database);
    }
    for (int row = 0; row < PQntuples(answer->result); row++)
        add_line(walk, "", PQgetvalue(answer->result, row, 0));
    session_close(walk->session);
    find_next_database(walk);
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct database_walk *walk = arg;
    if (answer->code != ERR_OK || PQntuples(answer->result) == 0) {
        finish(walk, answer->code != ERR_OK ? answer->err->text : NULL);
        return;
    }
    session_copy_column(answer->result, 0, walk->oid, sizeof(walk->oid));
    session_copy_column(answer->result, 1, walk->database, sizeof(walk->database));
    session_run(walk->session, walk->spec.sql, QUERY_MS, on_values, walk);
}

static void find_next_database(struct database_walk *walk)
{
    auto_text struct text sql =
        text_newf(LIMIT_PATH,
                  "SELECT oid, datname FROM pg_database WHERE oid > '%s' AND datallowconn"
                  " AND datconnlimit <> -2 ORDER BY oid LIMIT 1",
                  walk->oid);
    session_run(walk->cluster, text_str(&sql), QUERY_MS, on_next_database, walk);
}

struct database_walk *database_walk_start(const struct pg_server *server,
                                          const struct database_walk_spec *spec)
{
    struct database_walk *walk = mem_struct(struct database_walk);
    *walk = (struct database_walk){ .spec = *spec, .oid = "0", .lines = text_newf(LIST_MAX, "\n") };
    walk->cluster = pg_server_session(server, NULL);
    walk->session = pg_server_session_with_options(
        server,
        (struct session_options){ .database = walk->database, .settings = SESSION_NO_LOADER });
    if (spec->server_sql != NULL)
        session_run(walk->cluster, spec->server_sql, QUERY_MS, on_values, walk);
    else
        find_next_database(walk);
    return walk;
}

struct database_walk *database_walk_free(struct database_walk *walk)
{
    if (walk == NULL)
        return NULL;
    session_free(walk->cluster);
    session_free(walk->session);
    text_done(&walk->lines);
    free(walk);
    return NULL;
}
