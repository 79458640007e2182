"""The calls that erase a stream and return its receipt."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Literal, cast

from gestadb._cluster import Cluster
from gestadb._errors import GestaError
from gestadb._pb import erasures_pb2
from gestadb._results import Caller
from gestadb._retry import Call
from gestadb._warning_log import WarningLog
from gestadb._writes import new_id


@dataclass(frozen=True, slots=True)
class ErasureHolder:
    """A place that may still have a copy of erased events, such as a node, a subscription's sink or a backup."""

    kind: str
    name: str
    reason: str
    """Why the copy remains, or what to do about it."""


@dataclass(frozen=True, slots=True)
class _Requester:
    subject: str
    via: str


_UNKNOWN = _Requester("", "")


@dataclass(frozen=True, slots=True)
class Erasure:
    """The receipt for the erasure of a stream."""

    topic: str
    key: str
    state: Literal["", "requested", "removed", "erased"]
    """Events are unreadable when "removed", and in no node's files when "erased". It is "" if there were none."""
    events: int
    revision: int
    """The revision of the tombstone, or 0 if there is none."""
    undelivered_actions: int
    """The number of the entity's pending timers and undelivered commands that were discarded."""
    repeated: bool
    """Whether an earlier request had already removed everything."""
    requested: datetime | None
    due: datetime | None
    """The time at which the files will be rewritten."""
    holders: tuple[ErasureHolder, ...]
    caller: Caller = _UNKNOWN
    """Who made the request. Its subject is "" unless an audit resource existed at that time."""
    warnings: tuple[str, ...] = ()
    """Problems that the state does not show, such as a stalled backup that lacks the request."""
    warning_codes: tuple[str, ...] = ()
    """A stable code for each warning. Older nodes send none."""


def erase(
    cluster: Cluster, log: WarningLog, timeout: float, topic: str, key: str, now: bool, id: str | None
) -> Call[Erasure]:
    request = erasures_pb2.EraseRequest(topic=topic, keys=[key], now=now, id=id or new_id())

    def parse(data: bytes) -> Erasure:
        return _receipt(log, erasures_pb2.EraseResponse.FromString(data).erasures[0])

    data = request.SerializeToString()
    return Call(cluster, timeout, "idempotent", "/gesta.v1.Erasures/Erase", data, parse, [request.id])


def receipt(cluster: Cluster, log: WarningLog, timeout: float, topic: str, key: str) -> Call[Erasure]:
    # The receipt of a whole stream is listed before those of its single events.
    request = erasures_pb2.ListErasuresRequest(topic=topic, keys=[key], limit=1)

    def parse(data: bytes) -> Erasure:
        found = erasures_pb2.ListErasuresResponse.FromString(data).erasures
        if not found or found[0].event_id:
            raise GestaError("not_found", f"stream {topic}/{key} has not been erased", {"topic": topic, "key": key})
        return _receipt(log, found[0])

    return Call(cluster, timeout, "read", "/gesta.v1.Erasures/ListErasures", request.SerializeToString(), parse)


def _receipt(log: WarningLog, erasure: erasures_pb2.Erasure) -> Erasure:
    log.report(erasure.warnings, erasure.warning_codes, erasure.topic)
    return Erasure(
        topic=erasure.topic,
        key=erasure.key,
        state=cast(Any, erasure.state),
        events=erasure.events,
        revision=erasure.revision,
        undelivered_actions=erasure.undelivered_actions,
        repeated=erasure.before,
        requested=erasure.requested.ToDatetime(UTC) if erasure.HasField("requested") else None,
        due=erasure.due.ToDatetime(UTC) if erasure.HasField("due") else None,
        holders=tuple(ErasureHolder(h.kind, h.name, h.reason) for h in erasure.holders),
        caller=_Requester(erasure.caller.subject, erasure.caller.via),
        warnings=tuple(erasure.warnings),
        warning_codes=tuple(erasure.warning_codes),
    )
