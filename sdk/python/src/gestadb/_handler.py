"""The handler's side of Runtime.Attach. It performs no I/O."""

import itertools
import logging
import sys
import time
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, TypeAlias, cast

from gestadb import _protobuf
from gestadb._backup import Backup, clone
from gestadb._codec import set_payload
from gestadb._declared import declare
from gestadb._entity import INCOMPLETE, TOMBSTONE, Context, Entity
from gestadb._errors import USER_ERRORS, GestaError, Rejected, RetryAfter, describe, invalid, truncate, utf8
from gestadb._fields import Fields, command_fields
from gestadb._findings import DEFAULT, Rules
from gestadb._modifications import Modifications
from gestadb._pb import entities_pb2, event_pb2
from gestadb._pb import runtime_pb2 as pb
from gestadb._results import snapshot_of, time_of

log = logging.getLogger("gestadb")

AnyEntity: TypeAlias = Entity[Any, Any, Any]

METHOD = "/gesta.v1.Runtime/Attach"
PROTOCOL_VERSION = 1
ROUTING_HEADER = "gesta-routing"  # with it, a node confirms that it records command fields
MAX_FRAME_HEADER = "gesta-max-frame-bytes"  # the size of the largest frame that a node reads; older nodes omit it
CREDIT = 1024
STARTUP_TIMEOUT = 60.0
RESTART_DELAY = 5.0  # after a failure of a handler that serves in the background
DRAIN_TIMEOUT = 10.0
DRAIN_QUIET_PERIOD = 0.5  # how long a draining handler waits for further tasks if the server does not confirm the end
MAX_TEXT_BYTES = 4 << 10
MAX_STATE_BYTES = 4 << 20  # of the optional states in one result
MAX_OPTIONAL_TYPES_BYTES = 1 << 20  # without `start`, more could make a server refuse a Hello that it used to accept
SMALL_STATE_BYTES = 256  # up to this encoded size, a state is verified after every command
REMEASURE_EVENTS = 32  # after this many events, a small state is measured again
RESULT_TARGET_BYTES = 256 << 10  # results are sent at this size, even if their frame has more tasks


class Service:
    """The entity kinds that a process serves, and the cache that its attachments share."""

    def __init__(
        self,
        entities: Sequence[AnyEntity],
        name: str,
        build: str,
        process: str,
        cache_size: int,
        rules: Rules = DEFAULT,
        accepts_invitations: bool = False,
        started: bool = False,
    ) -> None:
        self.entities = {entity.kind: entity._served_with(rules) for entity in entities}
        if not (entities or started) or len(self.entities) < len(entities):
            raise invalid("entities", "serve needs at least one entity, and their kinds must be distinct")
        self.modifications = {kind: Modifications(entity, started) for kind, entity in self.entities.items()}
        self.name, self.cache_size = name, cache_size
        self.sessions: OrderedDict[tuple[int, str, str], _Session] = OrderedDict()  # by attachment, kind and key
        self.attachment_ids = itertools.count()
        self.idle_since: float | None = 0.0  # None while a frame is being processed, for which others may be waiting
        self.accepted = False  # by any server, at any time
        self._refusal: BaseException | None = None
        self.fields: dict[tuple[str, str], Fields] = {}  # by kind and command
        self.on_older_node = False  # the latest node ignored the fields, so no strict command would arrive
        kinds = [self._describe(entity) for entity in self.entities.values()]
        typed = [_with_types(kind, self.entities[kind.name]) for kind in kinds]  # older servers ignore the types
        if started or sum(kind.ByteSize() for kind in typed) <= MAX_OPTIONAL_TYPES_BYTES:
            kinds = typed
        name, build, process = utf8("service", name), utf8("build", build), utf8("process", process)
        hello = pb.Hello(
            service=name, build=build, process=process, protocol=PROTOCOL_VERSION, credit=CREDIT, kinds=kinds
        )
        hello.accepts_invitations = accepts_invitations
        hello.started = started
        hello.descriptors = _protobuf.descriptor_set(cls for entity in entities for cls in entity._messages)
        self.hello = pb.HandlerFrame(hello=hello).SerializeToString()

    def _describe(self, entity: AnyEntity) -> pb.EntityKind:
        """Return the declaration of a kind, and record the fields of its commands."""
        kind = pb.EntityKind(strict=entity._rules.strict)
        kind.MergeFrom(entity._kind)
        registered = [*entity._command_classes.values(), *entity._emitted]
        for command in kind.commands:
            cls = entity._command_classes[command.name]
            fields = command_fields(cls, registered)
            if fields:
                self.fields[kind.name, command.name] = fields
                command.fields.CopyFrom(pb.CommandFields(paths=fields.paths))
            elif cls not in (bytes, bytearray):
                log.warning(
                    "cannot list the fields of the command %s of %s, so a deployment can drop one unnoticed; "
                    "use a dataclass, or a model without its own __init__ or a validator of its raw input",
                    command.name,
                    kind.name,
                )
        for event in kind.events:
            for version in event.versions:
                cls = entity._events[event.name, version]
                fields = command_fields(cls, registered)
                message = _protobuf.name_of(cls)
                inherits_type = event.type and not message  # the server would read the fields of that message
                if fields and not inherits_type:
                    other = message if message != event.type else ""
                    event.fields[version].CopyFrom(pb.CommandFields(paths=fields.paths, type=other))
        return kind

    def failed(self, error: BaseException) -> bool:
        """Record the failure of a handler that serves in the background, and report whether to attach it again."""
        if self.accepted:
            log.error("handler %s failed; retrying in %g s: %s", self.name, RESTART_DELAY, describe(error))
        else:
            self._refusal = error
        return self.accepted

    def check_started(self, timeout: float) -> None:
        """Raise the reason why no server has accepted the handler, unless one has."""
        if not self.accepted:
            message = f"no server accepted handler {self.name} within {timeout:g} s; check the address and the server"
            raise self._refusal or GestaError("unavailable", message)


def _with_types(untyped: pb.EntityKind, entity: AnyEntity) -> pb.EntityKind:
    """Return the declaration of a kind with the types of its state, commands and events."""
    kind = pb.EntityKind()
    kind.CopyFrom(untyped)
    registered = [entity._state._cls, *entity._command_classes.values(), *entity._emitted]
    reveal = entity._rules.reveal_hidden
    kind.state.schema = declare(entity._state._cls, "state", registered, reveal)
    for command in kind.commands:
        command.schema = declare(entity._command_classes[command.name], "command", registered, reveal)
    for event in kind.events:
        for version in event.versions:
            schema = declare(entity._events[event.name, version], "event", registered, reveal)
            if schema:
                event.schemas[version] = schema
    return kind


@dataclass(slots=True)
class _Session:
    """The cached state of one entity."""

    entity: AnyEntity
    modifications: Modifications
    id: int
    revision: int
    state: Any
    checked: bool = False  # a state of this session has been encoded and read back
    next_snapshot: int = 0  # after a state that lost a value, the revision at which to try again
    backup: Backup | None = None
    unverified: bool = False  # an accepted command may have made a change that must be undone
    small: bool = True
    next_measurement: int = 0  # a revision

    def verify(self) -> None:
        """Undo the changes that accepted commands have made to the state."""
        if self.unverified and self.backup and not self.backup.shares_data:
            self.unverified = False
            self.state = self.backup.restore(self.state, self.entity._fold, self.modifications.matches)

    def verify_accepted(self) -> None:
        """Verify the state after an accepted command, if that is cheap or has been necessary before."""
        if self.small or self.modifications.found:
            self.verify()
        if self.small and self.revision >= self.next_measurement:
            stored = self.modifications.stored_data(self.state)
            self.small = stored is not None and len(stored.data) <= SMALL_STATE_BYTES
            self.next_measurement = self.revision + REMEASURE_EVENTS

    def encode(self) -> tuple[entities_pb2.EntityState, bool]:
        """Encode the state, and report whether it may become a snapshot."""
        self.verify()
        self.checked = True
        state, complete = self.entity._write_state(self.state, self.revision)
        self.small = len(state.data) <= SMALL_STATE_BYTES
        self.next_measurement = self.revision + REMEASURE_EVENTS
        return state, complete

    def snapshot(self) -> entities_pb2.EntityState | None:
        """Return the state for the server to store, unless it would lose a value."""
        if self.revision < self.next_snapshot:
            return None
        state, complete = self.encode()
        if not complete:
            self.next_snapshot = self.revision + self.entity._kind.snapshots.every
        return state if complete else None

    def for_caller(self, kept: bool) -> entities_pb2.EntityState:
        """Return the state for a caller. `kept` is whether the server would also load the entity from it."""
        state, complete = self.encode()
        if kept and not complete:
            state.type += INCOMPLETE
        return state

    def back_up(self) -> Backup:
        if self.backup and self.backup.outdated:
            self.verify()  # a new backup would include the changes
        if self.backup and self.backup.shares_data and self.modifications.undone:
            self.backup = None  # a new one has no events to fold
        if self.backup is None or self.backup.outdated:
            self.backup = Backup(self.state)
        return self.backup

    def replay(self, events: Iterable[event_pb2.RecordedEvent]) -> None:
        entity = self.entity
        for recorded in events:
            if recorded.revision <= self.revision:
                continue
            self.verify()
            self.backup = None
            event = recorded.event
            if event.type == TOMBSTONE:
                self.state = clone(entity.initial())
            elif not entity._ignores(event):
                self.state = entity._fold(self.state, _read_stored(entity, event))
            self.revision = recorded.revision


def _read_stored(entity: AnyEntity, event: event_pb2.Event) -> Any:
    try:
        return entity._read_event(event)
    except GestaError as e:
        if (event.type, event.schema_version) not in entity._events:
            raise
        remedy = (
            f"the class of {event.type} version {event.schema_version} must read its stored events: give a new field a "
            "default, or make the change in a new version of the event"
        )
        raise GestaError(e.code, f"{e.message}; {remedy}", e.details) from None  # the cause would log the event's data


@dataclass(slots=True)
class _Task:
    """A task whose parts are arriving. Without a session or an error, the handler lacks the state that it needs."""

    first: pb.Task
    session: _Session | None = None
    error: BaseException | None = None


class Invited(NamedTuple):
    """A secondary attachment for the driver to open."""

    primary: "Handler"
    node_id: str
    address: str
    ticket: bytes


class Handler:
    """One attachment. `send` queues an encoded frame, or None to close the stream.

    `poll` may be called concurrently with `receive`. A result that loses the race with Goodbye is not sent, and the
    server reassigns its task.
    """

    def __init__(self, service: Service, send: Callable[[bytes | None], None], invited: Invited | None = None) -> None:
        self._service = service
        self._send = send
        self._primary = invited.primary if invited else None
        self.secondaries: set[str] = set()  # the nodes to which a secondary of this attachment is connecting or open
        self._id = next(service.attachment_ids)  # nodes number their sessions independently
        self._sessions = service.sessions
        self._tasks: dict[int, _Task] = {}
        self._deadline: float | None = None  # set while draining
        self._finished = False
        self.attached = False
        self._routed = False
        self._max_frame_bytes = sys.maxsize
        self._closed = False
        send(service.hello + pb.HandlerFrame(ticket=invited.ticket if invited else None).SerializeToString())

    def close(self) -> None:
        """Drop the sessions of an attachment that has ended, and let its secondaries drain."""
        self._closed = True
        if self.attached:
            for name in [name for name in self._sessions if name[0] == self._id]:
                del self._sessions[name]

    def opened(self, headers: Iterable[tuple[str, str | bytes]] | None) -> None:
        for name, value in headers or ():
            if name == ROUTING_HEADER:
                self._routed = True
            elif name == MAX_FRAME_HEADER:
                self._max_frame_bytes = int(value)

    def receive(self, data: bytes) -> Sequence[Invited]:
        """Process a frame, and return the secondaries to open."""
        frame = pb.ServerFrame.FromString(data)
        self._service.idle_since = None
        try:
            self._process_frame(frame)
        finally:
            self._service.idle_since = time.monotonic()
        return self._accept(frame.invitations) if frame.invitations and not self._primary else ()

    def _accept(self, invitations: Iterable[pb.Invitation]) -> list[Invited]:
        new = {offer.node_id: offer for offer in invitations if offer.node_id not in self.secondaries}
        self.secondaries.update(new)
        return [Invited(self, offer.node_id, offer.address, offer.ticket) for offer in new.values()]

    def _welcomed(self, welcome: pb.Welcome) -> None:
        self.attached = True
        if not self._primary:
            self._service.on_older_node = not self._routed
            self._service.accepted = True
            log.info("handler attached to node %s as %s", welcome.node_id, welcome.process)

    def _process_frame(self, frame: pb.ServerFrame) -> None:
        if frame.HasField("welcome"):
            self._welcomed(frame.welcome)
        for evict in frame.evicts[:]:  # a slice of a repeated field is faster to iterate over
            self._evict(evict)
        parts = deque(frame.tasks[:])
        while parts:
            self._answer(parts)
        for fault in frame.faults[:]:
            if f'{INCOMPLETE}"' in fault.message:
                continue  # an older server confirms that it has not stored the state
            log.error("server rejected a result for %s/%s: %s: %s", fault.kind, fault.key, fault.code, fault.message)
        for warning in cast("Iterable[pb.Warning]", frame.warnings[:]):  # the stub means the built-in class
            log.warning("%s", warning.message)
        if frame.HasField("drain"):
            self._goodbye()

    def _answer(self, parts: deque[pb.Task]) -> None:
        """Take tasks until their results fill a frame, and send it."""
        reply = pb.HandlerFrame()
        results = reply.results
        size = 0
        credit = 0
        while parts and size < RESULT_TARGET_BYTES:
            part = parts.popleft()
            commands = part.commands[:]
            result = results.add()
            if self._process(part, commands, result):
                credit += len(commands) or 1
                size += result.ByteSize()
            else:
                del results[-1]
        if credit:
            reply.credit = credit
            self._send_results(reply)

    def _send_results(self, reply: pb.HandlerFrame) -> None:
        """Send a frame, in parts if necessary. An oversized one would end the attachment for all entities."""
        frame = reply.SerializeToString()
        if len(frame) <= self._max_frame_bytes:
            self._send(frame)
            return
        for result in reply.results:
            self._send(self._frame_of(result))
        self._send(pb.HandlerFrame(credit=reply.credit).SerializeToString())

    def _frame_of(self, result: pb.Result) -> bytes:
        """Return a frame with one result, or with the failure of its task if that does not fit."""
        frame = pb.HandlerFrame(results=[result]).SerializeToString()
        if len(frame) <= self._max_frame_bytes:
            return frame
        message = (
            f"its result of {len(frame)} bytes does not fit in a message of {self._max_frame_bytes}; "
            "reduce the size of the state or the events"
        )
        failed = pb.Result(task_id=result.task_id, failure={"message": message})
        return pb.HandlerFrame(results=[failed]).SerializeToString()

    def poll(self, stopping: bool) -> bool:
        """Advance a graceful shutdown, and report whether the driver must cancel the call."""
        now, idle_since = time.monotonic(), self._service.idle_since
        stopping = stopping or bool(self._primary and self._primary._closed)
        if self._deadline is None:
            if stopping and self.attached:
                self._deadline = now + DRAIN_TIMEOUT
                self._send(pb.HandlerFrame(drain={"reason": "process is shutting down"}).SerializeToString())
            return stopping and not self.attached and idle_since is not None
        started = self._deadline - DRAIN_TIMEOUT
        if idle_since is not None and not self._tasks and now - max(idle_since, started) >= DRAIN_QUIET_PERIOD:
            self._goodbye()
        return now >= self._deadline

    def _goodbye(self) -> None:
        if not self._finished:
            self._finished = True
            self._deadline = time.monotonic() + 2 * DRAIN_QUIET_PERIOD
            self._send(pb.HandlerFrame(goodbye={"reason": "drained"}).SerializeToString())
            self._send(None)

    def _evict(self, evict: pb.Evict) -> None:
        name = self._id, evict.kind, evict.key
        session = self._sessions.get(name)
        if session and session.id == evict.session:
            del self._sessions[name]
        for task_id, task in list(self._tasks.items()):
            if (task.first.kind, task.first.key, task.first.session) == (evict.kind, evict.key, evict.session):
                del self._tasks[task_id]

    def _process(self, part: pb.Task, commands: list[pb.Command], result: pb.Result) -> bool:
        """Process a task or one of its parts. After the last part, fill in the result and return True."""
        task_id = result.task_id = part.id
        task = self._tasks.pop(task_id, None)
        if task and _is_abandoned(task.first, part):
            return True
        try:
            if task is None:
                task = _Task(part)
                task.session = self._take_session(part)
            if task.session:
                events = part.events
                if events:
                    task.session.replay(events)
                if not part.more:
                    self._finish(task.first, part, commands, task.session, result)
                    return True
        except USER_ERRORS as e:
            assert task
            log.exception("task for %s/%s failed", task.first.kind, task.first.key)
            task.session, task.error = None, e
        if part.more:
            self._tasks[task_id] = task
            return False
        if task.error is not None:
            message = truncate(describe(task.error), MAX_TEXT_BYTES)
            result.CopyFrom(pb.Result(task_id=task_id, failure={"message": message}))  # without earlier decisions
        else:
            result.missing = True
        return True

    def _take_session(self, task: pb.Task) -> _Session | None:
        """Return the state that a task starts from. It is out of the cache until the task has succeeded."""
        entity = self._service.entities.get(task.kind)
        if entity is None:
            raise invalid("kind", f"this process does not serve the kind {task.kind!r}")
        number = task.session
        cached = self._sessions.pop((self._id, entity.kind, task.key), None) if number else None
        if task.base != pb.TASK_BASE_COLD:
            return cached if cached and cached.id == number and cached.revision <= task.revision else None
        modifications = self._service.modifications[entity.kind]
        if task.HasField("carried"):
            state = entity.decode_state(snapshot_of(task.carried))
            return _Session(entity, modifications, task.session, task.carried.revision, state)
        initial = clone(entity.initial())  # it may return a shared object
        return _Session(entity, modifications, task.session, 0, initial)

    def _finish(
        self, task: pb.Task, last: pb.Task, commands: list[pb.Command], session: _Session, result: pb.Result
    ) -> None:
        if session.revision != task.revision:
            raise ValueError(f"the task is for revision {task.revision}, but its events end at {session.revision}")
        key = task.key
        if task.want_state or last.want_state:
            kind = session.entity._kind
            # The server compares a past state with a snapshot, or continues from it in reads of later revisions.
            reused = not task.session and (kind.check_replay or not kind.state.incomplete)
            result.state.CopyFrom(session.for_caller(reused))
        states = _WantedStates(task.state_at or last.state_at, task.every_state or last.every_state)
        deleted = False
        for command in commands:
            if deleted:  # only the server knows whether the entity can be recreated
                result.decisions.append(_retry(0, "the previous command deleted the entity"))
                continue
            decision = result.decisions.add()
            acceptance = decision.acceptance
            backup = session.back_up()
            decided = _decide(session, key, command, acceptance)
            # If it discards events, the server also discards the session. Otherwise it assumes an unchanged state.
            if not isinstance(decided, list) or not decided:
                session.state = backup.restore(session.state, session.entity._fold)
            if isinstance(decided, list):
                _apply(session, decided, acceptance, command.return_state, states)
                deleted = acceptance.delete
            else:
                decision.CopyFrom(decided)
        if session.id and not deleted:
            result.kept, result.revision = True, session.revision
            self._sessions[self._id, session.entity.kind, key] = session
            if len(self._sessions) > self._service.cache_size:
                self._sessions.popitem(last=False)


@dataclass(slots=True)
class _WantedStates:
    """The snapshots that the server has asked for in one task."""

    at_revision: int
    every_event: bool
    budget: int = MAX_STATE_BYTES
    reached: bool = False  # an earlier decision has reached at_revision


def _is_abandoned(first: pb.Task, part: pb.Task) -> bool:
    """Report whether a part ends its task early and requests nothing, as after the timeout of a read."""
    return not (part.more or first.session or first.want_state or part.want_state or part.commands)


def _decide(session: _Session, key: str, command: pb.Command, into: pb.Acceptance) -> list[Any] | pb.Decision:
    """Decide a command.

    If it is accepted, fill `into` and return the events as they will be read back. Otherwise return the decision.
    """
    entity, name, payload = session.entity, command.name, command.payload
    codec = entity._commands.get(name)
    if codec is None:
        return _rejection("unknown_command", f"{entity.kind} has no command {name!r}", {})
    try:
        try:
            data = codec.decode(payload.content_type, payload.data)
        except Rejected:
            raise  # from the class's own validation
        except GestaError as e:
            return _rejection("invalid", e.message, e.details)
        metadata, now = dict(command.metadata or ()), time_of(command.received_unix_nanos)
        context = Context(entity.kind, key, name, command.id, session.revision, metadata, now)
        decided = entity._decide(session.state, data, context)
        if decided.delete:
            into.delete = True
        events = entity._emit_all(into, session.state, decided.events, context)
        if not events:
            into.SetInParent()
        if decided.actions:
            into.actions.extend(entity._write_actions(decided.actions, key))
        if decided.reply is not None:
            set_payload(into.reply, decided.reply, entity._write_reply(decided.reply))
        return events
    except Rejected as e:
        details = {name: value for name, value in entity._redact(e).details.items() if name != "rejection_code"}
        return _rejection(e.rejection_code, e.message, details)
    except RetryAfter as e:
        return _retry(e.delay, e.reason)
    except USER_ERRORS as e:
        log.exception("command %s for %s/%s failed", name, entity.kind, key)
        return pb.Decision(failure={"message": truncate(describe(e), MAX_TEXT_BYTES)})


def _apply(session: _Session, events: list[Any], into: pb.Acceptance, return_state: bool, want: _WantedStates) -> None:
    """Fold the events of a decision and attach the requested states. An exception fails the whole task."""
    entity = session.entity
    assert session.backup
    session.unverified = session.modifications.undone and bool(events)  # without events, it has just been restored
    for i, event in enumerate(events, 1):
        session.backup.add(event)
        session.state = entity._fold(session.state, event)
        session.revision += 1
        if want.every_event and want.budget > 0 and i < len(events):
            earlier = session.snapshot()
            if earlier is not None:
                into.earlier_states.append(earlier)
                want.budget -= len(earlier.data)
    if len(events) > 1 and len(into.earlier_states) + 1 < len(events):
        del into.earlier_states[:]  # the server computes them from the events
    session.revision += into.delete
    due = 0 < want.at_revision <= session.revision
    state = None
    if return_state:
        state = session.for_caller(kept=due and bool(events))
    elif (due and not want.reached) or (want.every_event and want.budget > 0 and events):
        state = session.snapshot()
    if state is not None:
        into.state.CopyFrom(state)
        want.budget -= len(state.data)
    if events and not session.checked:
        session.encode()  # reveals a state that cannot be stored at the first command, not at the first snapshot
    if session.unverified:
        session.verify_accepted()
    want.reached = due


def _rejection(code: str, message: str, details: dict[str, str]) -> pb.Decision:
    details = {truncate(name, MAX_TEXT_BYTES): truncate(value, MAX_TEXT_BYTES) for name, value in details.items()}
    rejection = pb.Rejection(code=truncate(code, 256), message=truncate(message, MAX_TEXT_BYTES), details=details)
    return pb.Decision(rejection=rejection)


def _retry(seconds: float, reason: str) -> pb.Decision:
    retry = pb.Retry(message=truncate(reason, MAX_TEXT_BYTES))
    retry.after.FromMilliseconds(round(min(max(seconds, 0.001), 60) * 1000))
    return pb.Decision(retry=retry)
