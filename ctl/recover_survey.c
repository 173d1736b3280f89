/* Queries each sidecar and each etcd member directly for its state and data. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/lsn.h"
#include "cluster/rest.h"
#include "cluster/sync_state_json.h"
#include "ctl/recover.h"
#include "ctl/table.h"
#include "etcd/kv.h"
#include "etcd/members.h"
#include "settings/config.h"

enum { ASK_TIMEOUT_MS = 3000 };

/* Returns a new reference, or NULL unless the response is a 200 with valid JSON. */
static json_t *get_json(struct ctl *ctl, const char *api_url, const char *path)
{
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", api_url, path, NULL, ASK_TIMEOUT_MS);
    return ctl_answer_json(&answer);
}

static int64_t highest_lsn(const json_t *xlog)
{
    static const char *const keys[] = { "location", "received_location", "replayed_location" };
    int64_t most = 0;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        int64_t position = json_int_at(xlog, keys[i]);
        most = position > most ? position : most;
    }
    return most;
}

static void ask_sidecar(struct ctl *ctl, struct recover_member *peer)
{
    auto_json json_t *peer_status = get_json(ctl, peer->api_url, REST_ETCD);
    peer->rest = peer_status != NULL;
    if (!peer->rest)
        return;
    peer->data = json_true_at(peer_status, "data");
    peer->pgdata = json_true_at(peer_status, "pgdata");
    peer->witness = json_true_at(peer_status, "witness");
    text_copy(peer->status_message, sizeof(peer->status_message),
              json_string_or_empty(peer_status, "says"));
    auto_json json_t *status = get_json(ctl, peer->api_url, REST_PATRONI);
    text_copy(peer->state, sizeof(peer->state), json_string_or_empty(status, "state"));
    text_copy(peer->role, sizeof(peer->role), json_string_or_empty(status, "role"));
    peer->timeline = json_int_at(status, "timeline");
    peer->position = highest_lsn(json_object_get(status, "xlog"));
}

struct etcd_query {
    struct ctl *ctl;
    struct recover_member *peer;
    struct sync_state *sync;
    bool answered;
};

static void on_status(void *arg, const struct etcd_status_result *result)
{
    struct etcd_query *etcd_query = arg;
    struct recover_member *peer = etcd_query->peer;
    peer->etcd = result->outcome.code == ERR_OK;
    if (peer->etcd) {
        peer->member = result->outcome.header.member_id;
        peer->learner = result->learner;
        peer->leader = result->leader;
        peer->raft_index = result->raft_index;
        peer->revision = result->outcome.header.revision;
    }
    loop_stop(etcd_query->ctl->loop);
}

static void ask_etcd(struct ctl *ctl, struct recover_member *peer)
{
    struct etcd_query etcd_query = { .ctl = ctl, .peer = peer };
    int endpoint = etcd_endpoint_find(ctl->etcd, peer->client_url);
    if (endpoint == ETCD_ANY)
        return;
    struct etcd_options options = { .timeout_ms = ASK_TIMEOUT_MS, .endpoint = endpoint };
    struct etcd_call *call = etcd_status(ctl->etcd, options, on_status, &etcd_query);
    loop_run(ctl->loop);
    etcd_call_free(call);
}

static void on_sync(void *arg, const struct etcd_range_result *result)
{
    struct etcd_query *etcd_query = arg;
    const struct etcd_kv *kv = result->kvs;
    if (result->n_kvs == 1)
        etcd_query->answered = sync_state_from_json(kv->value, kv->value_len, kv->mod_revision,
                                                    etcd_query->sync, NULL) == ERR_OK;
}

/* Reads /sync with a serializable read, which an etcd member serves even without a quorum. */
static bool read_sync(struct ctl *ctl, const struct recover_member *peer,
                      struct sync_state *ret_sync)
{
    struct etcd_query etcd_query = { .ctl = ctl, .sync = ret_sync };
    auto_text struct text key = text_newf(LIMIT_PATH, "%s" KEY_SYNC, ctl->prefix);
    struct etcd_range range = { .key = text_str(&key), .serializable = true };
    struct etcd_options options = { .timeout_ms = ASK_TIMEOUT_MS,
                                    .endpoint = etcd_endpoint_find(ctl->etcd, peer->client_url) };
    (void)ctl_etcd_range(ctl, range, options, on_sync, &etcd_query, NULL);
    return etcd_query.answered;
}

void recover_survey(struct ctl *ctl, struct recover_survey *ret_survey)
{
    const struct config_managed_etcd *managed = &ctl->config->managed;
    struct recover_survey survey = { .n = managed->n };
    for (size_t i = 0; i < managed->n; i++) {
        struct recover_member *peer = &survey.members[i];
        peer->name = managed->members[i].name;
        peer->api_url = managed->members[i].api_url;
        peer->client_url = managed->members[i].client_url;
        printf("Asking %s …\n", peer->name);
        fflush(stdout);
        ask_sidecar(ctl, peer);
        ask_etcd(ctl, peer);
    }
    const struct recover_member *best = recover_best_member(&survey);
    if (best != NULL && best->etcd)
        survey.sync_known = read_sync(ctl, best, &survey.sync);
    *ret_survey = survey;
}

const struct recover_member *recover_find_member_in_quorum(const struct recover_survey *survey)
{
    for (size_t i = 0; i < survey->n; i++)
        if (survey->members[i].etcd && survey->members[i].leader != 0)
            return &survey->members[i];
    return NULL;
}

const struct recover_member *recover_find_member_in_second_quorum(
    const struct recover_survey *survey)
{
    const struct recover_member *first = recover_find_member_in_quorum(survey);
    for (size_t i = 0; first != NULL && i < survey->n; i++) {
        const struct recover_member *peer = &survey->members[i];
        if (peer->etcd && peer->leader != 0 && peer->leader != first->leader)
            return peer;
    }
    return NULL;
}

/* Returns true if `a` is better suited than `b` to bootstrap etcd. The criteria, in order: has etcd
 * data, higher raft index, has PostgreSQL data, higher timeline, higher WAL position. */
static bool is_better_bootstrap_member(const struct recover_member *a,
                                       const struct recover_member *b)
{
    if (a->data != b->data)
        return a->data;
    if (a->raft_index != b->raft_index)
        return a->raft_index > b->raft_index;
    if (a->pgdata != b->pgdata)
        return a->pgdata;
    if (a->timeline != b->timeline)
        return a->timeline > b->timeline;
    return a->position > b->position;
}

const struct recover_member *recover_best_member(const struct recover_survey *survey)
{
    const struct recover_member *best = NULL;
    for (size_t i = 0; i < survey->n; i++) {
        const struct recover_member *peer = &survey->members[i];
        if (!peer->rest || (!peer->data && !peer->pgdata))
            continue;
        if (best == NULL || is_better_bootstrap_member(peer, best))
            best = peer;
    }
    return best;
}

const struct recover_member *recover_find_member(const struct recover_survey *survey,
                                                 const char *name)
{
    for (size_t i = 0; i < survey->n; i++)
        if (strcmp(survey->members[i].name, name) == 0)
            return &survey->members[i];
    return NULL;
}

bool recover_is_voter(const json_t *peer_status, const struct recover_member *former)
{
    uint64_t member =
        strtoull(json_string_or_empty(peer_status, "member"), NULL, 16); /* 0: not known yet */
    return json_true_at(peer_status, "voter") &&
           (former == NULL || (member != 0 && member != former->member));
}

static json_t *build_table_row(const struct recover_member *peer)
{
    char lsn[LSN_TEXT_MAX] = "";
    if (peer->position != 0)
        lsn_format((lsn_t)peer->position, lsn);
    const char *etcd = !peer->etcd ? "no answer" : peer->leader != 0 ? "has a leader" : "no leader";
    json_t *row = json_array();
    json_array_append_new(row, json_string(peer->name));
    json_array_append_new(row, json_string(peer->rest ? "answers" : "no answer"));
    json_array_append_new(row, json_string(!peer->rest ? "" : peer->data ? "yes" : "no"));
    json_array_append_new(row, json_string(etcd));
    json_array_append_new(row, peer->etcd ? json_integer((json_int_t)peer->raft_index)
                                          : json_string(""));
    json_array_append_new(row, json_string(peer->witness ? "witness" : peer->state));
    json_array_append_new(row,
                          peer->timeline != 0 ? json_integer(peer->timeline) : json_string(""));
    json_array_append_new(row, json_string(lsn));
    return row;
}

void recover_print_members(const struct recover_survey *survey)
{
    struct ctl_table table = { .n_columns = 8,
                               .columns = { "Member", "Sidecar", "etcd data", "etcd", "Raft index",
                                            "Postgres", "TL", "WAL" },
                               .right = { [4] = true, [6] = true, [7] = true },
                               .rows = json_array() };
    for (size_t i = 0; i < survey->n; i++)
        json_array_append_new(table.rows, build_table_row(&survey->members[i]));
    ctl_table_print(&table, CTL_PRETTY, false);
    json_decref(table.rows);
    for (size_t i = 0; i < survey->n; i++)
        if (survey->members[i].status_message[0] != '\0')
            printf(" %s reports: %s\n", survey->members[i].name, survey->members[i].status_message);
}
