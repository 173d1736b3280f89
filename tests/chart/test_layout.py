"""singleInstance, hibernate, and the exporter's options."""
from rendering import chart_copy, mock_lookup, one, pods, refused, render, replaced, settings
from soundness import ALL, assert_sound, load

SINGLE = {"singleInstance": True}


def replicas(objects):
    return {o["metadata"]["name"]: o["spec"]["replicas"] for o in objects if o["kind"] in ("Deployment", "StatefulSet")}


def test_single_instance(release):
    objects = load(release, ALL | SINGLE)
    assert_sound(objects)
    assert replicas(objects) == dict.fromkeys(("shop", "shop-controller", "shop-pooler", "shop-ready"), 1)
    assert "PodDisruptionBudget" not in {o["kind"] for o in objects}
    # A proxy that is already running must find the members that the cluster gains.
    assert [o["metadata"]["name"] for o in objects if "shop-1.shop" in str(o)] == ["shop-proxy"]
    assert one(objects, "Service", "shop-replicas")["spec"]["selector"]["role"] == "primary"
    assert settings(objects)["failsafe_mode"] and settings(objects)["synchronous_mode"]
    for values in ({"synchronousMode": "strict"}, {"settings": {"synchronous_mode_strict": True}}, {"replicas": 3},
                   {"etcd": {"external": {"endpoints": ["etcd:2379"]}}}, {"upgrade": {"from": "postgres:16.9-trixie"}}):
        refused(release, SINGLE | values, "singleInstance")


def test_installed_layout_is_kept(release):
    claim = {"kind": "PersistentVolumeClaim", "metadata": {"name": "data-shop-1"}, "spec": {"volumeName": "v"}}
    for installed, same, other in ((render(release, SINGLE), SINGLE, {}), (render(release, {}), {}, SINGLE),
                                   ([claim], {}, SINGLE)):
        with chart_copy() as chart:
            mock_lookup(chart, installed)
            render(release, same, chart)
            refused(release, other, "singleInstance", chart)


def test_hibernation(release):
    objects = load(release, ALL | {"hibernate": True})
    assert set(replicas(objects).values()) == {0} and one(objects, "CronJob", "shop-verify")["spec"]["suspend"]
    assert "rollout" not in pods(objects) and not replaced(load(release, ALL), objects)
    refused(release, {"hibernate": True, "upgrade": {"from": "postgres:16.9-trixie"}}, "hibernate")


def test_exporter_option_replaces_the_charts(release):
    objects = render(release, {"monitoring": {"postgres": True, "postgresArgs": ["--collector.wal"]}})
    command = pods(objects)["data"]["spec"]["containers"][-1]["command"]
    assert [word for word in command if word.endswith(".wal")] == ["--collector.wal"] and "--log.format=json" in command
