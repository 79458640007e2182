"""The part of grpc.aio's interface that the async client uses, on a threaded channel."""

import asyncio
import contextlib
import contextvars
import functools
import queue
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any

import grpc
import grpc.aio
from gestadb._channels import responses


def _notify(loop: asyncio.AbstractEventLoop, callback: Callable[..., None], *args: object) -> None:
    with contextlib.suppress(RuntimeError):  # the loop has been closed
        loop.call_soon_threadsafe(callback, *args)


class BridgedChannel:
    """A channel for an event loop that cannot use grpc.aio."""

    def __init__(self, channel: Any) -> None:
        self._channel = channel

    def unary_unary(self, method: str) -> Callable[..., Awaitable[Any]]:
        return functools.partial(_unary, self._channel.unary_unary(method))

    def unary_stream(self, method: str) -> Callable[..., "_Stream"]:
        return functools.partial(_Stream, self._channel.unary_stream(method))

    def stream_stream(self, method: str) -> Callable[..., "_Stream"]:
        return functools.partial(_Stream, self._channel.stream_stream(method), None)

    async def close(self) -> None:
        self._channel.close()


async def _unary(stub: Any, request: bytes, **options: Any) -> Any:
    loop = asyncio.get_running_loop()
    done = asyncio.Event()
    call = stub.future(request, **options)
    call.add_done_callback(lambda _: _notify(loop, done.set))
    try:
        await done.wait()
        return call.result()
    finally:
        call.cancel()


class _Stream:
    """A streaming call. Its thread receives at most one frame ahead of the event loop."""

    def __init__(self, stub: Any, request: bytes | None, **options: Any) -> None:
        self._loop = asyncio.get_running_loop()
        self._outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self._inbox: asyncio.Queue[Any] = asyncio.Queue()  # frames, and then EOF or an exception
        self._consumed = threading.Semaphore(0)
        self._opened = asyncio.Event()
        self._headers: Any = None
        self._call: Any = None
        self._canceled = False
        start = functools.partial(stub, iter(self._outbox.get, None) if request is None else request, **options)
        run = functools.partial(contextvars.copy_context().run, self._receive, start)
        threading.Thread(target=run, name="gestadb-bridge", daemon=True).start()

    def _receive(self, start: Callable[[], Iterator[bytes]]) -> None:
        end: object = grpc.aio.EOF
        try:
            for frame in responses(start, self._started):
                _notify(self._loop, self._inbox.put_nowait, frame)
                if not self._canceled:
                    self._consumed.acquire()
        except Exception as e:
            end = e
        _notify(self._loop, self._opened.set)
        _notify(self._loop, self._inbox.put_nowait, end)

    def _started(self, call: Any) -> None:
        self._call = call
        if self._canceled:
            call.cancel()
        self._headers = call.initial_metadata()
        _notify(self._loop, self._opened.set)

    async def initial_metadata(self) -> Any:
        await self._opened.wait()
        return self._headers

    async def __aiter__(self) -> AsyncIterator[bytes]:
        while (frame := await self._inbox.get()) is not grpc.aio.EOF:
            if isinstance(frame, Exception):
                raise frame
            self._consumed.release()
            yield frame

    async def write(self, frame: bytes) -> None:
        self._outbox.put(frame)

    async def done_writing(self) -> None:
        self._outbox.put(None)

    def cancel(self) -> None:
        self._canceled = True
        if self._call is not None:
            self._call.cancel()
        self._outbox.put(None)
        self._consumed.release()
