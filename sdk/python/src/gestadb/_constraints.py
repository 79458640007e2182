"""The call that returns the status of a unique constraint."""

from dataclasses import dataclass
from typing import Any, Literal, cast

from gestadb._cluster import Cluster
from gestadb._errors import invalid
from gestadb._pb import constraints_pb2
from gestadb._retry import Call


@dataclass(frozen=True, slots=True)
class ConstraintStatus:
    """The status of a unique constraint. It lists keys only if the caller may read the topic."""

    name: str
    topic: str
    state: Literal["building", "valid", "violated", "unknown"]
    reason: str
    """Why the constraint cannot become valid now, and the remedy."""
    checked_entities: int
    failed_entities: int
    """The number of entities whose value cannot be computed. `failed_keys` lists the first 20."""
    failed_keys: tuple[str, ...]
    duplicates: tuple[tuple[str, ...], ...]
    """The first 20 groups of keys that share a value."""
    warnings: tuple[str, ...] = ()
    """Conflicts between the constraint's expressions and the declared types, such as a field that a build lacks."""


def status(cluster: Cluster, timeout: float, name: str) -> Call[ConstraintStatus]:
    if not name:
        raise invalid("name", "name must not be empty")
    request = constraints_pb2.ListConstraintsRequest(name=name)
    return Call(cluster, timeout, "read", "/gesta.v1.Constraints/ListConstraints", request.SerializeToString(), _parse)


def _parse(data: bytes) -> ConstraintStatus:
    found = constraints_pb2.ListConstraintsResponse.FromString(data).constraints[0]
    return ConstraintStatus(
        name=found.name,
        topic=found.topic,
        state=cast(Any, found.state),
        reason=found.reason,
        checked_entities=found.checked_entities,
        failed_entities=found.failed_entities,
        failed_keys=tuple(found.failed_keys),
        duplicates=tuple(tuple(group.keys) for group in found.duplicates),
        warnings=tuple(found.warnings),
    )
