"""`start` for asyncio."""

import asyncio
import contextlib
import math
from collections.abc import Callable, Generator, Iterable
from typing import Any, Self, Unpack

from gestadb._async import AsyncClient, _sleep
from gestadb._build import METHOD, PROGRESS_INTERVAL, Build, ClientOptions, Resources
from gestadb._client import check_concurrency
from gestadb._cluster import Cluster, closed_error
from gestadb._consumer import Restarts
from gestadb._errors import GestaError, invalid
from gestadb._handler import DRAIN_TIMEOUT, AnyEntity
from gestadb._results import Delivery
from gestadb._retry import Reconnect
from gestadb._tasks import Tasks, _stream, running_transport


def start_async(
    service: str,
    kinds: Iterable[AnyEntity],
    resources: Resources = None,
    *,
    serve: bool = True,
    build: str = "",
    process: str = "",
    cache_size: int = 100_000,
    start_timeout: float | None = None,
    **options: Unpack[ClientOptions],
) -> "AsyncStartedClient":
    """Return a client that does what `start` does when it is awaited, or when its `async with` block is entered.

    A client starts only once. Create it in the lifespan of a web application, so that each test can start a new one.
    """
    client = AsyncStartedClient(strict=True, **options)
    client._build = Build(client, service, kinds, resources, serve, build, process, cache_size, start_timeout)
    client._closing = asyncio.Event()
    client._consumers = []
    return client


class AsyncStartedClient(AsyncClient):
    """The client that `start_async` returns. It is strict, and its queries are typed and read its own build's views.

    Other event loops and forked processes can use it too, but only the loop that started it serves entities.
    """

    _build: Build
    _closing: asyncio.Event  # only polled, so that any loop can set it
    _consumers: list[asyncio.Task[None]]
    _starter: Tasks | None = None  # the transport in which the handler runs
    _started = False

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        if self._transports.closed:
            raise closed_error()
        if self._starter:  # as in `async with await start_async(...)`
            while not self._started:
                await self._pause()
            return self
        self._handler = contextlib.AsyncExitStack()
        self._starter = running_transport(self._transports)
        try:
            await self._start(self._starter)
        except BaseException:
            await self.close()
            raise
        self._started = True
        return self

    async def consume(self, name: str, callback: Callable[[Delivery], object], *, concurrency: int = 1) -> None:
        """Run `subscribe` in a background task until the client is closed.

        It fails at once unless the subscription is a consumer group. Afterwards, it retries every error with backoff,
        and logs each once.
        """
        check_concurrency(concurrency)
        if not callable(callback):
            raise invalid("callback", f"consume needs a function, got {type(callback).__name__}")
        cluster = self._cluster
        await self._call(self._check_consumer_group(name))
        if self._closing.is_set():
            raise closed_error()

        async def run() -> None:
            restarts = Restarts(name)
            while not self._closing.is_set():
                try:
                    await self.subscribe(name, callback, concurrency=concurrency, stop=self._closing)
                    return
                except Exception as e:
                    await _sleep(cluster, restarts.failed(e), self._closing.is_set)

        self._consumers.append(asyncio.create_task(run(), name="gestadb-consumer"))

    async def wait(self, stop: asyncio.Event | None = None) -> None:
        """Wait until the client is closed, `stop` is set or the task is canceled."""
        self._check_started()
        await _sleep(self._cluster, math.inf, lambda: self._transports.closed or (stop is not None and stop.is_set()))

    async def close(self) -> None:
        """Finish the events of this loop's consumers, then the commands that it is deciding, and disconnect."""
        try:
            await self._drain_consumers()  # first, because they may still send commands to the handler
            if self._starter and self._starter.loop is asyncio.get_running_loop():
                await self._handler.aclose()
        finally:
            await super().close()

    async def _drain_consumers(self) -> None:
        self._closing.set()
        tasks = [task for task in self._consumers if task.get_loop() is asyncio.get_running_loop()]
        if tasks:
            await asyncio.wait(tasks, timeout=DRAIN_TIMEOUT)

    async def _start(self, tasks: Tasks) -> None:
        build = self._build
        build.begin()
        self._keep_tables(tasks)
        while not build.applied:
            await self._pause()
        if build.served:
            await self._handler.enter_async_context(self._serving(build.served, build.attach_timeout()))
        while not build.ready:
            await self._pause()

    async def _pause(self) -> None:
        self._build.check()
        await asyncio.sleep(PROGRESS_INTERVAL)

    def _check_started(self) -> None:
        if not self._build.applied:
            raise GestaError("invalid", "the client has not been started; use it in `async with`, or await it first")

    @property
    def _cluster(self) -> Cluster:
        self._check_started()
        tasks = running_transport(self._transports)
        lost = self._keeper.done() or self._keeper_cluster.inherited  # with its event loop, or in a fork
        if lost and not self._transports.closed:
            self._keep_tables(tasks)
        return tasks.cluster

    def _keep_tables(self, tasks: Tasks) -> None:
        self._keeper = tasks._start("gestadb-build", _keep_open(tasks.cluster, self._build))
        self._keeper_cluster = tasks.cluster


async def _keep_open(cluster: Cluster, build: Build) -> None:
    """Repeat StartBuild until the transport is closed."""
    policy = Reconnect(cluster, build.name, handler=True)

    def closed() -> bool:
        return cluster.closed

    while not closed():
        error = None
        try:
            with policy.begin() as attempt:
                async with contextlib.aclosing(_stream(attempt, METHOD, build.request(), closed)) as frames:
                    async for frame in frames:
                        policy.responded()
                        build.received(frame)
        except Exception as e:
            error = e
        if not closed():
            await _sleep(cluster, build.ended(policy, error), closed)
