"""The client's side of Builds.StartBuild. It performs no network I/O."""

import logging
import math
import os
import time
from collections.abc import Iterable, Sequence
from typing import Any, TypeAlias, TypedDict

from gestadb._client import BaseClient
from gestadb._cluster import closed_error
from gestadb._credentials import TLS, Token
from gestadb._entity import Entity
from gestadb._errors import AttemptFailed, GestaError, check_seconds, describe, invalid
from gestadb._handler import RESTART_DELAY, STARTUP_TIMEOUT, AnyEntity, Service
from gestadb._pb import builds_pb2, runtime_pb2
from gestadb._resources import _file
from gestadb._retry import Reconnect

log = logging.getLogger("gestadb")

METHOD = "/gesta.v1.Builds/StartBuild"
PROGRESS_INTERVAL = 0.02  # how often `start` checks its progress

Resources: TypeAlias = str | os.PathLike[str] | None


class ClientOptions(TypedDict, total=False):
    """The arguments of `start` that it passes to the client."""

    addrs: str | Sequence[str] | None
    token: Token | None
    tls: TLS | bool | None
    timeout: float
    reveal_hidden: bool


class Build:
    """The declaration of a started client, and the progress of its start.

    A background thread or task repeats the call until the client is closed. The caller of `start` polls the progress.
    """

    def __init__(
        self,
        client: BaseClient[Any],
        service: str,
        kinds: Iterable[AnyEntity],
        resources: Resources,
        serve: bool,
        build: str,
        process: str,
        cache_size: int,
        timeout: float | None,
    ) -> None:
        entities = _check_kinds(kinds)
        if isinstance(resources, os.PathLike) and os.path.isdir(resources):
            raise invalid("resources", f"{os.fspath(resources)} is a directory; pass one YAML file with all resources")
        check_seconds("start_timeout", timeout)
        if timeout is not None and not timeout > 0:
            raise invalid("start_timeout", f"start_timeout must be a positive number of seconds, got {timeout}")
        client._rules = client._rules._replace(started=True)
        discovers = client._transports.newest.discovers
        served = Service(entities, service, build, process, cache_size, client._rules, discovers, started=True)
        hello = runtime_pb2.HandlerFrame.FromString(served.hello).hello
        client._implicit.build_versions = {kind.name: kind.state.version for kind in hello.kinds}
        self._declaration = builds_pb2.BuildDeclaration(
            service=service,
            build=build,
            kinds=hello.kinds,
            descriptors=hello.descriptors,
            files=[] if resources is None else [_file(resources)],
            serves=serve,
        )
        self.name = f"service {service}"
        self.served = served if serve and entities else None
        self.applied = False
        self.ready = False
        self._client = client
        self._timeout = timeout
        self._rehearsal = False
        self._began = 0.0
        self._disconnected_since: float | None = None
        self._obstacle = "no server has responded"
        self._refusal: Exception | None = None

    def begin(self) -> None:
        self._began = self._disconnected_since = time.monotonic()

    def request(self) -> bytes:
        """Return the request for a new attempt. An interrupted start is repeated in full, which is idempotent."""
        resumed = self._client._build_tables if self.ready else None
        return builds_pb2.StartBuildRequest(declaration=self._declaration, resumed=resumed).SerializeToString()

    def received(self, data: bytes) -> None:
        response = builds_pb2.StartBuildResponse.FromString(data)
        client = self._client
        client._build_tables = response.tables or client._build_tables or ""
        client._warnings.report(response.warnings, ())
        self._obstacle = f"waiting for {response.waiting_for or 'its views and constraints'}"
        if response.waiting_for:
            client._warnings.report([f"{self.name} is {self._obstacle}"], ())
        self._disconnected_since = None
        self._rehearsal |= response.rehearsal
        self.applied |= not response.waiting_for  # progress can precede the apply
        self.ready |= response.ready

    def ended(self, policy: Reconnect, error: Exception | None) -> float:
        """Record the end of an attempt, and return the time until the next. After a refusal, it is infinite."""
        self._disconnected_since = self._disconnected_since or time.monotonic()
        try:
            return self._delay(policy, error)
        except Exception as e:
            if self.ready:
                log.error("%s cannot keep its tables; retrying in %g s: %s", self.name, RESTART_DELAY, describe(e))
                return RESTART_DELAY
            self._refusal = e
            return math.inf

    def _delay(self, policy: Reconnect, error: Exception | None) -> float:
        if error is None:
            return policy.ended()
        if not isinstance(error, AttemptFailed):
            raise error
        if error.error.code == "unsupported" and not error.answered and not error.http_status:
            message = f"node {policy.node.addr} does not support start; upgrade the cluster to release 0.6 or later"
            raise GestaError("unsupported", message)
        self._obstacle = error.error.message
        return policy.failed(error)

    def attach_timeout(self) -> float:
        if self._rehearsal:
            return math.inf
        return STARTUP_TIMEOUT if self._timeout is None else max(self._began + self._timeout - time.monotonic(), 0)

    def check(self) -> None:
        """Raise the reason why the start has failed, if it has."""
        if self._refusal:
            raise self._refusal
        if self._client._transports.closed:
            raise closed_error()
        since, limit = self._disconnected_since, STARTUP_TIMEOUT
        if self._timeout is not None and not self._rehearsal:
            since, limit = self._began, self._timeout
        if since is not None and time.monotonic() - since > limit:
            raise GestaError("unavailable", f"{self.name} did not start within {limit:g} s: {self._obstacle}")


def _check_kinds(kinds: Iterable[AnyEntity]) -> list[AnyEntity]:
    entities = list(kinds) if isinstance(kinds, Iterable) else None
    if entities is None or not all(isinstance(entity, Entity) for entity in entities):
        raise invalid("kinds", f"kinds must be a list of Entity definitions, got {kinds!r:.80}")
    if len({entity.kind for entity in entities}) < len(entities):
        raise invalid("kinds", f"kinds must have distinct names, got {entities}")
    return entities
