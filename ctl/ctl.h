#pragma once
/* pgvigilctl, the administrator's command-line client. Each subcommand is a function that receives
 * the parsed arguments. The program is interactive, so its requests block. */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"
#include "etcd/etcd.h"
#include "etcd/kv.h"
#include "http/http.h"
#include "loop/loop.h"
#include "json/json.h"

struct config; /* settings/config.h conflicts with getopt.h */

enum { CTL_OK = 0, CTL_FAILED = 1, CTL_USAGE = 2 };

enum { CTL_OPTIONS_MAX = 96 };

enum ctl_format { CTL_PRETTY, CTL_TSV, CTL_JSON, CTL_YAML };

struct ctl_pair {
    const char *key;
    bool parameter; /* given with -p: relative to postgresql.parameters */
};

/* The values of an option that can be repeated. */
struct ctl_list {
    const char *items[LIMIT_ARGV];
    size_t count;
};

/* The parsed command line. The strings point into argv. */
struct ctl_args {
    const char *subcommand;
    const char *names[LIMIT_MEMBERS]; /* positional arguments, without the cluster name */
    size_t n_names;
    const char *dead[LIMIT_MEMBERS]; /* from --dead: members whose PostgreSQL is known to be down */
    size_t n_dead;
    const char *config, *endpoints, *rest, *scope;
    enum ctl_format format;
    bool extended, timestamp, insecure, force, wait, any, pending, from_leader, accept_loss,
        accept_delay, revert_upgrade, help;
    const char *role, *leader, *candidate, *scheduled, *pg_version, *timeout;
    const char *host, *port, *restore_command, *primary_slot_name;
    const char *apply, *replace, *member, *type;
    struct ctl_pair set[LIMIT_ARGV];
    size_t n_set;
    bool quiet, version;
    const char *command, *file, *dbname, *username, *delimiter; /* options of "query" */
    bool ask_password;
    struct ctl_list databases, tables; /* options of "compare" */
    const char *rate;
    const char *to, *accept, *hold; /* options of "upgrade" */
    bool check, cluster_only;
    const char *time, *lsn, *name, *timeline, *backup; /* options of "restore" */
    bool latest, exclusive, cancel, finish, undo;
    const char *uri_file, *duration, *max_gap; /* options of "drill" */
    bool switchover;
    struct ctl_list witnesses, poolers, alt_names; /* options of "init" */
    const char *directory, *days, *from;
    bool add, renew;
    double watch_s;              /* repeat interval; 0 to run once */
    bool given[CTL_OPTIONS_MAX]; /* for each option in the table of usage.c */
};

struct ctl {
    struct ctl_args args;
    struct loop *loop;
    struct http *http;
    struct http_tls *tls; /* for the members' REST APIs */
    struct http_tls *etcd_tls;
    struct etcd *etcd;     /* NULL if only a REST URL was given */
    struct config *config; /* NULL if no configuration was read */
    char *scope;
    char *prefix; /* etcd key prefix, such as "/service/demo/" */
    const char *username, *password;
    json_t *takes_https; /* what the keys in etcd announce, by the origin of each api_url */
    bool assumes_https;  /* for other addresses */
};

/* Reads the configuration and creates the clients. An error names the missing option. */
enum err_code ctl_open(struct ctl *ctl, struct err *err);
void ctl_close(struct ctl *ctl);
/* Switches to another cluster in the same etcd and namespace. */
void ctl_set_scope(struct ctl *ctl, const char *scope);

/* The result of ctl_rest_request(), which blocks until the response arrives. */
struct ctl_answer {
    enum err_code code; /* ERR_OK if a response arrived, with any HTTP status */
    int status;
    bool unverified; /* the server's certificate was rejected */
    char *url;
    char *body; /* never NULL */
    char error[ERR_TEXT_MAX];
};
void ctl_answer_done(struct ctl_answer *answer);
#define auto_answer __attribute__((cleanup(ctl_answer_done)))

/* https.c. Remembers what the member keys among `keys` announce. */
void ctl_note_https(struct ctl *ctl, const struct etcd_range_result *keys);
/* True if a protected request to that URL must use HTTPS. */
bool ctl_needs_https(const struct ctl *ctl, const char *url);

/* Sends a request to a member. `path` replaces the path of `api_url`, unless it is NULL. `body` may
 * be NULL. */
struct ctl_answer ctl_rest_request(struct ctl *ctl, const char *method, const char *api_url,
                                   const char *path, const json_t *body, int64_t timeout_ms);
/* The same for a request that no other member may carry out. */
struct ctl_answer ctl_member_request(struct ctl *ctl, const char *method, const json_t *member,
                                     const char *path, const json_t *body, int64_t timeout_ms);
/* Prints the leader's reply to a command, and returns the exit status. */
int ctl_print_answer(const struct ctl_answer *answer);
/* The JSON body of a response with status 200 (new reference), or NULL. */
json_t *ctl_answer_json(const struct ctl_answer *answer);
/* The JSON body of a GET, whatever the HTTP status (new reference), or NULL. */
json_t *ctl_get_json(struct ctl *ctl, const char *api_url, const char *path, int64_t timeout_ms);

/* leader.c. DNS caches a recreated pod's former address, or its absence, so a request that was not
 * sent is repeated for about 35 s while that member leads. It must do no harm if it arrives late. */
struct ctl_answer ctl_leader_request(struct ctl *ctl, const char *method, const json_t *leader,
                                     const char *path, const json_t *body, int64_t timeout_ms);

/* Waits between two looks at something that began at `began`. The pause grows with that time. */
void ctl_poll_pause(struct ctl *ctl, struct mono began);

/* Reads keys from etcd, blocking. `read` is called only if the request succeeds. */
enum err_code ctl_etcd_range(struct ctl *ctl, struct etcd_range range, struct etcd_options options,
                             etcd_range_fn *read, void *arg, struct err *err);
/* Runs and frees the transaction. `ret_succeeded` tells whether its comparisons held. */
enum err_code ctl_etcd_txn(struct ctl *ctl, struct etcd_txn *txn, int64_t timeout_ms,
                           bool *ret_succeeded, struct err *err);

/* Replaces the path of a member's URL, for example "/patroni" with "/restart". The caller frees the
 * result. */
char *ctl_url_with_path(const char *api_url, const char *path);

/* The cluster state, read from etcd if endpoints are known, otherwise from a member's REST API. */
struct ctl_cluster {
    json_t *cluster;             /* in the format of GET /cluster */
    json_t *config;              /* NULL: none */
    bool config_denied;          /* GET /config needs credentials that we do not have */
    json_t *history;             /* NULL: none */
    int64_t config_revision;     /* 0 without etcd */
    int64_t holder_revision;     /* of the last leader's record; 0 without etcd */
    char initialize[LIMIT_NAME]; /* system identifier; "" while initialization is in progress */
    bool initialized;
    const char *leader; /* borrowed from `cluster`; NULL: none */
    bool pause;
    bool all_paused; /* every member reports the pause */
    bool none_paused;
    /* The last leader has not yet confirmed that it will stay primary without a lease during the
     * pause (L8). Always false without etcd. */
    bool fencing_suspension_pending;
};
enum err_code ctl_cluster_load(struct ctl *ctl, struct ctl_cluster *ret_cluster, struct err *err);
/* Like ctl_cluster_load, but prints the error and returns false. */
bool ctl_cluster_load_or_report(struct ctl *ctl, struct ctl_cluster *ret_cluster);
void ctl_cluster_done(struct ctl_cluster *cluster);
#define auto_cluster __attribute__((cleanup(ctl_cluster_done)))
/* Sends a request that any member can serve: to the leader first, then to the others until one
 * returns 200. `reply` receives the response body, or the last error. */
bool ctl_request_any_member(struct ctl *ctl, const struct ctl_cluster *cluster, const char *method,
                            const char *path, const json_t *body, struct text *reply);
json_t *ctl_cluster_member(const struct ctl_cluster *cluster, const char *name); /* borrowed */
json_t *ctl_cluster_leader(const struct ctl_cluster *cluster); /* borrowed; NULL: none */
const char *ctl_member_url(const json_t *member);              /* its api_url, or "" */
/* Prints the leader's reason, and returns true, if a pause leaves its server down or unmanaged. */
bool ctl_report_if_pause_holds_leader(struct ctl *ctl, const struct ctl_cluster *cluster);
bool ctl_member_is_up(const json_t *member);
bool ctl_member_leads(const json_t *member); /* as primary or standby leader */
/* Prints the table of `list`. */
void ctl_cluster_print(struct ctl *ctl, const struct ctl_cluster *cluster);

/* Asks a yes/no question, as patronictl does. With --force, returns true without asking. */
bool ctl_confirm(const struct ctl *ctl, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prompts for a line. Returns `fallback` for an empty line or at the end of input. The caller frees
 * the result. */
char *ctl_ask(const char *question, const char *fallback);
/* Asks until the answer is not empty; NULL at the end of input. The caller frees it. */
char *ctl_ask_required(const char *question);
/* Runs `round` once or, with -w, until it returns CTL_USAGE or the output is closed. If `clear` is
 * set, a terminal is cleared before each round. */
typedef int ctl_round_fn(struct ctl *ctl, void *arg);
int ctl_watch(struct ctl *ctl, ctl_round_fn *round, void *arg, bool clear);
/* ctl_order_as_tree() sorts the members of /cluster by replication topology and stores each one's
 * indented name under this key. */
#define CTL_TREE_LABEL "tree_label"
void ctl_order_as_tree(json_t *members);
/* ctl_local_time() formats the current local time as "2030-01-05 03:00:00". */
enum { CTL_LOCAL_TIME_MAX = 32 };
const char *ctl_local_time(char buffer[CTL_LOCAL_TIME_MAX]);
/* Normalizes the value of --scheduled: a time without a zone is local, as in patronictl, and NULL
 * or "now" becomes "". The REST API validates the result, which the caller frees. */
char *ctl_parse_scheduled_time(const char *argument);
/* ctl_format_utc() formats a time as "2030-01-05 03:00:00+00", which is valid as a recovery
 * target. */
enum { CTL_UTC_MAX = 32 };
const char *ctl_format_utc(int64_t time_s, char buffer[CTL_UTC_MAX]);
/* Appends a unified diff of two texts, with three lines of context. */
void ctl_diff(struct text *to, const char *before, const char *after);

/* Applies "a.b.c=value" to a tree, with `below` prepended to the path. The value is YAML, and null
 * deletes the key. Returns ERR_INVALID for malformed input. */
enum err_code ctl_apply_assignment(json_t *tree, const char *pair, const char *below,
                                   struct err *err);
/* Parses YAML settings and prints warnings about suspicious characters. */
enum err_code ctl_parse_yaml(const char *name, const struct text *yaml, json_t **ret,
                             struct err *err);
/* Parses a complete set of settings. Empty input is ERR_INVALID, because it more likely comes from
 * a broken pipe than from an intent to delete every setting. */
enum err_code ctl_parse_full_settings(const char *name, struct text *yaml, json_t **ret,
                                      struct err *err);
/* Returns the body of a PATCH /config that turns `before` into `after` (new reference). */
json_t *ctl_merge_patch(const json_t *before, const json_t *after);

/* Removes the first positional argument if it is the cluster name, which patronictl requires there.
 * `names` is true if the subcommand takes other positional arguments. If it is false and any
 * remain, prints an error and returns false. With only -d the cluster name is unknown, so any one
 * name is accepted. */
bool ctl_consume_cluster_name(struct ctl *ctl, bool names);
/* Selects the members for a subcommand by name, or else by role, and prompts where patronictl does.
 * Returns a new array of entries of /cluster, or NULL after printing an error. */
json_t *ctl_pick_members(struct ctl *ctl, const struct ctl_cluster *cluster);
/* dsn and query: the member that -m or -r selects, by default the leader. Borrowed; NULL: none. */
const json_t *ctl_pick_one_member(const struct ctl_args *args, const struct ctl_cluster *cluster);
/* Validates -m and -r. Returns false after printing an error. */
bool ctl_check_member_options(const struct ctl_args *args);
/* Filters `members` for a restart: `pending` keeps those with a pending restart, and `any` then
 * keeps just one of them. */
void ctl_filter_restart_members(json_t *members, bool pending, bool any);
/* Moves the leader to the end, so that a setting that prevents startup affects a standby first. */
void ctl_move_leader_last(json_t *members);

/* Returns the members of --dead as an array (new reference). */
json_t *ctl_dead_members(const struct ctl_args *args);
/* Returns the body for "pgvigilctl accept", with the members of --dead (new reference). */
json_t *ctl_accept_request_body(const struct ctl_args *args);

/* Waits for a backup of this type that began at `since_s` or later (0: from now on), and has it
 * taken if there is none. Returns the exit status. */
int ctl_take_backup(struct ctl *ctl, const char *type, int64_t since_s);

typedef int ctl_cmd_fn(struct ctl *ctl);
ctl_cmd_fn ctl_cmd_init;
ctl_cmd_fn ctl_cmd_list;
ctl_cmd_fn ctl_cmd_dsn;
ctl_cmd_fn ctl_cmd_query;
ctl_cmd_fn ctl_cmd_compare;
ctl_cmd_fn ctl_cmd_drill;
ctl_cmd_fn ctl_cmd_remove, ctl_cmd_remove_member;
ctl_cmd_fn ctl_cmd_doctor;
ctl_cmd_fn ctl_cmd_backup;
ctl_cmd_fn ctl_cmd_switchover;
ctl_cmd_fn ctl_cmd_failover;
ctl_cmd_fn ctl_cmd_restart;
ctl_cmd_fn ctl_cmd_reload;
ctl_cmd_fn ctl_cmd_reinit;
ctl_cmd_fn ctl_cmd_flush;
ctl_cmd_fn ctl_cmd_pause;
ctl_cmd_fn ctl_cmd_resume;
ctl_cmd_fn ctl_cmd_demote_cluster;
ctl_cmd_fn ctl_cmd_promote_cluster, ctl_cmd_dismiss, ctl_cmd_stop, ctl_cmd_start;
ctl_cmd_fn ctl_cmd_history;
ctl_cmd_fn ctl_cmd_operations;
ctl_cmd_fn ctl_cmd_show_config;
ctl_cmd_fn ctl_cmd_edit_config;
ctl_cmd_fn ctl_cmd_recover_quorum;
ctl_cmd_fn ctl_cmd_accept;
ctl_cmd_fn ctl_cmd_relocate;
ctl_cmd_fn ctl_cmd_get;
ctl_cmd_fn ctl_cmd_reconnect;
ctl_cmd_fn ctl_cmd_rollout;
ctl_cmd_fn ctl_cmd_upgrade;
ctl_cmd_fn ctl_cmd_restore;
ctl_cmd_fn ctl_cmd_version;

/* Prints "Error: …" as patronictl does, and returns CTL_FAILED. */
int ctl_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
