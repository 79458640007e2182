from gestadb._pb import entities_pb2 as _entities_pb2
from gestadb._pb import event_pb2 as _event_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class TaskBase(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    TASK_BASE_UNSPECIFIED: _ClassVar[TaskBase]
    TASK_BASE_HOT: _ClassVar[TaskBase]
    TASK_BASE_WARM: _ClassVar[TaskBase]
    TASK_BASE_COLD: _ClassVar[TaskBase]
TASK_BASE_UNSPECIFIED: TaskBase
TASK_BASE_HOT: TaskBase
TASK_BASE_WARM: TaskBase
TASK_BASE_COLD: TaskBase

class HandlerFrame(_message.Message):
    __slots__ = ("hello", "results", "credit", "drain", "goodbye", "ticket")
    HELLO_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    DRAIN_FIELD_NUMBER: _ClassVar[int]
    GOODBYE_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    hello: Hello
    results: _containers.RepeatedCompositeFieldContainer[Result]
    credit: int
    drain: Drain
    goodbye: Goodbye
    ticket: bytes
    def __init__(self, hello: _Optional[_Union[Hello, _Mapping]] = ..., results: _Optional[_Iterable[_Union[Result, _Mapping]]] = ..., credit: _Optional[int] = ..., drain: _Optional[_Union[Drain, _Mapping]] = ..., goodbye: _Optional[_Union[Goodbye, _Mapping]] = ..., ticket: _Optional[bytes] = ...) -> None: ...

class ServerFrame(_message.Message):
    __slots__ = ("welcome", "evicts", "tasks", "faults", "drain", "warnings", "invitations")
    WELCOME_FIELD_NUMBER: _ClassVar[int]
    EVICTS_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    FAULTS_FIELD_NUMBER: _ClassVar[int]
    DRAIN_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    INVITATIONS_FIELD_NUMBER: _ClassVar[int]
    welcome: Welcome
    evicts: _containers.RepeatedCompositeFieldContainer[Evict]
    tasks: _containers.RepeatedCompositeFieldContainer[Task]
    faults: _containers.RepeatedCompositeFieldContainer[Fault]
    drain: Drain
    warnings: _containers.RepeatedCompositeFieldContainer[Warning]
    invitations: _containers.RepeatedCompositeFieldContainer[Invitation]
    def __init__(self, welcome: _Optional[_Union[Welcome, _Mapping]] = ..., evicts: _Optional[_Iterable[_Union[Evict, _Mapping]]] = ..., tasks: _Optional[_Iterable[_Union[Task, _Mapping]]] = ..., faults: _Optional[_Iterable[_Union[Fault, _Mapping]]] = ..., drain: _Optional[_Union[Drain, _Mapping]] = ..., warnings: _Optional[_Iterable[_Union[Warning, _Mapping]]] = ..., invitations: _Optional[_Iterable[_Union[Invitation, _Mapping]]] = ...) -> None: ...

class Invitation(_message.Message):
    __slots__ = ("node_id", "address", "ticket")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    address: str
    ticket: bytes
    def __init__(self, node_id: _Optional[str] = ..., address: _Optional[str] = ..., ticket: _Optional[bytes] = ...) -> None: ...

class Hello(_message.Message):
    __slots__ = ("service", "build", "protocol", "kinds", "credit", "descriptors", "process", "accepts_invitations", "started")
    SERVICE_FIELD_NUMBER: _ClassVar[int]
    BUILD_FIELD_NUMBER: _ClassVar[int]
    PROTOCOL_FIELD_NUMBER: _ClassVar[int]
    KINDS_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTORS_FIELD_NUMBER: _ClassVar[int]
    PROCESS_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_INVITATIONS_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    service: str
    build: str
    protocol: int
    kinds: _containers.RepeatedCompositeFieldContainer[EntityKind]
    credit: int
    descriptors: bytes
    process: str
    accepts_invitations: bool
    started: bool
    def __init__(self, service: _Optional[str] = ..., build: _Optional[str] = ..., protocol: _Optional[int] = ..., kinds: _Optional[_Iterable[_Union[EntityKind, _Mapping]]] = ..., credit: _Optional[int] = ..., descriptors: _Optional[bytes] = ..., process: _Optional[str] = ..., accepts_invitations: bool = ..., started: bool = ...) -> None: ...

class EntityKind(_message.Message):
    __slots__ = ("name", "commands", "events", "state", "snapshots", "idle", "new_life", "check_replay", "timeout", "concurrency", "queue", "entity_queue", "ignored", "sends", "strict", "allow_unreadable")
    NAME_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOTS_FIELD_NUMBER: _ClassVar[int]
    IDLE_FIELD_NUMBER: _ClassVar[int]
    NEW_LIFE_FIELD_NUMBER: _ClassVar[int]
    CHECK_REPLAY_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    CONCURRENCY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ENTITY_QUEUE_FIELD_NUMBER: _ClassVar[int]
    IGNORED_FIELD_NUMBER: _ClassVar[int]
    SENDS_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    ALLOW_UNREADABLE_FIELD_NUMBER: _ClassVar[int]
    name: str
    commands: _containers.RepeatedCompositeFieldContainer[CommandType]
    events: _containers.RepeatedCompositeFieldContainer[EventType]
    state: StateType
    snapshots: SnapshotPolicy
    idle: _duration_pb2.Duration
    new_life: bool
    check_replay: bool
    timeout: _duration_pb2.Duration
    concurrency: int
    queue: int
    entity_queue: int
    ignored: _containers.RepeatedCompositeFieldContainer[EventType]
    sends: _containers.RepeatedScalarFieldContainer[str]
    strict: bool
    allow_unreadable: bool
    def __init__(self, name: _Optional[str] = ..., commands: _Optional[_Iterable[_Union[CommandType, _Mapping]]] = ..., events: _Optional[_Iterable[_Union[EventType, _Mapping]]] = ..., state: _Optional[_Union[StateType, _Mapping]] = ..., snapshots: _Optional[_Union[SnapshotPolicy, _Mapping]] = ..., idle: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., new_life: bool = ..., check_replay: bool = ..., timeout: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., concurrency: _Optional[int] = ..., queue: _Optional[int] = ..., entity_queue: _Optional[int] = ..., ignored: _Optional[_Iterable[_Union[EventType, _Mapping]]] = ..., sends: _Optional[_Iterable[str]] = ..., strict: bool = ..., allow_unreadable: bool = ...) -> None: ...

class CommandType(_message.Message):
    __slots__ = ("name", "type", "reply_type", "fields", "schema")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    REPLY_TYPE_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    SCHEMA_FIELD_NUMBER: _ClassVar[int]
    name: str
    type: str
    reply_type: str
    fields: CommandFields
    schema: str
    def __init__(self, name: _Optional[str] = ..., type: _Optional[str] = ..., reply_type: _Optional[str] = ..., fields: _Optional[_Union[CommandFields, _Mapping]] = ..., schema: _Optional[str] = ...) -> None: ...

class CommandFields(_message.Message):
    __slots__ = ("paths", "ignore_case", "type")
    PATHS_FIELD_NUMBER: _ClassVar[int]
    IGNORE_CASE_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    paths: _containers.RepeatedScalarFieldContainer[str]
    ignore_case: bool
    type: str
    def __init__(self, paths: _Optional[_Iterable[str]] = ..., ignore_case: bool = ..., type: _Optional[str] = ...) -> None: ...

class EventType(_message.Message):
    __slots__ = ("name", "versions", "type", "fields", "schemas")
    class FieldsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: CommandFields
        def __init__(self, key: _Optional[int] = ..., value: _Optional[_Union[CommandFields, _Mapping]] = ...) -> None: ...
    class SchemasEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: str
        def __init__(self, key: _Optional[int] = ..., value: _Optional[str] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERSIONS_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    SCHEMAS_FIELD_NUMBER: _ClassVar[int]
    name: str
    versions: _containers.RepeatedScalarFieldContainer[int]
    type: str
    fields: _containers.MessageMap[int, CommandFields]
    schemas: _containers.ScalarMap[int, str]
    def __init__(self, name: _Optional[str] = ..., versions: _Optional[_Iterable[int]] = ..., type: _Optional[str] = ..., fields: _Optional[_Mapping[int, CommandFields]] = ..., schemas: _Optional[_Mapping[int, str]] = ...) -> None: ...

class StateType(_message.Message):
    __slots__ = ("name", "version", "reads", "incomplete", "schema")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    READS_FIELD_NUMBER: _ClassVar[int]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    SCHEMA_FIELD_NUMBER: _ClassVar[int]
    name: str
    version: int
    reads: _containers.RepeatedScalarFieldContainer[int]
    incomplete: bool
    schema: str
    def __init__(self, name: _Optional[str] = ..., version: _Optional[int] = ..., reads: _Optional[_Iterable[int]] = ..., incomplete: bool = ..., schema: _Optional[str] = ...) -> None: ...

class SnapshotPolicy(_message.Message):
    __slots__ = ("every", "never")
    EVERY_FIELD_NUMBER: _ClassVar[int]
    NEVER_FIELD_NUMBER: _ClassVar[int]
    every: int
    never: bool
    def __init__(self, every: _Optional[int] = ..., never: bool = ...) -> None: ...

class Welcome(_message.Message):
    __slots__ = ("protocol", "node_id", "cluster_id", "server_version", "process", "limits")
    PROTOCOL_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    SERVER_VERSION_FIELD_NUMBER: _ClassVar[int]
    PROCESS_FIELD_NUMBER: _ClassVar[int]
    LIMITS_FIELD_NUMBER: _ClassVar[int]
    protocol: int
    node_id: str
    cluster_id: str
    server_version: str
    process: str
    limits: HandlerLimits
    def __init__(self, protocol: _Optional[int] = ..., node_id: _Optional[str] = ..., cluster_id: _Optional[str] = ..., server_version: _Optional[str] = ..., process: _Optional[str] = ..., limits: _Optional[_Union[HandlerLimits, _Mapping]] = ...) -> None: ...

class HandlerLimits(_message.Message):
    __slots__ = ("event_bytes", "commit_bytes", "commit_events", "state_bytes", "reply_bytes")
    EVENT_BYTES_FIELD_NUMBER: _ClassVar[int]
    COMMIT_BYTES_FIELD_NUMBER: _ClassVar[int]
    COMMIT_EVENTS_FIELD_NUMBER: _ClassVar[int]
    STATE_BYTES_FIELD_NUMBER: _ClassVar[int]
    REPLY_BYTES_FIELD_NUMBER: _ClassVar[int]
    event_bytes: int
    commit_bytes: int
    commit_events: int
    state_bytes: int
    reply_bytes: int
    def __init__(self, event_bytes: _Optional[int] = ..., commit_bytes: _Optional[int] = ..., commit_events: _Optional[int] = ..., state_bytes: _Optional[int] = ..., reply_bytes: _Optional[int] = ...) -> None: ...

class Task(_message.Message):
    __slots__ = ("id", "kind", "key", "session", "revision", "base", "carried", "events", "more", "commands", "state_at", "want_state", "every_state")
    ID_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    CARRIED_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    STATE_AT_FIELD_NUMBER: _ClassVar[int]
    WANT_STATE_FIELD_NUMBER: _ClassVar[int]
    EVERY_STATE_FIELD_NUMBER: _ClassVar[int]
    id: int
    kind: str
    key: str
    session: int
    revision: int
    base: TaskBase
    carried: _entities_pb2.EntityState
    events: _containers.RepeatedCompositeFieldContainer[_event_pb2.RecordedEvent]
    more: bool
    commands: _containers.RepeatedCompositeFieldContainer[Command]
    state_at: int
    want_state: bool
    every_state: bool
    def __init__(self, id: _Optional[int] = ..., kind: _Optional[str] = ..., key: _Optional[str] = ..., session: _Optional[int] = ..., revision: _Optional[int] = ..., base: _Optional[_Union[TaskBase, str]] = ..., carried: _Optional[_Union[_entities_pb2.EntityState, _Mapping]] = ..., events: _Optional[_Iterable[_Union[_event_pb2.RecordedEvent, _Mapping]]] = ..., more: bool = ..., commands: _Optional[_Iterable[_Union[Command, _Mapping]]] = ..., state_at: _Optional[int] = ..., want_state: bool = ..., every_state: bool = ...) -> None: ...

class Command(_message.Message):
    __slots__ = ("id", "name", "payload", "metadata", "return_state", "received_unix_nanos", "direct")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    RETURN_STATE_FIELD_NUMBER: _ClassVar[int]
    RECEIVED_UNIX_NANOS_FIELD_NUMBER: _ClassVar[int]
    DIRECT_FIELD_NUMBER: _ClassVar[int]
    id: str
    name: str
    payload: _entities_pb2.Payload
    metadata: _containers.ScalarMap[str, str]
    return_state: bool
    received_unix_nanos: int
    direct: bool
    def __init__(self, id: _Optional[str] = ..., name: _Optional[str] = ..., payload: _Optional[_Union[_entities_pb2.Payload, _Mapping]] = ..., metadata: _Optional[_Mapping[str, str]] = ..., return_state: bool = ..., received_unix_nanos: _Optional[int] = ..., direct: bool = ...) -> None: ...

class Result(_message.Message):
    __slots__ = ("task_id", "decisions", "kept", "revision", "state", "missing", "failure")
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    DECISIONS_FIELD_NUMBER: _ClassVar[int]
    KEPT_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    MISSING_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    task_id: int
    decisions: _containers.RepeatedCompositeFieldContainer[Decision]
    kept: bool
    revision: int
    state: _entities_pb2.EntityState
    missing: bool
    failure: Failure
    def __init__(self, task_id: _Optional[int] = ..., decisions: _Optional[_Iterable[_Union[Decision, _Mapping]]] = ..., kept: bool = ..., revision: _Optional[int] = ..., state: _Optional[_Union[_entities_pb2.EntityState, _Mapping]] = ..., missing: bool = ..., failure: _Optional[_Union[Failure, _Mapping]] = ...) -> None: ...

class Decision(_message.Message):
    __slots__ = ("acceptance", "rejection", "retry", "failure")
    ACCEPTANCE_FIELD_NUMBER: _ClassVar[int]
    REJECTION_FIELD_NUMBER: _ClassVar[int]
    RETRY_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    acceptance: Acceptance
    rejection: Rejection
    retry: Retry
    failure: Failure
    def __init__(self, acceptance: _Optional[_Union[Acceptance, _Mapping]] = ..., rejection: _Optional[_Union[Rejection, _Mapping]] = ..., retry: _Optional[_Union[Retry, _Mapping]] = ..., failure: _Optional[_Union[Failure, _Mapping]] = ...) -> None: ...

class Acceptance(_message.Message):
    __slots__ = ("events", "reply", "state", "delete", "actions", "earlier_states")
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    REPLY_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    ACTIONS_FIELD_NUMBER: _ClassVar[int]
    EARLIER_STATES_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[_event_pb2.Event]
    reply: _entities_pb2.Payload
    state: _entities_pb2.EntityState
    delete: bool
    actions: _containers.RepeatedCompositeFieldContainer[Action]
    earlier_states: _containers.RepeatedCompositeFieldContainer[_entities_pb2.EntityState]
    def __init__(self, events: _Optional[_Iterable[_Union[_event_pb2.Event, _Mapping]]] = ..., reply: _Optional[_Union[_entities_pb2.Payload, _Mapping]] = ..., state: _Optional[_Union[_entities_pb2.EntityState, _Mapping]] = ..., delete: bool = ..., actions: _Optional[_Iterable[_Union[Action, _Mapping]]] = ..., earlier_states: _Optional[_Iterable[_Union[_entities_pb2.EntityState, _Mapping]]] = ...) -> None: ...

class Action(_message.Message):
    __slots__ = ("name", "send", "cancel")
    NAME_FIELD_NUMBER: _ClassVar[int]
    SEND_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    name: str
    send: SendCommand
    cancel: bool
    def __init__(self, name: _Optional[str] = ..., send: _Optional[_Union[SendCommand, _Mapping]] = ..., cancel: bool = ...) -> None: ...

class SendCommand(_message.Message):
    __slots__ = ("kind", "key", "command", "payload", "at_unix_nanos", "metadata", "on_failure")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    COMMAND_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    AT_UNIX_NANOS_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    ON_FAILURE_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    command: str
    payload: _entities_pb2.Payload
    at_unix_nanos: int
    metadata: _containers.ScalarMap[str, str]
    on_failure: str
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., command: _Optional[str] = ..., payload: _Optional[_Union[_entities_pb2.Payload, _Mapping]] = ..., at_unix_nanos: _Optional[int] = ..., metadata: _Optional[_Mapping[str, str]] = ..., on_failure: _Optional[str] = ...) -> None: ...

class ActionFailure(_message.Message):
    __slots__ = ("action_id", "name", "kind", "key", "command", "outcome", "code", "message", "details")
    class DetailsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    ACTION_ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    COMMAND_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    action_id: str
    name: str
    kind: str
    key: str
    command: str
    outcome: str
    code: str
    message: str
    details: _containers.ScalarMap[str, str]
    def __init__(self, action_id: _Optional[str] = ..., name: _Optional[str] = ..., kind: _Optional[str] = ..., key: _Optional[str] = ..., command: _Optional[str] = ..., outcome: _Optional[str] = ..., code: _Optional[str] = ..., message: _Optional[str] = ..., details: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Rejection(_message.Message):
    __slots__ = ("code", "message", "details")
    class DetailsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    code: str
    message: str
    details: _containers.ScalarMap[str, str]
    def __init__(self, code: _Optional[str] = ..., message: _Optional[str] = ..., details: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Retry(_message.Message):
    __slots__ = ("after", "message")
    AFTER_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    after: _duration_pb2.Duration
    message: str
    def __init__(self, after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., message: _Optional[str] = ...) -> None: ...

class Failure(_message.Message):
    __slots__ = ("message",)
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    message: str
    def __init__(self, message: _Optional[str] = ...) -> None: ...

class Fault(_message.Message):
    __slots__ = ("task_id", "kind", "key", "code", "message")
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    task_id: int
    kind: str
    key: str
    code: str
    message: str
    def __init__(self, task_id: _Optional[int] = ..., kind: _Optional[str] = ..., key: _Optional[str] = ..., code: _Optional[str] = ..., message: _Optional[str] = ...) -> None: ...

class Warning(_message.Message):
    __slots__ = ("message",)
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    message: str
    def __init__(self, message: _Optional[str] = ...) -> None: ...

class Evict(_message.Message):
    __slots__ = ("kind", "key", "session")
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    session: int
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., session: _Optional[int] = ...) -> None: ...

class Drain(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...

class Goodbye(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...
