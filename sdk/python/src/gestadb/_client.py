"""What the sync and async clients share: their options, and the encoding of each call and its result."""

import functools
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Generic, Literal, TypeVar

from gestadb import _constraints, _erasures, _owners, _windows
from gestadb._batching import APPENDS, COMMANDS, TRANSACT
from gestadb._cluster import Cluster, Driver
from gestadb._conditions import Conditions, EventQuery, add_conditions, encode_query
from gestadb._credentials import TLS, Token
from gestadb._errors import check_seconds, invalid, unsigned, utf8
from gestadb._findings import Rules
from gestadb._handler import AnyEntity, Service
from gestadb._implicit import ImplicitFields
from gestadb._lookups import QueryCall
from gestadb._pb import consumers_pb2, cursors_pb2, entities_pb2, log_pb2, queries_pb2
from gestadb._query import TABLES_METHOD, Query, QueryResult, Table, parse_tables
from gestadb._read import Read
from gestadb._resources import STARTUP_TIMEOUT, Apply
from gestadb._results import (
    AppendResult,
    CommitResult,
    Cursor,
    Head,
    Outcome,
    Snapshot,
    StateResult,
    StreamResult,
    snapshot_of,
)
from gestadb._retry import Call
from gestadb._transactions import (
    Command,
    TransactionResult,
    add_commands,
    expected_revision,
    rules_for,
    set_command,
    transaction_result,
    wants_json,
)
from gestadb._transports import Transports
from gestadb._waits import StateWait, SubscriptionWait, Write, written_to
from gestadb._warning_log import WarningLog
from gestadb._writes import (
    Append,
    Event,
    Expect,
    Guard,
    add_guards,
    add_stream,
    is_revision,
    new_id,
    starting_point,
    string,
    string_map,
    strings,
)

R = TypeVar("R")
T = TypeVar("T")

POLL_INTERVAL = 0.1  # how often streaming calls check for a shutdown or an overdue response


class BaseClient(ABC, Generic[R]):
    """A client whose `read` returns an R."""

    _driver_class: type[Driver]

    def __init__(
        self,
        addrs: str | Sequence[str] | None = None,
        *,
        token: Token | None = None,
        tls: TLS | bool | None = None,
        timeout: float = 10.0,
        strict: bool = False,
        reveal_hidden: bool = False,
    ) -> None:
        """Create a client, which connects on first use.

        Args:
            addrs: HOST:PORT of one or more nodes of a cluster. The default is GESTA_ADDR, or 127.0.0.1:7070.
            token: A bearer token, the `Path` of a token file, or a function that returns a token. The default is
                GESTA_TOKEN, or the file in GESTA_TOKEN_FILE.
            tls: Whether to use TLS, or its files. By default, TLS is used if GESTA_TLS_CA is set.
            timeout: The default limit of a call in seconds, including its retries.
            strict: Refuse a value that a reader would not get back, instead of logging a warning.
            reveal_hidden: Store and return excluded fields, and return secrets and subclasses' fields in replies.
        """
        self._rules = Rules(strict, reveal_hidden)
        self._warnings = WarningLog()
        self._build_tables: str | None = None  # StartBuildResponse.tables, in a started client
        self._short_statements: set[int] = set()
        self._transports: Transports[Any] = Transports(self._driver_class, addrs, token, tls)
        self._implicit = ImplicitFields(self._transports.newest.seeds)
        self._timeout = self._limit(timeout)

    @property
    @abstractmethod
    def _cluster(self) -> Cluster:
        """The cluster of the transport for the calling process and event loop."""

    @abstractmethod
    def _reader(self, read: Read) -> R: ...

    def read(
        self,
        topic: str | None = None,
        key: str | None = None,
        *,
        shard: int | None = None,
        start: int | str | datetime | None = None,
        after: str | None = None,
        follow: bool = False,
        backwards: bool = False,
        limit: int | None = None,
        types: Iterable[str] = (),
        key_prefix: str = "",
        tags: Iterable[str] = (),
        where: str = "",
        query: EventQuery = (),
        stale: bool = False,
        by_time: bool = False,
        latest: bool = False,
        json: bool = False,
        timeout: float | None = None,
    ) -> R:
        """Iterate over the events of a stream, of a topic if there is no key, or of a shard.

        If the connection breaks, the read resumes without gaps or duplicates. Leaving the loop cancels the call.

        Args:
            start: The first revision of a stream or offset of a shard, a time, "start", "end", "id:ID" or "-2h".
            after: A position to resume from. If it is not empty, start is ignored.
            follow: Wait for new events, and reconnect without limit.
            types, key_prefix, tags, where: Filters that an event must all match. where is a CEL expression.
            query: Alternatives, of which an event must also match one.
            stale: Read from the node's own replica, which may miss recent events.
            by_time: Merge the partitions of a topic by recorded time.
            latest: Apply schema migrations.
            json: Convert Protobuf data that a schema describes to JSON.
            timeout: How long a read without follow waits for a server to respond.
        """
        if (topic is None) == (shard is None) or (topic is None and key is not None):
            raise invalid("topic", "read needs a topic, a topic and a key, or a shard")
        if limit is not None and limit < 0:
            raise invalid("limit", f"limit must not be negative, got {limit}")
        topic, after = utf8("topic", topic), utf8("after", after)
        limit = limit and unsigned("limit", limit, 64)
        request = log_pb2.ReadRequest(follow=follow, backwards=backwards, stale=stale, latest=latest, json=json)
        if shard is not None:
            request.shard = unsigned("shard", shard, 32)
        elif key is not None:
            request.stream.CopyFrom(log_pb2.StreamRef(topic=topic, key=string("key", key)))
        elif topic is not None:
            request.topic = topic
        if after:
            setattr(request, "from", "pos:" + after)
        elif start is not None:
            setattr(request, "from", starting_point("start", start))
        if by_time:
            request.order = log_pb2.READ_ORDER_RECORDED
        only = log_pb2.Filter(
            types=strings("types", types),
            key_prefix=utf8("key_prefix", key_prefix),
            tags=strings("tags", tags),
            where=utf8("where", where),
        )
        if (alternatives := encode_query("query", query)).items:
            only.query.CopyFrom(alternatives)
        if only.ByteSize():
            request.filter.CopyFrom(only)
        return self._reader(Read(self._transports.newest, request, limit, self._limit(timeout)))

    def _limit(self, timeout: float | None) -> float:
        if timeout is None:
            return self._timeout
        check_seconds("timeout", timeout)
        if not timeout > 0:
            raise invalid("timeout", f"timeout must be a positive number of seconds, got {timeout}")
        return timeout

    def _service(self, entities: Sequence[AnyEntity], name: str, build: str, process: str, cache_size: int) -> Service:
        return Service(entities, name, build, process, cache_size, self._rules, self._transports.newest.discovers)

    def _append(
        self,
        topic: str,
        key: str,
        events: Event | Iterable[Event],
        expect: Expect,
        guards: Iterable[Guard],
        condition: Conditions,
        id: str | None,
        no_create: bool,
        new_life: bool,
        timeout: float | None,
    ) -> Call[AppendResult]:
        request = log_pb2.AppendRequest(command_id=utf8("id", id), no_create=no_create, new_life=new_life)
        add_guards(request, guards)
        add_conditions(request, condition)
        ids = add_stream(request, topic, key, events, expect, self._rules)

        def parse(response: bytes) -> AppendResult:
            return written_to(_appended(response), [(topic, key)])

        return self._write(request, parse, [id] if id else ids, timeout)

    def _commit(
        self,
        appends: Iterable[Append],
        guards: Iterable[Guard],
        condition: Conditions,
        id: str | None,
        no_create: bool,
        new_life: bool,
        timeout: float | None,
    ) -> Call[CommitResult]:
        request = log_pb2.AppendRequest(command_id=utf8("id", id), no_create=no_create, new_life=new_life)
        add_guards(request, guards)
        add_conditions(request, condition)
        appends = list(appends)
        ids = [
            event_id
            for a in appends
            for event_id in add_stream(request, a.topic, a.key, a.events, a.expect, self._rules)
        ]

        def parse(response: bytes) -> CommitResult:
            return written_to(_committed(response), ((a.topic, a.key) for a in appends))

        return self._write(request, parse, [id] if id else ids, timeout)

    def _write(
        self, request: log_pb2.AppendRequest, parse: Callable[[bytes], T], ids: list[str], timeout: float | None
    ) -> Call[T]:
        data, limit = request.SerializeToString(), self._limit(timeout)
        stream = None if request.conditions else APPENDS  # only Append completes a long search for a condition
        return Call(self._cluster, limit, "idempotent", "/gesta.v1.Log/Append", data, parse, ids, stream)

    def _head(self, topic: str, key: str, timeout: float | None) -> Call[Head]:
        data = log_pb2.HeadRequest(
            stream={"topic": utf8("topic", topic), "key": string("key", key)}
        ).SerializeToString()
        return Call(self._cluster, self._limit(timeout), "read", "/gesta.v1.Log/Head", data, _head)

    def _query(self, query: Query, timeout: float | None) -> Call[QueryResult[Any]]:
        query.use_build(self._build_tables)
        return QueryCall(self._cluster, self._limit(timeout), query, self._short_statements)

    def _tables(self, timeout: float | None) -> Call[list[Table]]:
        data = queries_pb2.ListTablesRequest(tables=self._build_tables).SerializeToString()
        return Call(self._cluster, self._limit(timeout), "read", TABLES_METHOD, data, parse_tables)

    def _check_consumer_group(self, name: str) -> Call[None]:
        """Return a call that checks the subscription and the permission to consume it, by settling no events."""
        data = consumers_pb2.SettleRequest(name=utf8("name", name)).SerializeToString()
        return Call(self._cluster, self._limit(None), "read", "/gesta.v1.Subscriptions/Settle", data, lambda _: None)

    def _cursor(self, name: str, timeout: float | None) -> Call[Cursor]:
        data = cursors_pb2.GetCursorRequest(name=utf8("name", name)).SerializeToString()

        def parse(response: bytes) -> Cursor:
            return _cursor(cursors_pb2.GetCursorResponse.FromString(response).cursor)

        return Call(self._cluster, self._limit(timeout), "read", "/gesta.v1.Cursors/GetCursor", data, parse)

    def _set_cursor(self, name: str, position: str, expect: str | None, timeout: float | None) -> Call[Cursor]:
        data = cursors_pb2.SetCursorRequest(
            name=utf8("name", name), position=utf8("position", position), expected_position=utf8("expect", expect)
        ).SerializeToString()

        def parse(response: bytes) -> Cursor:
            return _cursor(cursors_pb2.SetCursorResponse.FromString(response).cursor)

        return Call(self._cluster, self._limit(timeout), "write", "/gesta.v1.Cursors/SetCursor", data, parse)

    def _execute(
        self,
        entity: AnyEntity | str,
        key: str,
        command: object,
        name: str | None,
        id: str | None,
        expect: int | Literal["any", "none"],
        metadata: Mapping[str, str] | None,
        return_state: bool,
        timeout: float | None,
    ) -> Call[Outcome[Any]]:
        request = entities_pb2.ExecuteRequest()  # assignments are faster than arguments
        id = request.id = utf8("id", id) if id else new_id()
        request.as_json = wants_json(entity)
        rules = rules_for(entity, self._rules)
        set_command(request, entity, key, command, name, expect, metadata, rules)
        strict = self._implicit.set_strict(request)
        if return_state:
            request.return_state = True
        if self._rules.started:
            self._implicit.set_started_version(request, entity)
        elif return_state:
            self._implicit.set_state_version(request, entity)
        kind = request.kind
        streams = ((kind, key),)
        parse = functools.partial(_outcome, entity, rules.strict, streams)  # allocates less than a closure
        data, limit = request.SerializeToString(), self._limit(timeout)
        stream = None if return_state else COMMANDS  # a stream pauses while the server reserves memory for states
        call = Call(self._cluster, limit, "idempotent", "/gesta.v1.Entities/Execute", data, parse, [id], stream)
        _windows.assign(call, kind, streams, return_state)
        return self._implicit.with_fallback(call, request) if return_state or strict else call

    def _transact(
        self, commands: Iterable[Command[Any]], id: str | None, timeout: float | None
    ) -> Call[TransactionResult]:
        request = entities_pb2.TransactRequest(id=utf8("id", id) or new_id(), as_json=True)
        commands = list(commands)
        rules = add_commands(request, commands, self._rules)
        for encoded, command in zip(request.commands, commands, strict=True):
            self._implicit.set_strict(encoded)
            if self._rules.started:
                self._implicit.set_started_version(encoded, command.entity)

        def parse(response: bytes) -> TransactionResult:
            result = transaction_result(response, rules)
            wrote = [c for c, r in zip(request.commands, result.results, strict=False) if r.events]
            return written_to(result, ((c.kind, c.key) for c in wrote or request.commands))

        data, limit = request.SerializeToString(), self._limit(timeout)
        call = Call(self._cluster, limit, "idempotent", TRANSACT, data, parse, [request.id], COMMANDS)
        kinds = ",".join(sorted({command.kind for command in request.commands}))
        # Transactions are not ordered with single commands, so they have their own queues.
        _windows.assign(call, kinds, [(kinds, command.kind, command.key) for command in request.commands])
        return self._implicit.with_fallback(call, request)

    def _state(
        self,
        entity: AnyEntity | str,
        key: str,
        at: int | str | datetime | None,
        from_events: bool,
        timeout: float | None,
    ) -> Call[StateResult[Any]]:
        request = entities_pb2.StateRequest(
            kind=_kind(entity), key=string("key", key), as_json=wants_json(entity), from_events=from_events
        )
        self._implicit.set_state_version(request, entity)
        if isinstance(at, int) and is_revision(at):
            request.revision = unsigned("at", at, 64)
        elif at is not None:
            request.at = starting_point("at", at)

        def parse(response: bytes) -> StateResult[Any]:
            found = entities_pb2.StateResponse.FromString(response)
            self._warnings.report(found.warnings, found.warning_codes)
            state = _state_decoder(entity)(snapshot_of(found.state))
            return StateResult(state, found.revision, found.position, tuple(found.warnings), tuple(found.warning_codes))

        data = request.SerializeToString()
        call = Call(self._cluster, self._limit(timeout), "read", "/gesta.v1.Entities/State", data, parse)
        return self._implicit.with_fallback(call, request)

    def _delete_entity(
        self,
        entity: AnyEntity | str,
        key: str,
        id: str | None,
        expect: int | Literal["any", "none"],
        metadata: Mapping[str, str] | None,
        timeout: float | None,
    ) -> Call[AppendResult]:
        request = entities_pb2.DeleteRequest(
            kind=_kind(entity),
            key=string("key", key),
            id=utf8("id", id) or new_id(),
            expected_revision=expected_revision(expect),
            metadata=string_map("metadata", metadata),
        )

        def parse(response: bytes) -> AppendResult:
            return written_to(_deleted(response), [(request.kind, request.key)])

        data, limit = request.SerializeToString(), self._limit(timeout)
        return Call(self._cluster, limit, "idempotent", "/gesta.v1.Entities/Delete", data, parse, [request.id])

    def _apply(self, resources: str | os.PathLike[str], dry_run: bool, timeout: float | None) -> Apply:
        limit = max(self._timeout, STARTUP_TIMEOUT) if timeout is None else self._limit(timeout)
        return Apply(self._cluster, limit, resources, dry_run)

    def _subscription_wait(self, name: str, write: Write | str | None, timeout: float | None) -> Call[None]:
        return SubscriptionWait(self._cluster, self._limit(timeout), name, write)

    def _state_wait(
        self, entity: AnyEntity | str, key: str, predicate: Callable[[Any], object], timeout: float | None
    ) -> StateWait:
        def fetch(remaining: float) -> Call[StateResult[Any]]:
            return self._state(entity, key, None, False, remaining)

        stream = log_pb2.StreamRef(topic=_kind(entity), key=string("key", key))
        return StateWait(self._cluster, self._limit(timeout), stream, predicate, fetch)

    def _erase(
        self, topic: AnyEntity | str, key: str, now: bool, id: str | None, timeout: float | None
    ) -> Call[_erasures.Erasure]:
        return _erasures.erase(
            self._cluster, self._warnings, self._limit(timeout), _kind(topic), string("key", key), now, utf8("id", id)
        )

    def _constraint(self, name: str, timeout: float | None) -> Call[_constraints.ConstraintStatus]:
        return _constraints.status(self._cluster, self._limit(timeout), string("name", name))

    def _erase_owner(
        self, ownership: str, owner: str, now: bool, dry_run: bool, id: str | None, timeout: float | None
    ) -> Call[_owners.OwnerErasure]:
        names = string("ownership", ownership), string("owner", owner)
        return _owners.erase(self._cluster, self._warnings, self._limit(timeout), *names, now, dry_run, utf8("id", id))

    def _owner_erasure(self, ownership: str, owner: str, timeout: float | None) -> Call[_owners.OwnerErasure]:
        names = string("ownership", ownership), string("owner", owner)
        return _owners.receipt(self._cluster, self._warnings, self._limit(timeout), *names)

    def _erasure(self, topic: AnyEntity | str, key: str, timeout: float | None) -> Call[_erasures.Erasure]:
        return _erasures.receipt(self._cluster, self._warnings, self._limit(timeout), _kind(topic), string("key", key))


def check_concurrency(concurrency: int) -> None:
    if not 1 <= concurrency <= 1000:
        raise invalid("concurrency", f"concurrency must be between 1 and 1000, got {concurrency}")


def _kind(entity: AnyEntity | str) -> str:
    return utf8("entity", entity) if isinstance(entity, str) else entity.kind


def _state_decoder(entity: AnyEntity | str) -> Callable[[Snapshot], Any]:
    return (lambda snapshot: snapshot.data) if isinstance(entity, str) else entity.decode_state


def _outcome(entity: AnyEntity | str, strict: bool, streams: tuple[tuple[str, str]], data: bytes) -> Outcome[Any]:
    outcome = Outcome(entities_pb2.ExecuteResponse.FromString(data), _state_decoder(entity), strict)
    outcome._streams = streams
    return outcome


def _appended(data: bytes) -> AppendResult:
    response = log_pb2.AppendResponse.FromString(data)
    return AppendResult(response.streams[0].last_revision, response.position, response.repeated, response.overtaken)


def _committed(data: bytes) -> CommitResult:
    response = log_pb2.AppendResponse.FromString(data)
    streams = (StreamResult(s.first_revision, s.last_revision, s.first_offset, s.last_offset) for s in response.streams)
    return CommitResult(tuple(streams), response.position, response.repeated, response.overtaken)


def _deleted(data: bytes) -> AppendResult:
    response = entities_pb2.DeleteResponse.FromString(data)
    return AppendResult(response.revision, response.position, response.repeated, overtaken=False)


def _head(data: bytes) -> Head:
    head = log_pb2.HeadResponse.FromString(data)
    return Head(
        head.revision, head.offset, head.position, head.recorded_time.ToDatetime(UTC) if head.revision else None
    )


def _cursor(cursor: cursors_pb2.Cursor) -> Cursor:
    return Cursor(cursor.name, cursor.position, cursor.updated.ToDatetime(UTC))
