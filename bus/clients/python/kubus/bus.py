"""A connection to the bus that moves to another server when it fails, with its subscriptions."""
import asyncio
import contextlib
import itertools
import logging
import random
import ssl
import time
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any

import nats.errors
from nats.aio.client import Client
from nats.aio.msg import Msg
from nats.aio.subscription import Subscription

from .credentials import Credentials
from .errors import Error

log = logging.getLogger("kubus")
# nats-py causes this warning at the end of each connection with TLS.
logging.getLogger("asyncio").addFilter(lambda record: not str(record.msg).startswith("returning true from eof_received()"))

_BROKEN = (OSError, nats.errors.Error, TimeoutError)
_PING_EVERY_S, _ANSWER_WITHIN_S, _RETRY_AFTER_S = 2, 4, 0.25
# The servers of a cluster learn of a new user at different moments.
_REFUSED_FOR_S = 3
_MAX_PENDING_BYTES = 16 << 20


@dataclass(eq=False)
class Listener:
    subject: str
    on_message: Callable[[Msg], Awaitable[None]]
    subscription: Subscription | None = None
    on_denied: Callable[[], None] | None = None  # called when the server refuses the subject, also after a right is removed


class Bus:
    """Reconnects by itself: nats-py gives up after some errors of a server, and waits long for a dead one to close."""

    def __init__(self, credentials: Credentials) -> None:
        self.credentials = credentials
        # Called when messages may have been lost, and when `failure` is set.
        self.on_doubt: set[Callable[[], None]] = set()
        self.failure: Error | None = None  # why the connection has ended for good
        self.ended = asyncio.Event()
        self._client: Client | None = None
        self._servers = itertools.cycle(random.sample(credentials.servers, len(credentials.servers)))
        self._listeners: list[Listener] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._lost = asyncio.Event()
        self._last_error = ""

    async def open(self, timeout: float) -> None:
        await self._connect(time.monotonic() + timeout)
        self.spawn(self._keep())

    async def close(self) -> None:
        self._end(Error("Closed", "the connection to the cluster is closed"))
        tasks = self._tasks - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        if client := self._client:
            self._client = None
            await _close(client)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs it until the connection is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def doubt(self) -> None:
        for called in list(self.on_doubt):
            called()

    async def publish(self, subject: str, data: bytes, reply: str = "") -> None:
        """Drops the message while there is no connection."""
        if client := self._client:
            if len(data) > client.max_payload:
                raise Error("RequestEntityTooLarge", f"the message has {len(data)} bytes; the bus takes {client.max_payload}")
            with contextlib.suppress(*_BROKEN):
                await client.publish(subject, data, reply)

    async def listen(self, listener: Listener) -> None:
        self._listeners.append(listener)
        if self._client:
            with contextlib.suppress(*_BROKEN):
                await _subscribe(self._client, listener)

    async def serve(self, listener: Listener) -> None:
        """Listens, and raises Forbidden if the server doesn't allow it."""
        self._last_error = ""
        await self.listen(listener)
        if self._client:
            with contextlib.suppress(*_BROKEN):
                # nats-py writes a ping ahead of what it has buffered, so only the second one follows the subscription.
                for _ in range(2):
                    await self._client.flush(_ANSWER_WITHIN_S)
        if self._denies(listener):
            await self.forget(listener)
            raise Error("Forbidden", f"{self.credentials.user} may not receive {listener.subject}")

    async def forget(self, listener: Listener) -> None:
        if listener in self._listeners:
            self._listeners.remove(listener)
        if listener.subscription:
            with contextlib.suppress(*_BROKEN):
                await listener.subscription.unsubscribe()

    def _denies(self, listener: Listener) -> bool:
        return f'subscription to "{listener.subject.lower()}"' in self._last_error

    def _end(self, failure: Error) -> None:
        self.failure = self.failure or failure
        self.ended.set()
        self.doubt()

    async def _keep(self) -> None:
        while client := self._client:
            with contextlib.suppress(*_BROKEN):
                # flush() can swallow the cancellation by close().
                while not self.failure and not await wait(self._lost, _PING_EVERY_S):
                    await client.flush(_ANSWER_WITHIN_S)
            if self.failure:
                return
            log.info("lost the connection to the bus")
            self._client = None
            self.spawn(_close(client))
            try:
                await self._connect(None)
            except Error as failure:
                return self._end(failure)
            self.doubt()

    async def _connect(self, first_until: float | None) -> None:
        refused_since = None
        problems: dict[str, Exception] = {}
        while True:
            server = next(self._servers)
            try:
                return await self._try(server)
            except _BROKEN as problem:
                problems[server] = problem
            now = time.monotonic()
            if "authorization violation" in str(problems[server]).lower():
                refused_since = refused_since or now
                if now - refused_since >= _REFUSED_FOR_S:
                    raise Error("Unauthorized", f"{server} refuses {self.credentials.user}: the user is deleted or has another password")
            if first_until is not None and len(problems) == len(set(self.credentials.servers)):
                distrusted = all(isinstance(problem, ssl.SSLCertVerificationError) for problem in problems.values())
                if distrusted or (now >= first_until and not refused_since):
                    reasons = "; ".join(f"{url}: {str(problem) or 'no answer'}" for url, problem in problems.items())
                    raise Error("ServiceUnavailable", f"cannot connect to the cluster: {reasons}")
            await asyncio.sleep(_RETRY_AFTER_S * (0.5 + random.random()))

    async def _try(self, server: str) -> None:
        client, lost, given = Client(), asyncio.Event(), self.credentials
        connecting = True

        async def on_error(error: Exception) -> None:
            self._last_error = str(error).lower()
            log.debug("%s: %r", server, error)
            for listener in self._listeners:
                if listener.on_denied and self._denies(listener):
                    listener.on_denied()
            if connecting:
                raise error  # or nats-py would try this server again, and then report no reason

        async def on_closed() -> None:
            lost.set()

        try:
            async with asyncio.timeout(2 * _ANSWER_WITHIN_S):
                await client.connect(server, user=given.user, password=given.password, tls=given.tls, name="kubus-python",
                                     allow_reconnect=False, error_cb=on_error, closed_cb=on_closed)
                connecting = False
                subscribed: set[Listener] = set()
                while missing := [listener for listener in self._listeners if listener not in subscribed]:  # they change meanwhile
                    subscribed.add(missing[0])
                    await _subscribe(client, missing[0])
        except BaseException:
            connecting = False
            await _close(client)
            raise
        self._client, self._lost = client, lost


async def wait(event: asyncio.Event, seconds: float) -> bool:
    """Returns whether the event was set in time."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
    return event.is_set()


async def _subscribe(client: Client, listener: Listener) -> None:
    listener.subscription = await client.subscribe(listener.subject, cb=listener.on_message, pending_bytes_limit=_MAX_PENDING_BYTES)


async def _close(client: Client) -> None:
    # Closing fails in many ways if the connection is broken or was never made.
    with contextlib.suppress(Exception):
        async with asyncio.timeout(1):
            await client.close()
