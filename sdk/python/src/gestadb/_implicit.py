"""The request fields that a client sets by itself, so that a call reaches a build that fits it.

`strict` is set if this process serves a command with all of its fields, and `state_version` if a definition will decode
the state or the client is started. Older nodes reject both, and the call is then repeated without them.
"""

import contextlib
import time
from collections.abc import Iterator
from typing import TypeAlias, TypeVar

from gestadb._handler import AnyEntity, Service
from gestadb._pb.entities_pb2 import ExecuteRequest, StateRequest, TransactionCommand, TransactRequest
from gestadb._retry import Call

T = TypeVar("T")

OLDER_NODE_INTERVAL = 10.0  # how long the fields are omitted after a node has rejected them

Request: TypeAlias = ExecuteRequest | TransactRequest | StateRequest

_served: list[tuple[frozenset[str], Service]] = []  # by all clients, each with its client's addresses


class ImplicitFields:
    """Sets the fields for a client with the given addresses."""

    def __init__(self, seeds: frozenset[str]) -> None:
        self._seeds = seeds
        self._paused_until = 0.0
        self._transaction_versions_paused_until = 0.0
        self.build_versions: dict[str, int] = {}  # the state version of each kind in a started client's build

    @contextlib.contextmanager
    def serving(self, service: Service) -> Iterator[None]:
        """Record that this process serves the kinds, even while their handler reconnects."""
        _served.append((self._seeds, service))
        try:
            yield
        finally:
            _served.remove((self._seeds, service))

    def set_strict(self, request: ExecuteRequest | TransactionCommand) -> bool:
        """Set the field if it applies, and return its value."""
        for seeds, service in _served.copy():
            fields = service.fields.get((request.kind, request.command))
            if fields and seeds == self._seeds and not service.on_older_node:
                payload = request.payload
                if fields.covers(payload.content_type, payload.data):
                    request.strict = time.monotonic() >= self._paused_until
                    return request.strict
        return False

    def set_state_version(self, request: ExecuteRequest | StateRequest, entity: AnyEntity | str) -> None:
        if not isinstance(entity, str) and time.monotonic() >= self._paused_until:
            request.state_version = entity._kind.state.version

    def set_started_version(self, command: ExecuteRequest | TransactionCommand, entity: AnyEntity | str) -> None:
        """Make a started client's command prefer the version of its definition, or else that of the build."""
        version = self.build_versions.get(entity) if isinstance(entity, str) else entity._kind.state.version
        single = isinstance(command, ExecuteRequest)
        paused_until = self._paused_until if single else self._transaction_versions_paused_until
        if version is not None and time.monotonic() >= paused_until:
            command.state_version = version

    def with_fallback(self, call: Call[T], request: Request) -> Call[T]:
        """Let a call continue without the fields if a node rejects them."""
        call.fallback = lambda: self._remove(request)
        return call

    def _remove(self, request: Request) -> bytes | None:
        """Return a rejected request without the newest of the fields, or None if it has none."""
        if isinstance(request, TransactRequest) and any(c.HasField("state_version") for c in request.commands):
            # Release 0.6 rejects only this field. It accepts strict, which must stay, or a build could drop a field.
            for command in request.commands:
                command.ClearField("state_version")
            self._transaction_versions_paused_until = time.monotonic() + OLDER_NODE_INTERVAL
            return request.SerializeToString()
        size = request.ByteSize()
        if isinstance(request, TransactRequest):
            for command in request.commands:
                command.strict = False
        else:
            request.ClearField("state_version")
        if isinstance(request, ExecuteRequest):
            request.strict = False
        if request.ByteSize() == size:
            return None
        self._paused_until = time.monotonic() + OLDER_NODE_INTERVAL
        return request.SerializeToString()
