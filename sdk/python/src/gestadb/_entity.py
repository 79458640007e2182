"""Entity definitions: the user's types and functions, and their stored names."""

import copy
import functools
import inspect
import itertools
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, Generic, TypeVar

from gestadb import _protobuf
from gestadb._actions import Action, write_action
from gestadb._codec import JSON, Codec, codec_for, encode_reply, mode_of, redact, with_sorted_sets
from gestadb._compare import difference
from gestadb._containers import changed_parts, has_templates, restore_classes
from gestadb._errors import GestaError, Rejected, RetryAfter, check_seconds, invalid
from gestadb._findings import DEFAULT, REVEAL, Changed, Effect, Finding, Rules, dotted
from gestadb._omissions import Emitted, OmissionCheck
from gestadb._pb import entities_pb2, event_pb2, runtime_pb2
from gestadb._repairs import Repairs
from gestadb._results import RecordedEvent, Snapshot
from gestadb._retyped import retyped_scalars
from gestadb._round_trip import Encoded
from gestadb._schema import TYPE
from gestadb._writes import set_attributes

S = TypeVar("S")
C = TypeVar("C")
E = TypeVar("E")
E_co = TypeVar("E_co", covariant=True)

# Comparing classes takes longer than encoding a state and only yields a warning, so later states are sampled.
FULLY_CHECKED_STATES = 500
CLASS_CHECK_INTERVAL = 61

TOMBSTONE = "gesta.deleted"
INCOMPLETE = ":incomplete"
"""Ends the type of a state that has lost a value. No server keeps it, and older ones pass the suffix to callers."""


@dataclass(frozen=True, slots=True)
class Context:
    """What `decide` knows about a command, apart from its data."""

    kind: str
    key: str
    command: str
    """The command's name."""
    id: str
    revision: int
    """The revision of the state on which the command is decided."""
    metadata: Mapping[str, str]
    now: datetime
    """The time at which the server received the command. Use it instead of the clock."""


@dataclass(frozen=True, slots=True)
class Decision(Generic[E_co]):
    """An accepted command: the events and actions to store atomically, a reply, and whether to delete the entity."""

    events: Sequence[E_co] = ()
    _: KW_ONLY
    actions: Sequence[Action] = ()
    reply: object = None
    delete: bool = False


@dataclass(kw_only=True, slots=True)
class Envelope:
    """The attributes that an entity's `envelope` function sets on an emitted event."""

    id: str | None = None
    time: datetime | None = None
    source: str | None = None
    metadata: Mapping[str, str] | None = None
    tags: Sequence[str] = ()


def has_not_run(result: object) -> bool:
    """Report whether a function returned a coroutine or a generator instead of running, and dispose of it."""
    if inspect.iscoroutine(result):
        result.close()
        return True
    return inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result)


def same(a: object, b: object) -> bool:
    if _protobuf.name_of(type(a)) and type(a) is type(b):  # with NaN, a message may not equal itself
        return a == b or repr(a) == repr(b)
    return a == b or (repr(a) == repr(b) and not difference(a, b))  # a class need not define equality


class Entity(Generic[S, C, E]):
    """An entity kind with the state S, the commands C and the events E.

    `decide` returns a `Decision` or raises `Rejected`, and must not modify the state. `fold` returns the state after
    an event. Both are synchronous and pure: they may be called again with the same arguments, in any process.

    `commands` and `events` map stored names to classes. An event with schema versions maps to {version: class}.
    `sends` lists the kinds that its actions may address, including its own for timers. `replies` maps command names to
    the generated Protobuf classes of their replies, so that the server can convert them to JSON.

    `strict` refuses a value that a reader would not get back, and a command with a field that no attached build
    declares, instead of warning. `reveal_hidden` stores and returns excluded fields, and returns secrets and
    subclasses' fields in replies. A client can also set them.

    `allow_unreadable` lets this build attach although it cannot read some stored events, as after a rollback.
    """

    def __init__(
        self,
        kind: str,
        *,
        state: type[S],
        commands: Mapping[str, type[Any]],
        events: Mapping[str, type[Any] | Mapping[int, type[Any]]],
        decide: Callable[[S, C, Context], Decision[E]],
        fold: Callable[[S, E], S],
        initial: Callable[[], S] | None = None,
        replies: Mapping[str, type[Any]] | None = None,
        sends: Collection[str] = (),
        envelope: Callable[[E, Context], Envelope] | None = None,
        ignored: Mapping[str, Collection[int]] | None = None,
        state_type: str | None = None,
        state_version: int = 0,
        old_states: Mapping[int, Callable[[Snapshot], S]] | None = None,
        snapshot_every: int | None = 100,
        idle: float | None = None,
        new_life: bool = False,
        check_replay: bool = False,
        timeout: float | None = None,
        concurrency: int | None = None,
        queue: int | None = None,
        entity_queue: int | None = None,
        strict: bool = False,
        reveal_hidden: bool = False,
        allow_unreadable: bool = False,
    ) -> None:
        self.kind = kind
        self._rules = Rules(strict, reveal_hidden)
        if isinstance(sends, str):
            raise self._invalid("sends", "sends must be a list of kinds, not a string")
        self.decide = decide
        self.fold = fold
        self.initial: Callable[[], S] = initial or state
        self._envelope = envelope
        self._state = codec_for(state)
        self._encoded_states = itertools.count()
        self._folds_in_place = 0
        self._copying_folds = 0
        self._old_states = dict(old_states or {})
        self._ignored = {name: sorted(versions) for name, versions in (ignored or {}).items()}
        self._command_classes = dict(commands)
        self._commands = {name: codec_for(cls) for name, cls in commands.items()}
        self._command_names: dict[type[Any], list[str]] = {}
        for name, cls in commands.items():
            self._command_names.setdefault(cls, []).append(name)
        self._events: dict[tuple[str, int], type[Any]] = {}
        self._emitted: dict[type[Any], tuple[str, int]] = {}
        replies = replies or {}
        for name, cls in replies.items():
            if name not in commands or not _protobuf.name_of(cls):
                raise self._invalid("replies", f"replies[{name!r}] must map a command to a generated Protobuf class")
        state_type = state_type or _protobuf.name_of(state) or kind
        self._kind = runtime_pb2.EntityKind(
            name=kind,
            commands=[
                {"name": name, "type": _protobuf.name_of(cls), "reply_type": _protobuf.name_of(replies.get(name))}
                for name, cls in commands.items()
            ],
            ignored=[{"name": name, "versions": versions} for name, versions in self._ignored.items()],
            state={"name": state_type, "version": state_version, "reads": sorted(self._old_states)},
            snapshots={"every": snapshot_every} if snapshot_every else {"never": True},
            sends=sorted(set(sends)),
            new_life=new_life,
            check_replay=check_replay,
            concurrency=concurrency,
            queue=queue,
            entity_queue=entity_queue,
            allow_unreadable=allow_unreadable,
        )
        for name, duration, seconds in (("idle", self._kind.idle, idle), ("timeout", self._kind.timeout, timeout)):
            if seconds is not None:
                check_seconds(name, seconds)
                duration.FromNanoseconds(round(seconds * 1e9))
        for name, versions in events.items():
            self._add_event(name, versions if isinstance(versions, Mapping) else {0: versions})
        classes = [state, *commands.values(), *replies.values(), *self._emitted]
        self._messages = [cls for cls in classes if _protobuf.name_of(cls)]
        for name, function in (("decide", decide), ("fold", fold)):
            if inspect.iscoroutinefunction(function):
                raise self._invalid(name, f"{name} must be synchronous and pure, not an async function")
        try:
            self.initial()
        except (TypeError, ValueError) as e:
            raise self._invalid("initial", f"give every field of the state a default, or pass initial: {e}") from e

    def __repr__(self) -> str:
        return f"<Entity {self.kind!r}>"

    def decode_event(self, event: RecordedEvent) -> E:
        """Return a stored event as its registered class. It fails for a tombstone and for ignored events."""
        return self._read_event(event.event)

    def decode_state(self, snapshot: Snapshot) -> S:
        """Return an encoded state, of the current version or one in `old_states`, as the state class."""
        own = self._kind.state
        if snapshot.type not in (own.name, own.name + INCOMPLETE):
            raise invalid("state", f"cannot decode a state of type {snapshot.type!r} as {own.name!r}")
        if snapshot.version == own.version:
            state: S = self._state.decode(snapshot.content_type, snapshot.raw)
            if not self._has_templates and TYPE.encode() not in snapshot.raw:  # which names a subclass
                return state
        elif snapshot.version in self._old_states:
            state = self._old_states[snapshot.version](snapshot)
        else:
            raise invalid("state", f"state version {snapshot.version} of {self.kind} is not in old_states")
        state, failures = restore_classes(state, self.initial, lambda: self._repairs)
        if failures:
            DEFAULT.report(failures, type(state), f"the state of {self.kind}")
        return state

    @functools.cached_property
    def _has_templates(self) -> bool:
        return self._state.content_type == JSON and has_templates(self._state._schema, self.initial())

    @functools.cached_property
    def _repairs(self) -> Repairs:
        records = self._state._schema._classes if self._state.content_type == JSON else ()
        return Repairs([self.fold], [*records, *self._emitted])

    def _served_with(self, rules: Rules) -> "Entity[S, C, E]":
        """Return this kind as a client with these rules serves it."""
        self._kind.state.incomplete = self._state.omits_fields  # only now, because the class may have been undefined
        if self._rules | rules == self._rules:
            return self
        served = copy.copy(self)
        served._rules |= rules
        return served

    def _invalid(self, field: str, message: str) -> GestaError:
        return invalid(field, f"invalid entity {self.kind!r}: {message}")

    def _add_event(self, name: str, versions: Mapping[int, type[Any]]) -> None:
        if name.startswith("gesta."):
            raise self._invalid("events", f"event {name}: the prefix gesta. is reserved")
        for version, cls in sorted(versions.items()):
            other, _ = self._emitted.get(cls, (name, 0))
            if other != name:
                raise self._invalid("events", f"the events {other} and {name} need separate classes")
            codec_for(cls)  # fails now for a class that cannot be encoded
            self._events[name, version] = cls
            self._emitted[cls] = name, version
        newest = versions.get(max(versions, default=0))
        self._kind.events.add(name=name, versions=sorted(versions), type=_protobuf.name_of(newest))

    def _command_name(self, command: object) -> str:
        names = self._command_names.get(type(command), ())
        if len(names) != 1:
            cls = type(command).__name__
            raise invalid("command", f"{cls} is not registered as exactly one command of {self.kind}; pass its name")
        return names[0]

    def _ignores(self, event: event_pb2.Event) -> bool:
        versions = self._ignored.get(event.type)
        if versions is None or (event.type, event.schema_version) in self._events:
            return False
        return not versions or event.schema_version in versions

    def _read_event(self, event: event_pb2.Event) -> E:
        cls = self._events.get((event.type, event.schema_version))
        if cls is None:
            raise invalid("type", f"event {event.type} version {event.schema_version} is not registered in {self.kind}")
        decoded: E = codec_for(cls).decode(event.content_type, event.data)
        return decoded

    def _write_event(self, event: E, context: Context | None = None) -> event_pb2.Event:
        self._emit(written := event_pb2.Event(), event, context)
        return written

    def _emit_all(self, into: runtime_pb2.Acceptance, state: S, events: Sequence[E], context: Context) -> list[E]:
        """Encode the events that were decided on a state, and return them as they will be read back."""
        pairs = []
        read = []
        findings: list[Finding] = []
        for event in events:
            encoded = self._emit(into.events.add(), event, context)
            pairs.append((event, encoded))
            read.append(encoded.read)
            findings += encoded.findings
        if findings and not into.delete:  # a deleted entity has no state
            emitted = [Emitted(self._emitted[type(event)][0], event, encoded) for event, encoded in pairs]
            encode_state = functools.partial(self._state.round_trip, mode=mode_of(self._rules))
            OmissionCheck(self.kind, state, emitted, self._fold, encode_state).run()
        return read

    def _emit(self, into: event_pb2.Event, event: E, context: Context | None) -> Encoded:
        if type(event) not in self._emitted:
            raise invalid("type", f"{type(event).__name__} is not a registered event of {self.kind}")
        into.type, version = self._emitted[type(event)]
        if version:
            into.schema_version = version
        codec: Codec[E] = codec_for(type(event))
        into.content_type = codec.content_type
        encoded = codec.encode_and_read(with_sorted_sets(event, self._rules), mode_of(self._rules))
        if encoded.unreadable:
            raise self._unreadable(into.type, encoded)
        if encoded.findings:
            self._rules.report(encoded.findings, type(event), f"the event {into.type} of {self.kind}")
        into.data = encoded.data
        if self._envelope and context:
            set_attributes(into, self._envelope(event, context))
        return encoded

    def _unreadable(self, name: str, encoded: Encoded) -> GestaError:
        field = getattr(encoded.unreadable, "details", {}).get("field", "data")
        problem = "a replay could not decode it without what its type excludes or its serializers change"
        remedy = f"give the field a default, make the serializer's result valid, or, to store excluded fields, {REVEAL}"
        return invalid(field, f"cannot store the event {name} of {self.kind}: {field}: {problem}; {remedy}")

    def _write_reply(self, reply: object) -> tuple[str, bytes]:
        return encode_reply(reply, self._rules, self.kind)

    def _redact(self, rejection: Rejected) -> Rejected:
        """Remove from the details of a rejection what their types hide."""
        for name, detail in rejection._objects.items():
            text = redact(detail, name, self._rules)
            if text is not None:
                rejection.details[name] = text
        return rejection

    def _write_actions(self, actions: Sequence[Action], key: str) -> list[runtime_pb2.Action]:
        """Encode actions and check the kind's own command names, since a typo would otherwise fail only on delivery."""
        written = [write_action(action, self.kind, key, self._command_classes, self._rules) for action in actions]
        for action in written:
            send = action.send
            if send.kind == self.kind and send.command not in self._commands:
                raise invalid("actions", f"{self.kind} has no command {send.command!r}; add it to commands")
            if send.on_failure and send.on_failure not in self._commands:
                raise invalid("actions", f"{self.kind} has no failure command {send.on_failure!r}; add it to commands")
        return written

    def _encode_state(self, state: S, check_classes: bool = True) -> tuple[Encoded, list[Finding]]:
        """Encode a state, and return what it loses. Only a state that loses nothing may become a snapshot."""
        encoded = self._state.round_trip(with_sorted_sets(state, self._rules), mode_of(self._rules))
        exposed = [finding for finding in encoded.findings if finding.effect is Effect.EXPOSED]
        lost = [finding for finding in encoded.findings if finding.effect is not Effect.EXPOSED]
        equal = False
        if not lost and not encoded.unreadable:
            equal = same(state, encoded.read)
            if check_classes or not equal:
                loaded, _ = restore_classes(encoded.read, self.initial, lambda: self._repairs)
                encoded = encoded._replace(read=loaded)
                equal = equal or same(state, loaded)
        if not lost and not equal:
            found = difference(state, encoded.read)
            problem = "it would be converted; give each field a value of exactly its annotated type"
            lost = [Finding(Effect.CHANGED, found.path if found else (), problem)]
        if error := self._rules.first_error(lost):
            message = f"the state of {self.kind} changes when it is stored and loaded"
            raise Changed("invalid", f"{message}: {dotted(error.path)}: {error.problem}", {"field": "state"})
        if not lost and self._rules.started:  # not an error, because a replay restores these types
            lost = retyped_scalars(state, encoded.read)
        if lost:
            subject = f"the state of {self.kind}" + ("" if self._kind.snapshots.never else " (no snapshot is taken)")
            DEFAULT.report(lost, type(state), subject)
        elif check_classes and not self._kind.snapshots.never:  # not an error, since releases have accepted it
            # A fold that copies its state may still return it for an event that it ignores.
            in_place = self._folds_in_place >= max(self._copying_folds, 1)
            changes = changed_parts(state, encoded.read, in_place) + retyped_scalars(state, encoded.read)
            DEFAULT.report(changes, type(state), f"the state of {self.kind}")
        if exposed:
            self._rules.report(exposed, type(state), f"the state of {self.kind}")
        return encoded, lost

    def _write_state(self, state: S, revision: int) -> tuple[entities_pb2.EntityState, bool]:
        """Encode a state, and report whether the entity can be loaded from the result."""
        number = next(self._encoded_states)
        encoded, lost = self._encode_state(state, number < FULLY_CHECKED_STATES or number % CLASS_CHECK_INTERVAL == 0)
        own = self._kind.state
        written = entities_pb2.EntityState(
            type=own.name,
            version=own.version,
            content_type=self._state.content_type,
            data=encoded.data,
            revision=revision,
        )
        return written, not lost

    def _decide(self, state: S, command: C, context: Context) -> Decision[E]:
        decision: object = self.decide(state, command, context)
        if isinstance(decision, (Rejected, RetryAfter)):
            raise decision
        if not isinstance(decision, Decision):
            hint = "be synchronous" if has_not_run(decision) else f"return a Decision, not {type(decision).__name__}"
            raise TypeError(f"decide must {hint}")
        return decision

    def _fold(self, state: S, event: E) -> S:
        after = self.fold(state, event)
        if after is state:
            self._folds_in_place += 1
        else:
            self._copying_folds += 1
        if type(after) is not type(state):
            if has_not_run(after):
                raise TypeError("fold must be synchronous")
            if after is None and not self._is_state(after):
                raise TypeError(f"fold returned None for {type(event).__name__}; it must return the state")
        return after

    def _is_state(self, value: object) -> bool:
        try:
            return not self._state.round_trip(value).findings
        except GestaError:
            return False
