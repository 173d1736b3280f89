#include "sidecar/postgres/access/damage_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/postgres/access/damage_file.h"
#include "sidecar/postgres/access/damage_query.h"

enum {
    INTERVAL_MS = 30000,
    SUSPECT_MS = 2000,  /* the interval while there is damage, or logins fail */
    FRESH_MS = 1000,    /* a search that began this recently need not be repeated */
    REST_FACTOR = 20,   /* with many databases, the pause is this many times a search's duration */
    ATTEMPTS_MAX = 4,   /* for a database whose findings differ each time */
    TIMEOUT_MS = 60000, /* long, because a login that waits for a lock would outlive it */
};

/* CREATE and DROP DATABASE wait 5 s for a session to leave. */
#define SETTINGS "-c statement_timeout=4000"

struct damage_check {
    const struct pg_server *server;
    struct session *catalog, *other; /* to the configured database, and to `name` */
    struct damage damage;
    struct source *work;          /* reads or writes the file */
    bool loaded, unsaved, unread; /* loaded: since the server started */
    uint32_t occasions;
    int64_t copy_revision;
    bool completed; /* a search has, since the server started */
    struct mono awaited_since, began_at, ended_at;
    bool wanted; /* an occasion came after the last search had begun */

    struct search {
        int64_t done_oid, oid;
        unsigned passed, attempts;
        char name[4 * LIMIT_NAME]; /* in UTF-8 */
        char suspicion[LIMIT_REASON];
        bool found;
        bool keeps_damage; /* a database has failed, or the damaged one could not be checked */
    } search;
};

static void find_next_database(struct damage_check *check);
static void synchronize_file(struct damage_check *check);

static bool is_searching(const struct damage_check *check)
{
    return check->work != NULL || session_busy(check->catalog) || session_busy(check->other);
}

static void close_sessions(struct damage_check *check)
{
    session_close(check->catalog);
    session_close(check->other);
}

struct file_job {
    struct damage_check *check;
    char data[LIMIT_PATH];
    struct damage damage;
    bool writes, succeeded;
};

static void access_file(void *arg)
{
    struct file_job *job = arg;
    job->succeeded = job->writes ? damage_file_write(job->data, &job->damage)
                                 : damage_file_read(job->data, &job->damage);
}

static void on_file_accessed(void *arg)
{
    auto_free struct file_job *job = arg;
    struct damage_check *check = job->check;
    check->work = source_free(check->work);
    check->unread = !job->writes && !job->succeeded;
    if (job->succeeded && !job->writes)
        check->damage = job->damage;
    if (job->succeeded && check->unsaved) /* it changed during the write */
        synchronize_file(check);
    check->unsaved |= job->writes && !job->succeeded;
    pg_server_changed(check->server);
}

/* Saves a new finding, or else loads the saved one. */
static void synchronize_file(struct damage_check *check)
{
    if (check->work != NULL)
        return;
    struct file_job *job = mem_struct(struct file_job);
    *job = (struct file_job){ .check = check, .damage = check->damage, .writes = check->unsaved };
    check->unsaved = false;
    memcpy(job->data, check->server->paths.data, sizeof(job->data));
    check->work = loop_work(check->server->loop, access_file, on_file_accessed, free, job);
}

static void end_search(struct damage_check *check)
{
    close_sessions(check);
    check->completed = true;
    if (check->unsaved || check->unread)
        synchronize_file(check);
    check->ended_at = loop_now(check->server->loop);
    pg_server_changed(check->server);
}

static bool has_damage_in(const struct damage *damage, int64_t database)
{
    for (size_t i = 0; i < damage->n_lost; i++)
        if (damage->lost[i].database == database)
            return true;
    return damage->database == database;
}

/* Replaces the current database's lost files by the rows of damage_query. */
static void record_lost_files(struct damage_check *check, const PGresult *rows)
{
    struct damage *damage = &check->damage;
    size_t before = damage->n_lost;
    damage->n_lost = 0;
    for (size_t i = 0; i < before; i++)
        if (damage->lost[i].database != check->search.oid)
            damage->lost[damage->n_lost++] = damage->lost[i];
    for (int row = 0; row < PQntuples(rows); row++) {
        if (damage->n_lost == LOST_FILES_MAX) {
            check->unsaved |= !damage->untracked;
            damage->untracked = true;
            break;
        }
        damage->lost[damage->n_lost++] =
            (struct lost_file){ check->search.oid, strtoll(PQgetvalue(rows, row, 1), NULL, 10),
                                strtoll(PQgetvalue(rows, row, 2), NULL, 10),
                                strtoll(PQgetvalue(rows, row, 3), NULL, 10) };
        check->unsaved |= PQgetvalue(rows, row, 4)[0] == 't';
    }
    check->unsaved |= damage->n_lost != before;
}

/* The alarm names a search's first finding. */
static void record_damage(struct damage_check *check, const PGresult *lost)
{
    struct damage *damage = &check->damage;
    struct search *search = &check->search;
    if (lost != NULL)
        record_lost_files(check, lost);
    if (!search->found && strcmp(damage->text, search->suspicion) != 0) {
        memcpy(damage->text, search->suspicion, sizeof(damage->text));
        damage->database = search->oid;
        check->unsaved = true;
    }
    search->found = true;
    if (check->unsaved)
        synchronize_file(check);
    pg_server_changed(check->server);
}

static void leave_database(struct damage_check *check)
{
    struct search *search = &check->search;
    search->done_oid = search->oid;
    search->suspicion[0] = '\0';
    search->attempts = 0;
    find_next_database(check);
}

/* A finding counts when it is made twice, because a concurrent DROP also removes files. `lost` has the
 * rows of missing files, or is NULL. */
static void suspect(struct damage_check *check, const char *finding, const PGresult *lost)
{
    struct search *search = &check->search;
    const char *error = strstr(finding, ":  "); /* follows libpq's account of the connection */
    char text[LIMIT_REASON];
    (void)snprintf(text, sizeof(text), "database \"%.63s\" is damaged: %.200s",
                   search->oid != 0 ? search->name : check->server->config->postgresql.database,
                   error != NULL ? error + strlen(":  ") : finding);
    text_make_printable(text);
    if (strcmp(text, search->suspicion) == 0) {
        record_damage(check, lost);
    } else if (++search->attempts < ATTEMPTS_MAX) {
        memcpy(search->suspicion, text, sizeof(text));
        find_next_database(check);
        return;
    }
    search->keeps_damage = true;
    if (search->oid != 0)
        leave_database(check);
    else
        end_search(check);
}

static void on_files_checked(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    if (answer->damage) {
        suspect(check, answer->err->text, NULL);
    } else if (answer->code == ERR_OK && PQntuples(answer->result) > 0) {
        char finding[LIMIT_URL];
        (void)snprintf(finding, sizeof(finding), "the file %s was lost or truncated",
                       PQgetvalue(answer->result, 0, 0));
        suspect(check, finding, answer->result);
    } else {
        search->keeps_damage |=
            answer->code != ERR_OK && has_damage_in(&check->damage, search->oid);
        if (answer->code == ERR_OK)
            record_lost_files(check, answer->result);
        search->passed += answer->code == ERR_OK;
        leave_database(check);
    }
}

static void check_files(struct damage_check *check, struct session *session)
{
    auto_text struct text sql = text_new(LIMIT_FILE);
    damage_query(&check->damage, check->search.oid, &sql);
    session_run(session, text_str(&sql), TIMEOUT_MS, on_files_checked, check);
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    if (answer->damage) {
        search->oid = 0;
        suspect(check, answer->err->text, NULL);
    } else if (answer->code == ERR_OK && PQntuples(answer->result) > 0) {
        search->oid = strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
        session_copy_column(answer->result, 1, search->name, sizeof(search->name));
        check_files(check,
                    PQgetvalue(answer->result, 0, 2)[0] == 't' ? check->catalog : check->other);
    } else {
        if (answer->code == ERR_OK && !search->keeps_damage && check->damage.untracked)
            (void)text_copy(
                check->damage.text, sizeof(check->damage.text),
                "too many files were lost to verify their repair; the runbook shows how to clear this");
        search->keeps_damage |= check->damage.untracked;
        if (answer->code == ERR_OK && !search->keeps_damage && check->damage.text[0] != '\0') {
            check->damage = (struct damage){ .database = 0 };
            check->unsaved = true;
        }
        end_search(check);
    }
}

static void find_next_database(struct damage_check *check)
{
    auto_text struct text sql =
        text_newf(LIMIT_FILE,
                  "SELECT oid, datname, datname = current_database() FROM pg_database"
                  " WHERE oid > '%" PRId64 "' AND datconnlimit <> -2"
                  " AND (datallowconn AND NOT datistemplate OR oid IN ('%" PRId64 "'",
                  check->search.done_oid, check->damage.database);
    for (size_t i = 0; i < check->damage.n_lost; i++)
        text_addf(&sql, ",'%" PRId64 "'", check->damage.lost[i].database);
    text_add(&sql, ")) ORDER BY oid LIMIT 1");
    session_close(check->other);
    session_run(check->catalog, text_str(&sql), TIMEOUT_MS, on_next_database, check);
}

static bool routine_search_is_due(const struct damage_check *check, const struct view *view)
{
    bool suspected = check->damage.text[0] != '\0' || view->pg.stall.login_since.ms != 0;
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
        check->awaited_since = view->now;
    check->wanted |= urgent && mono_diff(view->now, check->began_at) >= FRESH_MS;
    if (is_searching(check) || fresh ||
        !(check->wanted || !check->completed || routine_search_is_due(check, view)))
        return;
    check->wanted = false;
    check->search = (struct search){ .oid = 0 };
    check->began_at = view->now;
    find_next_database(check);
}

void damage_check_update(struct damage_check *check, struct view *view)
{
    struct pg_view *pg = &view->pg;
    if (check->awaited_since.ms == 0) { /* a stopped server can become the leader too (V2) */
        check->awaited_since = view->now;
        check->loaded = true;
        synchronize_file(check);
    }
    check->loaded &= pg->state != PG_DOWN;
    if (pg->state != PG_DOWN && !check->loaded && check->work == NULL) {
        check->loaded = true;
        synchronize_file(check);
    }
    if (pg->state == PG_UP || pg->no_session == NO_SESSION_FAILING ||
        pg->stall.login_since.ms != 0) {
        search_if_due(check, view);
    } else {
        close_sessions(check);
        check->occasions = 0;
        check->completed = false;
    }
    if (pg->dir == DATA_DIR_EMPTY) {
        check->damage = (struct damage){ .database = 0 };
        check->unsaved = false;
    }
    memcpy(pg->damage, check->damage.text, sizeof(pg->damage));
    bool routine = check->completed && check->search.suspicion[0] == '\0';
    pg->checking =
        is_searching(check) && mono_diff(view->now, check->awaited_since) <
                                   damage_patience_ms(view, routine ? check->search.passed : 0);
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
    source_free(check->work);
    session_free(check->catalog);
    session_free(check->other);
    free(check);
    return NULL;
}
