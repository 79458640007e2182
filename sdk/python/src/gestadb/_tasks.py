"""The transport for one event loop. It performs the I/O for the state machines."""

import asyncio
import contextlib
import functools
import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from typing import Any, TypeAlias, TypeVar, cast

import grpc
import grpc.aio
from gestadb._batching import CallStream, Reply, stream_for
from gestadb._bridge import BridgedChannel
from gestadb._channels import instrumented, open_channel, uses_gevent
from gestadb._client import POLL_INTERVAL
from gestadb._cluster import FAILOVER_HEADER, NODE_STATUS, Attempt, Cluster, Connection, Discovery, Options
from gestadb._entity_queues import EntityQueues
from gestadb._errors import AttemptFailed, GestaError, failure_of, require_response
from gestadb._polling import Poller
from gestadb._retry import Call
from gestadb._transports import AioPoller, Transports
from gestadb._windows import Windows

T = TypeVar("T")

Send: TypeAlias = Callable[[Attempt, str, bytes, float], Awaitable[bytes]]
_Stream: TypeAlias = CallStream[asyncio.Future[Reply]]

log = logging.getLogger("gestadb")

DRAIN_TIMEOUT = 0.1


def running_transport(transports: Transports["Tasks"]) -> "Tasks":
    """Return a client's transport for the running event loop."""
    loop = asyncio.get_running_loop()
    tasks = transports.get(loop)
    if tasks.loop is None:
        tasks.bind(transports, loop)
    return tasks


@functools.cache  # a pool forks once for each worker
def _warn_of_fork() -> None:
    log.warning(
        "the process forks while an AsyncClient is connected in an event loop, so gRPC may hang or abort the child; "
        'use the start method "spawn" or "forkserver", or fork before the first call'
    )


class Tasks:
    """Opens channels and runs the background work of one client in one event loop."""

    cluster: Cluster

    def __init__(self) -> None:
        self.loop: asyncio.AbstractEventLoop | None = None
        self.poller = Poller()
        self._background: set[asyncio.Task[None]] = set()
        self._closing: set[asyncio.Task[None]] = set()
        self._windows = Windows()
        self._queues = EntityQueues(self._windows)
        self._batching = True
        self._bridged = False

    def bind(self, transports: Transports["Tasks"], loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        for other in transports.all():
            if other.loop and other.loop.is_closed():  # without finalizing its generators
                transports.remove(other.loop)
                other.cluster.reset()
        # grpc.aio has one poller for all loops. If loops overlap, it retains each of them, and they race for events.
        overlaps = any(other is not self and not other._bridged for other in transports.all())
        traced = instrumented(grpc.aio.secure_channel, grpc.aio.insecure_channel)
        self._bridged = AioPoller.lost or uses_gevent() or (overlaps and not traced)
        self._finalizer = self._until_shutdown(transports)
        with contextlib.suppress(StopIteration):
            self._finalizer.asend(None).send(None)

    async def _until_shutdown(self, transports: Transports["Tasks"]) -> AsyncGenerator[None, None]:
        """Disconnect when the loop shuts down. Its only hook for that is the closing of suspended generators."""
        try:
            yield
        finally:
            transports.remove(self.loop)
            await self._disconnect()

    def prepare_fork(self) -> None:
        """Warn if connected, because only the loop can close its channels. The child uses bridged ones instead."""
        if self.cluster.is_connected():
            _warn_of_fork()

    def open_channel(self, target: str, credentials: grpc.ChannelCredentials | None, options: Options) -> Any:
        if self._bridged:
            self._batching = not instrumented(grpc.secure_channel, grpc.insecure_channel)
            return BridgedChannel(open_channel(target, credentials, options))
        self._batching = not instrumented(grpc.aio.secure_channel, grpc.aio.insecure_channel)
        if credentials:
            return grpc.aio.secure_channel(target, credentials, options)
        return grpc.aio.insecure_channel(target, options)

    def close_channel(self, channel: Any) -> None:
        with contextlib.suppress(RuntimeError):  # a read may be finalized after its loop has stopped
            task = asyncio.get_running_loop().create_task(channel.close())
            self._closing.add(task)
            task.add_done_callback(self._closing.discard)

    async def close(self) -> None:
        """Close the transport from any event loop."""
        self.cluster.closed = True
        if self.loop is asyncio.get_running_loop():
            await self._disconnect()
        elif self.loop:
            try:
                self.loop.call_soon_threadsafe(self.cluster.reset)
            except RuntimeError:  # its loop has been closed
                self.cluster.reset()

    async def _disconnect(self) -> None:
        if not (self._background or self._closing or self.cluster.is_connected()):
            return
        try:
            for task in self._background:
                task.cancel()
            if self._background:
                await asyncio.wait(self._background)
            if not self._bridged:
                await asyncio.gather(*map(_drain, self.cluster.connections()), return_exceptions=True)
        finally:
            self.cluster.reset()
        if self.cluster.callers and not self._bridged:
            await asyncio.sleep(DRAIN_TIMEOUT)  # closing cancels their calls, and leaves no connection to drain
        if self._closing:
            await asyncio.wait(self._closing)

    def _start(self, name: str, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work, name=name)
        self._background.add(task)
        task.add_done_callback(self._background.discard)
        return task

    def run_discovery(self, steps: Discovery) -> None:
        self._start("gestadb-discovery", self._discover(steps))

    async def _discover(self, steps: Discovery) -> None:
        result: bytes | AttemptFailed | None = None
        with contextlib.suppress(StopIteration):
            while True:
                step, result = steps.send(result), None
                if not isinstance(step, tuple):
                    await asyncio.sleep(step)
                    continue
                node, method, timeout = step
                try:
                    with self.cluster.connect(node, probe=True) as attempt:
                        result = await _unary(attempt, method, b"", timeout)
                except AttemptFailed as failure:
                    result = failure

    async def call(self, call: Call[T], send: Send) -> T:
        """Make the attempts of a call."""
        try:
            if call.weight and not self._queues.try_enter(call):
                await self._wait_for_window(call)
            while True:
                try:
                    with call.begin() as attempt:
                        call.check_time_for_retry()
                        response = await self._batched(attempt, call)
                        if response is None:
                            response = await send(attempt, call.method, call.request, call.remaining())
                    return call.succeeded(response)
                except AttemptFailed as e:
                    failure = e
                await asyncio.sleep(call.failed(failure))
        finally:
            if call.weight:
                self._queues.leave(call)

    async def _wait_for_window(self, call: Call[Any]) -> None:
        admitted = asyncio.Event()
        self._queues.enqueue(call, admitted.set)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(call.admission_timeout()):
                await admitted.wait()
        call.check_admitted()

    async def _batched(self, attempt: Attempt, call: Call[Any]) -> bytes | None:
        """Make a call on the connection's stream. Return None if the attempt must be a unary call instead."""
        assert self.loop
        while call.stream and self._batching:
            stream = stream_for(attempt, call.stream, self._start_stream)
            future: asyncio.Future[Reply] = self.loop.create_future()
            call_id = stream.add(future, call)
            if not call_id:
                break
            deadline = stream.deadline_of(call)
            if deadline - time.monotonic() < POLL_INTERVAL:
                _expire(stream, call_id, future, deadline)
            try:
                reply = await future
            finally:
                stream.forget(call_id)
            if isinstance(reply, AttemptFailed):
                raise reply
            if reply is None:
                call.prepare_resend()
            if reply is not None or not stream.full:
                return reply
        return None

    def _start_stream(self, stream: _Stream) -> None:
        task = self._start("gestadb-calls", _run_stream(stream))
        task.add_done_callback(lambda _: _end(stream, None))  # it may be canceled before it has started


def _end(stream: _Stream, cause: AttemptFailed | None) -> None:
    for future, reply in stream.end(cause):
        _settle(future, reply)


async def _run_stream(stream: _Stream) -> None:
    queued, cause = asyncio.Event(), None
    stream.wake = queued.set

    async def next_frame() -> bytes:
        pause = stream.pause()
        if pause:
            await asyncio.sleep(pause)
        while not (frame := stream.next_frame()):
            for future in stream.unsent():
                _settle(future, None)
            queued.clear()
            await queued.wait()
        return frame

    def poll() -> bool:
        for due in stream.due(time.monotonic() + 2 * POLL_INTERVAL):  # cheaper than a timer for each call
            _expire(stream, *due)
        return stream.finished()

    try:
        async for frame in _stream(stream.attempt, stream.method, next_frame, poll, stream.opened):
            for future, reply in stream.receive(frame):
                _settle(future, reply)
    except AttemptFailed as failure:
        cause = failure
    finally:
        _end(stream, cause)


async def _drain(connection: Connection) -> None:
    """Keep the loop running until gRPC has completed the operations of canceled calls.

    Otherwise, gRPC logs "Event loop is closed" for each of them in the next loop. They cannot be awaited, but they
    complete before a later round trip on the same connection.
    """
    await connection.unary(NODE_STATUS)(b"", timeout=DRAIN_TIMEOUT, metadata=connection.metadata)


def _expire(stream: _Stream, call_id: int, future: asyncio.Future[Reply], deadline: float) -> None:
    future.get_loop().call_later(deadline - time.monotonic(), lambda: _settle(future, stream.time_out(call_id)))


def _settle(future: asyncio.Future[Reply], reply: Reply) -> None:
    if not future.done():
        future.set_result(reply)


_GRPC_ERRORS = (grpc.RpcError, grpc.aio.BaseError, asyncio.CancelledError, ValueError)


async def _unary(attempt: Attempt, method: str, request: bytes, timeout: float) -> bytes:
    try:
        response = await attempt.connection.unary(method)(request, timeout=timeout, metadata=attempt.metadata)
    except _GRPC_ERRORS as e:
        raise _failure(attempt, e, attempt.connection.closed) from None
    return require_response(attempt.node.addr, response)


async def _joined(attempt: Attempt, method: str, request: bytes, timeout: float) -> bytes:
    """Return the concatenated responses of a streaming call, which Protobuf parses as one merged message."""
    try:
        call = attempt.connection.channel.unary_stream(method)(request, timeout=timeout, metadata=attempt.metadata)
        try:
            return b"".join([frame async for frame in call])
        finally:
            call.cancel()
    except _GRPC_ERRORS as e:
        raise _failure(attempt, e, attempt.connection.closed) from None


async def _stream(
    attempt: Attempt,
    method: str,
    request: bytes | Callable[[], Awaitable[bytes | None]],
    must_cancel: Callable[[], bool],
    on_headers: Callable[[Any], None] | None = None,
) -> AsyncGenerator[bytes, None]:
    """Yield the responses of a streaming call. It is canceled when `must_cancel`, which is polled, returns True."""
    connection, loop = attempt.connection, asyncio.get_running_loop()
    call: Any = None
    writer = None
    canceled = False
    poller = cast(Tasks, attempt.cluster.driver).poller

    def poll() -> None:
        nonlocal canceled
        if must_cancel() or connection.closed:
            canceled = True
            call.cancel()

    poller.add(poll)
    try:
        if isinstance(request, bytes):
            call = connection.channel.unary_stream(method)(request, metadata=(*attempt.metadata, FAILOVER_HEADER))
        else:
            call = connection.channel.stream_stream(method)(metadata=attempt.metadata)
            writer = loop.create_task(_write(call, request))
        if on_headers:
            on_headers(await call.initial_metadata())
        async for frame in call:
            yield frame
    except _GRPC_ERRORS as e:
        raise _failure(attempt, e, canceled or connection.closed) from None
    finally:
        poller.remove(poll)
        if writer:
            writer.cancel()
        if call is not None:
            call.cancel()


async def _write(call: Any, next_frame: Callable[[], Awaitable[bytes | None]]) -> None:
    with contextlib.suppress(grpc.RpcError, grpc.aio.BaseError, asyncio.InvalidStateError):  # the reader reports it
        while (frame := await next_frame()) is not None:
            await call.write(frame)
        await call.done_writing()


def _failure(attempt: Attempt, error: BaseException, canceled_by_client: bool) -> BaseException:
    if isinstance(error, grpc.RpcError):
        return failure_of(attempt.node.addr, error)
    if isinstance(error, ValueError) and not attempt.connection.closed:  # a closed bridged channel raises it
        return error
    # gRPC raises CancelledError both when the task is canceled and when only the call is.
    task = asyncio.current_task()
    if isinstance(error, asyncio.CancelledError) and (not canceled_by_client or (task and task.cancelling())):
        return error
    started = not isinstance(error, ValueError | grpc.aio.UsageError)
    return AttemptFailed(GestaError("unavailable", f"the connection to {attempt.node.addr} was closed"), sent=started)
