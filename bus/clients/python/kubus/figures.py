"""The figures of the requests that pass an Ingress or a Gateway, and of the calls that Pods make."""
import asyncio
import re
from collections import deque
from collections.abc import AsyncGenerator, Callable
from dataclasses import dataclass, fields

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
    resource: str  # "ingresses", "httproutes" or "grpcroutes"
    name: str
    node: str
    start: int  # Unix seconds
    seconds: int
    rows: list[RequestRow]


@dataclass(frozen=True)
class CallRow:
    """The calls of one Pod to one destination. schemas/bus/calls.fbs describes the fields."""
    pod: str
    workload: str  # "deployment/web"
    peer_type: str  # "Service", "Address", "Dns" or "Others"
    peer: str
    port: int
    protocol: str
    accepted: int
    refused: int
    unanswered: int
    failed_handshakes: int
    answers: int
    errors: int
    denied: int
    rejected: int
    abandoned: int
    dropped: int
    overdue: int
    retransmissions: int
    latencies: list[int]  # as in RequestRow
    latency_sum_us: int


@dataclass(frozen=True)
class CallFigures:
    """The calls that the Pods of one namespace have made on one node in one interval."""
    namespace: str
    node: str
    start: int  # Unix seconds
    seconds: int
    rows: list[CallRow]


async def figures_of[T](bus: Bus, topic: str, namespace: str, decode: Callable[[bytes], T]) -> AsyncGenerator[T, None]:
    """Follows a topic, which is the name of both the subject and the right."""
    queue: deque[T] = deque()
    changed, denied = asyncio.Event(), False

    async def on_message(message: Msg) -> None:
        if len(queue) < _MAX_QUEUED:
            queue.append(decode(message.data))
            changed.set()

    def on_denied() -> None:
        nonlocal denied
        denied = True
        changed.set()

    scope = tokens(topic, namespace) if namespace else topic
    listener = Listener(f"{bus.credentials.prefix}.{scope}.>", on_message, on_denied=on_denied)
    bus.on_doubt.add(changed.set)
    try:
        await bus.listen(listener)
        while not bus.failure:
            if denied:
                raise Error("Forbidden", f"the user lacks the right {topic}:{namespace or '*'}")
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


def decode_requests(data: bytes) -> RequestFigures:
    sent = codec.decode("wire.RequestFigures", data)
    rows = [RequestRow(row.get("rule", ""), row.get("service", ""), row.get("pod", ""), row.get("statuses", []), row.get("latencies", []),
                       row["latencySumMs"], row["missingPages"], row["lastError"]) for row in sent.get("rows", [])]
    texts = {key: sent.get(key, "") for key in ("namespace", "resource", "name", "node")}
    return RequestFigures(start=sent["start"], seconds=sent["seconds"], rows=rows, **texts)


def decode_calls(data: bytes) -> CallFigures:
    sent = codec.decode("wire.CallFigures", data)
    keys = [re.sub("_(.)", lambda match: match[1].upper(), field.name) for field in fields(CallRow)]
    complete = [{"pod": "", "workload": "", "peer": "", "latencies": []} | row for row in sent.get("rows", [])]
    rows = [CallRow(*(row[key] for key in keys)) for row in complete]
    return CallFigures(sent.get("namespace", ""), sent.get("node", ""), sent["start"], sent["seconds"], rows)
