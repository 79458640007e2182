"""The client for threads. It uses no event loop."""

import contextlib
import inspect
import os
import queue
import signal
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Any, Literal, Self, TypeVar, cast, overload

from gestadb import _consumer, _handler, _query, _read
from gestadb._attachments import ThreadAttachments
from gestadb._client import BaseClient, check_concurrency
from gestadb._cluster import Attempt, Cluster, closed_error
from gestadb._conditions import AppendCondition, Conditions, Decide, EventQuery
from gestadb._constraints import ConstraintStatus
from gestadb._entity import Entity, has_not_run
from gestadb._erasures import Erasure
from gestadb._errors import USER_ERRORS, AttemptFailed, GestaError, invalid
from gestadb._interruption import reopening
from gestadb._owners import OwnerErasure
from gestadb._query import Params, QueryResult, Table
from gestadb._resources import Effect
from gestadb._results import (
    AppendResult,
    Batch,
    CommitResult,
    Cursor,
    Delivery,
    Head,
    Outcome,
    RecordedEvent,
    StateResult,
)
from gestadb._retry import Call, Reconnect
from gestadb._threads import Send, Threads, _joined, _sleep, _unary
from gestadb._transactions import Command, TransactionResult
from gestadb._transports import Transports
from gestadb._waits import Write
from gestadb._writes import Append, Event, Expect, Guard

S = TypeVar("S")
C = TypeVar("C")
T = TypeVar("T")


@contextlib.contextmanager
def _stop_condition(stop: threading.Event | None) -> Iterator[Callable[[], bool]]:
    """Yield a function that reports whether to stop. Without an event, the main thread stops on SIGINT or SIGTERM."""
    if stop is not None or threading.current_thread() is not threading.main_thread():
        yield (stop or threading.Event()).is_set
        return
    defaults = {signal.SIGINT: signal.default_int_handler, signal.SIGTERM: signal.SIG_DFL}
    replaced = [number for number, default in defaults.items() if signal.getsignal(number) == default]
    received: list[int] = []

    def restore() -> None:
        for number in replaced:
            signal.signal(number, defaults[number])  # type: ignore[arg-type]

    def on_signal(number: int, _: object) -> None:
        received.append(number)
        restore()  # a second signal is not graceful

    for number in replaced:
        signal.signal(number, on_signal)
    try:
        yield lambda: bool(received)
    finally:
        restore()


class Reader:
    """An iterator over the events of a read. Iterating again after `break` resumes after the last event."""

    def __init__(self, transports: Transports[Threads], read: _read.Read) -> None:
        self._transports = transports
        self._read = read
        self._iterator: Iterator[RecordedEvent] | None = None

    def __iter__(self) -> Iterator[RecordedEvent]:
        # The loop owns the generator, so that leaving the loop cancels the call.
        iterator, self._iterator = self._iterator or self._open(), None
        return iterator

    def __next__(self) -> RecordedEvent:
        iterator = iter(self)
        event = next(iterator)
        self._iterator = iterator
        return event

    @property
    def head(self) -> str | None:
        """The `after` of a condition for a decision that is based on the events returned so far.

        In a forward read, it is None until a whole batch has been returned. It raises `unsupported` if the server
        reports none.
        """
        return self._read.head

    def batches(self) -> Iterator[Batch]:
        """Yield the events in batches, each with a position to store. A batch may have no events."""
        self._iterator = None
        frames = _frames(self._transports, self._read)
        while True:
            if (rest := self._read.batch()).events:
                yield rest
            elif next(frames, True):
                return
            else:
                yield self._read.batch()

    def close(self) -> None:
        """End the read after its current batch. It can be called from any thread."""
        self._read.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _open(self) -> Iterator[RecordedEvent]:
        return _events(self._transports, self._read)


class _StartedReader(Reader):
    """The reader of a started client. Its iterators continue after an interrupted wait, unlike native generators."""

    def batches(self) -> Iterator[Batch]:
        return reopening(super().batches)()

    def _open(self) -> Iterator[RecordedEvent]:
        return reopening(super()._open)()


def _frames(transports: Transports[Threads], read: _read.Read) -> Generator[None, None, None]:
    """Yield whenever a frame has arrived in `read.pending`."""
    read.resume()
    while not read.done:
        threads = transports.get()
        read.policy.cluster = threads.cluster
        try:
            request = read.request()
            with (
                read.policy.begin() as attempt,
                contextlib.closing(threads.frames(attempt, _read.METHOD, request, read.overdue)) as frames,
            ):
                for frame in frames:
                    read.received(frame)
                    pending = read.pending
                    yield
                    if read.closed or read.pending is not pending:  # another loop has read past this stream
                        break
                else:
                    read.ended()
        except AttemptFailed as failure:
            if not threads.cluster.inherited:
                _sleep(read.failed(failure), read.overdue)


def _events(transports: Transports[Threads], read: _read.Read) -> Iterator[RecordedEvent]:
    frames = _frames(transports, read)
    try:
        while True:
            yield from (pending := read.pending)
            if pending is not read.pending:
                continue  # another loop has fetched a frame
            if next(frames, True):
                return
    finally:
        frames.close()


class Client(BaseClient[Reader]):
    """A connection to a Gesta cluster. Threads, greenlets and forked processes can share one.

    Calls retry with the same IDs and fail over to other nodes until their timeout, and then raise `GestaError`.
    """

    _driver_class = Threads
    _transports: Transports[Threads]

    @property
    def _threads(self) -> Threads:
        return self._transports.get()

    @property
    def _cluster(self) -> Cluster:
        return self._transports.get().cluster

    def _reader(self, read: _read.Read) -> Reader:
        cls = _StartedReader if self._rules.started else Reader
        return cls(self._transports, read)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connections. Calls and reads in progress fail, and `subscribe` and `serve` return."""
        for threads in self._transports.close():
            threads.close()

    def append(
        self,
        topic: str,
        key: str,
        events: Event | Iterable[Event],
        *,
        expect: Expect = "any",
        guards: Iterable[Guard] = (),
        condition: Conditions = None,
        id: str | None = None,
        no_create: bool = False,
        new_life: bool = False,
        timeout: float | None = None,
    ) -> AppendResult:
        """Append events to one stream, and return when they are durable.

        It fails with `conflict` if `expect`, one of `guards` or a `condition` is not met. `id` is an idempotency key
        for the whole append. With `no_create`, a missing topic is an error instead of being created. `new_life` allows
        a deleted stream.
        """
        return self._call(self._append(topic, key, events, expect, guards, condition, id, no_create, new_life, timeout))

    def commit(
        self,
        appends: Iterable[Append],
        *,
        guards: Iterable[Guard] = (),
        condition: Conditions = None,
        id: str | None = None,
        no_create: bool = False,
        new_life: bool = False,
        timeout: float | None = None,
    ) -> CommitResult:
        """Append atomically to several streams of one shard. The options are those of `append`."""
        return self._call(self._commit(appends, guards, condition, id, no_create, new_life, timeout))

    def decide(
        self,
        topic: str,
        query: EventQuery,
        function: Callable[[list[RecordedEvent]], Append | Iterable[Append]],
        *,
        timeout: float | None = None,
    ) -> CommitResult | None:
        """Pass the events that match a query to `function`, and commit its result unless more have been written since.

        After a conflict, it reads and calls `function` again, until the timeout. An exception from `function` ends the
        call. If `function` returns an empty list, nothing is written and the result is None.
        """
        attempts = Decide(self._limit(timeout), query, function)
        while True:
            reader = self.read(topic, query=attempts.query, timeout=attempts.remaining())
            try:
                events, head = list(reader), reader.head
            except GestaError as error:
                if not _read.topic_missing(error):
                    time.sleep(attempts.failed(error, reading=True))
                    continue
                events, head = [], None
            if not (appends := attempts.appends(function(attempts.past(events, head)))):
                return None
            condition, remaining = AppendCondition(topic, attempts.query, head), attempts.remaining()
            try:
                return self.commit(appends, condition=condition, timeout=remaining)
            except GestaError as error:
                time.sleep(attempts.failed(error))

    def head(self, topic: str, key: str, *, timeout: float | None = None) -> Head:
        """Return the latest revision of a stream."""
        return self._call(self._head(topic, key, timeout))

    @overload
    def query(
        self,
        sql: str,
        params: Params = (),
        *,
        into: type[T],
        after: str | None = None,
        at: str | datetime | None = None,
        stale: bool = False,
        typed: bool = False,
        timeout: float | None = None,
    ) -> QueryResult[T]: ...

    @overload
    def query(
        self,
        sql: str,
        params: Params = (),
        *,
        into: None = None,
        after: str | None = None,
        at: str | datetime | None = None,
        stale: bool = False,
        typed: bool = False,
        timeout: float | None = None,
    ) -> QueryResult[dict[str, Any]]: ...

    def query(
        self,
        sql: str,
        params: Params = (),
        *,
        into: type[Any] | None = None,
        after: str | None = None,
        at: str | datetime | None = None,
        stale: bool = False,
        typed: bool = False,
        timeout: float | None = None,
    ) -> QueryResult[Any]:
        """Run a read-only SQL statement over views and the table `events`, and return all its rows.

        `params` is a sequence for `?` parameters, or a mapping for `:name` parameters. Rows are dicts, or instances of
        `into`, a dataclass or a pydantic model. The query sees every earlier write, unless it asks only for the
        position `after`, or for whatever the node has with `stale`. With `typed`, expressions arrive with their
        inferred types, so the sum of decimals is a `Decimal` instead of a float. After `start`, they always do.

        With `at`, the statement runs as of a past point: a `datetime`, `-2h` or `pos:POSITION`. Its views need
        `history: true`.
        """
        query = _query.Query(sql, params, into, after, stale, self._rules, self._warnings, typed=typed, at=at)
        return self._call(self._query(query, timeout), _joined)

    @overload
    def watch(
        self,
        sql: str,
        params: Params = (),
        *,
        into: type[T],
        after: str | None = None,
        stale: bool = False,
        typed: bool = False,
    ) -> Generator[QueryResult[T], None, None]: ...

    @overload
    def watch(
        self,
        sql: str,
        params: Params = (),
        *,
        into: None = None,
        after: str | None = None,
        stale: bool = False,
        typed: bool = False,
    ) -> Generator[QueryResult[dict[str, Any]], None, None]: ...

    def watch(
        self,
        sql: str,
        params: Params = (),
        *,
        into: type[Any] | None = None,
        after: str | None = None,
        stale: bool = False,
        typed: bool = False,
    ) -> Generator[QueryResult[Any], None, None]:
        """Yield the result of a query, and then a new result whenever it changes.

        The options are those of `query`, except for `at` and `timeout`. The call reconnects without limit, and yields
        the current result each time. Leaving the loop cancels it.
        """
        query = _query.Query(sql, params, into, after, stale, self._rules, self._warnings, follow=True, typed=typed)
        return reopening(self._watch)(query) if self._rules.started else self._watch(query)

    def tables(self, *, timeout: float | None = None) -> list[Table]:
        """Return the tables that the caller may query, sorted by name."""
        return self._call(self._tables(timeout))

    def _tuples(
        self, sql: str, params: Params, stale: bool, at: str | None, timeout: float | None
    ) -> QueryResult[tuple[Any, ...]]:
        """Run a typed query for `gestadb.dbapi`, which reports the warnings."""
        query = _query.TupleQuery(sql, params, None, None, stale, self._rules, None, typed=True, at=at)
        return self._call(self._query(query, timeout), _joined)

    def cursor(self, name: str, *, timeout: float | None = None) -> Cursor:
        """Return a stored position. It fails with `not_found` if the cursor does not exist."""
        return self._call(self._cursor(name, timeout))

    def set_cursor(
        self, name: str, position: str, *, expect: str | None = None, timeout: float | None = None
    ) -> Cursor:
        """Store a position. With `expect`, the cursor must be at that position, or not exist if it is empty."""
        return self._call(self._set_cursor(name, position, expect, timeout))

    @overload
    def execute(
        self,
        entity: Entity[S, C, Any],
        key: str,
        command: C,
        *,
        name: str | None = None,
        id: str | None = None,
        expect: int | Literal["any", "none"] = "any",
        metadata: Mapping[str, str] | None = None,
        return_state: bool = False,
        timeout: float | None = None,
    ) -> Outcome[S]: ...

    @overload
    def execute(
        self,
        entity: Entity[Any, Any, Any] | str,
        key: str,
        command: object = None,
        *,
        name: str,
        id: str | None = None,
        expect: int | Literal["any", "none"] = "any",
        metadata: Mapping[str, str] | None = None,
        return_state: bool = False,
        timeout: float | None = None,
    ) -> Outcome[Any]: ...

    def execute(
        self,
        entity: Entity[Any, Any, Any] | str,
        key: str,
        command: object = None,
        *,
        name: str | None = None,
        id: str | None = None,
        expect: int | Literal["any", "none"] = "any",
        metadata: Mapping[str, str] | None = None,
        return_state: bool = False,
        timeout: float | None = None,
    ) -> Outcome[Any]:
        """Send a command to an entity, and return when its outcome is durable. A refusal raises `Rejected`.

        `id` is an idempotency key: a duplicate returns the first outcome. To send a command without its class, pass
        the kind as a string, the command's `name`, and any JSON value.
        """
        return self._call(self._execute(entity, key, command, name, id, expect, metadata, return_state, timeout))

    def transact(
        self, commands: Iterable[Command[Any]], *, id: str | None = None, timeout: float | None = None
    ) -> TransactionResult:
        """Execute up to 32 commands for entities on one shard, and store their results together or not at all.

        If commands fail, it raises the error of the first, whose `command_index` identifies it. `id` is an idempotency
        key: a duplicate returns the first result.
        """
        return self._call(self._transact(commands, id, timeout))

    @overload
    def state(
        self,
        entity: Entity[S, Any, Any],
        key: str,
        *,
        at: int | str | datetime | None = None,
        from_events: bool = False,
        timeout: float | None = None,
    ) -> StateResult[S]: ...

    @overload
    def state(
        self,
        entity: str,
        key: str,
        *,
        at: int | str | datetime | None = None,
        from_events: bool = False,
        timeout: float | None = None,
    ) -> StateResult[Any]: ...

    def state(
        self,
        entity: Entity[Any, Any, Any] | str,
        key: str,
        *,
        at: int | str | datetime | None = None,
        from_events: bool = False,
        timeout: float | None = None,
    ) -> StateResult[Any]:
        """Return an entity's state, now or `at` a revision or time. For a kind given as a string, it is parsed JSON.

        It fails with `not_found` if the entity had no events, and with `gone` if it was deleted. With `from_events`,
        the handler ignores snapshots.
        """
        return self._call(self._state(entity, key, at, from_events, timeout))

    def delete_entity(
        self,
        entity: Entity[Any, Any, Any] | str,
        key: str,
        *,
        id: str | None = None,
        expect: int | Literal["any", "none"] = "any",
        metadata: Mapping[str, str] | None = None,
        timeout: float | None = None,
    ) -> AppendResult:
        """Delete an entity by appending a tombstone. Its events remain, and later commands fail with `gone`."""
        return self._call(self._delete_entity(entity, key, id, expect, metadata, timeout))

    @overload
    def wait_for_state(
        self, entity: Entity[S, Any, Any], key: str, predicate: Callable[[S], object], *, timeout: float | None = None
    ) -> StateResult[S]: ...

    @overload
    def wait_for_state(
        self, entity: str, key: str, predicate: Callable[[Any], object], *, timeout: float | None = None
    ) -> StateResult[Any]: ...

    def wait_for_state(
        self,
        entity: Entity[Any, Any, Any] | str,
        key: str,
        predicate: Callable[[Any], object],
        *,
        timeout: float | None = None,
    ) -> StateResult[Any]:
        """Return an entity's state as soon as it satisfies `predicate`. The entity need not exist yet.

        The latest state is tested now and after each new event, so a state that lasts only briefly may be missed. It
        fails with `gone` if the entity is deleted, and with `unavailable` after the timeout.
        """
        wait = self._state_wait(entity, key, predicate, timeout)
        while True:
            try:
                found = self._call(wait.fetch())
            except GestaError as error:
                if error.code != "not_found":
                    raise
            else:
                if wait.accepts(found):
                    return found
            for event in self._reader(wait.next_event()):
                wait.revision = event.revision

    def wait_for_subscription(
        self, name: str, write: Write | str | None = None, *, timeout: float | None = None
    ) -> None:
        """Wait until a subscription has delivered a write, given as its result.

        With a position instead, it waits for all events up to it, and without either, for all events so far. It fails
        with `rejected` if an awaited event is parked, and with `unavailable` after the timeout.
        """
        self._call(self._subscription_wait(name, write, timeout))

    def apply(
        self, resources: str | os.PathLike[str], *, dry_run: bool = False, timeout: float | None = None
    ) -> list[Effect]:
        """Create or update the resources in YAML text, or in the file at a `Path`, atomically. It deletes nothing.

        Every replica of an application can call it at startup. Unchanged resources are left alone, and the default
        timeout is at least a minute, so that it waits for a cluster that is starting.
        """
        return self._call(self._apply(resources, dry_run, timeout))

    def constraint(self, name: str, *, timeout: float | None = None) -> ConstraintStatus:
        """Return the status of a unique constraint, or fail with `not_found`."""
        return self._call(self._constraint(name, timeout))

    def erase(
        self,
        topic: Entity[Any, Any, Any] | str,
        key: str,
        *,
        now: bool = False,
        id: str | None = None,
        timeout: float | None = None,
    ) -> Erasure:
        """Permanently erase the events of a stream or entity, and return the receipt.

        Files are rewritten within a day, or at once with `now`. `id` is an idempotency key: a duplicate does not erase
        events that were written since.
        """
        return self._call(self._erase(topic, key, now, id, timeout))

    def erasure(self, topic: Entity[Any, Any, Any] | str, key: str, *, timeout: float | None = None) -> Erasure:
        """Return the current receipt of an erased stream, with all remaining copies, or fail with `not_found`."""
        return self._call(self._erasure(topic, key, timeout))

    def erase_owner(
        self,
        ownership: str,
        owner: str,
        *,
        now: bool = False,
        dry_run: bool = False,
        id: str | None = None,
        timeout: float | None = None,
    ) -> OwnerErasure:
        """Permanently erase every stream that an ownership resource assigns to an owner, and return the receipt.

        The cluster completes the request in the background. `dry_run` returns a preview, and erases nothing.
        """
        return self._call(self._erase_owner(ownership, owner, now, dry_run, id, timeout))

    def owner_erasure(self, ownership: str, owner: str, *, timeout: float | None = None) -> OwnerErasure:
        """Return the current receipt of an erased owner, or fail with `not_found`."""
        return self._call(self._owner_erasure(ownership, owner, timeout))

    def subscribe(
        self,
        name: str,
        callback: Callable[[Delivery], object],
        *,
        concurrency: int = 1,
        stop: threading.Event | None = None,
    ) -> None:
        """Join a subscription's consumer group, and call `callback` for each event, at least once.

        An event is acknowledged when the callback returns, and redelivered if it raises; see also `Park` and
        `RetryAfter`. The callback runs in the calling thread, or in a pool if `concurrency` is greater than 1.

        The call reconnects without limit. When `stop` is set or, without one, when the main thread receives SIGINT or
        SIGTERM, it finishes the events in progress and returns.
        """
        check_concurrency(concurrency)
        not_sync = invalid("callback", "Client.subscribe needs a synchronous callback; use AsyncClient")
        if inspect.iscoroutinefunction(callback):
            raise not_sync
        fatal: list[BaseException] = []

        def handle(consumer: _consumer.Consumer, attempt: str, delivery: Delivery) -> None:
            try:
                result = callback(delivery)
            except USER_ERRORS as e:
                consumer.settle(attempt, delivery, e)
            except BaseException as e:
                fatal.append(e)
            else:
                if has_not_run(result):
                    fatal.append(not_sync)
                else:
                    consumer.settle(attempt, delivery, result)
            finally:
                consumer.abandon(attempt)

        def consume(attempt: Attempt, policy: Reconnect, stopping: Callable[[], bool]) -> None:
            outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
            consumer = _consumer.Consumer(name, concurrency, outbox.put)
            frames = self._threads.frames(
                attempt, _consumer.METHOD, iter(outbox.get, None), lambda: consumer.poll(stopping())
            )
            try:
                with ThreadPoolExecutor(concurrency, "gestadb-callback") as pool, contextlib.closing(frames):
                    for frame in frames:
                        policy.responded()
                        consumer.poll(stopping())
                        for attempt_id, delivery in consumer.receive(frame)[0].items():
                            if concurrency == 1:
                                handle(consumer, attempt_id, delivery)
                            else:
                                pool.submit(handle, consumer, attempt_id, delivery)
            finally:
                outbox.put(None)

        with _stop_condition(stop) as stopping:
            self._reconnect(f"subscriber {name}", consume, lambda: stopping() or bool(fatal))
        if fatal:
            raise fatal[0]

    def serve(
        self,
        *entities: Entity[Any, Any, Any],
        service: str,
        build: str = "",
        process: str = "",
        cache_size: int = 100_000,
        stop: threading.Event | None = None,
    ) -> None:
        """Decide the commands of these entity kinds in the calling thread. All processes of a `service` share them.

        `build` and `process` are shown to operators. `cache_size` limits the number of states in memory.

        The call reconnects without limit. When `stop` is set or, without one, when the main thread receives SIGINT or
        SIGTERM, it finishes the commands in progress and returns.
        """
        served = self._service(entities, service, build, process, cache_size)
        with _stop_condition(stop) as stopping:
            self._serve(served, stopping)

    @contextlib.contextmanager
    def serving(
        self,
        *entities: Entity[Any, Any, Any],
        service: str,
        build: str = "",
        process: str = "",
        cache_size: int = 100_000,
        timeout: float = _handler.STARTUP_TIMEOUT,
    ) -> Iterator[None]:
        """Serve entities in the background during a `with` block. The arguments are those of `serve`.

        Entering the block waits until a server has accepted the handler. It raises the server's refusal, or
        `unavailable` after `timeout` seconds, so that a faulty build fails its startup. Later failures are logged and
        retried. Leaving the block finishes the commands in progress.
        """
        served = self._service(entities, service, build, process, cache_size)
        with self._serving(served, self._limit(timeout)):
            yield

    @contextlib.contextmanager
    def _serving(self, served: _handler.Service, limit: float) -> Iterator[None]:
        stop = threading.Event()

        def run() -> None:
            while True:
                try:
                    return self._serve(served, stop.is_set)
                except BaseException as e:  # SystemExit would end only this thread, and silently
                    if not served.failed(e) or stop.wait(_handler.RESTART_DELAY):
                        return None

        thread = threading.Thread(target=run, name="gestadb-handler", daemon=True)
        thread.start()
        try:
            _sleep(limit, lambda: served.accepted or not thread.is_alive())
            if self._cluster.closed:
                raise closed_error()
            served.check_started(limit)
            yield
        finally:
            stop.set()
            thread.join()

    def _serve(self, served: _handler.Service, stopping: Callable[[], bool]) -> None:
        with self._implicit.serving(served):
            ThreadAttachments(self._threads, served, stopping).run()

    def _call(self, call: Call[T], send: Send = _unary) -> T:
        return cast(Threads, call.cluster.driver).call(call, send)

    def _watch(self, query: _query.Query) -> Generator[QueryResult[Any], None, None]:
        policy = Reconnect(self._cluster, "live query")
        query.use_build(self._build_tables)

        def closed() -> bool:
            return self._transports.closed

        while not closed():
            policy.cluster = self._cluster  # it changes in a forked process
            try:
                with (
                    policy.begin() as attempt,
                    contextlib.closing(self._threads.frames(attempt, _query.METHOD, query.request(), closed)) as frames,
                ):
                    for frame in frames:
                        policy.responded()
                        if (result := query.received(frame)) is not None:
                            yield result
                _sleep(policy.ended(), closed)
            except AttemptFailed as failure:
                if not closed():
                    _sleep(policy.failed(failure), closed)
        raise closed_error()

    def _reconnect(
        self,
        name: str,
        run: Callable[[Attempt, Reconnect, Callable[[], bool]], None],
        stopping: Callable[[], bool],
    ) -> None:
        policy = Reconnect(self._cluster, name)

        def ending() -> bool:
            return stopping() or policy.cluster.closed

        while not ending():
            failure = None
            try:
                with policy.begin() as attempt:
                    run(attempt, policy, ending)
            except AttemptFailed as e:
                failure = e
            if not ending():
                _sleep(policy.failed(failure) if failure else policy.ended(), ending)
