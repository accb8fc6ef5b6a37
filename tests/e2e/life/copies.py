"""What the tests know about a standby's copies: the records on the machines, and the promise of a failover."""
import contextlib
import json
from datetime import datetime
from typing import Any

import sites
from database import CLAIM, IMAGE, PRINT_ROWS, Writer
from lab import Failure, Machine, wait_for

ROUND_SECONDS, CURRENT_SECONDS = 10, 30
LEASED_ROUND_SECONDS, LEASE_SECONDS = 5, 15
Json = dict[str, Any]


def seconds(text: str) -> int:
    return int(datetime.fromisoformat(text).timestamp())


def record(machine: Machine, pair: Json) -> Json:
    """Returns the machine's record of a VolumeStandby. That of a source has the last round that the standby has acknowledged."""
    with contextlib.suppress(FileNotFoundError):
        return json.loads((machine.state / f"kubelet/standbys/{pair['metadata']['uid']}.json").read_text())
    return {"rounds": [], "copyTime": 0}


def is_current(pair: Json, source: Machine, since: float) -> bool:
    """For `wait_for`: whether the copy has the writes until that time."""
    if pair["spec"].get("source") != source.name or pair["status"].get("phase") != "Current" or pair["status"].get("obstacle"):
        raise Failure(f"volumestandby/{pair['metadata']['name']} from {pair['spec'].get('source')} to {pair['spec'].get('nodeName')}: {pair['status']}")
    return record(source, pair)["copyTime"] >= since


def check_equal(pair: Json) -> None:
    if pair["status"].get("differedTime"):
        raise Failure(f"outcome 9: the copy of {pair['metadata']['name']} has differed from its source")


def accept_failover(writer: Writer, moves: list[Json], pair: Json, acknowledged: int, began: float) -> int:
    """Permits the loss that the failover has announced, and returns the time of its copy.

    `acknowledged` is the time in the source's record before the accident. The command has started at `began`, so later rows are in the new files."""
    move = next((move for move in moves if move["status"].get("standby") == pair["metadata"]["uid"] and move["status"]["phase"] == "Succeeded"), None)
    if not move:
        raise Failure(f"outcome 9: the failover has omitted {pair['metadata']['name']}")
    announced, promoted = seconds(move["spec"]["failover"]["notBefore"]), seconds(move["status"]["copy"]["time"])
    if promoted < max(announced, acknowledged):
        raise Failure(f"outcome 9: the copy is from {promoted}, but the command has announced {announced}, and the standby has acknowledged {acknowledged}")
    writer.accept_loss(writer.required() - {row for when, row in writer.acknowledged if promoted <= when < began})
    return promoted


def set_aside_name(pair: Json) -> str:
    return f"{pair['spec']['volumes'][0]['claim']}-aside-{pair['metadata']['uid'][:8]}"


def take_rows_set_aside(admin: Machine, pair: Json) -> frozenset[int]:
    """Starts PostgreSQL on a clone of the files that a failover has set aside, and returns its rows. Then it deletes the clone and the snapshot."""
    def kubus(line: str, *words: str, **options: Any) -> str:
        return admin.run("kubus", "-n", "shop", *line.split(), *words, **options).out

    name = set_aside_name(pair)
    wait_for("outcome 9: the old files aren't set aside", lambda: kubus(f"get localsnapshot {name} -o jsonpath={{.status.phase}}", quiet=True).strip() == "Ready")
    kubus(f"volume clone {CLAIM} lost --at {name}")
    # With this name in the titles of its processes, the census ignores it.
    start = "chmod 700 /data/postgres; exec /usr/lib/postgresql/*/bin/postgres -D /data/postgres -k /tmp -c cluster_name=clone"
    pod = sites.template("lost", [], {"image": IMAGE, "command": ["sh", "-c", start], "volumeMounts": [{"name": "data", "mountPath": "/data"}]},
                         securityContext={"runAsUser": 1000}, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "lost"}}])
    kubus("apply -f -", stdin=sites.manifest("v1", "Pod", "lost", spec=pod["spec"]))
    rows = wait_for("outcome 9: the clone doesn't answer", lambda: kubus("exec lost -- sh -c", PRINT_ROWS, quiet=True))
    volume = kubus("get pvc lost -o jsonpath={.spec.volumeName}")
    kubus(f"delete pod/lost pvc/lost localsnapshot/{name}")
    kubus(f"delete pv {volume}")  # it keeps its share of the pool
    return frozenset(map(int, rows.split()))
