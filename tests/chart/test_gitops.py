"""Checks that the chart suits tools that only render it."""

import json
import re

from rendering import INSTANCE, chart_copy, mock_lookup, one, pods, refused, render, settings


def test_a_chart_version_alone_replaces_no_pod(release):
    values = {"pooler": {"enabled": True, "mode": "transaction"}}
    with chart_copy() as chart:
        file = chart / "Chart.yaml"
        file.write_text(re.sub(r"(?m)^version: .*", "version: 9.9.9+abc123", file.read_text()))
        objects = render(release, values, chart)
    assert one(objects, "StatefulSet", "shop")["metadata"]["labels"]["helm.sh/chart"] == "pgvigil-9.9.9"
    before = pods(render(release, values))
    assert all(pods(objects)[part] == before[part] for part in ("data", "witness", "controller", "pooler", "ready"))


def test_the_witness_is_gated_whatever_the_former_value_says(release):
    for values in ({}, {"witness": {"schedulingGate": False}}):
        assert pods(render(release, values))["witness"]["spec"]["schedulingGates"]


def test_new_volume_values_change_only_an_annotation(release):
    data = {"size": "20Gi", "storageClass": "fast", "autoGrow": {"limit": "1Ti", "stepPercent": 25},
            "initial": {"size": "10Gi", "storageClass": ""}}
    before = one(render(release, {}), "StatefulSet", "shop")
    after = one(render(release, {"storage": {"data": data}}), "StatefulSet", "shop")
    assert after["spec"] == before["spec"]
    assert json.loads(after["metadata"]["annotations"]["pgvigil/storage"])["data"] == {
        "size": "20Gi", "storageClass": "fast", "limit": "1Ti", "thresholdPercent": 80, "stepPercent": 25}
    for volume in ("data", "wal", "etcd"):
        refused(release, {"storage": {volume: {"autoGrow": {"limit": "5Gi"}}}}, f"storage.{volume}.autoGrow")


def test_another_workload_identity_replaces_the_data_pods(release):
    def data_pod(role):
        backup = {"enabled": True, "s3": {"bucket": "backups"}, "serviceAccount": {"annotations": {"role": role}}}
        return pods(render(release, {"backup": backup}))["data"]

    assert data_pod("wrong") != data_pod("right")


def test_a_second_source_is_refused_only_for_a_cluster_that_is_known_to_be_new(release):
    other = {"kind": "StatefulSet", "metadata": {"name": "other"}}
    claim = {"kind": "PersistentVolumeClaim", "metadata": {"name": "data-shop-0"}}
    for source in ({"import": {"secret": "old"}}, {"restore": {"enabled": True, "source": {"s3": {"bucket": "b"}}}}):
        values = {**source, "standbyCluster": {"enabled": True, "host": "remote", "tls": {"caSecret": "ca"}}}
        assert "standby_cluster" in settings(render(release, values))
        with chart_copy() as chart:
            mock_lookup(chart, [other])
            refused(release, values, "standbyCluster.enabled", chart)
            mock_lookup(chart, [other, claim])
            assert "standby_cluster" in settings(render(release, values, chart))


def test_the_service_monitor_survives_label_tracking(release):
    objects = render(release, {"monitoring": {"serviceMonitor": True}})
    labels = one(objects, "Service", "shop")["metadata"]["labels"] | {INSTANCE: "application"}
    assert one(objects, "ServiceMonitor", "shop")["spec"]["selector"]["matchLabels"].items() <= labels.items()
