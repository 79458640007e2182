"""The transport for threads and greenlets. It performs the I/O for the state machines."""

import contextlib
import queue
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterator
from typing import Any, TypeAlias, TypeVar

import grpc
from gestadb._batching import CallStream, Reply, stream_for
from gestadb._channels import instrumented, open_channel, responses, uses_gevent
from gestadb._client import POLL_INTERVAL
from gestadb._cluster import FAILOVER_HEADER, Attempt, Cluster, Discovery, Options
from gestadb._entity_queues import EntityQueues
from gestadb._errors import AttemptFailed, GestaError, failure_of, require_response
from gestadb._inbox import Inbox
from gestadb._retry import Call
from gestadb._windows import Windows

T = TypeVar("T")

Send: TypeAlias = Callable[[Attempt, str, bytes, float], bytes]
_Stream: TypeAlias = CallStream[Inbox[Reply]]

CLOSE_TIMEOUT = 2.0  # how long `close` or a fork waits for threads, one of which may be in a token function


class Threads:
    """Opens channels and runs the background work of one client. Its threads exit when they have nothing to do."""

    cluster: Cluster

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._watched: dict[Any, Callable[[], bool]] = {}
        self._watching = False
        self._batching = True
        self._threads: set[threading.Thread] = set()
        self._closed = threading.Event()
        self._windows = Windows()
        self._queues = EntityQueues(self._windows)

    def close(self) -> None:
        self.cluster.close()
        if not sys.is_finalizing():
            self._closed.set()
            self._join()

    def prepare_fork(self) -> None:
        """Disconnect unless calls are in flight. gRPC skips its fork handlers while a thread is waiting in it."""
        disconnected = self.cluster.reset(only_if_idle=True)
        if disconnected:
            self._join()

    def _join(self) -> None:
        """Wait for the background threads, unless a new call needs them."""
        deadline = time.monotonic() + CLOSE_TIMEOUT
        while time.monotonic() < deadline and not self.cluster.is_connected():
            running = [thread for thread in self._threads.copy() - {threading.current_thread()} if thread.is_alive()]
            if not running:
                return
            running[0].join(POLL_INTERVAL)

    def _start(self, name: str, run: Callable[..., None], *args: object) -> None:
        thread = threading.Thread(target=run, args=args, name=name, daemon=True)
        thread.start()
        self._track(thread)

    def _track(self, thread: threading.Thread) -> None:
        self._threads.difference_update([old for old in self._threads.copy() if not old.is_alive()])
        self._threads.add(thread)

    def open_channel(self, target: str, credentials: grpc.ChannelCredentials | None, options: Options) -> Any:
        self._batching = not instrumented(grpc.secure_channel, grpc.insecure_channel)
        return open_channel(target, credentials, options)

    def close_channel(self, channel: Any) -> None:
        channel.close()

    def run_discovery(self, steps: Discovery) -> None:
        self._start("gestadb-discovery", self._discover, steps)

    def _discover(self, steps: Discovery) -> None:
        result: bytes | AttemptFailed | None = None
        with contextlib.suppress(StopIteration):
            while True:
                step, result = steps.send(result), None
                if not isinstance(step, tuple):
                    self._closed.wait(step)
                    continue
                node, method, timeout = step
                try:
                    with self.cluster.connect(node, probe=True) as attempt:
                        result = _unary(attempt, method, b"", timeout)
                except AttemptFailed as failure:
                    result = failure

    def call(self, call: Call[T], send: Send) -> T:
        """Make the attempts of a call."""
        try:
            if call.weight and not self._queues.try_enter(call):
                admitted = threading.Event()
                self._queues.enqueue(call, admitted.set)
                admitted.wait(min(call.admission_timeout(), threading.TIMEOUT_MAX))
                call.check_admitted()
            while True:
                try:
                    with call.begin() as attempt:
                        call.check_time_for_retry()
                        response = self._batched(attempt, call)
                        if response is None:
                            response = send(attempt, call.method, call.request, call.remaining())
                    return call.succeeded(response)
                except AttemptFailed as e:
                    failure = e
                time.sleep(call.failed(failure))
        finally:
            if call.weight:
                self._queues.leave(call)

    def _batched(self, attempt: Attempt, call: Call[Any]) -> bytes | None:
        """Make a call on the connection's stream. Return None if the attempt must be a unary call instead."""
        while call.stream and self._batching:
            stream = stream_for(attempt, call.stream, self._start_stream)
            replies: Inbox[Reply] = Inbox()
            call_id = stream.add(replies, call)
            if not call_id:
                break
            try:
                reply = replies.get(stream.deadline_of(call))
            except queue.Empty:
                reply = stream.time_out(call_id)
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
        try:
            self._start("gestadb-calls", self._run_stream, stream)
        except RuntimeError:  # no thread can start at exit, and the calls then remain unary
            for replies, reply in stream.end(None):
                replies.put(reply)

    def _run_stream(self, stream: _Stream) -> None:
        wakeups: queue.SimpleQueue[None] = queue.SimpleQueue()
        stream.wake = lambda: wakeups.put(None)
        cause = None

        def requests() -> Iterator[bytes]:
            self._track(threading.current_thread())  # gRPC's sender
            while not (stream.ended or stream.finished()):
                if frame := stream.next_frame():
                    yield frame
                    pause = stream.pause()
                    if pause:
                        time.sleep(pause)
                    continue
                for replies in stream.unsent():
                    replies.put(None)
                wakeups.get()

        try:
            for frame in self.frames(stream.attempt, stream.method, requests(), stream.finished, stream.opened):
                for replies, reply in stream.receive(frame):
                    replies.put(reply)
        except AttemptFailed as failure:
            cause = failure
        finally:
            for replies, reply in stream.end(cause):
                replies.put(reply)

    def frames(
        self,
        attempt: Attempt,
        method: str,
        request: bytes | Iterator[bytes],
        must_cancel: Callable[[], bool],
        on_headers: Callable[[Any], None] | None = None,
    ) -> Generator[bytes, None, None]:
        """Yield the responses of a streaming call. It is canceled when `must_cancel`, which is polled, returns True."""
        channel = attempt.connection.channel
        calls: list[Any] = []

        def started(call: Any) -> None:
            calls.append(call)
            with self._lock:
                self._watched[call] = must_cancel
                start = not self._watching
                self._watching = True
            if start:
                self._start("gestadb-streams", self._watch)
            if on_headers:
                on_headers(call.initial_metadata())

        try:
            stub = channel.unary_stream(method) if isinstance(request, bytes) else channel.stream_stream(method)
            for frame in responses(lambda: stub(request, metadata=(*attempt.metadata, FAILOVER_HEADER)), started):
                yield frame
                self.cluster.check_process()
        except (grpc.RpcError, ValueError) as e:
            raise _failure(attempt, e) from None
        finally:
            while calls and not self.cluster.inherited:
                call = calls.pop()
                self._watched.pop(call, None)
                call.cancel()

    def _watch(self) -> None:
        while not (self._closed.wait(POLL_INTERVAL) or self.cluster.inherited):  # closing has canceled all calls
            with self._lock:
                watched = self._watched.copy()
                if not watched:
                    self._watching = False
                    return
            for call, must_cancel in watched.items():
                if must_cancel():
                    call.cancel()


def _sleep(seconds: float, interrupted: Callable[[], bool]) -> None:
    until = time.monotonic() + seconds
    while not interrupted() and (rest := until - time.monotonic()) > 0:
        time.sleep(min(rest, POLL_INTERVAL))


def _unary(attempt: Attempt, method: str, request: bytes, timeout: float) -> bytes:
    try:
        stub = attempt.connection.unary(method)
        if uses_gevent():  # a blocking call would occupy a native thread, and could not be interrupted
            response = _result(stub.future(request, timeout, attempt.metadata))
        else:
            response = stub(request, timeout, attempt.metadata)
    except (grpc.RpcError, ValueError) as e:
        raise _failure(attempt, e) from None
    return require_response(attempt.node.addr, response)


def _result(future: Any) -> Any:
    try:
        return future.result()
    finally:
        future.cancel()


def _joined(attempt: Attempt, method: str, request: bytes, timeout: float) -> bytes:
    """Return the concatenated responses of a streaming call, which Protobuf parses as one merged message."""
    try:
        return b"".join(attempt.connection.channel.unary_stream(method)(request, timeout, attempt.metadata))
    except (grpc.RpcError, ValueError) as e:
        raise _failure(attempt, e) from None


def _failure(attempt: Attempt, error: Exception) -> Exception:
    if isinstance(error, grpc.RpcError):
        return failure_of(attempt.node.addr, error)
    if attempt.connection.closed:  # gRPC raises ValueError instead of starting a call on a closed channel
        return AttemptFailed(GestaError("unavailable", f"the connection to {attempt.node.addr} was closed"), sent=False)
    return error
