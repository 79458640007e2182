"""Runs a handler's primary attachment, and the secondary ones to which the server invites it.

A secondary gets one attempt, because the server repeats its invitation. It is drained when its primary ends.
"""

import asyncio
import contextlib
import functools
import logging
import math
import queue
import threading
from collections.abc import Callable, Generator, Iterator
from typing import TypeAlias

from gestadb._client import POLL_INTERVAL
from gestadb._cluster import Attempt, Cluster
from gestadb._errors import AttemptFailed
from gestadb._handler import METHOD, Handler, Invited, Service
from gestadb._inbox import Inbox
from gestadb._retry import Reconnect
from gestadb._tasks import _stream
from gestadb._threads import Threads, _sleep

log = logging.getLogger("gestadb")

_Frames: TypeAlias = Generator[tuple[Handler, bytes], None, None]


@contextlib.contextmanager
def _single_attempt(invited: Invited) -> Iterator[None]:
    try:
        yield
    except AttemptFailed as failure:
        log.debug("the secondary attachment to node %s has ended: %s", invited.node_id, failure.error)
    finally:
        invited.primary.secondaries.discard(invited.node_id)


class ThreadAttachments:
    """Processes the frames of all attachments in the thread that calls `run`.

    Until the first invitation, that thread also receives them. From then on, each attachment has a receiving thread.
    """

    def __init__(self, threads: Threads, service: Service, stopping: Callable[[], bool]) -> None:
        self._threads = threads
        self._cluster = threads.cluster
        self._service = service
        self._stopping = stopping
        self._inbox: Inbox[Callable[[], None]] = Inbox()
        self._receivers: set[threading.Thread] = set()
        self._error: BaseException | None = None
        self._aborted = False

    def run(self) -> None:
        """Serve until all attachments have ended."""
        primaries = self._primaries()
        try:
            for handler, frame in primaries:
                self._process(handler, frame)
                if self._receivers:
                    self._start(primaries)
                    break
            while self._receivers and not self._cluster.inherited:
                self._inbox.get(math.inf)()
        finally:
            self._aborted = True
            if not self._cluster.inherited:
                for receiver in self._receivers:
                    receiver.join()
                primaries.close()
            self._service.sessions.clear()
        if self._error:
            raise self._error

    def _ending(self) -> bool:
        return self._stopping() or self._cluster.closed or self._aborted or self._error is not None

    def _process(self, handler: Handler, frame: bytes) -> None:
        for invited in handler.receive(frame):
            if not self._ending():
                self._start(self._secondary(invited))

    def _start(self, frames: _Frames) -> None:
        receiver = threading.Thread(target=self._receive, args=[frames], name="gestadb-attachment", daemon=True)
        receiver.start()
        self._receivers.add(receiver)

    def _receive(self, frames: _Frames) -> None:
        """Pass frames to the inbox one at a time, which bounds memory and lets the attachments take turns."""
        queued = threading.Lock()

        def process(handler: Handler, frame: bytes) -> None:
            queued.release()
            self._process(handler, frame)

        try:
            with contextlib.closing(frames):
                for handler, frame in frames:
                    while not queued.acquire(timeout=POLL_INTERVAL):
                        if self._aborted:
                            return
                    self._inbox.put(functools.partial(process, handler, frame))
        except BaseException as e:
            self._error = e
        finally:
            self._inbox.put(functools.partial(self._receivers.remove, threading.current_thread()))

    def _primaries(self) -> _Frames:
        """Yield the frames of one primary after another."""
        policy = Reconnect(self._cluster, f"handler {self._service.name}", handler=True)
        while not self._ending():
            failure = None
            try:
                with policy.begin() as attempt, contextlib.closing(self._frames(attempt)) as frames:
                    for received in frames:
                        policy.responded()
                        yield received
            except AttemptFailed as e:
                failure = e
            if not self._ending():
                _sleep(policy.failed(failure) if failure else policy.ended(), self._ending)

    def _secondary(self, invited: Invited) -> _Frames:
        with _single_attempt(invited), self._cluster.dial(invited.address) as attempt:
            yield from self._frames(attempt, invited)

    def _frames(self, attempt: Attempt, invited: Invited | None = None) -> _Frames:
        outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        handler = Handler(self._service, outbox.put, invited)

        def must_cancel() -> bool:
            return self._aborted or handler.poll(self._ending())

        frames = self._threads.frames(attempt, METHOD, iter(outbox.get, None), must_cancel, handler.opened)
        try:
            with contextlib.closing(frames):
                for frame in frames:
                    yield handler, frame
        finally:
            outbox.put(None)
            if invited or self._receivers:
                self._inbox.put(handler.close)
            else:
                handler.close()


class TaskAttachments:
    """Runs each secondary in a task. The event loop processes one frame at a time."""

    def __init__(self, cluster: Cluster, service: Service) -> None:
        self._cluster = cluster
        self._service = service
        self._secondaries: set[asyncio.Task[None]] = set()
        self._error: BaseException | None = None

    async def primary(self, attempt: Attempt, policy: Reconnect, stopping: Callable[[], bool]) -> None:
        try:
            await self._attach(attempt, lambda: stopping() or self._error is not None, policy.responded)
        except asyncio.CancelledError:
            for task in self._secondaries:
                task.cancel()
            raise
        finally:
            if self._error:
                raise self._error

    async def join(self) -> None:
        """Wait for the secondaries to drain. Canceling the wait cancels them."""
        await asyncio.gather(*self._secondaries, return_exceptions=True)

    async def _secondary(self, invited: Invited, stopping: Callable[[], bool]) -> None:
        with _single_attempt(invited), self._cluster.dial(invited.address) as attempt:
            await self._attach(attempt, stopping, lambda: None, invited)

    def _finished(self, task: asyncio.Task[None]) -> None:
        self._secondaries.discard(task)
        error = None if task.cancelled() else task.exception()
        if error and not isinstance(error, (KeyboardInterrupt, SystemExit)):  # they have ended the event loop
            self._error = error

    async def _attach(
        self,
        attempt: Attempt,
        stopping: Callable[[], bool],
        on_frame: Callable[[], None],
        invited: Invited | None = None,
    ) -> None:
        outbox: asyncio.Queue[bytes | None] = asyncio.Queue()
        with contextlib.closing(Handler(self._service, outbox.put_nowait, invited)) as handler:
            frames = _stream(attempt, METHOD, outbox.get, lambda: handler.poll(stopping()), handler.opened)
            async with contextlib.aclosing(frames):
                async for frame in frames:
                    on_frame()
                    for other in handler.receive(frame):
                        self._start(other, stopping)

    def _start(self, invited: Invited, stopping: Callable[[], bool]) -> None:
        if not stopping():
            task = asyncio.create_task(self._secondary(invited, stopping), name="gestadb-attachment")
            self._secondaries.add(task)
            task.add_done_callback(self._finished)
