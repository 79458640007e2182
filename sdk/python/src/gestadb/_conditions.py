"""Event queries, append conditions, and the retry policy of `decide`. They perform no I/O."""

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

from gestadb import _position
from gestadb._entity import TOMBSTONE
from gestadb._errors import GestaError, invalid
from gestadb._pb import log_pb2
from gestadb._results import RecordedEvent
from gestadb._retry import MAX_BACKOFF, backoff
from gestadb._writes import Append, string, strings

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryItem:
    """Matches an event that has one of `types`, or any type if there are none, and all of `tags`."""

    types: Sequence[str] = ()
    tags: Sequence[str] = ()


EventQuery: TypeAlias = QueryItem | Sequence[QueryItem]
"""Matches the events that match any of its items. A query without items matches every event."""


@dataclass(frozen=True, slots=True)
class AppendCondition:
    """Fails a commit with `conflict` if the topic has a matching event. `after` is the `head` of a reader."""

    topic: str
    fail_if_events_match: EventQuery
    after: str | None = None


Conditions: TypeAlias = AppendCondition | Iterable[AppendCondition] | None


def listed(field: str, values: Any, cls: type[T]) -> list[T]:
    """Return one instance of cls, or an iterable of them, as a list."""
    found = list(values) if isinstance(values, Iterable) and not isinstance(values, str | dict) else [values]
    for value in found:
        if not isinstance(value, cls):
            raise invalid(
                field, f"{field} must be gestadb.{cls.__name__} or a list of them, not {type(value).__name__}"
            )
    return found


def encode_query(field: str, query: EventQuery) -> log_pb2.EventQuery:
    return log_pb2.EventQuery(
        items=[
            log_pb2.QueryItem(types=strings(f"{field}.types", item.types), tags=strings(f"{field}.tags", item.tags))
            for item in listed(field, query, QueryItem)
        ]
    )


def add_conditions(request: log_pb2.AppendRequest, conditions: Conditions) -> None:
    for condition in () if conditions is None else listed("condition", conditions, AppendCondition):
        request.conditions.add(
            topic=string("condition.topic", condition.topic),
            fail_if_events_match=encode_query("condition.fail_if_events_match", condition.fail_if_events_match),
            after="" if condition.after is None else string("condition.after", condition.after),
        )


def condition_failed(error: GestaError) -> bool:
    """Report whether an append was refused because the read on which it was based is out of date."""
    return error.code in ("conflict", "trimmed") and "condition" in error.details


class Decide:
    """The attempts of one call of `decide`. Each reads the events, calls the function, and commits its result."""

    def __init__(self, timeout: float, query: EventQuery, function: object) -> None:
        if not callable(function):
            raise invalid("function", f"function must be a function of the events, not {type(function).__name__}")
        self.query = listed("query", query, QueryItem)
        self._timeout, self._deadline = timeout, time.monotonic() + timeout
        self._conflicts = 0
        self._last: GestaError | None = None

    def remaining(self) -> float:
        """Return the timeout of the next read or commit, or raise the error that ends the call."""
        remaining = self._deadline - time.monotonic()
        if remaining > min(self._timeout / 8, 0.25):  # a later commit could only end with an unknown outcome
            return remaining
        if self._last:
            self._last.message += f" (gave up after {self._conflicts} attempts)"
            raise self._last
        message = f"reading and deciding took too long for the timeout of {self._timeout:g} s; nothing was written"
        raise GestaError("unavailable", message, {"reason": "timeout"})

    def past(self, events: list[RecordedEvent], head: str | None) -> list[RecordedEvent]:
        """Return the events for the function. They include tombstones only if the query lists their type."""
        if head:
            _position.split(head)  # refuses a partitioned topic
        tombstones = any(TOMBSTONE in item.types for item in self.query)
        return [event for event in events if tombstones or event.type != TOMBSTONE]

    def appends(self, decision: object) -> list[Append]:
        return listed("decision", decision, Append)

    def failed(self, error: GestaError, *, reading: bool = False) -> float:
        """Return the time to wait before the next attempt, or raise the error of the read or commit.

        A commit that may have been stored fails with `unknown_outcome`, so it is never decided again.
        """
        if not (condition_failed(error) or (reading and error.code == "trimmed")):
            raise error
        self._conflicts, self._last = self._conflicts + 1, error
        return min(backoff(self._conflicts, MAX_BACKOFF), self.remaining())
