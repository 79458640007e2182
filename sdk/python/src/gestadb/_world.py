"""Tests of several entities together, in memory and under a fake clock."""

import bisect
import itertools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, Literal, TypeVar

from gestadb import _codec
from gestadb._actions import ActionFailure
from gestadb._commit import Commit, check_limit
from gestadb._entity import Decision, Entity
from gestadb._errors import GestaError, Rejected, RetryAfter, describe, invalid
from gestadb._given import Given, When, require
from gestadb._pb import entities_pb2
from gestadb._pb import runtime_pb2 as pb
from gestadb._pb.entities_pb2 import Payload
from gestadb._results import time_of
from gestadb._transactions import Command, CommandResult, TransactionResult, add_commands

__unittest = True  # unittest and pytest then omit this module's frames from tracebacks
__tracebackhide__ = True

S = TypeVar("S")
C = TypeVar("C")
E = TypeVar("E")

MAX_HOPS = 100
NEW_CHAIN_DELAY = timedelta(milliseconds=999)  # a timer with at least this delay starts a new chain of actions
INHERITED_METADATA = ("actor", "correlation_id", "traceparent")


@dataclass(frozen=True, slots=True)
class PendingTimer:
    """A timer that has not fired. `kind` and `key` identify the target of its command."""

    name: str
    at: datetime
    kind: str
    key: str
    command: str


@dataclass(frozen=True, slots=True)
class _Message:
    """A stored action that sends a command."""

    id: str
    sender: tuple[str, str]
    send: pb.SendCommand
    metadata: dict[str, str]
    hops: int  # the number of consecutive actions up to and including this one
    due: datetime
    name: str = ""

    def __str__(self) -> str:
        return f"the command {self.send.command} from {'/'.join(self.sender)} to {self.send.kind}/{self.send.key}"


class World:
    """Runs entities of several kinds together. It delivers their actions and fires their timers as a server does.

    Commands are delivered in the order in which they were sent. If `decide` asks for a retry, the command stays
    pending, and so do later ones with the same sender and target. The test fails where a server would park an action:
    if `decide` fails, if the target cannot decode the command, or if a chain of actions exceeds 100 hops.
    """

    def __init__(self) -> None:
        self._now = datetime.fromtimestamp(1_700_000_000, UTC)
        self._ids = (f"command-{n}" for n in itertools.count(1))
        self._kinds: dict[str, Kind[Any, Any, Any]] = {}
        self._outbox: list[_Message] = []  # oldest first
        self._timers: list[_Message] = []  # earliest first
        self._cancelled: dict[tuple[tuple[str, str], str], _Message] = {}  # the latest, by sender and name
        self._failures: list[ActionFailure] = []

    @property
    def now(self) -> datetime:
        """The current time. It starts at 2023-11-14T22:13:20Z."""
        return self._now

    @property
    def failures(self) -> list[ActionFailure]:
        """The actions so far that were rejected or whose target was deleted, with or without `on_failure`."""
        return list(self._failures)

    def add(self, entity: Entity[S, C, E]) -> "Kind[S, C, E]":
        """Add an entity kind. A test must add every kind that receives an action."""
        require(entity.kind not in self._kinds, f"the world already has the kind {entity.kind}")
        kind = self._kinds[entity.kind] = Kind(self, entity)
        return kind

    def advance(self, duration: float | timedelta) -> None:
        """Move the clock forward. It stops at each timer's time, and delivers all resulting actions there."""
        end = self._now + (duration if isinstance(duration, timedelta) else timedelta(seconds=duration))
        require(end >= self._now, f"cannot advance the clock by the negative duration {duration}")
        while self._timers and self._timers[0].due < end:
            self._now = self._timers[0].due
            self._settle()
        self._now = end
        self._settle()

    def transact(self, commands: Iterable[Command[Any]]) -> TransactionResult:
        """Decide commands as one transaction, and deliver the resulting actions.

        It returns or raises what `Client.transact` does, without a position. After an error, the world is unchanged.
        The default limits of a commit apply. Only the data of events, actions and replies counts toward its size.
        """
        add_commands(request := entities_pb2.TransactRequest(), commands)
        if not (encoded := request.commands):
            raise invalid("commands", "must contain at least one command")
        check_limit("transaction_commands", len(encoded))
        actions = list(self._outbox), list(self._timers), dict(self._cancelled)
        entities = {kind: dict(kind._entities) for kind in self._kinds.values()}
        id, commit = next(self._ids), Commit()
        try:
            results = [self._execute(i, c, id, commit) for i, c in enumerate(encoded)]
            commit.check_limits()
        except GestaError:
            self._outbox, self._timers, self._cancelled = actions
            for kind, before in entities.items():
                kind._entities = before
            raise
        self._settle()
        return TransactionResult(tuple(results), "", repeated=False)

    def _execute(self, i: int, c: entities_pb2.TransactionCommand, id: str, commit: Commit) -> CommandResult:
        """Decide the command with index `i` of the transaction `id`. An error names the command."""
        require(c.kind in self._kinds, f"cannot execute {c.command}: add the kind {c.kind} to the world")
        try:
            return self._kinds[c.kind]._execute(c, f"{id}/{i}", commit)
        except GestaError as e:
            e.details.update(command_index=str(i), command_kind=c.kind, command_key=c.key, command_name=c.command)
            raise

    def _store(self, result: When[Any, Any, Any], cause: str, hops: int) -> None:
        """Store the actions of an accepted command, which followed a chain of `hops` actions."""
        context = result._context
        sender = context.kind, context.key
        inherited = {name: value for name, value in context.metadata.items() if name in INHERITED_METADATA}
        for action in result._actions:
            for timer in self._timers:
                if action.name and (timer.sender, timer.name) == (sender, action.name):
                    self._cancelled[sender, action.name] = timer
                    self._timers.remove(timer)
                    break
            if action.cancel:
                continue
            send = action.send
            due = max(time_of(send.at_unix_nanos), self._now)
            metadata = {"causation_id": cause, **inherited, **send.metadata}
            chain = 1 if due - context.now >= NEW_CHAIN_DELAY else hops + 1
            message = _Message(next(self._ids), sender, send, metadata, chain, due, action.name)
            loop = f"it follows a chain of {hops} actions, which is probably an endless loop"
            require(chain <= MAX_HOPS, f"the server would refuse {message}: {loop}")
            if send.at_unix_nanos:
                bisect.insort(self._timers, message, key=lambda timer: timer.due)
            else:
                self._outbox.append(message)

    def _settle(self) -> None:
        """Fire the timers that are due and deliver commands, until no further command can be delivered."""
        while True:
            while self._timers and self._timers[0].due <= self._now:
                self._outbox.append(self._timers.pop(0))
            if not self._deliver_next():
                return

    def _deliver_next(self) -> bool:
        """Deliver the oldest command that can reach an outcome, and report whether there was one."""
        blocked = set()
        for i, message in enumerate(self._outbox):
            pair = message.sender, message.send.kind, message.send.key
            if pair not in blocked and self._deliver(message):
                del self._outbox[i]  # _deliver only appends, so i is still valid
                return True
            blocked.add(pair)
        return False

    def _deliver(self, message: _Message) -> bool:
        """Pass a command to its target. Return False if the target is paused or asks for a retry."""
        send = message.send
        require(send.kind in self._kinds, f"cannot deliver {message}: add the kind {send.kind} to the world")
        kind = self._kinds[send.kind]
        if kind._paused:
            return False
        if kind._given(send.key)._gone():
            self._fail(message, "gone", Rejected("gone", "the entity has been deleted"))
            return True
        now = max(self._now, message.due)  # a cancelled timer can be delivered before it is due
        try:
            result = kind._decide(send.key, send.command, send.payload, message.id, message.metadata, now, message.hops)
        except Exception as e:
            raise AssertionError(f"the server would park {message}: {describe(e)}") from e
        error = result._result
        if isinstance(error, Rejected):
            code = error.rejection_code
            malformed = code == "unknown_command" or (code == "invalid" and error.details.get("field"))
            require(not malformed, f"the server would park {message}: {error}")
            self._fail(message, "rejected", error)
        return not isinstance(error, RetryAfter)

    def _fail(self, message: _Message, outcome: Literal["rejected", "gone"], rejection: Rejected) -> None:
        """Record the failure of a command, and send its failure command if it has one."""
        send = message.send
        failure = ActionFailure(
            action_id=message.id,
            name=message.name,
            kind=send.kind,
            key=send.key,
            command=send.command,
            outcome=outcome,
            code=rejection.rejection_code,
            message=rejection.message,
            details={name: value for name, value in rejection.details.items() if name != "rejection_code"},
        )
        self._failures.append(failure)
        if send.on_failure:
            reply = pb.SendCommand(kind=message.sender[0], key=message.sender[1], command=send.on_failure)
            reply.payload.content_type, reply.payload.data = _codec.encode(failure)
            sender, metadata = (send.kind, send.key), message.metadata | {"causation_id": message.id}
            self._outbox.append(_Message(next(self._ids), sender, reply, metadata, message.hops + 1, self._now))


class Kind(Generic[S, C, E]):
    """The entities of one kind in a `World`. Create it with `World.add`."""

    def __init__(self, world: World, entity: Entity[S, C, E]) -> None:
        self._world, self._entity = world, entity
        self._entities: dict[str, Given[S, C, E]] = {}
        self._paused = False

    def when(
        self, key: str, command: C, *, name: str | None = None, metadata: Mapping[str, str] | None = None
    ) -> When[S, C, E]:
        """Decide a command, deliver the resulting actions until none is left, and return the first command's result."""
        world = self._world
        name = name or self._entity._command_name(command)
        result = self._decide(key, name, command, next(world._ids), metadata or {}, world.now, 0)
        world._settle()
        return result

    def state(self, key: str) -> S:
        """Return the current state of an entity."""
        return self._given(key)._replay()

    def events(self, key: str) -> list[E]:
        """Return the events of an entity since it was last deleted."""
        return list(self._given(key).events)

    def timers(self, key: str) -> list[PendingTimer]:
        """Return the pending timers of an entity, earliest first."""
        own = [timer for timer in self._world._timers if timer.sender == (self._entity.kind, key)]
        return [PendingTimer(t.name, t.due, t.send.kind, t.send.key, t.send.command) for t in own]

    def pause(self) -> None:
        """Stop delivering actions to this kind, as in an outage of its handler. Timers and `when` still work."""
        self._paused = True

    def resume(self) -> None:
        """End a pause, and deliver the pending actions."""
        self._paused = False
        self._world._settle()

    def deliver_cancelled(self, key: str, name: str) -> None:
        """Deliver the timer of this name that was most recently cancelled or replaced, as if it had already fired.

        The command is received no earlier than the timer was due, but the world's clock does not move.
        """
        world, timer = self._world, ((self._entity.kind, key), name)
        require(timer in world._cancelled, f"{self._entity.kind}/{key} has no cancelled or replaced timer {name!r}")
        world._outbox.append(world._cancelled.pop(timer))
        world._settle()

    def _given(self, key: str) -> Given[S, C, E]:
        return self._entities.get(key) or Given(self._entity, ())

    def _execute(self, c: entities_pb2.TransactionCommand, id: str, commit: Commit) -> CommandResult:
        """Decide a command of a transaction, and add its decision to the transaction's commit."""
        before, own = self._given(c.key), commit.entity(c.kind, c.key)
        revision = before.deleted_at + len(before.events)
        if before._gone() or own.deleted:
            raise GestaError("gone", f"entity {c.kind}/{c.key} has been deleted")
        if c.HasField("expected_revision") and c.expected_revision != revision:
            stored = revision - own.events
            message = f"entity {c.kind}/{c.key} is at revision {stored}"
            if own.events:
                message += f", and earlier commands of the transaction would advance it to {revision}"
            raise GestaError("conflict", message, {"actual_revision": str(stored)})
        decided = self._decide(c.key, c.command, c.payload, id, dict(c.metadata), self._world.now, 0)
        decision = decided._result
        if isinstance(decision, Rejected):
            raise decision
        if not isinstance(decision, Decision):
            raise GestaError("unavailable", f"entity {c.kind}/{c.key} asked for a retry")
        events = len(decision.events) + decision.delete
        result = entities_pb2.CommandResult(revision=revision + events, events=events)
        result.reply.content_type, result.reply.data = self._entity._write_reply(decision.reply)
        own.events += events
        own.size += len(result.reply.data) + sum(len(self._entity._write_event(e).data) for e in decision.events)
        own.deleted = decision.delete
        commit.add_actions(c.kind, c.key, decided._actions)
        return CommandResult(result, self._entity._rules.strict)

    def _decide(
        self,
        key: str,
        name: str,
        command: C | Payload,
        id: str,
        metadata: Mapping[str, str],
        now: datetime,
        hops: int,
    ) -> When[S, C, E]:
        """Decide a command, and store its events and actions."""
        world, result = self._world, self._given(key)._when(key, name, command, id, metadata, now)
        decision = result._result
        if isinstance(decision, Decision):
            self._entities[key] = result._after
            event_id = self._entity._write_event(decision.events[-1], result._context).id if decision.events else ""
            world._store(result, event_id or id, hops)
            if decision.delete:
                world._timers = [timer for timer in world._timers if timer.sender != (self._entity.kind, key)]
        return result
