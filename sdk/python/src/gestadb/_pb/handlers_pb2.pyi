from gestadb._pb import entities_pb2 as _entities_pb2
from gestadb._pb import runtime_pb2 as _runtime_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ListKindsRequest(_message.Message):
    __slots__ = ("prefix",)
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    def __init__(self, prefix: _Optional[str] = ...) -> None: ...

class ListKindsResponse(_message.Message):
    __slots__ = ("kinds", "unreachable_nodes")
    KINDS_FIELD_NUMBER: _ClassVar[int]
    UNREACHABLE_NODES_FIELD_NUMBER: _ClassVar[int]
    kinds: _containers.RepeatedCompositeFieldContainer[ServedKind]
    unreachable_nodes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, kinds: _Optional[_Iterable[_Union[ServedKind, _Mapping]]] = ..., unreachable_nodes: _Optional[_Iterable[str]] = ...) -> None: ...

class ServedKind(_message.Message):
    __slots__ = ("name", "commands", "handlers", "rollback_limits")
    NAME_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    HANDLERS_FIELD_NUMBER: _ClassVar[int]
    ROLLBACK_LIMITS_FIELD_NUMBER: _ClassVar[int]
    name: str
    commands: _containers.RepeatedScalarFieldContainer[str]
    handlers: _containers.RepeatedCompositeFieldContainer[AttachedHandler]
    rollback_limits: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, name: _Optional[str] = ..., commands: _Optional[_Iterable[str]] = ..., handlers: _Optional[_Iterable[_Union[AttachedHandler, _Mapping]]] = ..., rollback_limits: _Optional[_Iterable[str]] = ...) -> None: ...

class AttachedHandler(_message.Message):
    __slots__ = ("node", "service", "process", "build", "commands", "state", "state_version", "state_reads", "events")
    NODE_FIELD_NUMBER: _ClassVar[int]
    SERVICE_FIELD_NUMBER: _ClassVar[int]
    PROCESS_FIELD_NUMBER: _ClassVar[int]
    BUILD_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    STATE_VERSION_FIELD_NUMBER: _ClassVar[int]
    STATE_READS_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    node: str
    service: str
    process: str
    build: str
    commands: _containers.RepeatedScalarFieldContainer[str]
    state: str
    state_version: int
    state_reads: _containers.RepeatedScalarFieldContainer[int]
    events: _containers.RepeatedCompositeFieldContainer[_runtime_pb2.EventType]
    def __init__(self, node: _Optional[str] = ..., service: _Optional[str] = ..., process: _Optional[str] = ..., build: _Optional[str] = ..., commands: _Optional[_Iterable[str]] = ..., state: _Optional[str] = ..., state_version: _Optional[int] = ..., state_reads: _Optional[_Iterable[int]] = ..., events: _Optional[_Iterable[_Union[_runtime_pb2.EventType, _Mapping]]] = ...) -> None: ...

class CheckBuildRequest(_message.Message):
    __slots__ = ("kind", "declaration", "service", "build", "descriptors", "started")
    KIND_FIELD_NUMBER: _ClassVar[int]
    DECLARATION_FIELD_NUMBER: _ClassVar[int]
    SERVICE_FIELD_NUMBER: _ClassVar[int]
    BUILD_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTORS_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    kind: str
    declaration: _runtime_pb2.EntityKind
    service: str
    build: str
    descriptors: bytes
    started: bool
    def __init__(self, kind: _Optional[str] = ..., declaration: _Optional[_Union[_runtime_pb2.EntityKind, _Mapping]] = ..., service: _Optional[str] = ..., build: _Optional[str] = ..., descriptors: _Optional[bytes] = ..., started: bool = ...) -> None: ...

class CheckBuildResponse(_message.Message):
    __slots__ = ("scanning", "refusal", "state_versions", "rollback_limits", "ignored_event_fields", "removed_fields", "pending", "findings")
    SCANNING_FIELD_NUMBER: _ClassVar[int]
    REFUSAL_FIELD_NUMBER: _ClassVar[int]
    STATE_VERSIONS_FIELD_NUMBER: _ClassVar[int]
    ROLLBACK_LIMITS_FIELD_NUMBER: _ClassVar[int]
    IGNORED_EVENT_FIELDS_FIELD_NUMBER: _ClassVar[int]
    REMOVED_FIELDS_FIELD_NUMBER: _ClassVar[int]
    PENDING_FIELD_NUMBER: _ClassVar[int]
    FINDINGS_FIELD_NUMBER: _ClassVar[int]
    scanning: bool
    refusal: str
    state_versions: _containers.RepeatedScalarFieldContainer[int]
    rollback_limits: _containers.RepeatedScalarFieldContainer[str]
    ignored_event_fields: _containers.RepeatedScalarFieldContainer[str]
    removed_fields: _containers.RepeatedCompositeFieldContainer[UnacceptedCommand]
    pending: _containers.RepeatedCompositeFieldContainer[UnacceptedCommand]
    findings: _containers.RepeatedCompositeFieldContainer[BuildFinding]
    def __init__(self, scanning: bool = ..., refusal: _Optional[str] = ..., state_versions: _Optional[_Iterable[int]] = ..., rollback_limits: _Optional[_Iterable[str]] = ..., ignored_event_fields: _Optional[_Iterable[str]] = ..., removed_fields: _Optional[_Iterable[_Union[UnacceptedCommand, _Mapping]]] = ..., pending: _Optional[_Iterable[_Union[UnacceptedCommand, _Mapping]]] = ..., findings: _Optional[_Iterable[_Union[BuildFinding, _Mapping]]] = ...) -> None: ...

class BuildFinding(_message.Message):
    __slots__ = ("type", "kind", "subject", "remedy", "fails", "waiver")
    TYPE_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    SUBJECT_FIELD_NUMBER: _ClassVar[int]
    REMEDY_FIELD_NUMBER: _ClassVar[int]
    FAILS_FIELD_NUMBER: _ClassVar[int]
    WAIVER_FIELD_NUMBER: _ClassVar[int]
    type: str
    kind: str
    subject: str
    remedy: str
    fails: bool
    waiver: str
    def __init__(self, type: _Optional[str] = ..., kind: _Optional[str] = ..., subject: _Optional[str] = ..., remedy: _Optional[str] = ..., fails: bool = ..., waiver: _Optional[str] = ...) -> None: ...

class UnacceptedCommand(_message.Message):
    __slots__ = ("command", "field")
    COMMAND_FIELD_NUMBER: _ClassVar[int]
    FIELD_FIELD_NUMBER: _ClassVar[int]
    command: str
    field: str
    def __init__(self, command: _Optional[str] = ..., field: _Optional[str] = ...) -> None: ...

class LoadRequest(_message.Message):
    __slots__ = ("kind", "key", "declaration", "revision", "after", "from_events", "with_served_state")
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    DECLARATION_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    FROM_EVENTS_FIELD_NUMBER: _ClassVar[int]
    WITH_SERVED_STATE_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    declaration: _runtime_pb2.EntityKind
    revision: int
    after: int
    from_events: bool
    with_served_state: bool
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., declaration: _Optional[_Union[_runtime_pb2.EntityKind, _Mapping]] = ..., revision: _Optional[int] = ..., after: _Optional[int] = ..., from_events: bool = ..., with_served_state: bool = ...) -> None: ...

class LoadResponse(_message.Message):
    __slots__ = ("task", "unreadable", "served_state", "served_error")
    TASK_FIELD_NUMBER: _ClassVar[int]
    UNREADABLE_FIELD_NUMBER: _ClassVar[int]
    SERVED_STATE_FIELD_NUMBER: _ClassVar[int]
    SERVED_ERROR_FIELD_NUMBER: _ClassVar[int]
    task: _runtime_pb2.Task
    unreadable: UnreadableEvent
    served_state: _entities_pb2.EntityState
    served_error: str
    def __init__(self, task: _Optional[_Union[_runtime_pb2.Task, _Mapping]] = ..., unreadable: _Optional[_Union[UnreadableEvent, _Mapping]] = ..., served_state: _Optional[_Union[_entities_pb2.EntityState, _Mapping]] = ..., served_error: _Optional[str] = ...) -> None: ...

class UnreadableEvent(_message.Message):
    __slots__ = ("type", "version", "revision", "migration_error")
    TYPE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    MIGRATION_ERROR_FIELD_NUMBER: _ClassVar[int]
    type: str
    version: int
    revision: int
    migration_error: str
    def __init__(self, type: _Optional[str] = ..., version: _Optional[int] = ..., revision: _Optional[int] = ..., migration_error: _Optional[str] = ...) -> None: ...

class CheckEventsRequest(_message.Message):
    __slots__ = ("kind", "events", "types_only", "trusted_types")
    KIND_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    TYPES_ONLY_FIELD_NUMBER: _ClassVar[int]
    TRUSTED_TYPES_FIELD_NUMBER: _ClassVar[int]
    kind: str
    events: _containers.RepeatedCompositeFieldContainer[ProposedEvent]
    types_only: bool
    trusted_types: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, kind: _Optional[str] = ..., events: _Optional[_Iterable[_Union[ProposedEvent, _Mapping]]] = ..., types_only: bool = ..., trusted_types: _Optional[_Iterable[str]] = ...) -> None: ...

class ProposedEvent(_message.Message):
    __slots__ = ("key", "event")
    KEY_FIELD_NUMBER: _ClassVar[int]
    EVENT_FIELD_NUMBER: _ClassVar[int]
    key: str
    event: bytes
    def __init__(self, key: _Optional[str] = ..., event: _Optional[bytes] = ...) -> None: ...

class CheckEventsResponse(_message.Message):
    __slots__ = ("has_started_build", "failures")
    HAS_STARTED_BUILD_FIELD_NUMBER: _ClassVar[int]
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    has_started_build: bool
    failures: _containers.RepeatedCompositeFieldContainer[EventFailure]
    def __init__(self, has_started_build: bool = ..., failures: _Optional[_Iterable[_Union[EventFailure, _Mapping]]] = ...) -> None: ...

class EventFailure(_message.Message):
    __slots__ = ("index", "message")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    index: int
    message: str
    def __init__(self, index: _Optional[int] = ..., message: _Optional[str] = ...) -> None: ...
