#include "sidecar/observe/peer_answer.h"

#include "base/text.h"
#include "json/json.h"

/* Reads a WAL position, which the REST API reports as an integer, or as null if there is none. */
static enum err_code get_position(struct json_reader reader, const char *key, lsn_t *ret_lsn,
                                  struct err *err)
{
    int64_t value = 0;
    enum err_code code = json_opt_int(reader, key, 0, &value, err);
    if (code == ERR_OK)
        *ret_lsn = value > 0 ? (lsn_t)value : LSN_NONE;
    return code;
}

static enum err_code get_standby_position(struct json_reader xlog, struct peer_answer *answer,
                                          struct err *err)
{
    lsn_t received = LSN_NONE;
    enum err_code code = get_position(xlog, "received_location", &received, err);
    if (code == ERR_OK)
        code = get_position(xlog, "replayed_location", &answer->replayed, err);
    if (code == ERR_OK)
        answer->position = received > answer->replayed ? received : answer->replayed;
    return code;
}

/* Reads the WAL position that a standby reports as its failover vote (S9). Patroni has no votes, so
 * its position counts once it has stopped streaming. A malformed vote is ignored. */
static void read_vote(const json_t *json, struct peer_answer *answer)
{
    const json_t *ours = json_object_get(json, "pgvigil");
    const json_t *vote = json_object_get(ours, "vote");
    const char *name = json_string_at(json_object_get(json, "patroni"), "name");
    json_int_t revision = json_int_at(vote, "revision");
    json_int_t location = json_int_at(vote, "location");
    if (name == NULL || !text_copy(answer->name, sizeof(answer->name), name) ||
        !answer->in_recovery)
        return;
    if (ours == NULL && !answer->streaming)
        answer->vote = (struct vote){ VOTE_OF_PATRONI, answer->position };
    else if (revision > 0 && location > 0)
        answer->vote = (struct vote){ revision, (lsn_t)location };
}

enum err_code peer_answer_parse(const char *bytes, size_t len, struct peer_answer *ret_answer,
                                struct err *err)
{
    auto_json json_t *json = NULL;
    const json_t *xlog = NULL;
    int64_t timeline = 0;
    enum err_code code = json_parse(bytes, len, "answer", &json, err);
    if (code != ERR_OK)
        return code;
    struct json_reader reader = { .object = json, .name = "answer" };
    code = json_get_object(reader, "xlog", &xlog, err);
    if (code == ERR_OK)
        code = json_opt_int(reader, "timeline", 0, &timeline, err);
    if (code != ERR_OK)
        return code;

    struct json_reader positions = { .object = xlog, .name = "response: xlog" };
    struct peer_answer answer = {
        .in_recovery = json_object_get(xlog, "location") == NULL,
        .streaming = text_equal(json_string_at(json, "replication_state"), "streaming"),
        .awaits_wal = json_true_at(json_object_get(json, "pgvigil"), "awaits_wal"),
        .timeline = timeline > 0 && timeline <= UINT32_MAX ? (uint32_t)timeline : 0,
    };
    code = answer.in_recovery ? get_standby_position(positions, &answer, err)
                              : get_position(positions, "location", &answer.position, err);
    read_vote(json, &answer);
    if (code == ERR_OK)
        *ret_answer = answer;
    return code;
}
