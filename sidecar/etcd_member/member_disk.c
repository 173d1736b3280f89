#include "sidecar/etcd_member/member_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/config/origin.h"
#include "sidecar/etcd_member/etcd_argv.h"
#include "sidecar/etcd_member/stored_members.h"
#include "json/json.h"

enum { MARKER_BYTES = 512, MARKER_DIRS = 2, DIR_PATH_MAX = LIMIT_PATH - 64, KEPT_ASIDE = 2 };

static const char aside_prefix[] = "member.old-"; /* followed by the time in seconds */

struct paths {
    char etcd_data[LIMIT_PATH];
    char pgdata[LIMIT_PATH];  /* "": no PostgreSQL on this node */
    char peer_url[LIMIT_URL]; /* https; "" without pgvigil.tls */
    size_t n;
    char dir[MARKER_DIRS][LIMIT_PATH]; /* directories of the marker files */
};

struct job {
    enum member_disk_job kind;
    struct member_marker marker;
    struct paths paths;
    struct member_disk_facts facts;
    struct err err;
    struct member_disk *owner;
};

struct member_disk {
    struct loop *loop;
    const struct config *config;
    loop_fn *changed;
    void *arg;
    struct source *work; /* NULL: idle */
    bool known;
    struct member_disk_facts facts;
};

static void find_paths(const struct config *config, struct paths *paths)
{
    *paths = (struct paths){ .n = 1 };
    const char *data_dir = config->managed.data_dir;
    if (config->tls.mode != CONFIG_TLS_OFF)
        (void)text_copy(paths->peer_url, LIMIT_URL, config_own_member(&config->managed)->peer_url);
    (void)snprintf(paths->etcd_data, LIMIT_PATH, "%.*s", DIR_PATH_MAX, data_dir);
    size_t len = strlen(paths->etcd_data);
    while (len > 1 && paths->etcd_data[len - 1] == '/')
        paths->etcd_data[--len] = '\0';
    const char *slash = strrchr(paths->etcd_data, '/');
    int parent = slash == NULL ? 0 : (int)(slash - paths->etcd_data);
    (void)snprintf(paths->dir[0], LIMIT_PATH, "%.*s/pgvigil", parent, paths->etcd_data);
    if (config->managed.marker_dir != NULL)
        (void)snprintf(paths->dir[0], LIMIT_PATH, "%.*s", DIR_PATH_MAX, config->managed.marker_dir);
    if (config->postgresql.data_dir == NULL)
        return;
    (void)snprintf(paths->pgdata, LIMIT_PATH, "%.*s", DIR_PATH_MAX, config->postgresql.data_dir);
    (void)snprintf(paths->dir[1], LIMIT_PATH, "%.*s", DIR_PATH_MAX, config->state_dir);
    paths->n = strcmp(paths->dir[0], paths->dir[1]) == 0 ? 1 : 2;
}

static const char *marker_path(char path[LIMIT_PATH], const char *dir, const char *suffix)
{
    (void)snprintf(path, LIMIT_PATH, "%.*s/mark.json%s", DIR_PATH_MAX, dir, suffix);
    return path;
}

/* --- scanning --- */

/* Parses mark.json in `dir`. Errors: ERR_NOT_FOUND, ERR_SYSTEM, ERR_PROTOCOL. */
static enum err_code read_marker(const char *dir, struct member_marker *ret_marker, struct err *err)
{
    char path[LIMIT_PATH];
    char content[MARKER_BYTES];
    auto_close int fd = open(marker_path(path, dir, ""), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR))
        return err_set(err, ERR_NOT_FOUND, "marker file %s does not exist", path);
    ssize_t len = fd < 0 ? -1 : read(fd, content, sizeof(content));
    if (len < 0)
        return err_errno(err, errno, "could not read %s", path);
    auto_json json_t *json = NULL;
    enum err_code code = json_parse(content, (size_t)len, path, &json, err);
    const char *cluster = NULL;
    const char *member = NULL;
    struct member_marker marker = { 0 };
    struct json_reader reader = { json, path };
    if (code == ERR_OK)
        code = json_get_string(reader, "cluster", &cluster, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "member", "0", &member, err);
    if (code == ERR_OK)
        code = json_opt_int(reader, "generation", 0, &marker.generation, err);
    if (code == ERR_OK)
        code = json_opt_int(reader, "ordered", 0, &marker.requested, err);
    if (code != ERR_OK)
        return code;
    marker.cluster_id = strtoull(cluster, NULL, 16);
    marker.member_id = strtoull(member, NULL, 16);
    *ret_marker = marker;
    return ERR_OK;
}

static bool same_marker(const struct member_marker *a, const struct member_marker *b)
{
    return a->cluster_id == b->cluster_id && a->member_id == b->member_id &&
           a->generation == b->generation && a->requested == b->requested;
}

/* Reads each mark.json. An unreadable one counts as present: it still shows there was a cluster. */
static void scan_markers(const struct paths *paths, struct member_disk_facts *facts)
{
    size_t readable = 0;
    facts->complete = true;
    for (size_t at = 0; at < paths->n; at++) {
        struct member_marker marker;
        struct err err;
        enum err_code code = read_marker(paths->dir[at], &marker, &err);
        facts->marker = facts->marker || code != ERR_NOT_FOUND;
        facts->complete = facts->complete && code == ERR_OK;
        if (code == ERR_SYSTEM)
            (void)text_copy(facts->last_error, sizeof(facts->last_error), err.text);
        if (code != ERR_OK)
            continue;
        if (readable++ == 0)
            facts->contents = marker;
        else if (!same_marker(&facts->contents, &marker))
            facts->complete = false;
    }
}

/* True if etcd's directory has a .wal file, which is etcd's own test. Also true if it is
 * unreadable, because "no data" lets the others remove this member or bootstrap (E1, E3). */
static bool may_have_etcd_data(const struct paths *paths, struct member_disk_facts *facts)
{
    char path[LIMIT_PATH];
    (void)snprintf(path, sizeof(path), "%.*s/member/wal", DIR_PATH_MAX, paths->etcd_data);
    DIR *dir = opendir(path);
    if (dir == NULL) {
        if (errno == ENOENT || errno == ENOTDIR)
            return false;
        (void)snprintf(facts->last_error, sizeof(facts->last_error), "%.100s: %s", path,
                       strerror(errno));
        return true;
    }
    bool found = false;
    const struct dirent *entry = NULL;
    errno = 0;
    while (!found && (entry = readdir(dir)) != NULL) {
        size_t len = strlen(entry->d_name);
        found = len > 4 && strcmp(entry->d_name + len - 4, ".wal") == 0;
    }
    bool failed = !found && errno != 0;
    if (failed)
        (void)snprintf(facts->last_error, sizeof(facts->last_error), "%.100s: %s", path,
                       strerror(errno));
    closedir(dir);
    return found || failed;
}

static bool may_exist(const char *path)
{
    return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static bool has_pgdata(const struct paths *paths)
{
    char path[LIMIT_PATH];
    if (paths->pgdata[0] == '\0')
        return false;
    /* An unfinished clone or bootstrap does not count (sidecar/postgres/datadir/marker.h). */
    (void)snprintf(path, sizeof(path), "%.*s/incomplete", DIR_PATH_MAX, paths->dir[1]);
    if (access(path, F_OK) == 0)
        return false;
    (void)snprintf(path, sizeof(path), "%.*s/PG_VERSION", DIR_PATH_MAX, paths->pgdata);
    if (may_exist(path))
        return true;
    (void)snprintf(path, sizeof(path), "%.*s/global/pg_control", DIR_PATH_MAX, paths->pgdata);
    return may_exist(path);
}

static void scan_disk(const struct paths *paths, struct member_disk_facts *facts)
{
    *facts = (struct member_disk_facts){ 0 };
    facts->data = may_have_etcd_data(paths, facts);
    struct err err;
    if (facts->data && paths->peer_url[0] != '\0' &&
        stored_members_are_plain(paths->etcd_data, paths->peer_url, &facts->plain, &err) != ERR_OK)
        (void)text_copy(facts->last_error, sizeof(facts->last_error), err.text);
    facts->pgdata = has_pgdata(paths);
    facts->origin =
        paths->pgdata[0] != '\0' && !facts->pgdata ? origin_read_facts(paths->dir[1]) : 0;
    scan_markers(paths, facts);
}

void member_disk_scan(const struct config *config, struct member_disk_facts *ret_facts)
{
    struct paths paths;
    find_paths(config, &paths);
    scan_disk(&paths, ret_facts);
}

/* --- writing --- */

static enum err_code sync_dir(const char *dir, struct err *err)
{
    auto_close int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0)
        return err_errno(err, errno, "could not fsync %s", dir);
    return ERR_OK;
}

static enum err_code write_marker(const char *dir, const struct member_marker *marker,
                                  struct err *err)
{
    char path[LIMIT_PATH];
    char temp_path[LIMIT_PATH];
    char content[MARKER_BYTES];
    (void)dir_make_all(dir, 0700, NULL);
    int len =
        snprintf(content, sizeof(content),
                 "{\"cluster\": \"%" PRIx64 "\", \"member\": \"%" PRIx64
                 "\", \"generation\": %" PRId64 ", \"ordered\": %" PRId64 "}\n",
                 marker->cluster_id, marker->member_id, marker->generation, marker->requested);
    auto_close int fd =
        open(marker_path(temp_path, dir, ".tmp"), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || write(fd, content, (size_t)len) != len || fsync(fd) != 0)
        return err_errno(err, errno, "could not write %s", temp_path);
    if (rename(temp_path, marker_path(path, dir, "")) != 0)
        return err_errno(err, errno, "could not rename %s", temp_path);
    return sync_dir(dir, err);
}

static enum err_code write_markers(const struct paths *paths, const struct member_marker *marker,
                                   struct err *err)
{
    for (size_t at = 0; at < paths->n; at++) {
        enum err_code code = write_marker(paths->dir[at], marker, err);
        if (code != ERR_OK)
            return code;
    }
    return ERR_OK;
}

static enum err_code remove_markers(const struct paths *paths, struct err *err)
{
    for (size_t at = 0; at < paths->n; at++) {
        char path[LIMIT_PATH];
        if (unlink(marker_path(path, paths->dir[at], "")) != 0 && errno != ENOENT)
            return err_errno(err, errno, "could not remove %s", path);
    }
    return ERR_OK;
}

static int is_old_data_copy(const struct dirent *entry)
{
    return text_starts_with(entry->d_name, aside_prefix);
}

/* Deletes all but KEPT_ASIDE of the renamed copies of etcd's data, because the volume is sized for
 * one etcd. `newest` stays even if the clock was set back. */
static void remove_old_data_copies(const char *dir, const char *newest)
{
    struct dirent **entries = NULL;
    int n = scandir(dir, &entries, is_old_data_copy, alphasort);
    for (int at = 0, excess = n - KEPT_ASIDE; at < n; at++) {
        char path[LIMIT_PATH];
        struct err err;
        (void)snprintf(path, sizeof(path), "%.*s/%.60s", DIR_PATH_MAX, dir, entries[at]->d_name);
        if (strcmp(path, newest) != 0 && excess-- > 0 && file_remove_tree(path, &err) != ERR_OK)
            log_debug("etcd-member: %s; ignored", err.text);
        free(entries[at]);
    }
    free(entries);
}

/* Renames etcd's data instead of deleting it, so that an administrator can still inspect it. */
static enum err_code move_etcd_data_aside(const struct paths *paths, struct err *err)
{
    char from[LIMIT_PATH];
    char to[LIMIT_PATH];
    (void)snprintf(from, sizeof(from), "%.*s/member", DIR_PATH_MAX, paths->etcd_data);
    (void)snprintf(to, sizeof(to), "%.*s/%s%lld", DIR_PATH_MAX, paths->etcd_data, aside_prefix,
                   (long long)(clock_wall().ms / 1000));
    if (rename(from, to) != 0)
        return err_errno(err, errno, "could not rename %s", from);
    log_debug("etcd-member: renamed %s to %s", from, to);
    remove_old_data_copies(paths->etcd_data, to);
    return sync_dir(paths->etcd_data, err);
}

enum err_code member_disk_discard(const struct config *config, struct err *err)
{
    struct paths paths;
    char path[LIMIT_PATH];
    find_paths(config, &paths);
    (void)snprintf(path, sizeof(path), "%.*s/member", DIR_PATH_MAX, paths.etcd_data);
    enum err_code code = may_exist(path) ? move_etcd_data_aside(&paths, err) : ERR_OK;
    return code == ERR_OK ? remove_markers(&paths, err) : code;
}

/* --- thread pool jobs --- */

static void run_disk_job(void *arg)
{
    struct job *job = arg;
    switch (job->kind) {
    case MEMBER_DISK_SCAN:
        break;
    case MEMBER_DISK_WRITE_MARKER:
        (void)write_markers(&job->paths, &job->marker, &job->err);
        break;
    case MEMBER_DISK_REMOVE_MARKER:
        (void)remove_markers(&job->paths, &job->err);
        break;
    case MEMBER_DISK_SET_ASIDE:
        (void)move_etcd_data_aside(&job->paths, &job->err);
        break;
    }
    scan_disk(&job->paths, &job->facts);
}

static void on_disk_job_done(void *arg)
{
    struct job *job = arg;
    struct member_disk *disk = job->owner;
    disk->work = source_free(disk->work);
    disk->known = true;
    disk->facts = job->facts;
    if (job->err.code != ERR_OK)
        (void)text_copy(disk->facts.last_error, sizeof(disk->facts.last_error), job->err.text);
    free(job);
    disk->changed(disk->arg);
}

void member_disk_run(struct member_disk *disk, enum member_disk_job kind,
                     const struct member_marker *marker)
{
    if (disk->work != NULL)
        return;
    struct job *job = mem_struct(struct job);
    job->kind = kind;
    if (marker != NULL)
        job->marker = *marker;
    job->owner = disk;
    find_paths(disk->config, &job->paths);
    disk->work = loop_work(disk->loop, run_disk_job, on_disk_job_done, free, job);
}

bool member_disk_busy(const struct member_disk *disk)
{
    return disk->work != NULL;
}

const struct member_disk_facts *member_disk_facts(const struct member_disk *disk)
{
    return disk->known ? &disk->facts : NULL;
}

struct member_disk *member_disk_new(struct loop *loop, const struct config *config,
                                    loop_fn *changed, void *arg)
{
    struct member_disk *disk = mem_struct(struct member_disk);
    disk->loop = loop;
    disk->config = config;
    disk->changed = changed;
    disk->arg = arg;
    member_disk_run(disk, MEMBER_DISK_SCAN, NULL);
    return disk;
}

struct member_disk *member_disk_free(struct member_disk *disk)
{
    if (disk == NULL)
        return NULL;
    source_free(disk->work); /* the job frees itself */
    free(disk);
    return NULL;
}
