#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "cluster/keys.h"
#include "loop/loop.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/observe/drift_watch.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;

static void put_member(const char *name, const struct rest_stub *api, int format)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", cluster_prefix(node.cluster), name);
    auto_text struct text value =
        text_newf(LIMIT_FILE, "{\"api_url\":\"%s\",\"pgvigil_format\":%d}", api->url, format);
    dcs_node_put(&node, text_str(&key), text_str(&value));
}

START_TEST(the_leader_logs_in_to_the_others_that_can_tell)
{
    static char user[] = "admin", password[] = "new", previous[] = "old";
    static struct config config = {
        .ctl = { .username = user, .password = password, .previous_password = previous }
    };
    struct config *current = &config;
    struct rest_stub self, old, accepts, refuses,
        fails, *const apis[] = { &self, &old, &accepts, &refuses, &fails };
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    for (size_t i = 0; i < 5; i++)
        rest_stub_start(apis[i], loop, "");
    refuses.status = 401;
    fails.status = 503;
    dcs_node_put(&node, "/service/t/" KEY_LEADER, "a");
    put_member(KEY_MEMBERS "a", &self, 11);
    put_member(KEY_MEMBERS "b", &old, 10);
    put_member(KEY_MEMBERS "c", &refuses, 11);
    put_member(KEY_MEMBERS "d", &fails, 11);
    put_member(KEY_WITNESS "w", &accepts, 11);
    struct drift_watch *watch = drift_watch_new(
        &(struct drift_watch_spec){ loop, node.http, NULL, node.cluster, &current });
    loop_run_for(loop, 20000); /* until the first round */
    WAIT_UNTIL(loop, accepts.request[0] != '\0' && refuses.request[0] != '\0' &&
                         fails.request[0] != '\0');
    loop_run_for(loop, 200); /* a retry with the previous password would come now */
    ck_assert_ptr_nonnull(strstr(accepts.request, "Basic YWRtaW46bmV3"));
    ck_assert(refuses.asked == 1 && self.asked == 0 && old.asked == 0);
    drift_watch_free(watch);
    for (size_t i = 0; i < 5; i++)
        rest_stub_stop(apis[i]);
    dcs_nodes_stop(&servers, &node, NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/observe/drift_watch");
    TCase *tests = suite_add_slow(suite, "drift_watch", 90);
    tcase_add_test(tests, the_leader_logs_in_to_the_others_that_can_tell);
    return suite_run(suite);
}
