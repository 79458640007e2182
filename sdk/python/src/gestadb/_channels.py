"""Opens gRPC's threaded channels so that they work with gevent and with instrumentation."""

import contextvars
import functools
import importlib
import os
import sys
from collections.abc import Callable, Generator, Iterator
from typing import Any

import grpc
from gestadb._cluster import Options

GEVENT_POOL_SIZE = 256  # each busy channel occupies a thread of gevent's pool, which starts them on demand

_on_start: contextvars.ContextVar[Callable[[Any], None]] = contextvars.ContextVar("on_start")


def uses_gevent() -> bool:
    """Report whether threads are greenlets, which a blocking call in gRPC would all stop."""
    monkey = sys.modules.get("gevent.monkey")
    return bool(monkey and monkey.is_module_patched("threading"))


@functools.cache
def _init_gevent(_pid: int) -> None:
    """Make gRPC wait in gevent's pool of native threads, once in each process."""
    pool = importlib.import_module("gevent").get_hub().threadpool
    pool.maxsize = max(pool.maxsize, GEVENT_POOL_SIZE)
    importlib.import_module("grpc.experimental.gevent").init_gevent()


def instrumented(*factories: Callable[..., object]) -> bool:
    """Report whether a library such as OpenTelemetry has wrapped gRPC's channel factories.

    Its interceptors add a span and a traceparent to each RPC, so every call then needs an RPC of its own.
    """
    return any(
        hasattr(factory, "__wrapped__") or getattr(factory, "__module__", "").partition(".")[0] != "grpc"
        for factory in factories
    )


def open_channel(target: str, credentials: grpc.ChannelCredentials | None, options: Options) -> Any:
    if uses_gevent():
        _init_gevent(os.getpid())
    channel = (
        grpc.secure_channel(target, credentials, options) if credentials else grpc.insecure_channel(target, options)
    )
    wrapper: Any = None
    inner: Any = channel
    while isinstance(getattr(inner, "_channel", None), grpc.Channel):
        wrapper = inner
        inner = wrapper._channel
    if wrapper is not None:
        wrapper._channel = grpc.intercept_channel(inner, _Observer())
    return channel


class _Observer(grpc.UnaryStreamClientInterceptor, grpc.StreamStreamClientInterceptor):
    """The innermost interceptor. It reports each call, which outer ones may hide in a generator."""

    def intercept_unary_stream(self, continuation: Any, client_call_details: Any, request: Any) -> Any:
        call = continuation(client_call_details, request)
        _on_start.get(lambda _: None)(call)
        return call

    def intercept_stream_stream(self, continuation: Any, client_call_details: Any, request_iterator: Any) -> Any:
        return self.intercept_unary_stream(continuation, client_call_details, request_iterator)


def responses(start: Callable[[], Iterator[bytes]], on_start: Callable[[Any], None]) -> Generator[bytes, None, None]:
    """Start a streaming RPC, pass gRPC's cancelable call to `on_start`, and yield the responses."""
    started: list[Any] = []
    context = contextvars.copy_context()  # keeps the RPC's span from becoming current in the caller's loop
    context.run(_on_start.set, started.append)
    frames = context.run(start)
    if not isinstance(frames, Generator):
        on_start(frames)
        yield from frames
        return
    context.run(_on_start.set, on_start)  # a generator may start its call only when it is advanced
    try:
        for call in started:
            on_start(call)
        while (frame := context.run(next, frames, None)) is not None:
            yield frame
    finally:
        context.run(frames.close)
