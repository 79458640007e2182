"""The calls that erase all streams of an owner and return the receipt."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Literal, cast

from gestadb._cluster import Cluster
from gestadb._erasures import ErasureHolder, _Requester
from gestadb._pb import owners_pb2
from gestadb._results import Caller
from gestadb._retry import Call
from gestadb._warning_log import WarningLog
from gestadb._writes import new_id


@dataclass(frozen=True, slots=True)
class OwnerErasureTopic:
    """The totals of an owner's erasure in one topic."""

    topic: str
    streams: int
    events: int
    shared_streams: int
    """The number of streams that also have other owners. Only a preview sets it."""
    revealing_keys: int
    """The number of streams whose keys contain the owner's ID and more. Keys are not erased."""
    position: str
    """How far the topic has been searched."""


@dataclass(frozen=True, slots=True)
class OwnerErasure:
    """The receipt for all erasures of one owner, or the preview of one."""

    ownership: str
    owner: str
    state: Literal["", "requested", "removed", "erased"]
    """All events are unreadable when "removed", and in no node's files when "erased". It is "" in a preview."""
    must_repeat: bool
    """Whether the state cannot advance without another request. A holder or a warning has the reason."""
    requested: datetime | None
    topics: tuple[OwnerErasureTopic, ...]
    holders: tuple[ErasureHolder, ...]
    warnings: tuple[str, ...]
    """What was not searched or could not be attributed. An erased receipt can have warnings."""
    caller: Caller
    """Who made the newest request. It is empty unless an audit resource existed at that time."""
    warning_codes: tuple[str, ...] = ()
    """A stable code for each warning. Older nodes send none."""


def erase(
    cluster: Cluster,
    log: WarningLog,
    timeout: float,
    ownership: str,
    owner: str,
    now: bool,
    dry_run: bool,
    id: str | None,
) -> Call[OwnerErasure]:
    id = id or new_id()
    request = owners_pb2.EraseOwnerRequest(ownership=ownership, owner=owner, now=now, dry_run=dry_run, id=id)

    def parse(data: bytes) -> OwnerErasure:
        return _receipt(log, owners_pb2.EraseOwnerResponse.FromString(data).erasure)

    data = request.SerializeToString()
    return Call(cluster, timeout, "read" if dry_run else "idempotent", "/gesta.v1.Owners/EraseOwner", data, parse, [id])


def receipt(cluster: Cluster, log: WarningLog, timeout: float, ownership: str, owner: str) -> Call[OwnerErasure]:
    request = owners_pb2.GetOwnerErasureRequest(ownership=ownership, owner=owner)

    def parse(data: bytes) -> OwnerErasure:
        return _receipt(log, owners_pb2.GetOwnerErasureResponse.FromString(data).erasure)

    return Call(cluster, timeout, "read", "/gesta.v1.Owners/GetOwnerErasure", request.SerializeToString(), parse)


def _receipt(log: WarningLog, erasure: owners_pb2.OwnerErasure) -> OwnerErasure:
    log.report(erasure.warnings, erasure.warning_codes, (erasure.ownership, erasure.owner))
    return OwnerErasure(
        ownership=erasure.ownership,
        owner=erasure.owner,
        state=cast(Any, erasure.state),
        must_repeat=erasure.must_repeat,
        requested=erasure.requested.ToDatetime(UTC) if erasure.HasField("requested") else None,
        topics=tuple(
            OwnerErasureTopic(t.topic, t.streams, t.events, t.shared_streams, t.revealing_keys, t.position)
            for t in erasure.topics
        ),
        holders=tuple(ErasureHolder(h.kind, h.name, h.reason) for h in erasure.holders),
        warnings=tuple(erasure.warnings),
        caller=_Requester(erasure.caller.subject, erasure.caller.via),
        warning_codes=tuple(erasure.warning_codes),
    )
