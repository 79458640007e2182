"""The batching of concurrent calls over a shared stream. The drivers perform the I/O.

A stream carries calls only after the server has accepted it. Concurrent calls wait briefly for that. Whenever a stream
cannot take a call, the attempt is a unary call. So a server or proxy that refuses streams changes only the speed.
"""

import copy
import functools
import itertools
import math
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Generic, TypeAlias, TypeVar

from gestadb._cluster import Attempt
from gestadb._errors import AttemptFailed, GestaError, error_of, timeout_message
from gestadb._pb import POOL, log_pb2
from gestadb._retry import RETRYABLE, Call
from google.protobuf import descriptor_pb2, duration_pb2, message_factory

W = TypeVar("W")

APPENDS = "/gesta.v1.Log/AppendStream"
COMMANDS = "/gesta.v1.Entities/ExecuteStream"
LOOKUPS = "/gesta.v1.Lookups/LookupStream"
TRANSACT = "/gesta.v1.Entities/Transact"
ACCEPTED_HEADER = ("gesta-stream", "accepted")
DROP_HEADER = ("gesta-stream", "drop-on-cancel")  # queued commands end with their stream, as with a unary call
INDEPENDENT_HEADER = ("gesta-calls", "independent")  # a server that echoes it admits and cancels single commands

# A frame must stay below 128 KiB, the lowest limit that a server can have, because a larger one ends the stream.
MAX_CALL_BYTES = 32 << 10
FRAME_TARGET_BYTES = 64 << 10
MAX_FRAME_CALLS = 256
STREAM_LIFETIME = 10.0  # so that an idle client keeps no stream, and a refused one is tried again
MAX_SERVER_TIMEOUT_MS = 3_600_000
ACCEPT_TIMEOUT = 1.0  # older servers send no headers before their first reply
MAX_LOOKUP_TIMEOUT = 1.5  # a server answers every lookup within a second
LOOKUP_TIMEOUT_SHARE = 1 / 20  # a query that must run again has lost this much of its time
BUSY_LOOKUPS = 16
BUSY_FRAME_INTERVAL = 0.001
MAX_PROXIED_BYTES = 960 << 10  # by default, nginx cuts a request at 1 MiB
ENTRY_OVERHEAD = 48  # covers the framing of a call, and its cancellation

# A server answers every call that it has accepted before it ends a stream with one of these errors.
_ORDERLY_ENDS = frozenset({"unavailable", "unauthenticated", "forbidden"})
# Another attempt, token or node may succeed after a lookup has failed with one of these errors.
_INCONCLUSIVE = RETRYABLE | {"unauthenticated", "unsupported"}

Reply: TypeAlias = bytes | AttemptFailed | None
"""The response to a call or its failure. None means that the call has had no effect, so it can be sent again."""


def _frame_class() -> Any:
    """Return a message that matches the requests and responses of all streams, and leaves their contents encoded."""
    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="gestadb/frame.proto", package="gestadb", syntax="proto3")
    entry = file.message_type.add(name="Entry")
    entry.field.add(name="call_id", number=1, type=field.TYPE_UINT64)
    entry.field.add(name="body", number=2, type=field.TYPE_BYTES)
    entry.field.add(name="timeout_or_error", number=3, type=field.TYPE_BYTES)
    entry.field.add(name="transaction_or_query", number=4, type=field.TYPE_BYTES)
    entry.field.add(name="cancel", number=5, type=field.TYPE_BOOL)
    frame = file.message_type.add(name="Frame")
    frame.field.add(name="entries", number=1, type=field.TYPE_MESSAGE, type_name="Entry", label=field.LABEL_REPEATED)
    return message_factory.GetMessageClass(
        POOL.AddSerializedFile(file.SerializeToString()).message_types_by_name["Frame"]
    )


_Frame = _frame_class()


@functools.lru_cache(maxsize=256)
def _server_timeout(remaining_ms: int) -> bytes:
    """Encode a timeout that ends a little before the caller's, so that the server can still report the cause."""
    remaining_ms = min(remaining_ms, MAX_SERVER_TIMEOUT_MS)
    timeout = duration_pb2.Duration()
    timeout.FromMilliseconds(max(remaining_ms - min(remaining_ms // 8, 250), 1))
    return timeout.SerializeToString()


def _may_limit_size(headers: dict[str, str | bytes]) -> bool:
    """Report whether a response has passed a proxy that may limit requests. Gesta sends neither of these headers."""
    return ("date" in headers or "server" in headers) and not str(headers.get("server")).endswith("envoy")


@dataclass(slots=True)
class _Pending(Generic[W]):
    waiter: W
    call: Call[Any]
    sent: bool = False


class CallStream(Generic[W]):
    """One stream and its calls. Each has a waiter of type W, to which the driver passes its reply.

    It is safe for concurrent use without a lock: whoever removes a call from `_calls` completes it.
    """

    def __init__(self, attempt: Attempt, method: str, previous: "CallStream[W] | None" = None) -> None:
        self.attempt = copy.copy(attempt)
        self.attempt.metadata += (DROP_HEADER, INDEPENDENT_HEADER) if method == COMMANDS else (DROP_HEADER,)
        self.method = method
        self.ended = False
        self.full = False  # it has reached a proxy's limit, so its unsent calls belong on its successor
        self._metadata = attempt.metadata
        self.wake: Callable[[], None] = lambda: None  # notifies the driver's sender of new calls, or of the end
        self._addr = attempt.node.addr
        self._expires = time.monotonic() + STREAM_LIFETIME
        self._accepted = self._retired = self._sender_idle = False
        self._ids = itertools.count(1)
        self._calls: dict[int, _Pending[W]] = {}
        self._queue: deque[int] = deque()
        self._cancels: deque[int] = deque()
        self._independent = False
        self._budget = math.inf
        expects_acceptance = previous is None or previous._accepted
        self._accept_by = time.monotonic() + ACCEPT_TIMEOUT if expects_acceptance else 0.0

    def opened(self, headers: Iterable[tuple[str, str | bytes]] | None) -> None:
        pairs = tuple(headers or ())
        self._independent = INDEPENDENT_HEADER in pairs
        if _may_limit_size(dict(pairs)):
            self._budget = MAX_PROXIED_BYTES
        self._accepted = ACCEPTED_HEADER in pairs
        self._accept_by = 0.0
        self.wake()

    def _takes_calls(self) -> bool:
        return (time.monotonic() < self._accept_by or self._accepted) and not self.full

    def retire(self) -> None:
        """Take no more calls. The stream ends when those in flight have been answered."""
        self._retired = True

    def is_current(self, attempt: Attempt) -> bool:
        """Report whether an attempt should use this stream, and retire the stream otherwise."""
        if attempt.metadata != self._metadata or time.monotonic() >= self._expires:
            self.retire()
        return not self._retired

    def finished(self) -> bool:
        """Check the timeouts, and report whether the driver must cancel the stream."""
        if time.monotonic() >= self._expires:
            self.retire()
        if self._queue and not self._takes_calls():
            self.wake()
        return self._retired and not self._calls

    def add(self, waiter: W, call: Call[Any]) -> int:
        """Queue a call and return its ID, which the caller must `forget`. It is 0 if the stream cannot take it."""
        if len(call.request) > MAX_CALL_BYTES or not (self._accepted or self._is_worth_waiting(call)):
            return 0
        call_id = next(self._ids)
        self._calls[call_id] = _Pending(waiter, call)
        if self._retired or self.ended:  # checked only now, so that `finished` and `end` cannot miss the call
            self._calls.pop(call_id, None)
            return 0
        self._queue.append(call_id)
        if self._sender_idle:
            self._sender_idle = False
            self.wake()
        return call_id

    def _is_worth_waiting(self, call: Call[Any]) -> bool:
        """Report whether a call is part of a burst, and would still have time for a unary attempt."""
        return self._takes_calls() and call.cluster.callers > 1 and call.remaining() > 2 * ACCEPT_TIMEOUT

    def forget(self, call_id: int) -> None:
        """Stop waiting for a call, and cancel it if it is unanswered."""
        pending = self._calls.pop(call_id, None)
        if not pending or not pending.sent:
            return
        if self._independent:
            self._cancels.append(call_id)
            self.wake()
        else:
            self.retire()  # the server drops its calls only when the whole stream is canceled

    def deadline_of(self, call: Call[Any]) -> float:
        """Return the time at which the driver must stop waiting for a reply, and call `time_out`."""
        return call.deadline

    def time_out(self, call_id: int) -> Reply:
        """Remove a call whose deadline has passed, and return its reply."""
        pending = self._calls.pop(call_id, None)
        error = GestaError("unavailable", timeout_message(self._addr))
        return AttemptFailed(error, sent=pending.sent if pending else self._accepted)

    def pause(self) -> float:
        """Return the time that the sender must wait after it has sent a frame."""
        return 0

    def next_frame(self) -> bytes:
        """Return a frame of queued calls. If it is empty, the sender must complete `unsent`, and wait to be woken."""
        self._sender_idle = True
        frame = _Frame()
        while self._cancels and len(frame.entries) < MAX_FRAME_CALLS:
            frame.entries.add(call_id=self._cancels.popleft(), cancel=True)
        if self._accepted and not self.full:
            self._add_calls(frame.entries)
        data: bytes = frame.SerializeToString()
        return data

    def _add_calls(self, entries: Any) -> None:
        size = 0
        now = time.monotonic()
        queue = self._queue
        while queue and size < FRAME_TARGET_BYTES and len(entries) < MAX_FRAME_CALLS:
            call_id = queue.popleft()
            pending = self._calls.get(call_id)
            if not pending or pending.call.deadline <= now or pending.call.is_late_retry():
                continue
            call = pending.call
            size += len(call.request) + ENTRY_OVERHEAD
            if size > self._budget:
                queue.appendleft(call_id)
                self.retire()
                self.full = True
                return
            pending.sent = True
            if call_id not in self._calls:  # another thread has just removed it, and may have seen it as unsent
                continue
            entry = entries.add()  # assignments are faster than arguments
            entry.call_id = call_id
            entry.timeout_or_error = _server_timeout(int((call.deadline - now) * 1000))
            if call.method == TRANSACT or self.method == LOOKUPS:
                entry.transaction_or_query = call.request
            else:
                entry.body = call.request
        self._budget -= size

    def unsent(self) -> Iterator[W]:
        """Remove the queued calls if the stream cannot carry them. Their reply is None."""
        while self._queue and not self._takes_calls():
            pending = self._calls.pop(self._queue.popleft(), None)
            if pending:
                yield pending.waiter

    def receive(self, data: bytes) -> Iterator[tuple[W, Reply]]:
        for entry in _Frame.FromString(data).entries[:]:
            if not (pending := self._calls.pop(entry.call_id, None)):
                continue
            if encoded := entry.timeout_or_error:
                error = log_pb2.Error.FromString(encoded)
                yield pending.waiter, AttemptFailed(error_of(error.code, error.message, error.details), answered=True)
            else:
                yield pending.waiter, entry.body or entry.transaction_or_query

    def due(self, before: float) -> list[tuple[int, W, float]]:
        """Return the IDs, waiters and deadlines of the calls that expire before a time."""
        calls = ((i, pending.waiter, self.deadline_of(pending.call)) for i, pending in self._calls.copy().items())
        return [(i, waiter, deadline) for i, waiter, deadline in calls if deadline < before]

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

    def _lost(self, cause: AttemptFailed | None) -> Reply:
        """Return the failure of a call without a reply. The stream's own error may be about another call."""
        message = cause.error.message if cause else f"call to {self._addr} ended without a response"
        failure = AttemptFailed(GestaError("unavailable", message))
        failure.disconnected = bool(cause and cause.disconnected)
        return failure


def lookup_timeout(call: Call[Any]) -> float:
    """Return how long an attempt waits for a lookup. Most of its time must remain for an RPC.

    The server gets the call's own timeout, because a shorter one would make it skip the wait for new view definitions.
    """
    return min((call.deadline - call.began) * LOOKUP_TIMEOUT_SHARE, MAX_LOOKUP_TIMEOUT)


class LookupStream(CallStream[W]):
    """A stream of queries. The reply is None unless it is conclusive, so only RPCs time out, retry and fail over."""

    _canceling = False

    def is_current(self, attempt: Attempt) -> bool:
        # Cancellations must not use up the connection's 16 streams, so queries are unary until this one has ended.
        return (self._canceling and not self.ended) or super().is_current(attempt)

    def _is_worth_waiting(self, call: Call[Any]) -> bool:
        return False  # an older server or a proxy would delay the query

    def pause(self) -> float:
        # Queries complete one by one. If each reply led to a frame of its own, batches would shrink to single calls.
        in_flight = len(self._calls) - len(self._queue)
        return BUSY_FRAME_INTERVAL if in_flight >= BUSY_LOOKUPS else 0

    def forget(self, call_id: int) -> None:
        pending = self._calls.pop(call_id, None)
        if pending and pending.sent:
            self.retire()  # the server stops a lookup when its stream is canceled, or else after a second
            self._canceling = True

    def deadline_of(self, call: Call[Any]) -> float:
        return call.began + lookup_timeout(call)

    def time_out(self, call_id: int) -> Reply:
        self.forget(call_id)
        return None

    def receive(self, data: bytes) -> Iterator[tuple[W, Reply]]:
        for waiter, reply in super().receive(data):
            incomplete = not reply
            inconclusive = isinstance(reply, AttemptFailed) and reply.error.code in _INCONCLUSIVE
            yield waiter, None if incomplete or inconclusive else reply

    def _lost(self, cause: AttemptFailed | None) -> Reply:
        return None


def stream_for(attempt: Attempt, method: str, start: Callable[[CallStream[W]], None]) -> CallStream[W]:
    """Return the connection's stream for a method and the attempt's credentials, which it starts if necessary."""
    streams = attempt.connection.streams
    stream: CallStream[W] | None = streams.get(method)
    if stream and stream.is_current(attempt):
        return stream
    new_stream = LookupStream if method == LOOKUPS else CallStream
    stream = streams[method] = new_stream(attempt, method, stream)
    start(stream)
    return stream
