"""The client for asyncio."""

import asyncio
import contextlib
import inspect
import os
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Mapping
from datetime import datetime
from typing import Any, Literal, Self, TypeVar, cast, overload

from gestadb import _consumer, _handler, _query, _read
from gestadb._attachments import TaskAttachments
from gestadb._cancellation import Shielded, reopening
from gestadb._client import BaseClient, check_concurrency
from gestadb._cluster import Attempt, Cluster, closed_error
from gestadb._conditions import AppendCondition, Conditions, Decide, EventQuery
from gestadb._constraints import ConstraintStatus
from gestadb._entity import Entity, has_not_run
from gestadb._erasures import Erasure
from gestadb._errors import AttemptFailed, GestaError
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
from gestadb._tasks import Send, Tasks, _joined, _stream, _unary, running_transport
from gestadb._transactions import Command, TransactionResult
from gestadb._transports import Transports
from gestadb._waits import Write
from gestadb._writes import Append, Event, Expect, Guard

S = TypeVar("S")
C = TypeVar("C")
T = TypeVar("T")


async def _sleep(cluster: Cluster, seconds: float, interrupted: Callable[[], bool]) -> None:
    await cast(Tasks, cluster.driver).poller.sleep(seconds, interrupted)


class AsyncReader:
    """An async iterator over the events of a read. Iterating again after `break` resumes after the last event."""

    def __init__(self, transports: Transports[Tasks], read: _read.Read) -> None:
        self._transports = transports
        self._read = read
        self._iterator: AsyncIterator[RecordedEvent] | None = None
        self._loop: asyncio.AbstractEventLoop | None = None  # of the iterator

    def __aiter__(self) -> AsyncIterator[RecordedEvent]:
        if self._iterator and self._loop is not asyncio.get_running_loop():
            self._iterator = None
        # The loop owns the generator, so that leaving the loop cancels the call.
        iterator, self._iterator = self._iterator or self._open(), None
        return iterator

    async def __anext__(self) -> RecordedEvent:
        iterator = aiter(self)
        event = await anext(iterator)
        self._iterator = iterator
        self._loop = asyncio.get_running_loop()
        return event

    @property
    def head(self) -> str | None:
        """The `after` of a condition for a decision that is based on the events returned so far.

        In a forward read, it is None until a whole batch has been returned. It raises `unsupported` if the server
        reports none.
        """
        return self._read.head

    async def batches(self) -> AsyncIterator[Batch]:
        """Yield the events in batches, each with a position to store. A batch may have no events."""
        self._iterator = None
        frames = _frames(self._transports, self._read)
        while True:
            if (rest := self._read.batch()).events:
                yield rest
            elif await anext(frames, True):
                return
            else:
                yield self._read.batch()

    def close(self) -> None:
        """End the read after its current batch."""
        self._read.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def _open(self) -> AsyncIterator[RecordedEvent]:
        return _events(self._transports, self._read)


class _AsyncStartedReader(AsyncReader):
    """The reader of a started client. Its iterators continue after a canceled wait, unlike native generators."""

    def batches(self) -> AsyncIterator[Batch]:
        return reopening(super().batches)()

    def _open(self) -> AsyncIterator[RecordedEvent]:
        return reopening(super()._open)()


async def _frames(transports: Transports[Tasks], read: _read.Read) -> AsyncIterator[None]:
    """Yield whenever a frame has arrived in `read.pending`. The event loop closes abandoned generators."""
    read.policy.cluster = running_transport(transports).cluster
    read.resume()
    while not read.done:
        try:
            request = read.request()
            with read.policy.begin() as attempt:
                async for frame in _stream(attempt, _read.METHOD, request, read.overdue):
                    read.received(frame)
                    pending = read.pending
                    yield
                    if read.closed or read.pending is not pending:  # another loop has read past this stream
                        break
                else:
                    read.ended()
        except AttemptFailed as failure:
            await _sleep(read.policy.cluster, read.failed(failure), read.overdue)


async def _events(transports: Transports[Tasks], read: _read.Read) -> AsyncIterator[RecordedEvent]:
    frames = _frames(transports, read)
    while True:
        for event in (pending := read.pending):
            yield event
        if pending is not read.pending:
            continue  # another loop has fetched a frame
        if await anext(frames, True):
            return


class AsyncClient(BaseClient[AsyncReader]):
    """A connection to a Gesta cluster for asyncio, with the same methods as `Client`.

    Any number of event loops and forked processes can share one. Canceling a write does not undo it.
    """

    _driver_class = Tasks
    _transports: Transports[Tasks]

    @property
    def _cluster(self) -> Cluster:
        return running_transport(self._transports).cluster

    def _reader(self, read: _read.Read) -> AsyncReader:
        cls = _AsyncStartedReader if self._rules.started else AsyncReader
        return cls(self._transports, read)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the connections. Calls and reads in progress fail, and `subscribe` and `serve` return."""
        for tasks in self._transports.close():
            await tasks.close()

    async def append(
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
        return await self._call(
            self._append(topic, key, events, expect, guards, condition, id, no_create, new_life, timeout)
        )

    async def commit(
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
        return await self._call(self._commit(appends, guards, condition, id, no_create, new_life, timeout))

    async def decide(
        self,
        topic: str,
        query: EventQuery,
        function: Callable[[list[RecordedEvent]], Append | Iterable[Append] | Awaitable[Append | Iterable[Append]]],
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
                events, head = [event async for event in reader], reader.head
            except GestaError as error:
                if not _read.topic_missing(error):
                    await asyncio.sleep(attempts.failed(error, reading=True))
                    continue
                events, head = [], None
            decision = function(attempts.past(events, head))
            if not (appends := attempts.appends(await decision if inspect.isawaitable(decision) else decision)):
                return None
            condition, remaining = AppendCondition(topic, attempts.query, head), attempts.remaining()
            try:
                return await self.commit(appends, condition=condition, timeout=remaining)
            except GestaError as error:
                await asyncio.sleep(attempts.failed(error))

    async def head(self, topic: str, key: str, *, timeout: float | None = None) -> Head:
        """Return the latest revision of a stream."""
        return await self._call(self._head(topic, key, timeout))

    @overload
    async def query(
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
    async def query(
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

    async def query(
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
        return await self._call(self._query(query, timeout), _joined)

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
    ) -> AsyncGenerator[QueryResult[T], None]: ...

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
    ) -> AsyncGenerator[QueryResult[dict[str, Any]], None]: ...

    def watch(
        self,
        sql: str,
        params: Params = (),
        *,
        into: type[Any] | None = None,
        after: str | None = None,
        stale: bool = False,
        typed: bool = False,
    ) -> AsyncGenerator[QueryResult[Any], None]:
        """Yield the result of a query, and then a new result whenever it changes.

        The options are those of `query`, except for `at` and `timeout`. The call reconnects without limit, and yields
        the current result each time. Leaving the loop cancels it.
        """
        query = _query.Query(sql, params, into, after, stale, self._rules, self._warnings, follow=True, typed=typed)
        return Shielded(self._watch(query)) if self._rules.started else self._watch(query)

    async def tables(self, *, timeout: float | None = None) -> list[Table]:
        """Return the tables that the caller may query, sorted by name."""
        return await self._call(self._tables(timeout))

    async def cursor(self, name: str, *, timeout: float | None = None) -> Cursor:
        """Return a stored position. It fails with `not_found` if the cursor does not exist."""
        return await self._call(self._cursor(name, timeout))

    async def set_cursor(
        self, name: str, position: str, *, expect: str | None = None, timeout: float | None = None
    ) -> Cursor:
        """Store a position. With `expect`, the cursor must be at that position, or not exist if it is empty."""
        return await self._call(self._set_cursor(name, position, expect, timeout))

    @overload
    async def execute(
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
    async def execute(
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

    async def execute(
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
        return await self._call(self._execute(entity, key, command, name, id, expect, metadata, return_state, timeout))

    async def transact(
        self, commands: Iterable[Command[Any]], *, id: str | None = None, timeout: float | None = None
    ) -> TransactionResult:
        """Execute up to 32 commands for entities on one shard, and store their results together or not at all.

        If commands fail, it raises the error of the first, whose `command_index` identifies it. `id` is an idempotency
        key: a duplicate returns the first result.
        """
        return await self._call(self._transact(commands, id, timeout))

    @overload
    async def state(
        self,
        entity: Entity[S, Any, Any],
        key: str,
        *,
        at: int | str | datetime | None = None,
        from_events: bool = False,
        timeout: float | None = None,
    ) -> StateResult[S]: ...

    @overload
    async def state(
        self,
        entity: str,
        key: str,
        *,
        at: int | str | datetime | None = None,
        from_events: bool = False,
        timeout: float | None = None,
    ) -> StateResult[Any]: ...

    async def state(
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
        return await self._call(self._state(entity, key, at, from_events, timeout))

    async def delete_entity(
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
        return await self._call(self._delete_entity(entity, key, id, expect, metadata, timeout))

    @overload
    async def wait_for_state(
        self, entity: Entity[S, Any, Any], key: str, predicate: Callable[[S], object], *, timeout: float | None = None
    ) -> StateResult[S]: ...

    @overload
    async def wait_for_state(
        self, entity: str, key: str, predicate: Callable[[Any], object], *, timeout: float | None = None
    ) -> StateResult[Any]: ...

    async def wait_for_state(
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
                found = await self._call(wait.fetch())
            except GestaError as error:
                if error.code != "not_found":
                    raise
            else:
                if wait.accepts(found):
                    return found
            async for event in self._reader(wait.next_event()):
                wait.revision = event.revision

    async def wait_for_subscription(
        self, name: str, write: Write | str | None = None, *, timeout: float | None = None
    ) -> None:
        """Wait until a subscription has delivered a write, given as its result.

        With a position instead, it waits for all events up to it, and without either, for all events so far. It fails
        with `rejected` if an awaited event is parked, and with `unavailable` after the timeout.
        """
        await self._call(self._subscription_wait(name, write, timeout))

    async def apply(
        self, resources: str | os.PathLike[str], *, dry_run: bool = False, timeout: float | None = None
    ) -> list[Effect]:
        """Create or update the resources in YAML text, or in the file at a `Path`, atomically. It deletes nothing.

        Every replica of an application can call it at startup. Unchanged resources are left alone, and the default
        timeout is at least a minute, so that it waits for a cluster that is starting.
        """
        return await self._call(self._apply(resources, dry_run, timeout))

    async def constraint(self, name: str, *, timeout: float | None = None) -> ConstraintStatus:
        """Return the status of a unique constraint, or fail with `not_found`."""
        return await self._call(self._constraint(name, timeout))

    async def erase(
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
        return await self._call(self._erase(topic, key, now, id, timeout))

    async def erasure(self, topic: Entity[Any, Any, Any] | str, key: str, *, timeout: float | None = None) -> Erasure:
        """Return the current receipt of an erased stream, with all remaining copies, or fail with `not_found`."""
        return await self._call(self._erasure(topic, key, timeout))

    async def erase_owner(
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
        return await self._call(self._erase_owner(ownership, owner, now, dry_run, id, timeout))

    async def owner_erasure(self, ownership: str, owner: str, *, timeout: float | None = None) -> OwnerErasure:
        """Return the current receipt of an erased owner, or fail with `not_found`."""
        return await self._call(self._owner_erasure(ownership, owner, timeout))

    async def subscribe(
        self,
        name: str,
        callback: Callable[[Delivery], object],
        *,
        concurrency: int = 1,
        stop: asyncio.Event | None = None,
    ) -> None:
        """Join a subscription's consumer group, and await `callback` for each event, at least once.

        An event is acknowledged when the callback returns, and redelivered if it raises; see also `Park` and
        `RetryAfter`. A callback is canceled if the server takes its event back or the connection is lost.

        The call reconnects without limit. When `stop` is set, it finishes the events in progress and returns.
        Canceling it cancels them.
        """
        check_concurrency(concurrency)
        running: dict[str, asyncio.Task[None]] = {}
        revoked: set[str] = set()  # the running attempts that this client has canceled

        def cancel(attempts: Iterable[str]) -> None:
            for attempt in attempts:
                if attempt in running:
                    revoked.add(attempt)
                    running[attempt].cancel()

        async def handle(consumer: _consumer.Consumer, attempt: str, delivery: Delivery) -> None:
            try:
                result = callback(delivery)
                while inspect.isawaitable(result):
                    result = await result
                if has_not_run(result):
                    raise TypeError("a subscription callback must not be a generator")
            except (KeyboardInterrupt, SystemExit):
                raise  # they end the event loop
            except BaseException as e:
                if attempt in revoked and not isinstance(e, Exception):
                    raise
                consumer.settle(attempt, delivery, e)
            else:
                consumer.settle(attempt, delivery, result)

        def start(consumer: _consumer.Consumer, attempt: str, delivery: Delivery) -> None:
            def finished(task: asyncio.Task[None]) -> None:
                running.pop(attempt, None)
                if task.cancelled() and attempt not in revoked:  # other code has canceled it before it started
                    consumer.settle(attempt, delivery, asyncio.CancelledError())
                revoked.discard(attempt)
                consumer.abandon(attempt)

            running[attempt] = asyncio.create_task(handle(consumer, attempt, delivery))
            running[attempt].add_done_callback(finished)

        async def consume(attempt: Attempt, policy: Reconnect, stopping: Callable[[], bool]) -> None:
            outbox: asyncio.Queue[bytes | None] = asyncio.Queue()
            consumer = _consumer.Consumer(name, concurrency, outbox.put_nowait)
            try:
                async for frame in _stream(attempt, _consumer.METHOD, outbox.get, lambda: consumer.poll(stopping())):
                    policy.responded()
                    consumer.poll(stopping())
                    deliveries, late = consumer.receive(frame)
                    cancel(late)
                    for attempt_id, delivery in deliveries.items():
                        start(consumer, attempt_id, delivery)
            finally:
                cancel(running)
                if running:
                    await asyncio.wait(running.values())

        await self._reconnect(f"subscriber {name}", consume, stop, on_cancel=lambda: cancel(running))

    async def serve(
        self,
        *entities: Entity[Any, Any, Any],
        service: str,
        build: str = "",
        process: str = "",
        cache_size: int = 100_000,
        stop: asyncio.Event | None = None,
    ) -> None:
        """Decide the commands of these entity kinds in the event loop. All processes of a `service` share them.

        `build` and `process` are shown to operators. `cache_size` limits the number of states in memory.

        The call reconnects without limit. When `stop` is set or the call is canceled, it first finishes the commands
        in progress.
        """
        await self._serve(self._service(entities, service, build, process, cache_size), stop)

    @contextlib.asynccontextmanager
    async def serving(
        self,
        *entities: Entity[Any, Any, Any],
        service: str,
        build: str = "",
        process: str = "",
        cache_size: int = 100_000,
        timeout: float = _handler.STARTUP_TIMEOUT,
    ) -> AsyncIterator[None]:
        """Serve entities in the background during an `async with` block. The arguments are those of `serve`.

        Entering the block waits until a server has accepted the handler. It raises the server's refusal, or
        `unavailable` after `timeout` seconds, so that a faulty build fails its startup. Later failures are logged and
        retried. Leaving the block finishes the commands in progress.
        """
        served = self._service(entities, service, build, process, cache_size)
        async with self._serving(served, self._limit(timeout)):
            yield

    @contextlib.asynccontextmanager
    async def _serving(self, served: _handler.Service, limit: float) -> AsyncIterator[None]:
        stop = asyncio.Event()

        async def run() -> None:
            while True:
                try:
                    return await self._serve(served, stop)
                except (asyncio.CancelledError, KeyboardInterrupt, SystemExit):
                    raise
                except BaseException as e:
                    if not served.failed(e) or stop.is_set():
                        return None
                await _sleep(self._cluster, _handler.RESTART_DELAY, stop.is_set)

        task = asyncio.create_task(run(), name="gestadb-handler")
        try:
            await _sleep(self._cluster, limit, lambda: served.accepted or task.done())
            if self._transports.closed:
                raise closed_error()
            served.check_started(limit)
            yield
        finally:
            stop.set()
            await task

    async def _serve(self, served: _handler.Service, stop: asyncio.Event | None) -> None:
        attachments = TaskAttachments(self._cluster, served)
        with self._implicit.serving(served):
            try:
                await self._reconnect(f"handler {served.name}", attachments.primary, stop, handler=True)
            finally:
                await attachments.join()

    def _call(self, call: Call[T], send: Send = _unary) -> Awaitable[T]:
        return cast(Tasks, call.cluster.driver).call(call, send)

    async def _watch(self, query: _query.Query) -> AsyncGenerator[QueryResult[Any], None]:
        policy = Reconnect(self._cluster, "live query")
        query.use_build(self._build_tables)

        def closed() -> bool:
            return self._transports.closed

        while not closed():
            try:
                with policy.begin() as attempt:
                    async with contextlib.aclosing(_stream(attempt, _query.METHOD, query.request(), closed)) as frames:
                        async for frame in frames:
                            policy.responded()
                            if (result := query.received(frame)) is not None:
                                yield result
                await _sleep(policy.cluster, policy.ended(), closed)
            except AttemptFailed as failure:
                if not closed():
                    await _sleep(policy.cluster, policy.failed(failure), closed)
        raise closed_error()

    async def _reconnect(
        self,
        name: str,
        run: Callable[[Attempt, Reconnect, Callable[[], bool]], Coroutine[Any, Any, None]],
        stop: asyncio.Event | None,
        handler: bool = False,
        on_cancel: Callable[[], None] = lambda: None,
    ) -> None:
        policy = Reconnect(self._cluster, name, handler)
        canceled = False

        def ending() -> bool:
            return canceled or self._transports.closed or (stop is not None and stop.is_set())

        async def loop() -> None:
            while not ending():
                failure = None
                try:
                    with policy.begin() as attempt:
                        await run(attempt, policy, ending)
                except AttemptFailed as e:
                    failure = e
                if not ending():
                    await _sleep(policy.cluster, policy.failed(failure) if failure else policy.ended(), ending)

        task = asyncio.create_task(loop())
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            canceled = True
            on_cancel()
            await task  # a second cancellation is not graceful
            raise
