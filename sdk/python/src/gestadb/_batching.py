"""The batching of concurrent calls over a shared AppendStream or ExecuteStream. The drivers perform the I/O.

A stream carries calls only after the server has accepted it. Until then, and whenever it cannot take a call, the
attempt is a unary call. So a server or proxy that refuses streams changes nothing but the speed.
"""

import copy
import functools
import itertools
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Generic, TypeAlias, TypeVar

from gestadb._cluster import Attempt
from gestadb._errors import AttemptFailed, GestaError, error_of
from gestadb._pb import POOL, log_pb2
from gestadb._retry import Call
from google.protobuf import descriptor_pb2, duration_pb2, message_factory

W = TypeVar("W")

APPENDS = "/gesta.v1.Log/AppendStream"
COMMANDS = "/gesta.v1.Entities/ExecuteStream"
TRANSACT = "/gesta.v1.Entities/Transact"
ACCEPTED_HEADER = ("gesta-stream", "accepted")
DROP_HEADER = ("gesta-stream", "drop-on-cancel")  # queued commands end with their stream, as with a unary call

# A frame must stay below 128 KiB, the lowest limit that a server can have, because a larger one ends the stream.
MAX_CALL_BYTES = 32 << 10
FRAME_TARGET_BYTES = 64 << 10
MAX_FRAME_CALLS = 256
STREAM_LIFETIME = 10.0  # so that an idle client keeps no stream, and a refused one is tried again
MAX_SERVER_TIMEOUT = 3600.0

# A server answers every call that it has accepted before it ends a stream with one of these errors.
_ORDERLY_ENDS = frozenset({"unavailable", "unauthenticated", "forbidden"})

Reply: TypeAlias = bytes | AttemptFailed | None
"""The response to a call or its failure. None means that the server has not accepted it, so it can be sent again."""


def _frame_class() -> Any:
    """Return a message that matches the requests and responses of both streams, and leaves their contents encoded."""
    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="gestadb/frame.proto", package="gestadb", syntax="proto3")
    entry = file.message_type.add(name="Entry")
    entry.field.add(name="call_id", number=1, type=field.TYPE_UINT64)
    entry.field.add(name="body", number=2, type=field.TYPE_BYTES)
    entry.field.add(name="timeout_or_error", number=3, type=field.TYPE_BYTES)
    entry.field.add(name="transaction", number=4, type=field.TYPE_BYTES)
    frame = file.message_type.add(name="Frame")
    frame.field.add(name="entries", number=1, type=field.TYPE_MESSAGE, type_name="Entry", label=field.LABEL_REPEATED)
    return message_factory.GetMessageClass(
        POOL.AddSerializedFile(file.SerializeToString()).message_types_by_name["Frame"]
    )


_Frame = _frame_class()


@functools.lru_cache(maxsize=256)
def _server_timeout(remaining_ms: int) -> bytes:
    """Encode a timeout that ends a little before the caller's, so that the server can still report the cause."""
    timeout = duration_pb2.Duration()
    timeout.FromMilliseconds(max(remaining_ms - min(remaining_ms // 8, 250), 1))
    return timeout.SerializeToString()


@dataclass(slots=True)
class _Pending(Generic[W]):
    waiter: W
    call: Call[Any]
    sent: bool = False


class CallStream(Generic[W]):
    """One stream and its calls. Each has a waiter of type W, to which the driver passes its reply.

    It is safe for concurrent use without a lock: whoever removes a call from `_calls` completes it.
    """

    def __init__(self, attempt: Attempt, method: str) -> None:
        self.attempt, self.method, self.ended = copy.copy(attempt), method, False
        self.attempt.metadata += (DROP_HEADER,)
        self._metadata = attempt.metadata
        self.wake: Callable[[], None] = lambda: None  # notifies the driver's sender of new calls, or of the end
        self._addr = attempt.node.addr
        self._expires = time.monotonic() + STREAM_LIFETIME
        self._accepted = self._retired = self._sender_idle = False
        self._ids = itertools.count(1)
        self._calls: dict[int, _Pending[W]] = {}
        self._queue: deque[int] = deque()

    def opened(self, headers: Iterable[tuple[str, str | bytes]] | None) -> None:
        self._accepted = ACCEPTED_HEADER in tuple(headers or ())

    def retire(self) -> None:
        """Take no more calls. The stream ends when those in flight have been answered."""
        self._retired = True

    def is_current(self, attempt: Attempt) -> bool:
        """Report whether an attempt should use this stream, and retire the stream otherwise."""
        if attempt.metadata != self._metadata or time.monotonic() >= self._expires:
            self.retire()
        return not self._retired

    def finished(self) -> bool:
        """Report whether the driver must cancel the stream."""
        if time.monotonic() >= self._expires:
            self.retire()
        return self._retired and not self._calls

    def add(self, waiter: W, call: Call[Any]) -> int:
        """Queue a call and return its ID, which the caller must `forget`. It is 0 if the stream cannot take it."""
        if not self._accepted or len(call.request) > MAX_CALL_BYTES:
            return 0
        call_id = next(self._ids)
        self._calls[call_id] = _Pending(waiter, call)
        if self._retired:  # checked only now, so that `finished` and `end` cannot miss the call
            self._calls.pop(call_id, None)
            return 0
        self._queue.append(call_id)
        if self._sender_idle:
            self._sender_idle = False
            self.wake()
        return call_id

    def forget(self, call_id: int) -> None:
        """Stop waiting for a call. The server drops an unanswered command only when its stream is canceled."""
        if (pending := self._calls.pop(call_id, None)) and pending.sent:
            self.retire()

    def next_frame(self) -> bytes:
        """Return a frame of queued calls. If it is empty, the sender must wait to be woken."""
        self._sender_idle = True
        frame, size, now = _Frame(), 0, time.monotonic()
        entries, queue = frame.entries, self._queue
        while queue and size < FRAME_TARGET_BYTES and len(entries) < MAX_FRAME_CALLS:
            if pending := self._calls.get(call_id := queue.popleft()):
                call, pending.sent = pending.call, True
                timeout = _server_timeout(int(min(call.deadline - now, MAX_SERVER_TIMEOUT) * 1000))
                if call.method == TRANSACT:
                    entries.add(call_id=call_id, transaction=call.request, timeout_or_error=timeout)
                else:
                    entries.add(call_id=call_id, body=call.request, timeout_or_error=timeout)
                size += len(call.request)
        data: bytes = frame.SerializeToString()
        return data

    def receive(self, data: bytes) -> Iterator[tuple[W, Reply]]:
        for entry in _Frame.FromString(data).entries:
            if not (pending := self._calls.pop(entry.call_id, None)):
                continue
            if encoded := entry.timeout_or_error:
                error = log_pb2.Error.FromString(encoded)
                yield pending.waiter, AttemptFailed(error_of(error.code, error.message, error.details), answered=True)
            else:
                yield pending.waiter, entry.body or entry.transaction

    def due(self, before: float) -> list[tuple[W, float]]:
        """Return the calls whose deadlines are before a time."""
        return [(p.waiter, p.call.deadline) for p in self._calls.copy().values() if p.call.deadline < before]

    def timed_out(self) -> AttemptFailed:
        return AttemptFailed(GestaError("unavailable", f"call to {self._addr} failed: Deadline Exceeded"))

    def end(self, cause: AttemptFailed | None) -> Iterator[tuple[W, Reply]]:
        """Yield the replies for the calls that were in flight when the stream ended."""
        if self._accepted:  # a refused stream is replaced only when it expires
            self.retire()
        self.ended = True
        self.wake()
        orderly = cause and cause.answered and cause.error.code in _ORDERLY_ENDS
        for call_id in self._calls.copy():
            if pending := self._calls.pop(call_id, None):
                yield pending.waiter, self._lost(cause) if pending.sent and not orderly else None

    def _lost(self, cause: AttemptFailed | None) -> AttemptFailed:
        """Return the failure of a call without a reply. The stream's own error may be about another call."""
        message = cause.error.message if cause else f"call to {self._addr} ended without a response"
        failure = AttemptFailed(GestaError("unavailable", message))
        failure.disconnected = bool(cause and cause.disconnected)
        return failure


def instrumented(*factories: Callable[..., object]) -> bool:
    """Report whether a library such as OpenTelemetry has wrapped gRPC's channel factories.

    Its interceptors add a span and a traceparent to each RPC, so every call then needs an RPC of its own.
    """
    return any(
        hasattr(factory, "__wrapped__") or getattr(factory, "__module__", "").partition(".")[0] != "grpc"
        for factory in factories
    )


def stream_for(attempt: Attempt, method: str, start: Callable[[CallStream[W]], None]) -> CallStream[W] | None:
    """Return the connection's stream for a method and the attempt's credentials, or start one for later attempts."""
    streams = attempt.connection.streams
    stream: CallStream[W] | None = streams.get(method)
    if stream and stream.is_current(attempt):
        return stream
    stream = streams[method] = CallStream(attempt, method)
    start(stream)
    return None
