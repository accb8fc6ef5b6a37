"""The Python library's part in client_faults.sh, which describes it."""
import asyncio
import json
import os
import sys

import kubus
from kubus.kinds import ConfigMap


async def main(credentials: str, position: str, name: str) -> None:
    def judge(request: kubus.AdmissionRequest) -> kubus.Verdict:
        if request.object and request.object["data"].get("refuse") == name:
            return kubus.refuse(f"refused by {name}")
        return kubus.allow([{"op": "add", "path": f"/data/{name}", "value": "seen"}])

    async with kubus.connect(credentials) as cluster:
        await cluster.admit(name, judge)
        async for event in cluster.follow(ConfigMap, namespace="faults", position=position, synced=True):
            print(json.dumps({"type": event.type, "revision": event.revision, "name": event.name, "actor": event.actor,
                              "changed": event.changed, "object": None if event.name.startswith("big-") else event.object}), flush=True)
            if event.type == "Added" and event.name.startswith("ask-") and event.object:
                await cluster.create({"apiVersion": "v1", "kind": "ConfigMap", "data": event.object["data"],
                                      "metadata": {"name": f"{name}-{event.name}", "namespace": "answers"}}, cause=event)
            while event.type == "Added" and event.name == "pause" and not os.path.exists(position + ".go"):
                await asyncio.sleep(0.05)


asyncio.run(main(*sys.argv[1:]))
