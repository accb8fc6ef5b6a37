"""What the tests know about a standby's copies: the records on the machines, and the promise of a failover."""
import contextlib
import json
from datetime import datetime
from typing import Any

from database import Writer
from lab import Failure, Machine

ROUND_SECONDS, CURRENT_SECONDS = 10, 30
Json = dict[str, Any]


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
    announced, promoted = (int(datetime.fromisoformat(text).timestamp()) for text in (move["spec"]["failover"]["notBefore"], move["status"]["copy"]["time"]))
    if promoted < max(announced, acknowledged):
        raise Failure(f"outcome 9: the copy is from {promoted}, but the command has announced {announced}, and the standby has acknowledged {acknowledged}")
    writer.accept_loss(writer.required() - {row for when, row in writer.acknowledged if promoted <= when < began})
    return promoted


def set_aside_name(pair: Json) -> str:
    return f"{pair['spec']['volumes'][0]['claim']}-aside-{pair['metadata']['uid'][:8]}"
