"""Writes for client_faults.sh, and checks what the libraries' drivers have printed. usage: client_faults.py WORK COMMAND [ARGUMENT…]

WORK/written lists the acknowledged changes that each driver must print, once and in order.
"""
import asyncio
import itertools
import json
import sys
from pathlib import Path
from typing import Any

import kubus

WORK = Path(sys.argv[1])


def config_map(name: str, namespace: str = "faults", **more: Any) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": namespace}, "data": {"of": name}} | more


def record(change: str, name: str, written: kubus.Written) -> None:
    with open(WORK / "written", "a") as file:
        print(json.dumps([change, name, written.revision]), file=file)


def lines(name: str) -> list[Any]:
    return [json.loads(line) for line in (WORK / name).read_text().split("\n")[:-1]]


async def create(cluster: kubus.Cluster, *names: str) -> None:
    for name in names:
        value = config_map(name, binaryData={"b": "AP8="}, immutable=False, data={"z": "größer ✓", "empty": "", "a": name})
        record("Added", name, await cluster.create(value))


async def load(cluster: kubus.Cluster, prefix: str) -> None:
    """Creates, changes and deletes until WORK/stop exists."""
    for number in itertools.count():
        name = f"ask-{prefix}-{number}"
        await create(cluster, name)
        record("Modified", name, await cluster.patch("cm", name, {"data": {"a": "changed"}}, namespace="faults"))
        if number % 2:
            record("Deleted", name, await cluster.delete("cm", name, namespace="faults"))
        if (WORK / "stop").exists():
            return (WORK / "stop").unlink()
        await asyncio.sleep(0.1)


async def flood(cluster: kubus.Cluster, megabytes: str) -> None:
    """Two events have each object. None is rewritten, which the store would slow down."""
    for name in (f"big-{number}" for number in range(int(megabytes))):
        record("Added", name, await cluster.create(config_map(name, data={"ballast": "x" * 500_000})))
        record("Deleted", name, await cluster.delete("cm", name, namespace="faults"))


async def outrun(cluster: kubus.Cluster, doomed: str) -> None:
    """Makes changes that no driver can get, because they are compacted."""
    await cluster.delete("cm", doomed, namespace="faults")
    last = (await cluster.create(config_map("unseen"))).revision
    for turn in itertools.count():
        await asyncio.gather(*(cluster.create(config_map(f"filler-{turn}-{i}", "default")) for i in range(200)))
        feed = cluster.follow("cm", namespace="default", after=last, existing=False)
        first = await anext(feed)
        await feed.aclose()
        if first.type == "Reset":
            return


async def answered(cluster: kubus.Cluster, prefix: str, *drivers: str) -> None:
    """Each driver has answered each question, with that as the cause."""
    asked = {name: revision for change, name, revision in lines("written") if change == "Added" and name.startswith(f"ask-{prefix}-")}
    missing = {f"{driver}-{name}": revision for name, revision in asked.items() for driver in drivers}
    async for event in cluster.follow("cm", namespace="answers", after=min(asked.values())):
        driver, _, question = event.name.partition("-")
        assert event.causes == [missing.pop(event.name)] and event.actor.startswith(f"user:{driver}"), event
        assert event.object and event.object["data"] == {"a": question, "empty": "", "z": "größer ✓"}, event
        if not missing:
            return


def check(driver: str, resets: str) -> None:
    """Compares the driver's events with the changes, and the objects that they add up to with the list on standard input."""
    events = lines(f"{driver}.out")
    changes = [[event["type"], event["name"], event["revision"]] for event in events if event["type"] in ("Added", "Modified", "Deleted")]
    for got, wanted in itertools.zip_longest(changes, lines("written")):
        assert got == wanted, f"{driver} has {got} in place of {wanted}"
    markers = [event["type"] for event in events if event["type"] in ("Reset", "Synced")]
    # The second reset is the restore's. A list that the restored store answers before its jump is durable needs a further one.
    counts = (2, 3) if resets == "2" else (int(resets),)
    assert any(markers == ["Synced"] + ["Reset", "Synced"] * n for n in counts), f"{driver} has {markers}"
    known: dict[str, Any] = {}
    for event in events:
        if event["type"] == "Reset":
            known.clear()
        elif event["type"] == "Deleted":
            del known[event["name"]]
        elif event["type"] != "Synced":
            known[event["name"]] = event["object"]
        if event["type"] == "Modified":
            assert event["actor"].startswith("user:writer") and event["changed"][0].startswith("data"), event
    stored = {item["metadata"]["name"]: item for item in json.load(sys.stdin)["items"]}
    for name in stored.keys() | known.keys():
        stored.get(name, {}).get("metadata", {}).pop("managedFields", None)
        assert known.get(name) == stored.get(name), f"{driver} has {known.get(name)} in place of {stored.get(name)}"
    assert json.loads((WORK / f"{driver}.position").read_text())["revision"] >= events[-1]["revision"], f"{driver}'s position is behind"
    print("complete")


async def run(command: str, *arguments: str) -> None:
    commands: dict[str, Any] = {"create": create, "load": load, "flood": flood, "outrun": outrun, "answered": answered}
    async with asyncio.timeout(120), kubus.connect(WORK / "writer.json", timeout=60) as cluster:
        await commands[command](cluster, *arguments)


if sys.argv[2] == "check":
    check(*sys.argv[3:])
else:
    asyncio.run(run(*sys.argv[2:]))
