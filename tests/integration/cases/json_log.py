"""The sidecar's log with log.type: json."""
import json

from lab.cluster import DATA, wait_for

from . import case


def wait_line(node, **fields):
    def found():
        lines = [json.loads(line) for line in node.logs().splitlines() if line.startswith('{"time"')]
        return any(fields.items() <= line.items() for line in lines)
    wait_for(f"a log line of {node} with {fields}", found, 40, 0.3)


@case("json-log-fields")
def json_log_fields(context):
    """A damaged data directory raises an alarm whose command repairs it; the log has each stage as fields."""
    cluster = context.up(edit=lambda _, config: config.update(log={"type": "json"}))
    context.load()
    primary = cluster.leader()
    standby = next(n for n in cluster.data if n is not primary)
    standby.stop(30)
    standby.on_volume(f"rm {DATA}/pg/data/global/pg_control")
    standby.start()
    wait_line(primary, event="one-copy")
    wait_line(standby, rule="data-broken", action="wait")
    wait_line(standby, alarm="reinit-required", outcome="raised")
    command = standby.alarms()["reinit-required"].split('"')[1].split()
    standby.ctl(*command[1:], "--force")
    context.settle()
    wait_line(standby, action="clone again", outcome="completed")
    wait_line(standby, alarm="reinit-required", outcome="cleared")
    return "rule, action, outcome, alarm and event are fields"
