"""The figures of the requests that pass an Ingress or a Gateway."""
import asyncio
from collections import deque
from collections.abc import AsyncGenerator
from dataclasses import dataclass

from nats.aio.msg import Msg

from . import codec
from .bus import Bus, Listener
from .credentials import tokens
from .errors import Error

_MAX_QUEUED = 1000
# The upper bounds of RequestRow.latencies. One more count follows, for slower requests.
LATENCY_BOUNDS_MS = (1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000)


@dataclass(frozen=True)
class RequestRow:
    """The requests of one rule that one Pod has answered, or that reached no Pod."""
    rule: str  # "shop.example.com/cart"
    service: str
    pod: str
    statuses: list[int]  # five counts, for 1xx to 5xx
    latencies: list[int]  # counts by LATENCY_BOUNDS_MS, without the zeros at the end
    latency_sum_ms: int
    missing_pages: int  # how many of the 4xx are for a page that used to answer
    last_error: int  # the status of the last 5xx, or 0


@dataclass(frozen=True)
class RequestFigures:
    """The requests for one route that ended on one node in one interval."""
    namespace: str
    resource: str  # "ingresses" or "httproutes"
    name: str
    node: str
    start: int  # Unix seconds
    seconds: int
    rows: list[RequestRow]


async def figures_of(bus: Bus, namespace: str) -> AsyncGenerator[RequestFigures, None]:
    queue: deque[RequestFigures] = deque()
    changed, denied = asyncio.Event(), False

    async def on_message(message: Msg) -> None:
        if len(queue) < _MAX_QUEUED:
            queue.append(_decode(message.data))
            changed.set()

    def on_denied() -> None:
        nonlocal denied
        denied = True
        changed.set()

    scope = tokens("requests", namespace) if namespace else "requests"
    listener = Listener(f"{bus.credentials.prefix}.{scope}.>", on_message, on_denied=on_denied)
    bus.on_doubt.add(changed.set)
    try:
        await bus.listen(listener)
        while not bus.failure:
            if denied:
                raise Error("Forbidden", f"the user lacks the right requests:{namespace or '*'}")
            if queue:
                yield queue.popleft()
            else:
                changed.clear()
                await changed.wait()
        if bus.failure.reason != "Closed":
            raise bus.failure
    finally:
        bus.on_doubt.discard(changed.set)
        await bus.forget(listener)


def _decode(data: bytes) -> RequestFigures:
    sent = codec.decode("wire.RequestFigures", data)
    rows = [RequestRow(row.get("rule", ""), row.get("service", ""), row.get("pod", ""), row.get("statuses", []), row.get("latencies", []),
                       row["latencySumMs"], row["missingPages"], row["lastError"]) for row in sent.get("rows", [])]
    texts = {key: sent.get(key, "") for key in ("namespace", "resource", "name", "node")}
    return RequestFigures(start=sent["start"], seconds=sent["seconds"], rows=rows, **texts)
