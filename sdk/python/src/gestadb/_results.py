"""The values that calls return. Those with application data wrap a Protobuf message and decode it on demand."""

import builtins
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, TypeVar

from gestadb import _codec
from gestadb._pb import consumers_pb2, entities_pb2, event_pb2

S = TypeVar("S")
T = TypeVar("T")

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def time_of(unix_nanos: int) -> datetime:
    return _EPOCH + timedelta(microseconds=unix_nanos // 1000)


class RecordedEvent:
    """A stored event. It keeps its whole batch in memory, so copy the fields of events that you retain."""

    __slots__ = ("_pb",)
    _pb: event_pb2.RecordedEvent

    @property
    def topic(self) -> str:
        return self._pb.topic

    @property
    def key(self) -> str:
        return self._pb.key

    @property
    def revision(self) -> int:
        """The event's number in its stream, from 1."""
        return self._pb.revision

    @property
    def offset(self) -> int:
        """The event's number in its shard, from 1."""
        return self._pb.offset

    @property
    def id(self) -> str:
        return self._pb.event.id

    @property
    def type(self) -> str:
        return self._pb.event.type

    @property
    def schema_version(self) -> int:
        return self._pb.event.schema_version

    @property
    def content_type(self) -> str:
        return self._pb.event.content_type

    @property
    def raw(self) -> bytes:
        """The data as it is stored."""
        return self._pb.event.data

    @property
    def data(self) -> Any:
        """The data as parsed JSON, as bytes if it has another content type, or None if there is none."""
        event = self._pb.event
        return _codec.decode(event.content_type, event.data, None)

    def data_as(self, cls: builtins.type[T]) -> T:
        """Return the data as a validated dataclass or pydantic model."""
        event = self._pb.event
        return _codec.decode(event.content_type, event.data, cls)

    @property
    def time(self) -> datetime | None:
        """The time at which the event occurred, according to its producer."""
        event = self._pb.event
        return event.time.ToDatetime(UTC) if event.HasField("time") else None

    @property
    def recorded(self) -> datetime:
        """The time at which the server stored the event."""
        return time_of(self._pb.recorded_unix_nanos)

    @property
    def source(self) -> str:
        return self._pb.event.source

    @property
    def metadata(self) -> dict[str, str]:
        return dict(self._pb.event.metadata)

    @property
    def tags(self) -> tuple[str, ...]:
        return tuple(self._pb.event.tags)

    def __eq__(self, other: object) -> bool:
        return self._pb == other._pb if isinstance(other, RecordedEvent) else NotImplemented

    def __hash__(self) -> int:
        return hash((self.topic, self.key, self.revision))

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.topic}/{self.key} revision={self.revision} type={self.type!r}>"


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

    __slots__ = ("_delivery",)

    def __init__(self, delivery: consumers_pb2.Delivery) -> None:
        self._pb, self._delivery = delivery.event, delivery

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


@dataclass(frozen=True, slots=True)
class Batch:
    """Consecutive events of a read, possibly none. Store `position` and pass it as `after` to resume."""

    events: list[RecordedEvent]
    position: str
    live: bool
    """Whether a read with `follow` has caught up."""


@dataclass(frozen=True, slots=True)
class AppendResult:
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
class CommitResult:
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


class Outcome(Generic[S]):
    """The durable result of a command. If `repeated` is true, it was a duplicate, and this is the first result."""

    __slots__ = ("_decode_state", "_pb", "events", "overtaken", "position", "repeated", "revision")

    def __init__(self, response: entities_pb2.ExecuteResponse, decode_state: Callable[[Snapshot], S]) -> None:
        self._pb, self._decode_state = response, decode_state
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
        return _codec.decode(self._pb.reply.content_type, self._pb.reply.data, cls)

    @property
    def state(self) -> S | None:
        """The state after the command, if `return_state` was set."""
        return self._decode_state(snapshot_of(self._pb.state)) if self._pb.HasField("state") else None

    def __repr__(self) -> str:
        return f"<Outcome revision={self.revision} events={self.events} repeated={self.repeated}>"
