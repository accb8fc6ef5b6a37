"""An admission subscriber: allows only Pods with images from one registry, and labels them.

  python admission.py --credentials FILE --name images --allow kubus.local/

`kubus user create NAME --may admission:images` creates the credentials. The store sends requests once
there is an AdmissionSubscriber with that name:

  apiVersion: kubus.io/v1
  kind: AdmissionSubscriber
  metadata: {name: images}
  spec: {rules: [{groups: [""], resources: [pods], operations: [CREATE, UPDATE]}]}

Answer quickly, because the client waits. Give repeated requests the same answer: the store repeats a
request if the object changed meanwhile. Don't store anything: another subscriber can still reject the
write.
"""
import argparse
import asyncio
import sys

import kubus

LABEL = "example.org/images"


def judge(pod: kubus.Object, allowed: str) -> kubus.Verdict:
    for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", []):
        if not container.get("image", "").startswith(allowed):
            return kubus.refuse(f"container {container['name']}: images must come from {allowed}")
    labels = pod["metadata"].get("labels", {})
    if LABEL in labels:
        return kubus.allow()
    return kubus.allow([{"op": "add", "path": "/metadata/labels", "value": labels | {LABEL: "checked"}}])


async def main() -> None:
    parser = argparse.ArgumentParser(description="lets Pods pass whose images may be trusted")
    parser.add_argument("--credentials", required=True)
    parser.add_argument("--name", default="images")
    parser.add_argument("--allow", required=True, help="required prefix of image names")
    options = parser.parse_args()

    def on_request(request: kubus.AdmissionRequest) -> kubus.Verdict:
        verdict = judge(request.object, options.allow) if request.object else kubus.allow()
        print(f"{request.namespace}/{request.name}: {verdict.message or 'passes'}", flush=True)
        return verdict

    async with kubus.connect(options.credentials) as cluster:
        await cluster.admit(options.name, on_request)
        print("ready", file=sys.stderr, flush=True)
        await cluster.wait()


if __name__ == "__main__":
    asyncio.run(main())
