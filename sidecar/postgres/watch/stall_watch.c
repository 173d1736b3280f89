#include "sidecar/postgres/watch/stall_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "loop/detached.h"
#include "loop/loop.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/health/stall_tracker.h"
#include "sidecar/postgres/datadir/paths.h"

enum {
    TICK_MS = 200,       /* interval between cycles while a stall test is outstanding */
    LOGIN_MS = 100,      /* how long a test login stands for the test connection */
    TIME_JUMP_MS = 2000, /* a longer gap between cycles means that the sidecar itself stalled */
    VERIFY_MS = 500,     /* between the tests of a standby whose leader is stalled */
    /* Timeout of test queries. It is long because a backend stuck on the disk would outlive it. */
    QUERY_TIMEOUT_MS = 60000,
};

/* The test commit: a transactional message writes a commit record and touches no table. */
static const char commit_sql[] = "SELECT pg_logical_emit_message(true, 'pgvigil', 'stall')";
/* The only way to make PostgreSQL itself call fsync without writing WAL. The temporary slot is
 * dropped with the session. */
static const char fsync_sql[] =
    "SELECT pg_create_physical_replication_slot('pgvigil_test_' || pg_backend_pid(), false, true)";

/* ---- the test connection ---- */

/* Tests that the postmaster accepts connections, which an already open session does not show. The
 * test connects and sends nothing. The postmaster forks a child, which closes the connection; that
 * takes no connection slot, and is logged only with log_connections. A test login that succeeds
 * promptly shows the same, and saves that process. */

struct connect_attempt {
    struct connect_check *check;
    int fd;
    struct source *source; /* watches `fd`; NULL: no attempt is under way */
};

/* The state of the connection test. Zero-initialize it. */
struct connect_check {
    struct mono since; /* no attempt has ended since then; 0: none is outstanding */
    /* The oldest attempt, which a slow server answers first, and the newest, in case only one child
     * hangs. */
    struct connect_attempt attempts[2];
};

static void end_attempt(struct connect_attempt *attempt)
{
    if (attempt->source == NULL)
        return;
    attempt->source = source_free(attempt->source);
    close(attempt->fd);
}

static void connect_check_end(struct connect_check *check)
{
    end_attempt(&check->attempts[0]);
    end_attempt(&check->attempts[1]);
    check->since = (struct mono){ 0 };
}

/* Advances a test connection. A refusal ends the test too: a server that is down is not stalled. */
static void on_socket(void *arg, int events)
{
    struct connect_attempt *attempt = arg;
    int error = 0;
    socklen_t size = sizeof(error);
    (void)getsockopt(attempt->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == ETIMEDOUT)
        end_attempt(attempt);
    else if (error == 0 && (events & LOOP_READ) == 0 && shutdown(attempt->fd, SHUT_WR) == 0)
        source_set_interest(attempt->source, LOOP_READ);
    else
        connect_check_end(attempt->check);
}

/* Returns the size of the address, or 0 if there is none. */
static socklen_t find_address(const struct pg_paths *paths, struct sockaddr_storage *ret_address)
{
    if (paths->local_host[0] == '/') {
        struct sockaddr_un local = { .sun_family = AF_UNIX };
        int len = snprintf(local.sun_path, sizeof(local.sun_path), "%s/.s.PGSQL.%d",
                           paths->local_host, paths->port);
        memcpy(ret_address, &local, sizeof(local));
        return (size_t)len < sizeof(local.sun_path) ? sizeof(local) : 0;
    }
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                    .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    char port[12];
    (void)snprintf(port, sizeof(port), "%d", paths->port);
    if (getaddrinfo(paths->local_host, port, &hints, &found) != 0)
        return 0;
    socklen_t size = found->ai_addrlen;
    memcpy(ret_address, found->ai_addr, size);
    freeaddrinfo(found);
    return size;
}

static void connect_check_begin(struct connect_check *check, struct loop *loop,
                                const struct pg_paths *paths)
{
    struct connect_attempt *attempt = &check->attempts[check->attempts[0].source != NULL];
    struct sockaddr_storage address = { .ss_family = AF_UNSPEC };
    socklen_t size = find_address(paths, &address);
    end_attempt(attempt);
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 && check->attempts[0].source == NULL) /* the sidecar's own limit is no evidence */
        connect_check_end(check);
    if (fd < 0)
        return;
    int error = connect(fd, (struct sockaddr *)&address, size) == 0 ? 0 : errno;
    mono_track_since(&check->since, true, loop_now(loop));
    if (error == 0 || error == EINPROGRESS) {
        *attempt = (struct connect_attempt){ .check = check, .fd = fd };
        attempt->source = loop_fd(loop, fd, LOOP_WRITE, on_socket, attempt);
        return;
    }
    close(fd);
    if (error != EAGAIN) /* EAGAIN means that the listen queue is full */
        connect_check_end(check);
}

/* ---- the test write ---- */

/* Tests that the volumes of the WAL, the data and the state directory complete a write, one after
 * another. It runs on a thread of its own, because a hung disk can occupy the whole pool. It leaves
 * no file. */

struct disk_check {

    struct detached *write; /* NULL: no test is under way */
    struct mono since;      /* when that write began; 0: none */
    struct mono began;      /* when the write on the first volume began */
    int volume;
};

enum { VOLUME_WAL, VOLUME_DATA, VOLUME_STATE, VOLUME_MAX };

struct test_write {
    char directory[LIMIT_PATH];
    bool passed;
};

/* Writes and syncs a temporary file. Without O_TMPFILE, as on NFS, it fsyncs the directory. */
static void write_and_sync(void *value)
{
    struct test_write *job = value;
    auto_close int file = open(job->directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (file >= 0) {
        job->passed = write(file, "", 1) == 1 && fdatasync(file) == 0;
        return;
    }
    auto_close int directory = open(job->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    job->passed = directory >= 0 && fsync(directory) == 0;
}

static void disk_check_end(struct disk_check *check)
{
    check->write = detached_free(check->write);
    check->since = (struct mono){ 0 };
}

/* ---- the watch ---- */

struct stall_watch {
    const struct pg_server *server;
    const struct conf_role *role;
    struct login_check *login;
    struct source *tick;
    struct connect_check connect;
    struct disk_check disk;
    struct session *commit, *fsync;
    struct policy policy; /* copied in the last cycle */
    bool verifies;        /* this standby should test its own disk (stall_self_test_is_requested) */
    struct mono updated_at, resumed_at;

    /* State that is reset for each new postmaster. */
    struct stall_run {
        int64_t guard_ms;
        uint64_t child;
        struct stall_facts facts;
        struct stall_tracker tracker;
        struct mono sampled_at;
        size_t n_walsenders;
        lsn_t received; /* the sum of the positions that the standbys publish */
        /* earliest time of each next test */
        struct mono connect_at, disk_at, fsync_at, commit_at;
        struct mono self_test_began; /* the test writes that led to the running fsync test */
        bool committed;              /* a test commit was made during these waits for I/O */
    } run;
};

static struct mono current_time(const struct stall_watch *watch)
{
    return loop_now(watch->server->loop);
}

static bool is_probe_unanswered(const struct stall_watch *watch)
{
    struct mono answered_at = probe_state(watch->server->probe)->answered_at;
    struct mono since = mono_is_never(answered_at) ? watch->server->state_since : answered_at;
    return mono_diff(current_time(watch), since) > STALL_SILENT_MS;
}

/* Handles the result of the test commit. Only a timeout indicates a stall: an error comes from a
 * working server, or shows that none is running. */
static void on_committed(void *arg, const struct session_answer *answer)
{
    struct stall_watch *watch = arg;
    if (answer->code != ERR_TIMEOUT && is_probe_unanswered(watch))
        stall_tracker_reset(&watch->run.tracker, &watch->run.facts);
    watch->run.commit_at = mono_add(current_time(watch), STALL_SILENT_MS);
    session_close(watch->commit);
}

/* Makes a test commit if the probe gets no response, to tell a slow server from a stalled one; and
 * once if processes wait for I/O while no client writes, so that the samples show a stall. */
static void test_commit(struct stall_watch *watch)
{
    struct stall_run *run = &watch->run;
    struct mono now = current_time(watch);
    const struct probe_state *probe = probe_state(watch->server->probe);
    bool standby = probe->answered ? probe->view.in_recovery : watch->role->standby;
    bool waits = mono_true_for(run->tracker.io_since, now, watch->policy.ttl_ms / 4);
    bool silent = is_probe_unanswered(watch);
    run->committed &= run->tracker.last.io_waits;
    if (standby || watch->server->state == PG_STOPPING || mono_before(now, run->commit_at))
        return;
    if (silent)
        mono_track_since(&run->facts.wal_since, true, now);
    bool useful = silent || (waits && !run->committed && run->facts.wal_since.ms == 0);
    if (!useful || session_busy(watch->commit))
        return;
    run->committed = true;
    session_run(watch->commit, commit_sql, QUERY_TIMEOUT_MS, on_committed, watch);
}

/* Handles the result of the fsync test. It also counts as passed if no replication slot can be
 * created (53400, 55000): the new session and the sidecar's own test writes have succeeded. */
static void on_fsync_tested(void *arg, const struct session_answer *answer)
{
    struct stall_watch *watch = arg;
    if (answer->code == ERR_OK || strcmp(answer->sqlstate, "53400") == 0 ||
        strcmp(answer->sqlstate, "55000") == 0) {
        watch->run.facts.verified_at = current_time(watch);
        watch->run.facts.self_test_ms = mono_diff(current_time(watch), watch->run.self_test_began);
    }
    if (answer->code != ERR_TIMEOUT)
        watch->run.facts.fsync_since = (struct mono){ 0 };
    session_close(watch->fsync);
    pg_server_changed(watch->server);
}

static void test_fsync(struct stall_watch *watch)
{
    struct mono now = current_time(watch);
    bool due = watch->server->state == PG_UP && !mono_before(now, watch->run.fsync_at);
    if (!(watch->verifies || due) || session_busy(watch->fsync))
        return;
    watch->run.self_test_began = watch->disk.began;
    watch->run.fsync_at = mono_add(now, watch->policy.ttl_ms);
    mono_track_since(&watch->run.facts.fsync_since, true, current_time(watch));
    session_run(watch->fsync, fsync_sql, QUERY_TIMEOUT_MS, on_fsync_tested, watch);
}

static void on_test_write_done(void *arg, const void *value);

/* Starts a test write on `volume`; none may be under way. Without a thread, the test just ends. */
static void begin_test_write(struct stall_watch *watch, int volume)
{
    struct disk_check *check = &watch->disk;
    const struct pg_paths *paths = &watch->server->paths;
    struct test_write job = { .passed = false };
    if (volume == VOLUME_WAL)
        path_join(job.directory, paths->data, "pg_wal");
    else
        (void)text_copy(job.directory, sizeof(job.directory),
                        volume == VOLUME_DATA ? paths->data : paths->state_dir);
    check->volume = volume;
    check->write = detached_start(watch->server->loop, write_and_sync, &job, sizeof(job),
                                  on_test_write_done, watch);
    mono_track_since(&check->since, check->write != NULL, current_time(watch));
}

static void on_test_write_done(void *arg, const void *value)
{
    struct stall_watch *watch = arg;
    bool passed = ((const struct test_write *)value)->passed;
    disk_check_end(&watch->disk);
    if (passed && watch->disk.volume + 1 < VOLUME_MAX)
        begin_test_write(watch, watch->disk.volume + 1);
    else if (passed)
        test_fsync(watch);
}

static bool suspects_disk_stall(const struct stall_watch *watch)
{
    const struct stall_run *run = &watch->run;
    struct mono now = current_time(watch);
    int64_t after_ms = watch->policy.ttl_ms / 4;
    return run->facts.fsync_since.ms != 0 || mono_true_for(run->tracker.io_since, now, after_ms) ||
           mono_true_for(run->tracker.sync_since, now, after_ms) ||
           (watch->server->state != PG_UP && mono_diff(now, watch->server->state_since) > after_ms);
}

static void test_disk(struct stall_watch *watch)
{
    struct mono now = current_time(watch);
    if (watch->disk.write != NULL || mono_before(now, watch->run.disk_at) ||
        !(watch->verifies || suspects_disk_stall(watch)))
        return;
    watch->run.disk_at =
        mono_add(now, watch->verifies ? VERIFY_MS : stall_test_interval_ms(&watch->policy));
    watch->disk.began = now;
    begin_test_write(watch, VOLUME_WAL);
}

static void count_passed_login(struct stall_watch *watch)
{
    if (login_check_passed(watch->login) &&
        !mono_before(login_check_began_at(watch->login), watch->connect.since))
        connect_check_end(&watch->connect);
}

static void test_connect(struct stall_watch *watch)
{
    struct mono now = current_time(watch), login_at = login_check_began_at(watch->login);
    if (login_at.ms == now.ms && watch->connect.since.ms == 0) {
        watch->connect.since = now;
        source_arm_in(watch->tick, LOGIN_MS);
        watch->run.connect_at = mono_add(now, stall_test_interval_ms(&watch->policy));
    }
    count_passed_login(watch);
    if (watch->connect.since.ms == login_at.ms && mono_diff(now, login_at) < LOGIN_MS)
        return;
    /* Do not wait if that login is late, or if the last attempt found the listen queue full. */
    bool queued = watch->connect.attempts[0].source != NULL || watch->connect.since.ms == 0;
    if (queued && mono_before(now, watch->run.connect_at))
        return;
    watch->run.connect_at = mono_add(now, stall_test_interval_ms(&watch->policy));
    connect_check_begin(&watch->connect, watch->server->loop, &watch->server->paths);
}

static void sample_probe_result(struct stall_watch *watch)
{
    struct stall_run *run = &watch->run;
    const struct probe_state *probe = probe_state(watch->server->probe);
    if (!probe->answered || probe->viewed_at.ms == run->sampled_at.ms) {
        /* After an error, for example during a shutdown, the last sample no longer counts. */
        bool refused = !probe->answered || mono_before(probe->viewed_at, probe->answered_at);
        if (refused && !is_probe_unanswered(watch) && !session_busy(watch->commit))
            stall_tracker_reset(&run->tracker, &run->facts);
        return;
    }
    run->sampled_at = probe->viewed_at;
    stall_tracker_add_sample(&run->tracker, &run->facts, &probe->stall, probe->viewed_at,
                             watch->policy.ttl_ms);
    /* A WAL sender is gone. Test connections now, before its standby is blamed for not
     * reconnecting. */
    if (probe->view.n_walsenders < run->n_walsenders) {
        run->connect_at = probe->viewed_at;
        login_check_expedite(watch->login);
    }
    run->n_walsenders = probe->view.n_walsenders;
}

static void apply_guard_status(struct stall_watch *watch, const struct guard_status *guard)
{
    struct stall_run *run = &watch->run;
    bool same = run->guard_ms == guard->guard_since.ms && run->child == guard->children;
    if (!same || guard->child != GUARD_CHILD_RUNNING) {
        struct mono killed_since = run->facts.killed_since;
        connect_check_end(&watch->connect);
        session_close(watch->commit);
        session_close(watch->fsync);
        login_check_reset(watch->login);
        *run = (struct stall_run){ .guard_ms = guard->guard_since.ms,
                                   .child = guard->children,
                                   .facts.killed_since = killed_since };
    }
    bool lingers = guard->connected && guard->child == GUARD_CHILD_DYING && !guard->exiting;
    mono_track_since(&run->facts.killed_since, lingers, current_time(watch));
}

static bool has_outstanding_test(const struct stall_watch *watch)
{
    const struct stall_facts *facts = &watch->run.facts;
    return watch->verifies || watch->connect.since.ms != 0 || watch->disk.since.ms != 0 ||
           facts->wal_since.ms != 0 || facts->fsync_since.ms != 0 || facts->login_since.ms != 0;
}

static void on_tick(void *arg)
{
    struct stall_watch *watch = arg;
    count_passed_login(watch);
    if (has_outstanding_test(watch))
        pg_server_changed(watch->server);
}

void stall_watch_probed(struct stall_watch *watch)
{
    const struct guard_status *guard = guard_client_status(watch->server->guard);
    apply_guard_status(watch, guard);
    if (guard->child != GUARD_CHILD_RUNNING || watch->policy.ttl_ms == 0)
        return;
    sample_probe_result(watch);
    login_check_update(watch->login, &watch->policy, &watch->run.facts);
    test_connect(watch);
    test_commit(watch);
    test_disk(watch);
    if (has_outstanding_test(watch) && !source_armed(watch->tick))
        source_arm_with_slack(watch->tick, TICK_MS, TICK_MS);
}

/* Resets stall tracking if the primary does not answer the probe but its standbys still receive
 * WAL, which shows that it still serves clients. */
static void reset_if_standbys_advance(struct stall_watch *watch, const struct view *view)
{
    lsn_t received = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        received += view->dcs.peers[i].member.receive_lsn;
    if (received > watch->run.received && !view->pg.in_recovery && is_probe_unanswered(watch))
        stall_tracker_reset(&watch->run.tracker, &watch->run.facts);
    watch->run.received = received;
}

void stall_watch_update(struct stall_watch *watch, struct view *view)
{
    struct stall_facts *facts = &watch->run.facts;
    bool verifies = stall_self_test_is_requested(view);
    if (verifies && !watch->verifies)
        watch->run.disk_at = view->now;
    watch->verifies = verifies;
    watch->policy = view->policy;
    reset_if_standbys_advance(watch, view);
    stall_watch_probed(watch);
    facts->connect_since = watch->connect.since;
    facts->disk_since = watch->disk.since;
    /* The duration of an old test says nothing about the disk now. */
    if (mono_diff(view->now, facts->verified_at) > 3 * facts->self_test_ms)
        facts->self_test_ms = 0;
    view->pg.stall = *facts;
    if (mono_diff(view->now, watch->updated_at) > TIME_JUMP_MS || view->guard.halted)
        watch->resumed_at = view->now;
    watch->updated_at = view->now;
    stall_facts_restart_timing(&view->pg.stall, watch->resumed_at);
    if (stall_find(view).cause != STALL_NONE)
        view->pg.stall.stalled_at = facts->stalled_at = view->now;
}

struct stall_watch *stall_watch_new(const struct pg_server *server, const struct conf_role *role,
                                    struct login_check *login)
{
    struct stall_watch *watch = mem_struct(struct stall_watch);
    watch->server = server;
    watch->role = role;
    watch->login = login;
    watch->tick = loop_timer(server->loop, on_tick, watch);
    watch->commit = pg_server_session(server, "");
    watch->fsync = pg_server_session(server, "");
    return watch;
}

struct stall_watch *stall_watch_free(struct stall_watch *watch)
{
    if (watch == NULL)
        return NULL;
    connect_check_end(&watch->connect);
    disk_check_end(&watch->disk);
    session_free(watch->commit);
    session_free(watch->fsync);
    source_free(watch->tick);
    free(watch);
    return NULL;
}
