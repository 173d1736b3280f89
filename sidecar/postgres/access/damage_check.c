#include "sidecar/postgres/access/damage_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/damage.h"

enum {
    INTERVAL_MS = 30000,
    SUSPECT_MS = 2000,  /* the interval while there is damage, or logins fail */
    FRESH_MS = 1000,    /* a search that began this recently need not be repeated */
    REST_FACTOR = 20,   /* with many databases, the pause is this many times a search's duration */
    TIMEOUT_MS = 60000, /* long, because a login that waits for a lock would outlive it */
};

/* CREATE and DROP DATABASE wait 5 s for a session to leave. */
#define SETTINGS "-c statement_timeout=4000"

/* An extension's access method may keep no file. A standby has none for unlogged relations. */
static const char missing_file_sql[] =
    "SELECT pg_relation_filepath(oid) FROM pg_class WHERE relpersistence = 'p' AND relam < 16384"
    " AND pg_relation_filepath(oid) IS NOT NULL"
    " AND (pg_stat_file(pg_relation_filepath(oid), true)).size IS NULL LIMIT 1";

struct damage_check {
    const struct pg_server *server;
    struct session *catalog, *other; /* to the configured database, and to `name` */
    char damage[LIMIT_REASON];
    unsigned long damaged_oid; /* 0: the list of databases */
    uint32_t occasions;
    int64_t copy_revision;
    bool completed; /* a search has, since the server started */
    struct mono awaited_until, began_at, ended_at;

    struct search {
        unsigned long done_oid, oid;
        char name[4 * LIMIT_NAME]; /* in UTF-8 */
        char suspicion[LIMIT_REASON];
        bool keeps_damage; /* the damaged database could not be checked */
    } search;
};

static void find_next_database(struct damage_check *check);

static bool is_searching(const struct damage_check *check)
{
    return session_busy(check->catalog) || session_busy(check->other);
}

static void close_sessions(struct damage_check *check)
{
    session_close(check->catalog);
    session_close(check->other);
}

static void end_search(struct damage_check *check)
{
    close_sessions(check);
    check->completed = true;
    check->ended_at = loop_now(check->server->loop);
    pg_server_changed(check->server);
}

/* A finding counts when it is made twice, because a concurrent DROP also removes files. */
static void suspect(struct damage_check *check, const char *finding)
{
    struct search *search = &check->search;
    const char *error = strstr(finding, ":  "); /* follows libpq's account of the connection */
    char text[LIMIT_REASON];
    (void)snprintf(text, sizeof(text), "database \"%.63s\" is damaged: %.200s",
                   search->oid != 0 ? search->name : check->server->config->postgresql.database,
                   error != NULL ? error + strlen(":  ") : finding);
    text_make_printable(text);
    if (strcmp(text, search->suspicion) == 0) {
        memcpy(check->damage, text, sizeof(text));
        check->damaged_oid = search->oid;
        end_search(check);
    } else if (search->suspicion[0] == '\0') {
        memcpy(search->suspicion, text, sizeof(text));
        find_next_database(check);
    } else {
        end_search(check);
    }
}

static void on_files_checked(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    if (answer->damage) {
        suspect(check, answer->err->text);
    } else if (answer->code == ERR_OK && PQntuples(answer->result) > 0) {
        char finding[LIMIT_URL];
        (void)snprintf(finding, sizeof(finding), "the file %s is missing",
                       PQgetvalue(answer->result, 0, 0));
        suspect(check, finding);
    } else {
        search->keeps_damage |= answer->code != ERR_OK && search->oid == check->damaged_oid;
        search->done_oid = search->oid;
        search->suspicion[0] = '\0';
        find_next_database(check);
    }
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    if (answer->damage) {
        search->oid = 0;
        suspect(check, answer->err->text);
    } else if (answer->code == ERR_OK && PQntuples(answer->result) > 0) {
        search->oid = strtoul(PQgetvalue(answer->result, 0, 0), NULL, 10);
        session_copy_column(answer->result, 1, search->name, sizeof(search->name));
        bool connected = PQgetvalue(answer->result, 0, 2)[0] == 't';
        session_run(connected ? check->catalog : check->other, missing_file_sql, TIMEOUT_MS,
                    on_files_checked, check);
    } else {
        if (answer->code == ERR_OK && !search->keeps_damage)
            check->damage[0] = '\0';
        end_search(check);
    }
}

static void find_next_database(struct damage_check *check)
{
    char sql[LIMIT_URL];
    (void)snprintf(sql, sizeof(sql),
                   "SELECT oid, datname, datname = current_database() FROM pg_database"
                   " WHERE oid > '%lu' AND datallowconn AND datconnlimit <> -2"
                   " AND NOT datistemplate ORDER BY oid LIMIT 1",
                   check->search.done_oid);
    session_close(check->other);
    session_run(check->catalog, sql, TIMEOUT_MS, on_next_database, check);
}

static bool routine_search_is_due(const struct damage_check *check, const struct view *view)
{
    bool suspected = check->damage[0] != '\0' || view->pg.stall.login_since.ms != 0;
    int64_t rest_ms = mono_diff(view->now, check->ended_at);
    if (suspected)
        return rest_ms >= SUSPECT_MS;
    return rest_ms >= INTERVAL_MS &&
           rest_ms >= REST_FACTOR * mono_diff(check->ended_at, check->began_at);
}

static void search_if_due(struct damage_check *check, const struct view *view)
{
    uint32_t occasions = damage_occasions(view);
    int64_t copy_revision = damage_last_copy_revision(view);
    bool urgent = (occasions & ~check->occasions) != 0 || copy_revision != check->copy_revision;
    bool fresh = check->completed && mono_diff(view->now, check->began_at) < FRESH_MS;
    check->occasions = occasions;
    check->copy_revision = copy_revision;
    if (urgent)
        check->awaited_until = mono_add(view->now, damage_patience_ms(view, !check->completed));
    if (is_searching(check) || fresh || !(urgent || routine_search_is_due(check, view)))
        return;
    check->search = (struct search){ .oid = 0 };
    check->began_at = view->now;
    find_next_database(check);
}

/* A finding outlasts the postmaster, because a restart brings no file back. */
void damage_check_update(struct damage_check *check, struct view *view)
{
    struct pg_view *pg = &view->pg;
    if (pg->state == PG_UP || pg->no_session == NO_SESSION_FAILING ||
        pg->stall.login_since.ms != 0) {
        search_if_due(check, view);
    } else {
        close_sessions(check);
        check->occasions = 0;
        check->completed = false;
    }
    if (pg->dir == DATA_DIR_EMPTY || pg->in_backup)
        check->damage[0] = '\0';
    memcpy(pg->damage, check->damage, sizeof(pg->damage));
    pg->checking = is_searching(check) && mono_before(view->now, check->awaited_until);
}

struct damage_check *damage_check_new(const struct pg_server *server)
{
    struct damage_check *check = mem_struct(struct damage_check);
    check->server = server;
    check->catalog = pg_server_session(server, SETTINGS);
    check->other = pg_server_session_with_options(
        server, (struct session_options){ .database = check->search.name, .settings = SETTINGS });
    return check;
}

struct damage_check *damage_check_free(struct damage_check *check)
{
    if (check == NULL)
        return NULL;
    session_free(check->catalog);
    session_free(check->other);
    free(check);
    return NULL;
}
