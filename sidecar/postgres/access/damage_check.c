#include "sidecar/postgres/access/damage_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/session_settings.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/health/unsearched.h"
#include "sidecar/postgres/access/damage_file.h"
#include "sidecar/postgres/routine.h"

enum {
    REPAIR_MS = 2000,  /* between searches of the damaged databases */
    REST_FACTOR = 20,  /* that pause is at least this many times such a search's duration */
    ACCESS_MS = 10000, /* between runs of inputs_sql, and before the first retry of a search */
    RETRY_MAX_MS = 86400000,
    HURRY_MS = 1000, /* the same for a search that is awaited */
    HURRY_MAX_MS = 30000,
    ATTEMPTS_MAX = 4, /* for a database whose errors differ each time */
    START_MS = 5000,  /* how long a promotion waits for a postmaster's first search */
    /* statement_timeout at first. CREATE and DROP DATABASE wait 5 s for a session to leave. */
    PATIENCE_MS = 4000,
    PATIENCE_FACTOR = 4, /* after each timeout */
    PATIENCE_ROUTINE_MS = 64000,
    PATIENCE_MAX_MS = 3600000, /* for a search that is awaited */
    LOGIN_MS = 60000,          /* long, because a login that waits for a lock would outlive it */
};

/* Changes with a reload and with pg_database, and only then can the result of access_sql. */
static const char inputs_sql[] =
    "SELECT hashtext(concat(pg_conf_load_time(), sum(hashtext(concat(datname, datallowconn)))))"
    " FROM pg_database WHERE NOT datistemplate";

/* Changes with the databases that seem closed to this login. A search then finds out if they are. */
static const char access_sql[] =
    "WITH rules AS MATERIALIZED (SELECT name, auth_method FROM pg_hba_file_rules, unnest(database) name"
    " WHERE (type = 'local') = (inet_client_addr() IS NULL) AND user_name && ARRAY['all', user::text]),"
    " methods AS (SELECT datname, (SELECT auth_method FROM rules WHERE datallowconn AND CASE"
    " WHEN name ^@ '/' THEN datname ~ substr(name, 2) ELSE name IN ('all', datname) END LIMIT 1) method"
    " FROM pg_database WHERE NOT datistemplate)"
    " SELECT hashtext(string_agg(datname, ',' ORDER BY datname) || pg_conf_load_time()),"
    " hashtext(pg_conf_load_time()::text) FROM methods"
    " WHERE method IS DISTINCT FROM (SELECT method FROM methods WHERE datname = current_database())";

struct damage_check {
    const struct pg_server *server;
    struct session *catalog, *other; /* to the configured database, and to `name` */
    struct damage damage;
    struct source *work;          /* reads or writes the file */
    bool loaded, unsaved, unread; /* loaded: since the server started */
    bool wanted, followed, leader_changed;
    uint32_t occasions;
    int64_t access_hash, reload_hash;
    int64_t inputs_hash, examined_hash; /* of inputs_sql: the latest, and the one for access_hash */
    struct mono awaited_until, searched_at, repair_due, access_due;
    char closed[LIMIT_REASON], failed[LIMIT_REASON]; /* describe the databases that were skipped */

    struct unsearched unsearched;
    bool demanded; /* no data is destroyed until that set is empty */
    /* A demand never interrupts the search for an earlier one, which might then never end. */
    struct demand {
        uint64_t number;
        int64_t copy_revision;
    } latest, current, answered;
    struct mono advanced_at;
    struct mono retry_due; /* 0: none is scheduled */
    int64_t retry_ms, retry_patience_ms;

    struct search {
        /* Each scope includes the damaged databases. */
        enum scope { SCOPE_DAMAGED, SCOPE_UNSEARCHED, SCOPE_ALL } scope;
        bool found;
        int64_t patience_ms; /* of a database's first attempt */
        unsigned timeouts;   /* of the current database */
        struct mono began_at;
        int64_t done_oid, oid;
        unsigned attempts, closed, failed;
        char name[LIMIT_NAME];
        char suspicion[LIMIT_REASON];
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

static int64_t at_most(int64_t value, int64_t limit)
{
    return value < limit ? value : limit;
}

static void schedule_retry(struct damage_check *check, struct mono now)
{
    if (unsearched_is_empty(&check->unsearched)) {
        check->failed[0] = '\0';
        check->retry_ms = check->retry_patience_ms = check->retry_due.ms = 0;
    } else if (check->retry_due.ms == 0) {
        check->retry_ms = check->demanded ? at_most(2 * check->retry_ms + HURRY_MS, HURRY_MAX_MS)
                                          : at_most(2 * check->retry_ms + ACCESS_MS, RETRY_MAX_MS);
        check->retry_due = mono_add(now, check->retry_ms);
    }
}

/* The statement_timeout of the current database's next attempt. */
static int64_t patience_ms(const struct damage_check *check)
{
    int64_t patience = check->search.patience_ms;
    for (unsigned i = 0; i < check->search.timeouts; i++)
        patience *= PATIENCE_FACTOR;
    return at_most(patience, check->demanded ? PATIENCE_MAX_MS : PATIENCE_ROUTINE_MS);
}

static void run_query(struct damage_check *check, struct session *session, const char *query,
                      session_done_fn *done)
{
    auto_text struct text sql = text_newf(
        LIMIT_FILE, "SET LOCAL statement_timeout = %" PRId64 "; %s", patience_ms(check), query);
    session_run(session, text_str(&sql), LOGIN_MS + patience_ms(check), done, check);
}

static void end_search(struct damage_check *check)
{
    const struct search *search = &check->search;
    struct damage *damage = &check->damage;
    struct mono now = loop_now(check->server->loop);
    close_sessions(check);
    check->unsaved |= findings_match_inherited(damage);
    if (damage->n_lost == 0)
        (void)text_copy(
            damage->text, sizeof(damage->text),
            damage->untracked
                ? "too many files were lost to verify their repair; the runbook shows how to clear this"
                : "");
    int64_t rest_ms =
        search->scope == SCOPE_DAMAGED ? REST_FACTOR * mono_diff(now, search->began_at) : 0;
    check->repair_due = mono_add(now, REPAIR_MS + rest_ms);
    if (search->scope == SCOPE_ALL)
        check->searched_at = now;
    if (search->scope == SCOPE_ALL && search->closed == 0)
        check->closed[0] = '\0';
    if (search->scope != SCOPE_DAMAGED)
        schedule_retry(check, now);
    if (check->unsaved || check->unread)
        synchronize_file(check);
    pg_server_changed(check->server);
}

/* The databases with these OIDs were searched, are closed or do not exist. */
static void cover(struct damage_check *check, int64_t first, int64_t last)
{
    if (check->search.scope != SCOPE_DAMAGED && unsearched_remove(&check->unsearched, first, last))
        check->advanced_at = loop_now(check->server->loop);
}

/* Forgets the findings in the databases with these OIDs. */
static void forget(struct damage_check *check, int64_t first, int64_t last)
{
    struct damage *damage = &check->damage;
    size_t before = damage->n_lost;
    damage->n_lost = 0;
    for (size_t i = 0; i < before; i++)
        if (damage->lost[i].database < first || damage->lost[i].database > last)
            damage->lost[damage->n_lost++] = damage->lost[i];
    check->unsaved |= damage->n_lost != before;
}

/* `lost` has the rows of check_files, or is NULL. The alarm names a search's first finding. */
static void record_damage(struct damage_check *check, const PGresult *lost)
{
    struct search *search = &check->search;
    uint64_t before = findings_digest(&check->damage);
    bool unsaved = check->unsaved;
    if (lost != NULL)
        forget(check, search->oid, search->oid);
    else
        findings_add(&check->damage, (struct lost_file){ .database = search->oid });
    for (int row = 0; row < PQntuples(lost); row++)
        findings_add(&check->damage,
                     (struct lost_file){ search->oid, strtoll(PQgetvalue(lost, row, 1), NULL, 10),
                                         PQgetvalue(lost, row, 2)[0] == 't' });
    if (!search->found)
        (void)snprintf(check->damage.text, LIMIT_REASON, "database \"%.63s\" is damaged: %.200s",
                       search->name, search->suspicion);
    text_make_printable(check->damage.text);
    search->found = true;
    check->unsaved = unsaved || findings_digest(&check->damage) != before;
    if (check->unsaved)
        synchronize_file(check);
}

/* Class 28 is a refused login, and 55000 a closed database. No retry would change either. But a
 * server that refuses the list of databases (OID 0) has not been asked at all. */
static void record_skip(struct damage_check *check, const char *sqlstate)
{
    struct search *search = &check->search;
    bool closed =
        search->oid != 0 && (text_starts_with(sqlstate, "28") || text_equal(sqlstate, "55000") ||
                             strstr(search->suspicion, "no password supplied") != NULL);
    char *text = closed ? check->closed : check->failed;
    (void)snprintf(text, LIMIT_REASON, "%u of its databases, such as \"%.63s\": %.200s",
                   closed ? ++search->closed : ++search->failed, search->name, search->suspicion);
    text_make_printable(text);
    if (closed)
        cover(check, search->oid, search->oid);
    else if (search->oid != 0)
        unsearched_add(&check->unsearched, search->oid);
}

/* 57014 is a canceled statement. */
static void note_timeout(struct damage_check *check, const struct session_answer *answer)
{
    if (answer->code != ERR_TIMEOUT && !text_equal(answer->sqlstate, "57014"))
        return;
    check->search.timeouts++;
    if (check->search.scope != SCOPE_DAMAGED && patience_ms(check) > check->retry_patience_ms)
        check->retry_patience_ms = patience_ms(check);
}

/* A result counts when it comes twice, because a concurrent DROP also removes files and ends sessions. */
static void on_files_checked(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    const char *error =
        strstr(answer->err->text, ":  "); /* follows libpq's account of the connection */
    char text[LIMIT_REASON] = "";
    if (answer->code != ERR_OK)
        (void)text_copy(text, sizeof(text),
                        error != NULL ? error + strlen(":  ") : answer->err->text);
    else if (PQntuples(answer->result) > 0)
        (void)snprintf(text, sizeof(text), "the file %s was lost",
                       PQgetvalue(answer->result, 0, 0));
    bool repeated = text_equal(text, search->suspicion);
    memcpy(search->suspicion, text, sizeof(text));
    note_timeout(check, answer);
    if (text[0] == '\0') {
        forget(check, search->oid, search->oid);
        cover(check, search->oid, search->oid);
    } else if (!repeated && ++search->attempts < ATTEMPTS_MAX) {
        find_next_database(check);
        return;
    } else if (repeated && (answer->damage || answer->code == ERR_OK)) {
        record_damage(check, answer->result);
        cover(check, search->oid, search->oid);
    } else if (search->scope != SCOPE_DAMAGED) {
        record_skip(check, answer->sqlstate);
    }
    search->done_oid = search->oid;
    search->suspicion[0] = '\0';
    search->attempts = search->timeouts = 0;
    if (search->oid != 0)
        find_next_database(check);
    else
        end_search(check);
}

/* Replay creates a lost file again without its pages, so a known loss lasts as long as its relation.
 * An extension's access method may keep no file, and a standby has none for unlogged relations. */
static void check_files(struct damage_check *check, struct session *session)
{
    auto_text struct text sql = text_newf(
        LIMIT_FILE,
        "SELECT path, filenode, size IS NULL AND NOT pg_is_in_recovery() FROM pg_class,"
        " pg_relation_filenode(oid) filenode, pg_relation_filepath(oid) path, pg_stat_file(path, true)"
        " WHERE relpersistence = 'p' AND relam < 16384 AND path IS NOT NULL"
        " AND oid NOT IN (SELECT indexrelid FROM pg_index WHERE NOT indisvalid)"
        " AND (size IS NULL OR filenode = ANY ('{0");
    for (size_t i = 0; i < check->damage.n_lost; i++)
        if (check->damage.lost[i].database == check->search.oid &&
            !check->damage.lost[i].restorable)
            text_addf(&sql, ",%" PRId64, check->damage.lost[i].filenode);
    text_addf(&sql, "}')) ORDER BY filenode LIMIT %d", LOST_FILES_MAX + 1);
    run_query(check, session, text_str(&sql), on_files_checked);
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    struct search *search = &check->search;
    if (answer->code != ERR_OK) {
        search->oid = 0;
        (void)text_copy(search->name, sizeof(search->name),
                        check->server->config->postgresql.database);
        on_files_checked(check, answer);
    } else if (PQntuples(answer->result) > 0) {
        search->oid = strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
        forget(check, search->done_oid + 1, search->oid - 1);
        cover(check, search->done_oid + 1, search->oid - 1);
        session_copy_column(answer->result, 1, search->name, sizeof(search->name));
        check_files(check,
                    PQgetvalue(answer->result, 0, 2)[0] == 't' ? check->catalog : check->other);
    } else {
        forget(check, search->done_oid + 1, INT64_MAX);
        cover(check, search->done_oid + 1, INT64_MAX);
        end_search(check);
    }
}

static void find_next_database(struct damage_check *check)
{
    const struct unsearched *unsearched = &check->unsearched;
    enum scope scope = check->search.scope;
    int64_t from = scope == SCOPE_ALL          ? 0
                   : scope == SCOPE_UNSEARCHED ? unsearched->from
                                               : INT64_MAX;
    auto_text struct text sql =
        text_newf(LIMIT_FILE,
                  "SELECT oid, datname, datname = current_database() FROM pg_database"
                  " WHERE oid::int8 > %" PRId64 " AND datconnlimit <> -2"
                  " AND (NOT datistemplate AND oid::int8 >= %" PRId64 " OR oid = ANY ('{0",
                  check->search.done_oid, from);
    for (size_t i = 0; i < check->damage.n_lost; i++)
        text_addf(&sql, ",%" PRId64, check->damage.lost[i].database);
    for (size_t i = 0; scope == SCOPE_UNSEARCHED && i < unsearched->n; i++)
        text_addf(&sql, ",%" PRId64, unsearched->listed[i]);
    text_add(&sql, "}')) ORDER BY oid LIMIT 1");
    session_close(check->other);
    run_query(check, check->catalog, text_str(&sql), on_next_database);
}

static void request_search(struct damage_check *check)
{
    check->wanted = true;
    pg_server_changed(check->server);
}

static void on_access_read(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    if (answer->code != ERR_OK)
        return;
    int64_t hash = strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
    int64_t reload = strtoll(PQgetvalue(answer->result, 0, 1), NULL, 10);
    /* pg_hba_file_rules shows the file, so a search can be refused by rules that it never showed. */
    if (hash != check->access_hash ||
        (reload != check->reload_hash && damage_check_skipped(check)[0] != '\0'))
        request_search(check);
    check->reload_hash = reload;
    check->access_hash = hash;
    check->examined_hash = check->inputs_hash;
}

static void on_inputs_read(void *arg, const struct session_answer *answer)
{
    struct damage_check *check = arg;
    if (answer->code != ERR_OK)
        return;
    check->inputs_hash = strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
    if (check->inputs_hash != check->examined_hash)
        routine_run(check->server, access_sql, on_access_read, check);
}

static void begin_search(struct damage_check *check, enum scope scope, struct mono now)
{
    bool patient = scope == SCOPE_UNSEARCHED && check->retry_patience_ms > 0;
    check->search =
        (struct search){ .scope = scope,
                         .patience_ms = patient ? check->retry_patience_ms : PATIENCE_MS,
                         .began_at = now,
                         .done_oid = -1 };
    if (scope == SCOPE_ALL)
        check->wanted = false;
    if (scope == SCOPE_ALL && !check->demanded)
        check->unsearched = (struct unsearched){ .from = 0 };
    if (scope == SCOPE_UNSEARCHED)
        check->retry_due.ms = 0;
    find_next_database(check);
}

static void search_if_due(struct damage_check *check, const struct view *view)
{
    uint32_t occasions = damage_occasions(view);
    if (check->occasions == 0)
        check->awaited_until = mono_add(view->now, START_MS);
    check->wanted |= (occasions & ~check->occasions) != 0;
    check->occasions = occasions;
    if (is_searching(check))
        return;
    if (!check->wanted)
        check->awaited_until = view->now;
    int64_t interval_ms = check->server->settings->damage_check_interval_s * 1000;
    bool routine = interval_ms > 0 && mono_diff(view->now, check->searched_at) >= interval_ms;
    bool retry = check->retry_due.ms != 0 && !mono_before(view->now, check->retry_due);
    if (check->wanted || (routine && !retry)) {
        begin_search(check, SCOPE_ALL, view->now);
    } else if (retry) {
        begin_search(check, SCOPE_UNSEARCHED, view->now);
    } else if (check->damage.n_lost > 0 && !mono_before(view->now, check->repair_due)) {
        begin_search(check, SCOPE_DAMAGED, view->now);
    } else if (!mono_before(view->now, check->access_due) && routine_is_free(check->server) &&
               takeover_phase(view) != TAKEOVER_PROMOTING) {
        check->access_due = mono_add(view->now, ACCESS_MS);
        routine_run(check->server, inputs_sql, on_inputs_read, check);
    }
}

static void begin_demanded_search(struct damage_check *check)
{
    close_sessions(check);
    check->current = check->latest;
    check->unsearched = (struct unsearched){ .from = 0 };
    check->demanded = check->wanted = true;
    check->advanced_at = loop_now(check->server->loop);
    check->failed[0] = '\0';
    check->retry_ms = check->retry_patience_ms = check->retry_due.ms = 0;
}

/* A data ID that was written under another leader asks nothing of this member. */
static void track_demands(struct damage_check *check, const struct view *view)
{
    int64_t revision = damage_last_copy_revision(view);
    /* The revisions begin lower after etcd was restored or replaced. */
    if (revision < check->answered.copy_revision)
        check->answered.copy_revision = 0;
    if (revision < check->current.copy_revision)
        check->current.copy_revision = 0;
    if (view_other_leads(view)) {
        check->latest.copy_revision = revision;
        check->current = check->latest;
        check->demanded = false;
    } else if (damage_answers_copies(view) && revision != check->latest.copy_revision) {
        check->latest = (struct demand){ check->latest.number + 1, revision };
    }
    if (check->demanded && unsearched_is_empty(&check->unsearched)) {
        check->answered = check->current;
        check->demanded = false;
    }
    if (!check->demanded && check->current.number != check->latest.number)
        begin_demanded_search(check);
}

static void describe_obstacle(const struct damage_check *check, struct mono now,
                              char ret_text[LIMIT_REASON])
{
    if (!check->demanded || mono_diff(now, check->advanced_at) < DAMAGE_STUCK_MS)
        ret_text[0] = '\0';
    else if (check->failed[0] != '\0')
        memcpy(ret_text, check->failed, LIMIT_REASON);
    else if (session_busy(check->other))
        (void)snprintf(ret_text, LIMIT_REASON, "its database \"%.63s\": no response",
                       check->search.name);
    else
        (void)text_copy(ret_text, LIMIT_REASON, "its databases: no response");
    text_make_printable(ret_text);
}

void damage_check_update(struct damage_check *check, struct view *view)
{
    struct pg_view *pg = &view->pg;
    struct damage *damage = &check->damage;
    bool first = check->awaited_until.ms == 0; /* a stopped server can become the leader too (V2) */
    if (first)
        check->awaited_until = mono_add(view->now, START_MS);
    if (first || (pg->state != PG_DOWN && !check->loaded && check->work == NULL)) {
        check->loaded = true;
        synchronize_file(check);
    }
    check->loaded &= pg->state != PG_DOWN;
    if (pg->state == PG_DOWN) /* the next server can have other files */
        check->unsearched = (struct unsearched){ .from = 0 };
    for (size_t i = 0; i < damage->n_lost; i++)
        damage->lost[i].restorable &= pg->state == PG_UP;
    track_demands(check, view);
    if (pg->state == PG_UP || pg->no_session == NO_SESSION_FAILING ||
        pg->stall.login_since.ms != 0) {
        search_if_due(check, view);
    } else {
        close_sessions(check);
        check->occasions = 0;
    }
    if (pg->dir == DATA_DIR_EMPTY) {
        *damage = (struct damage){ .n_lost = 0 };
        check->unsaved = false;
    }
    check->leader_changed |= damage_remember_leader(view, damage->leader_lost);
    if (check->leader_changed && damage->n_lost > 0 && pg->state == PG_UP && check->work == NULL) {
        check->leader_changed = false;
        check->unsaved = true;
        synchronize_file(check);
    }
    memcpy(pg->damage, damage->text, sizeof(pg->damage));
    findings_list(damage, pg->lost);
    pg->damage_shared = damage_is_within(pg->lost, damage->leader_lost);
    pg->checking = is_searching(check) && mono_before(view->now, check->awaited_until);
    pg->unsearched = !unsearched_is_empty(&check->unsearched);
    pg->search_demanded = check->demanded;
    pg->searched_revision = check->answered.copy_revision;
    describe_obstacle(check, view->now, pg->search_obstacle);
    pg->followed = check->followed =
        pg->state == PG_UP &&
        (check->followed || (pg->standby.streaming && view_other_leads(view)));
}

uint64_t damage_check_demand(struct damage_check *check)
{
    pg_server_changed(check->server);
    return ++check->latest.number;
}

bool damage_check_has_answered(const struct damage_check *check, uint64_t demand)
{
    return check->answered.number >= demand;
}

const char *damage_check_skipped(const struct damage_check *check)
{
    return check->failed[0] != '\0' ? check->failed : check->closed;
}

struct damage_check *damage_check_new(const struct pg_server *server)
{
    struct damage_check *check = mem_struct(struct damage_check);
    check->server = server;
    check->catalog = pg_server_session(server, SESSION_NO_LOADER);
    check->other = pg_server_session_with_options(
        server,
        (struct session_options){ .database = check->search.name, .settings = SESSION_NO_LOADER });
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
