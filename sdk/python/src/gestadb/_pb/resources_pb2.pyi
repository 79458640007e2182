from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Resource(_message.Message):
    __slots__ = ("kind", "name", "change", "time", "actor", "paused", "spec_json")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    ACTOR_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    SPEC_JSON_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    change: int
    time: _timestamp_pb2.Timestamp
    actor: str
    paused: bool
    spec_json: bytes
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., change: _Optional[int] = ..., time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., actor: _Optional[str] = ..., paused: bool = ..., spec_json: _Optional[bytes] = ...) -> None: ...

class ResourceFile(_message.Message):
    __slots__ = ("name", "text")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    name: str
    text: bytes
    def __init__(self, name: _Optional[str] = ..., text: _Optional[bytes] = ...) -> None: ...

class ApplyResourcesRequest(_message.Message):
    __slots__ = ("files", "dry_run", "expect", "force", "attachments", "now")
    FILES_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    EXPECT_FIELD_NUMBER: _ClassVar[int]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    ATTACHMENTS_FIELD_NUMBER: _ClassVar[int]
    NOW_FIELD_NUMBER: _ClassVar[int]
    files: _containers.RepeatedCompositeFieldContainer[ResourceFile]
    dry_run: bool
    expect: int
    force: bool
    attachments: _containers.RepeatedCompositeFieldContainer[ResourceFile]
    now: bool
    def __init__(self, files: _Optional[_Iterable[_Union[ResourceFile, _Mapping]]] = ..., dry_run: bool = ..., expect: _Optional[int] = ..., force: bool = ..., attachments: _Optional[_Iterable[_Union[ResourceFile, _Mapping]]] = ..., now: bool = ...) -> None: ...

class ApplyResourcesResponse(_message.Message):
    __slots__ = ("effects", "change")
    EFFECTS_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    effects: _containers.RepeatedCompositeFieldContainer[ResourceEffect]
    change: int
    def __init__(self, effects: _Optional[_Iterable[_Union[ResourceEffect, _Mapping]]] = ..., change: _Optional[int] = ...) -> None: ...

class ResourceEffect(_message.Message):
    __slots__ = ("kind", "name", "action", "differences", "events", "notes")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    ACTION_FIELD_NUMBER: _ClassVar[int]
    DIFFERENCES_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    NOTES_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    action: str
    differences: _containers.RepeatedCompositeFieldContainer[ResourceDifference]
    events: int
    notes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., action: _Optional[str] = ..., differences: _Optional[_Iterable[_Union[ResourceDifference, _Mapping]]] = ..., events: _Optional[int] = ..., notes: _Optional[_Iterable[str]] = ...) -> None: ...

class ResourceDifference(_message.Message):
    __slots__ = ("field", "was_json", "now_json")
    FIELD_FIELD_NUMBER: _ClassVar[int]
    WAS_JSON_FIELD_NUMBER: _ClassVar[int]
    NOW_JSON_FIELD_NUMBER: _ClassVar[int]
    field: str
    was_json: bytes
    now_json: bytes
    def __init__(self, field: _Optional[str] = ..., was_json: _Optional[bytes] = ..., now_json: _Optional[bytes] = ...) -> None: ...

class ListResourcesRequest(_message.Message):
    __slots__ = ("kind",)
    KIND_FIELD_NUMBER: _ClassVar[int]
    kind: str
    def __init__(self, kind: _Optional[str] = ...) -> None: ...

class ListResourcesResponse(_message.Message):
    __slots__ = ("resources", "change")
    RESOURCES_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    resources: _containers.RepeatedCompositeFieldContainer[Resource]
    change: int
    def __init__(self, resources: _Optional[_Iterable[_Union[Resource, _Mapping]]] = ..., change: _Optional[int] = ...) -> None: ...

class GetResourceRequest(_message.Message):
    __slots__ = ("kind", "name")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ...) -> None: ...

class GetResourceResponse(_message.Message):
    __slots__ = ("resource",)
    RESOURCE_FIELD_NUMBER: _ClassVar[int]
    resource: Resource
    def __init__(self, resource: _Optional[_Union[Resource, _Mapping]] = ...) -> None: ...

class ListResourceVersionsRequest(_message.Message):
    __slots__ = ("kind", "name", "yaml")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    YAML_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    yaml: bool
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., yaml: bool = ...) -> None: ...

class ListResourceVersionsResponse(_message.Message):
    __slots__ = ("versions",)
    VERSIONS_FIELD_NUMBER: _ClassVar[int]
    versions: _containers.RepeatedCompositeFieldContainer[ResourceVersion]
    def __init__(self, versions: _Optional[_Iterable[_Union[ResourceVersion, _Mapping]]] = ...) -> None: ...

class ResourceVersion(_message.Message):
    __slots__ = ("change", "time", "actor", "spec_json", "differences", "yaml")
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    ACTOR_FIELD_NUMBER: _ClassVar[int]
    SPEC_JSON_FIELD_NUMBER: _ClassVar[int]
    DIFFERENCES_FIELD_NUMBER: _ClassVar[int]
    YAML_FIELD_NUMBER: _ClassVar[int]
    change: int
    time: _timestamp_pb2.Timestamp
    actor: str
    spec_json: bytes
    differences: _containers.RepeatedCompositeFieldContainer[ResourceDifference]
    yaml: str
    def __init__(self, change: _Optional[int] = ..., time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., actor: _Optional[str] = ..., spec_json: _Optional[bytes] = ..., differences: _Optional[_Iterable[_Union[ResourceDifference, _Mapping]]] = ..., yaml: _Optional[str] = ...) -> None: ...

class RollbackResourceRequest(_message.Message):
    __slots__ = ("kind", "name", "change", "dry_run", "expect")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    EXPECT_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    change: int
    dry_run: bool
    expect: int
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., change: _Optional[int] = ..., dry_run: bool = ..., expect: _Optional[int] = ...) -> None: ...

class RollbackResourceResponse(_message.Message):
    __slots__ = ("effect", "change")
    EFFECT_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    effect: ResourceEffect
    change: int
    def __init__(self, effect: _Optional[_Union[ResourceEffect, _Mapping]] = ..., change: _Optional[int] = ...) -> None: ...

class DeleteResourceRequest(_message.Message):
    __slots__ = ("kind", "name", "expect", "force")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    EXPECT_FIELD_NUMBER: _ClassVar[int]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    expect: int
    force: bool
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., expect: _Optional[int] = ..., force: bool = ...) -> None: ...

class DeleteResourceResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class PlanResourceDeletionRequest(_message.Message):
    __slots__ = ("kind", "name")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ...) -> None: ...

class PlanResourceDeletionResponse(_message.Message):
    __slots__ = ("notes", "obstacles", "change")
    NOTES_FIELD_NUMBER: _ClassVar[int]
    OBSTACLES_FIELD_NUMBER: _ClassVar[int]
    CHANGE_FIELD_NUMBER: _ClassVar[int]
    notes: _containers.RepeatedScalarFieldContainer[str]
    obstacles: _containers.RepeatedScalarFieldContainer[str]
    change: int
    def __init__(self, notes: _Optional[_Iterable[str]] = ..., obstacles: _Optional[_Iterable[str]] = ..., change: _Optional[int] = ...) -> None: ...

class GetResourceSchemaRequest(_message.Message):
    __slots__ = ("kind",)
    KIND_FIELD_NUMBER: _ClassVar[int]
    kind: str
    def __init__(self, kind: _Optional[str] = ...) -> None: ...

class GetResourceSchemaResponse(_message.Message):
    __slots__ = ("schema_json",)
    SCHEMA_JSON_FIELD_NUMBER: _ClassVar[int]
    schema_json: bytes
    def __init__(self, schema_json: _Optional[bytes] = ...) -> None: ...
