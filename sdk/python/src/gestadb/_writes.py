"""The events that an application writes, and their encoding."""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import UTC, datetime
from typing import Literal, Protocol, TypeAlias

from gestadb import _codec
from gestadb._errors import invalid, unsigned, utf8
from gestadb._findings import Rules
from gestadb._pb import event_pb2, log_pb2

Expect: TypeAlias = int | Literal["any", "none", "exists"]
"""A condition on a stream: its exact revision, or that it has no events or some."""

_STREAM_STATES = {"none": log_pb2.STREAM_STATE_NONE, "exists": log_pb2.STREAM_STATE_EXISTS}


@dataclass(slots=True)
class Event:
    """An event to append. `data` is a dataclass, a pydantic model, any JSON value, or bytes.

    An event without an `id` gets a new one each time it is appended.
    """

    type: str
    data: object = None
    _: KW_ONLY
    id: str | None = None
    schema_version: int = 0
    content_type: str | None = None
    time: datetime | None = None
    source: str | None = None
    metadata: Mapping[str, str] | None = None
    tags: Sequence[str] = ()


@dataclass(slots=True)
class Append:
    """The part of a commit for one stream."""

    topic: str
    key: str
    events: Event | Iterable[Event]
    _: KW_ONLY
    expect: Expect = "any"


@dataclass(frozen=True, slots=True)
class Guard:
    """A condition on a stream that a commit does not write. The stream must be on the commit's shard."""

    topic: str
    key: str
    expect: int | Literal["none", "exists"]


class Attributes(Protocol):
    """The optional attributes that `Event` and `Envelope` share."""

    id: str | None
    time: datetime | None
    source: str | None
    metadata: Mapping[str, str] | None
    tags: Sequence[str]


def new_id() -> str:
    return os.urandom(16).hex()


def string(field: str, value: object) -> str:
    if not isinstance(value, str):
        raise invalid(field, f"{field} must be a string, not {type(value).__name__}")
    return value if value.isascii() else utf8(field, value)


def string_map(field: str, values: Mapping[str, str] | None) -> dict[str, str]:
    return {string(field, name): string(f"{field}.{name}", value) for name, value in (values or {}).items()}


def strings(field: str, values: Iterable[str]) -> Iterable[str]:
    """Return values, unless it is a single string, which would be split into characters."""
    if isinstance(values, str):
        raise invalid(field, f"{field} must be a list of strings, not the string {values!r}")
    return [utf8(field, value) for value in values or ()]


def aware(field: str, time: datetime) -> datetime:
    if time.utcoffset() is None:
        raise invalid(field, f"{field} has no time zone; use datetime.now(UTC) or set tzinfo")
    return time


def starting_point(field: str, point: int | str | datetime) -> str:
    """Return a point in history in the server's syntax."""
    if isinstance(point, datetime):
        return "time:" + aware(field, point).astimezone(UTC).isoformat()
    return utf8(field, str(point))


def set_attributes(into: event_pb2.Event, attributes: Attributes) -> None:
    if attributes.id:
        into.id = utf8("id", attributes.id)
    if attributes.time is not None:
        into.time.FromDatetime(aware("time", attributes.time))
    if attributes.source:
        into.source = utf8("source", attributes.source)
    if attributes.metadata:
        into.metadata.update(string_map("metadata", attributes.metadata))
    if attributes.tags:
        into.tags.extend(strings("tags", attributes.tags))


def is_revision(expect: object) -> bool:
    return type(expect) is int and expect >= 0


def _set_expectation(into: log_pb2.Expectation, expect: Expect) -> None:
    if expect == "any":
        pass
    elif isinstance(expect, str) and expect in _STREAM_STATES:
        into.state = _STREAM_STATES[expect]
    elif isinstance(expect, int) and is_revision(expect):
        into.revision = unsigned("expect", expect, 64)
    else:
        raise invalid("expect", f'expect must be a revision, "any", "none" or "exists", not {expect!r}')


def add_guards(request: log_pb2.AppendRequest, guards: Iterable[Guard]) -> None:
    for guard in guards:
        if not isinstance(guard, Guard):
            raise invalid("guards", f"guards must be gestadb.Guard(topic, key, expect), not {type(guard).__name__}")
        added = request.guards.add(topic=string("topic", guard.topic), key=string("key", guard.key))
        _set_expectation(added.expectation, guard.expect)


def add_stream(
    request: log_pb2.AppendRequest, topic: str, key: str, events: Event | Iterable[Event], expect: Expect, rules: Rules
) -> list[str]:
    """Add one stream to a commit, and return the IDs of its events."""
    stream = request.streams.add(topic=string("topic", topic), key=string("key", key))
    _set_expectation(stream.expectation, expect)
    ids = []
    for event in (events,) if isinstance(events, (Event, dict)) else events:
        if not isinstance(event, Event):
            raise invalid("events", f"events must be gestadb.Event(type, data), not {type(event).__name__}")
        content_type, data = _codec.encode(event.data, None, rules, event.type)
        # With a command ID, the server derives the missing IDs, so that a repeated commit is a duplicate.
        event_id = event.id or ("" if request.command_id else new_id())
        added = stream.events.add(
            id=utf8("id", event_id),
            type=utf8("type", event.type),
            content_type=utf8("content_type", event.content_type or content_type),
            data=data,
        )
        if event.schema_version:
            added.schema_version = unsigned("schema_version", event.schema_version, 32)
        set_attributes(added, event)
        ids.append(event_id)
    return ids
