#include "base/clean.h"
#include "base/clock.h"
#include "cluster/keys.h"
#include "sidecar/act/stale_records.h"
#include "sidecar/observe/cluster.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"

START_TEST(the_holder_record_is_deleted_under_a_later_patroni_leader)
{
    struct view view;
    struct etcd_cluster servers;
    struct dcs_node node;
    struct loop *loop = dcs_nodes_start(&servers, 1, &node, NULL);
    dcs_node_put(&node, "/service/t/" KEY_RELEASE, "{}");
    dcs_node_put(&node, "/service/t/" KEY_LEADER, "b");
    WAIT_UNTIL(loop, cluster_value(node.cluster, KEY_LEADER) != NULL);
    auto_free struct view *stored = dcs_node_view(&node);
    struct stale_records *records = stale_records_new(loop, node.etcd, node.cluster);
    view_of_standby(&view);
    view.now = clock_mono();
    view.dcs.leader_create_revision = stored->dcs.leader_create_revision;
    view.dcs.holder.mod_revision = stored->dcs.holder.mod_revision;
    stale_records_delete_if_needed(records, &view);
    WAIT_UNTIL(loop, cluster_value(node.cluster, KEY_RELEASE) == NULL);
    ck_assert_str_eq(cluster_value(node.cluster, KEY_LEADER), "b");
    stale_records_free(records);
    dcs_nodes_stop(&servers, &node, NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/act/stale_records");
    TCase *tests = suite_add_slow(suite, "stale_records", 90);
    tcase_add_test(tests, the_holder_record_is_deleted_under_a_later_patroni_leader);
    return suite_run(suite);
}
