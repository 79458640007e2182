"""Test helpers: given/when/then tests of entities, which need no server, and a real node for integration tests."""

import contextlib
import copy
import dataclasses
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Generic, Self, TypeVar

from gestadb import _codec
from gestadb._async import AsyncClient
from gestadb._entity import Context, Decision, Entity, same
from gestadb._errors import GestaError, Rejected, RetryAfter
from gestadb._sync import Client

__all__ = ["Given", "Server", "When", "given", "server"]
__unittest = True  # unittest and pytest then omit this module's frames from tracebacks
__tracebackhide__ = True

S = TypeVar("S")
C = TypeVar("C")
E = TypeVar("E")


def given(entity: Entity[S, C, E], *events: E) -> "Given[S, C, E]":
    """Start a test of an entity that has these events."""
    return Given(entity, events)


def _require(condition: object, message: str) -> None:
    if not condition:
        raise AssertionError(message)


@dataclass(frozen=True)
class Given(Generic[S, C, E]):
    """An entity with a history. It is immutable, so several tests can share it."""

    entity: Entity[S, C, E]
    events: Sequence[E]
    """The events since the last deletion."""
    deleted_at: int = 0
    """The revision of the last tombstone."""

    def when(
        self,
        command: C,
        *,
        name: str | None = None,
        key: str = "key",
        id: str = "command",
        metadata: Mapping[str, str] | None = None,
        now: datetime = datetime(2024, 1, 1, tzinfo=UTC),
    ) -> "When[S, C, E]":
        """Decide a command. The options set the fields of its `Context`.

        It is decided twice on one state, once after a replay, and once after a snapshot. The test fails if the
        decisions differ or `decide` modifies the state.
        """
        entity = self.entity
        _require(not self.deleted_at or entity._kind.new_life, "the entity is deleted, so the server would return gone")
        name = name or entity._command_name(command)
        _require(name in entity._commands, f"{entity.kind} has no command {name!r}")
        revision = self.deleted_at + len(self.events)
        context = Context(entity.kind, key, name, id, revision, dict(metadata or {}), now)
        states = self._states()
        state, before = states["on the same state"], copy.deepcopy(states["on the same state"])
        result, description = self._decide(state, command, context)
        _require(same(state, before), f"decide modified the state from {before!r} to {state!r}")
        for how, other in states.items():
            _, again = self._decide(other, command, context)
            _require(description == again, f"decide is not deterministic: it {description}, but {how} it {again}")
        after = self
        if isinstance(result, Decision):
            after = dataclasses.replace(self, events=(*self.events, *result.events))
            after._states()
            if result.delete:
                after = dataclasses.replace(self, events=(), deleted_at=revision + len(result.events) + 1)
        return When(after, result, description)

    def _replay(self) -> S:
        entity = self.entity
        state = entity.initial()
        for event in self.events:
            state = entity._fold(state, entity._read_event(entity._write_event(event)))
        return state

    def _states(self) -> dict[str, S]:
        """Return the state as each kind of load produces it, and check that they are equal."""
        entity = self.entity
        first = copy.deepcopy(self._replay())
        replayed = self._replay()
        _require(same(first, replayed), f"fold is not deterministic: it returned {first!r} and then {replayed!r}")
        _, restored = entity._state.round_trip(first)
        _require(same(first, restored), f"a snapshot changes the state from {first!r} to {restored!r}")
        return {"on the same state": first, "after a replay": replayed, "after a snapshot": restored}

    def _decide(self, state: S, command: C, context: Context) -> tuple[Decision[E] | Exception, str]:
        entity = self.entity
        try:
            try:
                command = entity._commands[context.command].decode(*_codec.encode(command))
            except Rejected:
                raise
            except GestaError as e:
                raise Rejected("invalid", e.message, **e.details) from e
            decision = entity._decide(state, command, context)
        except Rejected as e:
            return e, f"rejected the command with {e} {e.details}"
        except RetryAfter as e:
            return e, f"asked for a retry after {e.delay:g} s"
        written = [entity._write_event(event, context) for event in decision.events]
        ids = [event.id for event in written if event.id]
        _require(len(ids) == len(set(ids)), f"the decision has duplicate event IDs: {ids}")
        description = f"emitted {[entity._read_event(event) for event in written]}"
        if entity._envelope:
            description += f" with {[entity._envelope(event, context) for event in decision.events]}"
        if decision.reply is not None:
            description += f", replied {_codec.encode(decision.reply)[1].decode(errors='replace')}"
        return decision, description + (" and deleted the entity" if decision.delete else "")


class When(Generic[S, C, E]):
    """The result of a command. Each assertion raises AssertionError on a mismatch, and can be chained."""

    def __init__(self, after: Given[S, C, E], result: Decision[E] | Exception, description: str) -> None:
        self._after, self._result, self._description = after, result, description
        self.when = after.when
        """Decide the next command, on the state that this one produced."""

    def emits(self, *events: E) -> Self:
        """Assert that the command was accepted with exactly these events, which may be none."""
        result = self._result
        return self._expect(isinstance(result, Decision) and tuple(result.events) == events, f"the events {[*events]}")

    def replies(self, reply: object) -> Self:
        """Assert that the command was accepted with this reply, given as a value or as its parsed JSON."""
        result = self._result
        matches = isinstance(result, Decision) and _as_read(result.reply) == _as_read(reply)
        return self._expect(matches, f"the reply {reply!r}")

    def rejects(self, code: str, /, **details: object) -> Self:
        """Assert that the command was rejected with this code and at least these details."""
        result, wanted = self._result, Rejected(code, "", **details).details
        matches = isinstance(result, Rejected) and wanted.items() <= result.details.items()
        return self._expect(matches, f"the rejection {code} {details or ''}".rstrip())

    def retries(self) -> Self:
        """Assert that `decide` raised `RetryAfter`."""
        return self._expect(isinstance(self._result, RetryAfter), "a retry")

    def deletes(self) -> Self:
        """Assert that the command deleted the entity."""
        return self._expect(isinstance(self._result, Decision) and self._result.delete, "a deletion")

    def state(self, state: S) -> Self:
        """Assert that this is the state after the command."""
        actual = self._after._replay()
        _require(same(actual, state), f"expected the state {state!r}, but it is {actual!r}")
        return self

    def _expect(self, matches: bool, wanted: str) -> Self:
        _require(matches, f"expected {wanted}, but decide {self._description}")
        return self


def _as_read(value: object) -> Any:
    return _codec.decode(*_codec.encode(value), None)


@dataclass(frozen=True)
class Server:
    """A running node."""

    addr: str
    """The gRPC address, as HOST:PORT."""
    url: str
    """The base URL of the HTTP API."""
    data: Path
    """The data directory."""

    def client(self, timeout: float = 30.0) -> Client:
        """Return a client without the credentials of the environment."""
        return Client(self.addr, token="", tls=False, timeout=timeout)

    def async_client(self, timeout: float = 30.0) -> AsyncClient:
        """Return an async client without the credentials of the environment."""
        return AsyncClient(self.addr, token="", tls=False, timeout=timeout)


@contextlib.contextmanager
def server(*args: str, binary: str | os.PathLike[str] = "gesta", timeout: float = 60.0) -> Iterator[Server]:
    """Run `gesta serve` with these additional arguments, on free ports and with a temporary data directory."""
    program = shutil.which(os.fspath(binary))
    if program is None:
        raise FileNotFoundError(f"cannot find the program {binary}; install Gesta and add it to PATH, or pass binary")
    env = {name: value for name, value in os.environ.items() if not name.startswith("GESTA_")}
    with tempfile.TemporaryDirectory(prefix="gesta-") as directory:
        data, log = Path(directory, "data"), Path(directory, "log")
        command = [program, "serve", f"--data={data}", "--grpc=127.0.0.1:0", "--http=127.0.0.1:0", "--log-format=json"]
        with log.open("wb") as output:
            process = subprocess.Popen(
                [*command, *args], stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=env
            )
        try:
            ready = _await_ready(process, log, timeout)
            yield Server(ready["grpc"], "http://" + ready["http"], data)
        finally:
            process.kill()  # the data is discarded, so there is no reason to wait for open calls
            process.wait()


def _await_ready(process: subprocess.Popen[bytes], log: Path, timeout: float) -> Any:
    deadline = time.monotonic() + timeout
    while True:
        exited, text = process.poll() is not None, log.read_text(errors="replace")
        for line in text.splitlines(keepends=True):
            if '"msg":"ready"' in line and line.endswith("\n"):
                return json.loads(line)
        if exited or time.monotonic() > deadline:
            raise RuntimeError(f"gesta {'exited' if exited else 'is not ready'}; its output:\n{text}")
        time.sleep(0.02)
