"""The values that calls return. Those with application data wrap a Protobuf message and decode it on demand."""

import builtins
import hashlib
from abc import ABC
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from operator import attrgetter
from types import FunctionType
from typing import Any, Generic, Protocol, TypeVar

from gestadb import _codec
from gestadb._pb import consumers_pb2, entities_pb2, event_pb2

S = TypeVar("S")
T = TypeVar("T")

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def time_of(unix_nanos: int) -> datetime:
    return _EPOCH + timedelta(0, 0, unix_nanos // 1000)


def _event_field(name: str) -> Any:
    return property(attrgetter("event." + name))


class Caller(Protocol):
    """The authenticated origin of a write. Only the server sets it."""

    @property
    def subject(self) -> str:
        """Who made the request or began its chain of actions, such as "token:billing". It is "" if that is unknown."""

    @property
    def via(self) -> str:
        """How the request led to the write, such as "timer:order". It is "" for a direct request."""


class RecordedEvent(ABC):
    """A stored event. It keeps its whole batch in memory, so copy the fields of events that you retain."""

    topic: str
    key: str
    revision: int
    """The event's number in its stream, from 1."""
    offset: int
    """The event's number in its shard, from 1."""
    id: str = _event_field("id")
    type: str = _event_field("type")
    schema_version: int = _event_field("schema_version")
    content_type: str = _event_field("content_type")
    source: str = _event_field("source")
    raw: bytes = _event_field("data")
    """The data as it is stored."""
    caller: Caller
    """Who wrote the event. Its subject is "" unless the audit resource listed the topic at that time."""
    event: event_pb2.Event
    """Internal; use the properties instead."""
    recorded_unix_nanos: int

    @property
    def data(self) -> Any:
        """The data as parsed JSON, as bytes if it has another content type, or None if there is none."""
        event = self.event
        return _codec.decode(event.content_type, event.data, None)

    def data_as(self, cls: builtins.type[T], *, strict: bool = False) -> T:
        """Return the data as a validated dataclass or pydantic model.

        If it matches several members of a union, `strict` raises `invalid` instead of logging a warning.
        """
        event = self.event
        return _codec.decode(event.content_type, event.data, cls, event.type, strict)

    @property
    def time(self) -> datetime | None:
        """The time at which the event occurred, according to its producer."""
        event = self.event
        return event.time.ToDatetime(UTC) if event.HasField("time") else None

    @property
    def recorded(self) -> datetime:
        """The time at which the server stored the event."""
        return time_of(self.recorded_unix_nanos)

    @property
    def metadata(self) -> dict[str, str]:
        return dict(self.event.metadata)

    @property
    def tags(self) -> tuple[str, ...]:
        return tuple(self.event.tags)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.topic}/{self.key} revision={self.revision} type={self.type!r}>"

    __str__ = __repr__


# A read yields the Protobuf messages themselves, because a wrapper for each event would cost a quarter of the
# throughput. The message class is private to this package, so it can be given the methods of RecordedEvent.
for _name, _member in vars(RecordedEvent).items():
    if isinstance(_member, property | FunctionType):
        setattr(event_pb2.RecordedEvent, _name, _member)
RecordedEvent.register(event_pb2.RecordedEvent)


@dataclass(frozen=True, slots=True)
class Snapshot:
    """An entity's encoded state. `Entity.decode_state` returns it as the entity's state class."""

    type: str
    version: int
    content_type: str
    raw: bytes
    revision: int

    @property
    def data(self) -> Any:
        """The state as parsed JSON, or as bytes if it has another content type."""
        return _codec.decode(self.content_type, self.raw, None)


def snapshot_of(state: entities_pb2.EntityState) -> Snapshot:
    return Snapshot(state.type, state.version, state.content_type, state.data, state.revision)


class Delivery(RecordedEvent):
    """An event that a subscription has delivered."""

    def __init__(self, delivery: consumers_pb2.Delivery, subscription: str = "") -> None:
        self._subscription = subscription
        self._delivery, recorded = delivery, delivery.event
        self.topic, self.key, self.revision, self.offset = (
            recorded.topic,
            recorded.key,
            recorded.revision,
            recorded.offset,
        )
        self.event, self.recorded_unix_nanos = recorded.event, recorded.recorded_unix_nanos
        self.caller = recorded.caller

    @property
    def state(self) -> Snapshot | None:
        """The entity's state after the event, if the subscription sets `with_state`. It is None after a deletion."""
        return snapshot_of(self._delivery.state) if self._delivery.HasField("state") else None

    @property
    def failures(self) -> int:
        """The number of earlier failed attempts."""
        return self._delivery.failures

    @property
    def restart(self) -> int:
        """The subscription's last restart in Unix milliseconds, or 0. Compare (restart, revision) to deduplicate."""
        return self._delivery.restart

    @property
    def repeated(self) -> bool:
        """Whether the event was already delivered before the subscription was restarted."""
        return self._delivery.repeated

    @property
    def late(self) -> bool:
        """Whether the event was parked on its own, so that later events of its stream may have come first."""
        return self._delivery.late

    @property
    def idempotency_key(self) -> str:
        """Identifies the event to another system, such as a payment provider.

        Unlike `id`, it is unique across streams and subscriptions. It is the same on every redelivery, until the
        subscription is restarted.
        """
        # docs/reference/subscriptions.md specifies it for all SDKs.
        parts = [self._subscription, self.topic, self.key, self.source, self.id, str(self.revision), str(self.restart)]
        text = b"".join(b"%d:%b" % (len(part), part) for part in map(str.encode, parts))
        return hashlib.sha256(text).hexdigest()


@dataclass(frozen=True, slots=True)
class Batch:
    """Consecutive events of a read, possibly none. Store `position` and pass it as `after` to resume."""

    events: list[RecordedEvent]
    position: str
    live: bool
    """Whether a read with `follow` has caught up."""


class Written:
    """The result of a write. It remembers the write's streams for `wait_for_subscription`, outside of its fields."""

    __slots__ = ("_streams",)


@dataclass(frozen=True, slots=True)
class AppendResult(Written):
    """A durable append. If `repeated` is true, it was a duplicate, and the values are those of the original."""

    revision: int
    """The revision of the last event."""
    position: str
    repeated: bool
    overtaken: bool
    """Whether another producer of a Kafka-backed topic wrote to the key first, so that `expect` was not enforced."""


@dataclass(frozen=True, slots=True)
class StreamResult:
    """The events that a commit wrote to one stream."""

    first_revision: int
    last_revision: int
    first_offset: int
    last_offset: int


@dataclass(frozen=True, slots=True)
class CommitResult(Written):
    """A durable commit, with one entry in `streams` for each `Append`. The other fields are as in `AppendResult`."""

    streams: tuple[StreamResult, ...]
    position: str
    repeated: bool
    overtaken: bool


@dataclass(frozen=True, slots=True)
class Head:
    """The last event of a stream. The revision of a stream without events is 0."""

    revision: int
    offset: int
    position: str
    recorded: datetime | None


@dataclass(frozen=True, slots=True)
class Cursor:
    """A named position that the server stores."""

    name: str
    position: str
    updated: datetime


@dataclass(frozen=True, slots=True)
class StateResult(Generic[S]):
    """An entity's state, with the revision and position of the last event that it includes."""

    state: S
    revision: int
    position: str
    warnings: tuple[str, ...] = ()
    """Why a past state may differ from the one that the entity had at the requested time. Each is also logged once."""
    warning_codes: tuple[str, ...] = ()
    """A stable code for each warning, such as `past_not_covered`."""


class Outcome(Written, Generic[S]):
    """The durable result of a command. If `repeated` is true, it was a duplicate, and this is the first result."""

    __slots__ = ("_decode_state", "_pb", "_strict", "events", "overtaken", "position", "repeated", "revision")

    _streams: tuple[tuple[str, str], ...]

    def __init__(
        self, response: entities_pb2.ExecuteResponse, decode_state: Callable[[Snapshot], S], strict: bool = False
    ) -> None:
        self._pb = response
        self._decode_state = decode_state
        self._strict = strict
        self.revision: int = response.revision
        self.position: str = response.position
        self.repeated: bool = response.repeated
        self.events: int = response.events
        self.overtaken: bool = response.overtaken

    @property
    def reply(self) -> Any:
        """The reply as parsed JSON, as bytes if it has another content type, or None if there is none."""
        return _codec.decode(self._pb.reply.content_type, self._pb.reply.data, None)

    def reply_as(self, cls: type[T]) -> T:
        """Return the reply as a validated dataclass or pydantic model."""
        return _codec.decode(self._pb.reply.content_type, self._pb.reply.data, cls, strict=self._strict)

    @property
    def state(self) -> S | None:
        """The state after the command, if `return_state` was set."""
        return self._decode_state(snapshot_of(self._pb.state)) if self._pb.HasField("state") else None

    def __repr__(self) -> str:
        return f"<Outcome revision={self.revision} events={self.events} repeated={self.repeated}>"
