"""The part of tests/bench/run about Subscriptions: the time from sending a write until a webhook has its message."""
import asyncio
import json
import pathlib
import re
import ssl
import time
from types import ModuleType
from typing import Any

import busy

SUBSCRIPTIONS, WRITES = 100, 200
PAUSE_S = 0.1  # after all messages of a write have arrived


async def deliveries(bench: ModuleType, cluster: Any, writes: int) -> list[float]:
    """Every Subscription matches every write. Returns the delay of each message in milliseconds."""
    arrivals: asyncio.Queue[float] = asyncio.Queue()

    async def receive(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                await read_message(reader)
                arrivals.put_nowait(time.monotonic())
                writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")
        except (asyncio.IncompleteReadError, asyncio.CancelledError, ConnectionError):
            writer.close()

    server = await asyncio.start_server(receive, "127.0.0.1", 0, backlog=SUBSCRIPTIONS)
    spec = {"kinds": ["configmaps"], "target": {"type": "Webhook", "url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"}}
    objects = [{"apiVersion": "kubus.io/v1", "kind": "Subscription", "metadata": {"name": f"s{i}"}, "spec": spec} for i in range(SUBSCRIPTIONS)]
    bench.output(bench.BIN / "kubus", "apply", "-f", "-", "--state", cluster.state, input="\n---\n".join(map(json.dumps, objects)))
    api_reader, api_writer = await connect(cluster)
    delays: list[float] = []
    for i in range(writes + 1):
        body = json.dumps({"data": {"n": str(i)}})
        began = time.monotonic()
        api_writer.write(("PATCH /api/v1/namespaces/default/configmaps/first HTTP/1.1\r\nHost: kubus\r\n"
                          f"Content-Type: application/merge-patch+json\r\nContent-Length: {len(body)}\r\n\r\n{body}").encode())
        if b" 200 " not in await read_message(api_reader):
            raise SystemExit("subscriptions: a write failed")
        times = [await asyncio.wait_for(arrivals.get(), 60) for _ in range(SUBSCRIPTIONS)]
        if i > 0:  # the first write waits for the process and its connections
            delays += [1000 * (t - began) for t in times]
        await asyncio.sleep(PAUSE_S)
    return sorted(delays)


async def read_message(reader: asyncio.StreamReader) -> bytes:
    """Reads an HTTP request or response, and returns its head."""
    head = await reader.readuntil(b"\r\n\r\n")
    await reader.readexactly(int(head.lower().split(b"content-length:")[1].split()[0]))
    return head


async def connect(cluster: Any) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    context = ssl.create_default_context(cafile=f"{cluster.state}/pki/ca.crt")
    context.load_cert_chain(f"{cluster.state}/pki/admin.crt", f"{cluster.state}/pki/admin.key")
    host, port = re.findall(r"https://([\d.]+):(\d+)", pathlib.Path(cluster.state, "kubeconfig").read_text())[0]
    return await asyncio.open_connection(host, int(port), ssl=context)


def measure(bench: ModuleType, directory: str, share: int, out: busy.Figures) -> None:
    cluster = bench.Cluster(f"{directory}/subscriptions", args=("--address", "127.0.0.1", "--allow-subscription-addresses", "127.0.0.1/32"))
    try:
        delays = asyncio.run(deliveries(bench, cluster, WRITES // share))
        out["subscription.delivery_ms.p50"] = round(delays[len(delays) // 2], 1)
        out["subscription.delivery_ms.p99"] = round(delays[len(delays) * 99 // 100], 1)
        out["subscription.pss_mb"] = round(bench.pss_mb(cluster.pids()["subscriptions"]), 1)
    finally:
        cluster.down()
