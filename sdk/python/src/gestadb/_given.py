"""Given/when/then tests of one entity."""

import dataclasses
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, Self, TypeVar

from gestadb import _codec, _protobuf
from gestadb._actions import Action, Cancel, Send, Timer, write_action
from gestadb._backup import clone
from gestadb._entity import Context, Decision, Entity, same
from gestadb._errors import GestaError, Rejected, RetryAfter
from gestadb._findings import Changed, Effect, dotted
from gestadb._pb import runtime_pb2 as pb
from gestadb._pb.entities_pb2 import Payload
from gestadb._results import time_of

__unittest = True  # unittest and pytest then omit this module's frames from tracebacks
__tracebackhide__ = True

MAX_ACTIONS = 100
MAX_ACTION_BYTES = 64 << 10
MAX_ACTION_NAME_BYTES = 256

S = TypeVar("S")
C = TypeVar("C")
E = TypeVar("E")


def given(entity: Entity[S, C, E], *events: E) -> "Given[S, C, E]":
    """Start a test of an entity that has these events."""
    return Given(entity, events)


def require(condition: object, message: str) -> None:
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
        return self._when(key, name or self.entity._command_name(command), command, id, metadata or {}, now)

    def _gone(self) -> bool:
        return self.deleted_at > 0 and not self.entity._kind.new_life

    def _when(
        self, key: str, name: str, command: C | Payload, id: str, metadata: Mapping[str, str], now: datetime
    ) -> "When[S, C, E]":
        """Decide a command, which may already be encoded."""
        entity = self.entity
        require(not self._gone(), "the entity is deleted, so the server would return gone")
        require(name in entity._commands, f"{entity.kind} has no command {name!r}")
        revision = self.deleted_at + len(self.events)
        context = Context(entity.kind, key, name, id, revision, dict(metadata), now)
        states = self._states()
        state, before = states["on the same state"], clone(states["on the same state"])
        result, description = self._decide(state, command, context)
        require(same(state, before), f"decide modified the state from {before!r} to {state!r}")
        for how, other in states.items():
            _, again = self._decide(other, command, context)
            require(description == again, f"decide is not deterministic: it {description}, but {how} it {again}")
        after, actions = self, []
        if isinstance(result, Decision):
            actions = entity._write_actions(result.actions, key)
            refusal = _refusal(actions, result, entity._kind.sends)
            require(not refusal, f"the server would refuse the decision for {name} of {entity.kind}/{key}: {refusal}")
            after = dataclasses.replace(self, events=(*self.events, *result.events))
            after._states()
            if result.delete:
                after = dataclasses.replace(self, events=(), deleted_at=revision + len(result.events) + 1)
        return When(after, context, result, actions, description)

    def _replay(self) -> S:
        entity = self.entity
        state = entity.initial()
        for event in self.events:
            state = entity._fold(state, entity._read_event(entity._write_event(event)))
        return state

    def _states(self) -> dict[str, S]:
        """Return the state as each kind of load produces it, and check that they are equal."""
        entity = self.entity
        first = clone(self._replay())
        replayed = self._replay()
        require(same(first, replayed), f"fold is not deterministic: it returned {first!r} and then {replayed!r}")
        states = {"on the same state": first, "after a replay": replayed}
        try:
            encoded, lost = entity._encode_state(first)
        except Changed as e:
            raise AssertionError(f"a snapshot changes the state: {e.message}") from e
        for finding in lost:
            harmless = (
                finding.effect is not Effect.CHANGED or first == encoded.read or repr(first) == repr(encoded.read)
            )
            require(harmless, f"a snapshot changes the state: {dotted(finding.path)}: {finding.problem}")
        return states if lost else states | {"after a snapshot": encoded.read}

    def _decide(self, state: S, command: C | Payload, context: Context) -> tuple[Decision[E] | Exception, str]:
        entity = self.entity
        try:
            try:
                data = entity._commands[context.command].decode(*_encode(entity, context.command, command))
            except Rejected:
                raise
            except GestaError as e:
                raise Rejected("invalid", e.message, **e.details) from e
            decision = entity._decide(state, data, context)
        except Rejected as e:
            entity._redact(e)
            return e, f"rejected the command with {e} {e.details}"
        except RetryAfter as e:
            return e, f"asked for a retry after {e.delay:g} s"
        acceptance = pb.Acceptance(delete=bool(decision.delete))
        read = entity._emit_all(acceptance, state, decision.events, context)
        ids = [event.id for event in acceptance.events if event.id]
        require(len(ids) == len(set(ids)), f"the decision has duplicate event IDs: {ids}")
        description = f"emitted {read}"
        if entity._envelope:
            description += f" with {[entity._envelope(event, context) for event in decision.events]}"
        if decision.actions:
            description += (
                f", returned the actions {[*map(_describe, entity._write_actions(decision.actions, context.key))]}"
            )
        if _protobuf.name_of(type(decision.reply)):
            description += f", replied {decision.reply!r}"
        elif decision.reply is not None:
            description += f", replied {entity._write_reply(decision.reply)[1].decode(errors='replace')}"
        return decision, description + (" and deleted the entity" if decision.delete else "")


class When(Generic[S, C, E]):
    """The result of a command. Each assertion raises AssertionError on a mismatch, and can be chained."""

    def __init__(
        self,
        after: Given[S, C, E],
        context: Context,
        result: Decision[E] | Exception,
        actions: Sequence[pb.Action],
        description: str,
    ) -> None:
        self._context, self._actions = context, actions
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
        matches = isinstance(result, Decision) and _same_reply(self._after.entity, result.reply, reply)
        return self._expect(matches, f"the reply {reply!r}")

    def rejects(self, code: str, /, **details: object) -> Self:
        """Assert that the command was rejected with this code and at least these details."""
        result = self._result
        wanted = self._after.entity._redact(Rejected(code, "", **details)).details
        matches = isinstance(result, Rejected) and wanted.items() <= result.details.items()
        return self._expect(matches, f"the rejection {code} {details or ''}".rstrip())

    def retries(self) -> Self:
        """Assert that `decide` raised `RetryAfter`."""
        return self._expect(isinstance(self._result, RetryAfter), "a retry")

    def deletes(self) -> Self:
        """Assert that the command deleted the entity."""
        return self._expect(isinstance(self._result, Decision) and self._result.delete, "a deletion")

    def sends(self, kind: str, key: str, command: str, data: object = None) -> Self:
        """Assert that an action sends this command immediately. Its metadata and `on_failure` are not compared."""
        return self._has_action(Send(kind, key, command, data), "on_failure", "metadata")

    def sets_timer(self, name: str, after: float | timedelta, command: str, data: object = None) -> Self:
        """Assert that an action sets this timer, with this delay. Its target, metadata and `on_failure` are ignored."""
        at = self._context.now + (after if isinstance(after, timedelta) else timedelta(seconds=after))
        return self._has_action(Timer(name, at, command, data), "to", "on_failure", "metadata")

    def cancels(self, name: str) -> Self:
        """Assert that an action cancels the timer of this name."""
        return self._has_action(Cancel(name))

    def actions(self, *actions: Action) -> Self:
        """Assert that the command was accepted with exactly these actions in this order, which may be none."""
        wanted = [_describe(self._write(action)) for action in actions]
        matches = isinstance(self._result, Decision) and [*map(_describe, self._actions)] == wanted
        return self._expect(matches, f"the actions {wanted}")

    def state(self, state: S) -> Self:
        """Assert that this is the state after the command."""
        actual = self._after._replay()
        require(same(actual, state), f"expected the state {state!r}, but it is {actual!r}")
        return self

    def _has_action(self, action: Action, *ignored: str) -> Self:
        def compared(written: pb.Action) -> dict[str, object]:
            return {name: value for name, value in _describe(written).items() if name not in ignored}

        wanted = compared(self._write(action))
        return self._expect(wanted in map(compared, self._actions), f"the action {wanted}")

    def _write(self, action: Action) -> pb.Action:
        entity = self._after.entity
        return write_action(action, self._context.kind, self._context.key, entity._command_classes, entity._rules)

    def _expect(self, matches: bool, wanted: str) -> Self:
        require(matches, f"expected {wanted}, but decide {self._description}")
        return self


def _encode(entity: Entity[Any, Any, Any], name: str, command: object) -> tuple[str, bytes]:
    if isinstance(command, Payload):
        return command.content_type, command.data
    return _codec.encode(command, entity._command_classes[name], entity._rules, name)


def _same_reply(entity: Entity[Any, Any, Any], a: object, b: object) -> bool:
    if _protobuf.name_of(type(a)):  # different messages can have the same bytes
        return same(a, b)
    return bool(_codec.decode(*entity._write_reply(a), None) == _codec.decode(*entity._write_reply(b), None))


def _describe(action: pb.Action) -> dict[str, object]:
    """Return the fields of an action that are set, in a form that can be compared and printed."""
    if action.cancel:
        return {"cancel": action.name}
    send = action.send
    fields = {
        "timer": action.name,
        "at": time_of(send.at_unix_nanos).isoformat() if send.at_unix_nanos else "",
        "to": f"{send.kind}/{send.key}",
        "command": send.command,
        "on_failure": send.on_failure,
        "metadata": dict(sorted(send.metadata.items())),
    }
    data = _codec.decode(send.payload.content_type, send.payload.data, None)
    return {name: value for name, value in fields.items() if value} | {"data": data}


def _refusal(actions: Sequence[pb.Action], decision: Decision[Any], sends: Sequence[str]) -> str | None:
    """Return the reason for which the server would refuse a decision's actions, if there is one."""
    if actions and not sends:
        return "it has actions, but sends is empty"
    if actions and not decision.events and not decision.delete:
        return "it has actions, but no event"
    if len(actions) > MAX_ACTIONS:
        return f"it has {len(actions)} actions; the maximum is {MAX_ACTIONS}"
    for i, action in enumerate(actions):
        send = action.send
        if len(action.name.encode()) > MAX_ACTION_NAME_BYTES:
            return f"action {i} has a name of more than {MAX_ACTION_NAME_BYTES} bytes"
        if action.cancel:
            if not action.name:
                return f"action {i} cancels a timer, but has no name"
        elif not (send.kind and send.key and send.command):
            return f"action {i} needs a kind, a key and a command"
        elif send.kind not in sends:
            return f"action {i} addresses the kind {send.kind}, which is not in sends"
        elif len(send.payload.data) > MAX_ACTION_BYTES:
            return f"action {i} has {len(send.payload.data)} bytes of data; the maximum is {MAX_ACTION_BYTES}"
        elif send.at_unix_nanos and decision.delete:
            return f"action {i} sets a timer, but the decision deletes the entity"
    return None
