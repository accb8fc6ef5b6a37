"""A controller: sets the annotation example.org/checksum of each ConfigMap with the label
example.org/checksum=wanted to the SHA-256 of its data, for use in Pod templates.

  python controller.py --credentials FILE

What makes it a controller and not a script:
  - it decides from an object's state, not from what changed. So it needs no stored position: the
    feed begins with a list, also after a loss of events;
  - a write holds only for the version that it was planned for, so it never acts on stale data;
  - each write names the event that caused it, which `kubus history` and `kubus why` show;
  - failures are retried with growing delays, while other objects go on.
"""
import argparse
import asyncio
import hashlib
import json
import sys

import kubus
from kubus.kinds import ConfigMap

KEY = "example.org/checksum"


def checksum(config_map: ConfigMap) -> str | None:
    if config_map["metadata"].get("labels", {}).get(KEY) != "wanted":
        return None
    return hashlib.sha256(json.dumps(config_map.get("data", {}), sort_keys=True).encode()).hexdigest()


async def reconcile(cluster: kubus.Cluster, config_map: ConfigMap, event: kubus.Event[ConfigMap]) -> None:
    meta, wanted, delay = config_map["metadata"], checksum(config_map), 0.2
    patch = {"metadata": {"resourceVersion": meta["resourceVersion"], "annotations": {KEY: wanted}}}
    while meta.get("annotations", {}).get(KEY) != wanted:
        try:
            written = await cluster.patch(ConfigMap, event.name, patch, namespace=event.namespace, manager="checksum", cause=event)
            return print(f"{event.namespace}/{event.name} at revision {written.revision}", flush=True)
        except kubus.Error as error:
            if error.reason in ("NotFound", "Conflict"):
                return  # deleted or changed: an event follows
            print(f"{event.namespace}/{event.name}: {error}; again in {delay} s", file=sys.stderr)
            await asyncio.sleep(delay)
            delay = min(2 * delay, 30)


async def main() -> None:
    parser = argparse.ArgumentParser(description="keeps checksums of ConfigMaps")
    parser.add_argument("--credentials", required=True)
    async with kubus.connect(parser.parse_args().credentials) as cluster, asyncio.TaskGroup() as tasks:
        async for event in cluster.follow(ConfigMap):
            if event.object and event.type != "Deleted":
                tasks.create_task(reconcile(cluster, event.object, event))


if __name__ == "__main__":
    asyncio.run(main())
