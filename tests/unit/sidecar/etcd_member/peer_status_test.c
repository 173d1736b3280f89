/* The JSON of GET /pgvigil/etcd (E1), and whom etcd hears (E3). */
#include "sidecar/etcd_member/peer_status.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static enum err_code parse(const char *body, const char *name, struct member_peer_status *word)
{
    return peer_status_parse(body, strlen(body), name, word, NULL);
}

/* What one sidecar writes the other reads. */
START_TEST(round_trip)
{
    const struct member_peer_status word = {
        .data = true,
        .marker = true,
        .cluster_id = 0xffb905e58512c507,
        .member_id = 0xee606ef98683f60,
        .generation = 2,
        .wants_to_join = true,
        .tries = 3,
        .running = true,
        .voter = true,
        .leader = 0xf000000000000001,
        .witness = true,
        .n_contacts = 2,
        .contacts = { { 0xee606ef98683f60, 12000 }, { 1, 0 } },
    };
    struct member_peer_status back = { 0 };
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    peer_status_write(&json, "n\"1", &word, "calm\n");
    ck_assert_int_eq(parse(text_str(&json), "n\"1", &back), ERR_OK);
    auto_text struct text again = text_new(PEER_STATUS_MAX);
    peer_status_write(&again, "n\"1", &back, "calm\n");
    ck_assert_str_eq(text_str(&json), text_str(&again));
    ck_assert(back.data && back.voter && back.witness && back.n_contacts == 2);
    ck_assert_uint_eq(back.contacts[0].id, word.contacts[0].id);
    ck_assert_uint_eq(back.leader, word.leader);
}
END_TEST

/* E1: `data`, `pgdata` and `mark` are the contract. */
START_TEST(contract)
{
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    peer_status_write(&json, "n1", &(struct member_peer_status){ .pgdata = true }, "");
    auto_json json_t *object = NULL;
    ck_assert_int_eq(json_parse(text_str(&json), json.len, "n1", &object, NULL), ERR_OK);
    ck_assert(json_is_false(json_object_get(object, "data")));
    ck_assert(json_is_true(json_object_get(object, "pgdata")));
    ck_assert(json_is_false(json_object_get(object, "mark")));
    ck_assert(json_is_null(json_object_get(object, "wants")));
}
END_TEST

/* E1: who has not looked at its disk yet, or is somebody else, has not answered. */
START_TEST(no_answer)
{
    struct member_peer_status word;
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    peer_status_write_starting(&json, "n1");
    ck_assert_int_eq(parse(text_str(&json), "n1", &word), ERR_PROTOCOL);
    text_clear(&json);
    peer_status_write(&json, "n2", &(struct member_peer_status){ 0 }, "");
    ck_assert_int_eq(parse(text_str(&json), "n1", &word), ERR_PROTOCOL);
    static const char *const wrong[] = {
        "",
        "[]",
        "{}",
        "{\"name\": \"n1\"}",
        "{\"name\": \"n1\", \"data\": 0, \"pgdata\": false, \"mark\": false}",
        "{\"name\": \"n1\", \"data\": false, \"pgdata\": false}",
        "{\"name\": \"n1\", \"data\": false, \"pgdata\": false, \"mark\": false, \"cluster\": 1}",
    };
    for (size_t at = 0; at < sizeof(wrong) / sizeof(wrong[0]); at++)
        ck_assert_int_eq(parse(wrong[at], "n1", &word), ERR_PROTOCOL);
}
END_TEST

/* The largest word fits its buffer. */
START_TEST(fits)
{
    struct member_peer_status word = { .n_contacts = LIMIT_MEMBERS };
    char says[LIMIT_REASON];
    char name[LIMIT_NAME];
    memset(says, '"', sizeof(says) - 1);
    memset(name, 'n', sizeof(name) - 1);
    says[sizeof(says) - 1] = name[sizeof(name) - 1] = '\0';
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        word.contacts[at] = (struct member_contact){ UINT64_MAX, INT64_MAX };
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    peer_status_write(&json, name, &word, says);
    ck_assert(!json.overflow);
}
END_TEST

/* E3: as etcd 3.5.16 words its metrics. */
START_TEST(heard)
{
    static const char metrics[] =
        "# HELP etcd_network_peer_received_bytes_total The total number of bytes received from peers.\n"
        "etcd_network_peer_received_bytes_total{From=\"0\"} 660\n"
        "etcd_network_peer_received_bytes_total{From=\"628170c800dbcee\"} 1.2345e+06\n"
        "etcd_network_peer_received_bytes_total{From=\"84d295b27093a4bc\"} 7732\n"
        "etcd_network_peer_received_bytes_total{From=\"99";
    struct traffic_sample samples[4];
    ck_assert_uint_eq(peer_traffic_parse(metrics, samples, 4), 2);
    ck_assert_uint_eq(samples[0].id, 0x628170c800dbcee);
    ck_assert(samples[0].bytes == 1.2345e+06);
    ck_assert_uint_eq(samples[1].id, 0x84d295b27093a4bc);
    ck_assert(samples[1].bytes == 7732.0);
    ck_assert_uint_eq(peer_traffic_parse(metrics, samples, 1), 1);
    ck_assert_uint_eq(peer_traffic_parse("", samples, 4), 0);
}
END_TEST

int main(void)
{
    json_setup();
    Suite *suite = suite_create("formation");
    TCase *tcase = tcase_create("json");
    tcase_add_test(tcase, round_trip);
    tcase_add_test(tcase, contract);
    tcase_add_test(tcase, no_answer);
    tcase_add_test(tcase, fits);
    tcase_add_test(tcase, heard);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
