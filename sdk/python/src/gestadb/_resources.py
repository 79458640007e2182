"""The call that applies resources, and its result."""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, cast

from gestadb._cluster import Cluster
from gestadb._errors import AttemptFailed, GestaError, invalid, utf8
from gestadb._pb import resources_pb2
from gestadb._retry import Call

STARTUP_TIMEOUT = 60.0  # the least default timeout, because the cluster may start together with the application


@dataclass(frozen=True, slots=True)
class Effect:
    """What applying a resource did."""

    kind: str
    name: str
    action: Literal["created", "changed", "renamed", "unchanged"]
    notes: tuple[str, ...]
    """Warnings and advice that did not prevent the change."""


class Apply(Call[list[Effect]]):
    """Applying is idempotent, so it is also retried if other resources changed during its validation."""

    def __init__(self, cluster: Cluster, timeout: float, resources: str | os.PathLike[str], dry_run: bool) -> None:
        request = resources_pb2.ApplyResourcesRequest(files=[_file(resources)], dry_run=dry_run)
        method = "/gesta.v1.Resources/ApplyResources"
        super().__init__(cluster, timeout, "idempotent", method, request.SerializeToString(), _effects)

    def failed(self, failure: AttemptFailed) -> float:
        error = failure.error
        if error.code == "conflict" and "actual" in error.details:
            failure = AttemptFailed(GestaError("busy", error.message, error.details), answered=True)
        return super().failed(failure)


def _file(resources: str | os.PathLike[str]) -> resources_pb2.ResourceFile:
    if isinstance(resources, os.PathLike):
        return resources_pb2.ResourceFile(
            name=utf8("resources", os.fspath(resources)), text=Path(resources).read_bytes()
        )
    if not isinstance(resources, str) or (resources.strip() and ":" not in resources):
        raise invalid("resources", f"resources must be YAML text or a pathlib.Path, not {resources!r:.80}")
    return resources_pb2.ResourceFile(text=utf8("resources", resources).encode())


def _effects(data: bytes) -> list[Effect]:
    effects = resources_pb2.ApplyResourcesResponse.FromString(data).effects
    return [Effect(e.kind, e.name, cast(Any, e.action), tuple(e.notes)) for e in effects]
