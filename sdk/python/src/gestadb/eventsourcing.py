"""Stores the events of a DCB application of the package `eventsourcing` in one topic.

It requires the extra `gestadb[eventsourcing]`. Set PERSISTENCE_MODULE to `gestadb.eventsourcing`, or use `Recorder`.
"""

import contextlib
import time
from collections.abc import Iterator, Sequence
from typing import Self, TypeVar

from eventsourcing.dcb.api import (
    DCBAppendCondition,
    DCBEvent,
    DCBQuery,
    DCBReadResponse,
    DCBRecorder,
    DCBSequencedEvent,
    DCBSubscription,
)
from eventsourcing.dcb.persistence import DCBInfrastructureFactory
from eventsourcing.dcb.popo import SimpleDCBReadResponse
from eventsourcing.persistence import IntegrityError, OperationalError, ProgrammingError, TrackingRecorder
from eventsourcing.utils import Environment, EnvType
from gestadb import _position
from gestadb._conditions import AppendCondition, QueryItem, condition_failed
from gestadb._entity import TOMBSTONE
from gestadb._errors import GestaError
from gestadb._large_queries import MAX_CONDITIONS, Cover, split
from gestadb._read import topic_missing
from gestadb._results import CommitResult, RecordedEvent
from gestadb._sync import Client
from gestadb._writes import Append, Event

__all__ = ["Factory", "Recorder"]

R = TypeVar("R", bound="Recorder")

_NO_TOMBSTONES = f'type != "{TOMBSTONE}"'  # the server filters them, so that they do not count toward a limit


class Recorder(DCBRecorder):
    """A recorder for a topic with one partition. Its positions are the offsets of the topic's shard."""

    def __init__(self, client: Client, topic: str) -> None:
        self.client, self.topic = client, topic
        self._log: bytes | None = None  # identifies the shard and history to which the offsets refer

    def read(
        self, query: DCBQuery | None = None, *, after: int | None = None, limit: int | None = None
    ) -> DCBReadResponse:
        with self._persistence_errors():
            found, head = self._read(split(_items(query)), after, limit)
        events = _sequenced(found, after)
        if limit is not None:
            head = events[-1].position if events else None
        return SimpleDCBReadResponse(iter(events), head or None)

    def _read(
        self, parts: list[list[QueryItem]], after: int | None, limit: int | None
    ) -> tuple[list[RecordedEvent], int | None]:
        """Return the events that match any part of a query, and the offset up to which that result is complete."""
        events: dict[int, RecordedEvent] = {}
        heads = []
        with _ignoring_missing_topic():
            for part in parts:
                reader = self.client.read(
                    self.topic, query=part, where=_NO_TOMBSTONES, after=self._token(after), limit=limit
                )
                events.update((event.offset, event) for event in reader)
                heads.append(self._offset(reader.head) if reader.head else 0)
            head = min(heads)  # a later read may have seen a commit that an earlier one has missed
            return [events[offset] for offset in sorted(events) if offset <= head][:limit], head
        return [], None

    def append(self, events: Sequence[DCBEvent], condition: DCBAppendCondition | None = None) -> int:
        append = Append(self.topic, "", [Event(e.type, e.data, tags=list(dict.fromkeys(e.tags))) for e in events])
        with self._persistence_errors():
            result = self.client.commit([append]) if condition is None else self._commit_if(append, condition)
        self._log = self._log or _position.split(result.position)[0]
        return result.streams[0].last_offset

    def _commit_if(self, append: Append, condition: DCBAppendCondition) -> CommitResult:
        parts = split(_items(condition.fail_if_events_match))
        after = self._token(condition.after)
        conditions = [AppendCondition(self.topic, part, after) for part in parts]
        if len(conditions) <= MAX_CONDITIONS:
            return self.client.commit([append], condition=conditions)
        exact = MAX_CONDITIONS - 1
        return self._commit_covered(append, conditions[:exact], parts[exact:], condition.after)

    def _commit_covered(
        self, append: Append, conditions: list[AppendCondition], rest: list[list[QueryItem]], after: int | None
    ) -> CommitResult:
        """Check the rest of a large condition by reading, and commit unless a possible match has been written since."""
        cover = Cover(rest)
        deadline = time.monotonic() + self.client._timeout
        events, head = self._read(rest, after, 1)
        while not any(map(cover.matches, events)):
            checked = max(head or 0, after or 0)
            unchanged = AppendCondition(self.topic, cover.query, self._token(checked))
            try:
                return self.client.commit([append], condition=[*conditions, unchanged])
            except GestaError as error:
                if error.code != "conflict" or error.details.get("condition") != str(len(conditions)):
                    raise
            if time.monotonic() >= deadline:
                problem = f"topic {self.topic} changes too often to check a condition of this size"
                raise GestaError("busy", f"{problem}; nothing was written, so retry, or use fewer query items")
            events, head = self._read([cover.query], checked, None)
        raise IntegrityError(f"an event of topic {self.topic} matches the append condition")

    def subscribe(self, query: DCBQuery | None = None, *, after: int | None = None) -> DCBSubscription[Self]:
        with self._persistence_errors():
            return _Subscription(self, query, after)

    def _offset(self, token: str) -> int:
        """Return the offset of a position, if it is comparable with those that the application already has."""
        log, offset = _position.split(token)
        self._log = self._log or log
        if log != self._log:
            raise OperationalError(
                f"the positions of topic {self.topic} have changed, because it was restored, recovered or recreated; "
                "restart the application, and rebuild the projections that store positions"
            )
        return offset

    def _token(self, offset: int | None) -> str | None:
        """Return the position after an offset, or None for the start, which is also the end of a missing topic."""
        if offset is not None and offset < 0:
            raise ProgrammingError(f"after must not be negative, got {offset}")
        if offset and self._log is None:
            with _ignoring_missing_topic():
                self._check_log()
        return _position.join(self._log, offset) if offset and self._log else None

    def _check_log(self) -> None:
        for batch in self.client.read(self.topic, start="end").batches():
            self._offset(batch.position)

    @contextlib.contextmanager
    def _persistence_errors(self) -> Iterator[None]:
        try:
            yield
        except GestaError as error:
            if condition_failed(error):
                raise IntegrityError(str(error)) from error
            if error.code == "invalid" and self._log:  # the cause may be a position from before a restore
                with contextlib.suppress(GestaError):
                    self._check_log()
            kind = ProgrammingError if error.code in ("invalid", "too_large") else OperationalError
            raise kind(str(error)) from error


class _Subscription(DCBSubscription[R]):
    def __init__(self, recorder: R, query: DCBQuery | None, after: int | None) -> None:
        super().__init__(recorder, query, after)
        self._cover = Cover(split(_items(query)))
        self._reader = recorder.client.read(
            recorder.topic, query=self._cover.query, where=_NO_TOMBSTONES, after=recorder._token(after), follow=True
        )
        self._events = self._follow(after)

    def _follow(self, after: int | None) -> Iterator[DCBSequencedEvent]:
        with self._recorder._persistence_errors():
            for batch in self._reader.batches():
                if batch.position:
                    self._recorder._offset(batch.position)
                yield from _sequenced(list(filter(self._cover.matches, batch.events)), after)

    def __next__(self) -> DCBSequencedEvent:
        if self._has_been_stopped:
            raise StopIteration
        return next(self._events)

    def stop(self) -> None:
        super().stop()
        self._reader.close()


class Factory(DCBInfrastructureFactory[TrackingRecorder]):
    """Connects to GESTA_ADDR with GESTA_TOKEN, and uses GESTA_TOPIC or else the application's name in lower case."""

    def __init__(self, env: Environment | EnvType | None) -> None:
        super().__init__(env)
        self.client = Client(self.env.get("GESTA_ADDR") or None, token=self.env.get("GESTA_TOKEN") or None)

    def dcb_recorder(self) -> Recorder:
        return Recorder(self.client, self.env.get("GESTA_TOPIC") or self.env.name.lower())

    def close(self) -> None:
        self.client.close()


def _items(query: DCBQuery | None) -> list[QueryItem]:
    return [QueryItem(types=item.types, tags=item.tags) for item in query.items] if query else []


def _sequenced(events: list[RecordedEvent], after: int | None) -> list[DCBSequencedEvent]:
    """Convert the events after an offset. A read of a topic that did not exist yet also returns earlier ones."""
    return [
        DCBSequencedEvent(DCBEvent(e.type, e.raw, list(e.tags)), e.offset) for e in events if e.offset > (after or 0)
    ]


@contextlib.contextmanager
def _ignoring_missing_topic() -> Iterator[None]:
    try:
        yield
    except GestaError as error:
        if not topic_missing(error):
            raise
