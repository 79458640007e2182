"""`start` for threads."""

import atexit
import contextlib
import inspect
import math
import os
import threading
import time
from collections.abc import Callable, Iterable
from typing import Unpack

from gestadb._build import METHOD, PROGRESS_INTERVAL, Build, ClientOptions, Resources
from gestadb._client import check_concurrency
from gestadb._cluster import Cluster, closed_error
from gestadb._consumer import Restarts
from gestadb._errors import invalid
from gestadb._handler import DRAIN_TIMEOUT, AnyEntity
from gestadb._results import Delivery
from gestadb._retry import Reconnect
from gestadb._sync import Client, _stop_condition
from gestadb._threads import CLOSE_TIMEOUT, Threads, _sleep

RESUME_DELAY = 1.0  # after a fork, because a host usually forks several workers in a row

_open_clients: "set[StartedClient]" = set()


def start(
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
) -> "StartedClient":
    """Start this build of an application, and return its client.

    The server checks the types of `kinds` together with `resources`, which is YAML text or the `Path` of a file, and
    applies them. A refusal changes nothing, and raises a `GestaError` that names the edit to make. The process then
    serves the kinds in the background, and waits for its views and constraints. In a rehearsal, it never returns.

    Args:
        serve: False for a process that only calls and queries, such as a web tier.
        build, process, cache_size: As in `Client.serve`.
        start_timeout: The limit in seconds. By default, it waits a minute for a server, and without limit for views.
        options: The arguments of `Client`, except for `strict`.
    """
    client = StartedClient(strict=True, **options)
    client._build = Build(client, service, kinds, resources, serve, build, process, cache_size, start_timeout)
    client._start()
    return client


class StartedClient(Client):
    """The client that `start` returns. It is strict, and its queries are typed and read its own build's views.

    Forked processes can use it too, but only the process that called `start` serves entities.
    """

    _build: Build

    def consume(self, name: str, callback: Callable[[Delivery], object], *, concurrency: int = 1) -> None:
        """Run `subscribe` in a background thread until the client is closed.

        It fails at once unless the subscription is a consumer group. Afterwards, it retries every error with backoff,
        and logs each once.
        """
        check_concurrency(concurrency)
        if not callable(callback) or inspect.iscoroutinefunction(callback) or inspect.isgeneratorfunction(callback):
            raise invalid("callback", "consume needs an ordinary function; for an async one, use start_async")
        self._call(self._check_consumer_group(name))
        if self._closing.is_set():
            raise closed_error()

        def run() -> None:
            restarts = Restarts(name)
            while not self._closing.is_set():
                try:
                    self.subscribe(name, callback, concurrency=concurrency, stop=self._closing)
                    return
                except BaseException as e:  # SystemExit would end only this thread, and silently
                    self._closing.wait(restarts.failed(e))

        thread = threading.Thread(target=run, name="gestadb-consumer", daemon=True)
        thread.start()
        self._consumers.append(thread)

    def wait(self, stop: threading.Event | None = None) -> None:
        """Block until the client is closed or `stop` is set. Without `stop`, SIGINT and SIGTERM also end the wait."""
        with _stop_condition(stop) as stopping:
            _sleep(math.inf, lambda: stopping() or self._transports.closed)

    def close(self) -> None:
        """Finish the consumers' events, then the commands that this process is deciding, and close the connections."""
        _open_clients.discard(self)
        try:
            self._drain()
        finally:
            super().close()
            self._release_tables()

    def _drain(self) -> None:
        """Stop the consumers before the handler, because they may still send commands to it."""
        self._closing.set()
        deadline = time.monotonic() + DRAIN_TIMEOUT
        try:
            for thread in self._consumers:
                if thread is not threading.current_thread():
                    thread.join(deadline - time.monotonic())
        finally:
            self._handler.close()

    def _start(self) -> None:
        build = self._build
        self._closing = threading.Event()
        self._consumers: list[threading.Thread] = []
        self._handler = contextlib.ExitStack()
        self._serving_pid = os.getpid()
        self._calls: dict[int, _BuildCall] = {}  # by process ID
        try:
            _open_clients.add(self)
            build.begin()
            self._keep_tables(delay=0)
            while not build.applied:
                self._pause()
            if build.served:
                self._handler.enter_context(self._serving(build.served, build.attach_timeout()))
            while not build.ready:
                self._pause()
        except BaseException:
            self.close()
            raise

    def _pause(self) -> None:
        self._build.check()
        time.sleep(PROGRESS_INTERVAL)

    @property
    def _cluster(self) -> Cluster:
        self._keep_tables()  # a forked process may outlive its parent
        return self._transports.get().cluster

    def _keep_tables(self, delay: float = RESUME_DELAY) -> None:
        """Open the call of this process, unless it has one. It needs no lock, which a fork could leave locked."""
        pid = os.getpid()
        if pid in self._calls or self._transports.closed:
            return
        call = _BuildCall(self._threads, self._build, delay)
        first = self._calls.setdefault(pid, call)
        if first is call:
            call.thread.start()

    def _release_tables(self) -> None:
        call = self._calls.pop(os.getpid(), None)
        if call:
            call.stop()


class _BuildCall:
    """Keeps StartBuild open in a thread."""

    def __init__(self, threads: Threads, build: Build, delay: float) -> None:
        self._threads = threads
        self._build = build
        self._stop = threading.Event()
        self.thread = threading.Thread(target=self._run, args=[delay], name="gestadb-build", daemon=True)

    def stop(self) -> None:
        self._stop.set()
        if self.thread.is_alive():
            self.thread.join(CLOSE_TIMEOUT)

    def _ending(self) -> bool:
        return self._stop.is_set() or self._threads.cluster.closed

    def _run(self, delay: float) -> None:
        policy = Reconnect(self._threads.cluster, self._build.name, handler=True)
        self._stop.wait(delay)
        while not self._ending():
            error = None
            try:
                self._attempt(policy)
            except Exception as e:
                error = e
            if not self._ending():
                _sleep(self._build.ended(policy, error), self._ending)

    def _attempt(self, policy: Reconnect) -> None:
        with policy.begin() as attempt:
            frames = self._threads.frames(attempt, METHOD, self._build.request(), self._ending)
            with contextlib.closing(frames):
                for frame in frames:
                    policy.responded()
                    self._build.received(frame)


@atexit.register  # at import, so that it runs after the hooks of the application, which may send commands
def _drain_at_exit() -> None:
    """Drain the unclosed clients, which would receive events and commands after their threads have stopped."""
    for client in _open_clients.copy():
        if client._serving_pid == os.getpid():
            client._drain()


def _before_fork() -> None:
    """End the calls, so that a client that serves nothing is idle. gRPC does not always survive a fork in a call."""
    for client in _open_clients.copy():
        client._release_tables()


def _after_fork_in_parent() -> None:
    for client in _open_clients.copy():
        client._keep_tables()


# Hooks before a fork run in reverse order, so this one precedes that of _transports, which disconnects idle clients.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork_in_parent)
