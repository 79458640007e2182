from gestadb._pb import handlers_pb2 as _handlers_pb2
from gestadb._pb import resources_pb2 as _resources_pb2
from gestadb._pb import runtime_pb2 as _runtime_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class BuildDeclaration(_message.Message):
    __slots__ = ("service", "build", "kinds", "descriptors", "files", "attachments", "serves")
    SERVICE_FIELD_NUMBER: _ClassVar[int]
    BUILD_FIELD_NUMBER: _ClassVar[int]
    KINDS_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTORS_FIELD_NUMBER: _ClassVar[int]
    FILES_FIELD_NUMBER: _ClassVar[int]
    ATTACHMENTS_FIELD_NUMBER: _ClassVar[int]
    SERVES_FIELD_NUMBER: _ClassVar[int]
    service: str
    build: str
    kinds: _containers.RepeatedCompositeFieldContainer[_runtime_pb2.EntityKind]
    descriptors: bytes
    files: _containers.RepeatedCompositeFieldContainer[_resources_pb2.ResourceFile]
    attachments: _containers.RepeatedCompositeFieldContainer[_resources_pb2.ResourceFile]
    serves: bool
    def __init__(self, service: _Optional[str] = ..., build: _Optional[str] = ..., kinds: _Optional[_Iterable[_Union[_runtime_pb2.EntityKind, _Mapping]]] = ..., descriptors: _Optional[bytes] = ..., files: _Optional[_Iterable[_Union[_resources_pb2.ResourceFile, _Mapping]]] = ..., attachments: _Optional[_Iterable[_Union[_resources_pb2.ResourceFile, _Mapping]]] = ..., serves: bool = ...) -> None: ...

class StartBuildRequest(_message.Message):
    __slots__ = ("declaration", "resumed")
    DECLARATION_FIELD_NUMBER: _ClassVar[int]
    RESUMED_FIELD_NUMBER: _ClassVar[int]
    declaration: BuildDeclaration
    resumed: str
    def __init__(self, declaration: _Optional[_Union[BuildDeclaration, _Mapping]] = ..., resumed: _Optional[str] = ...) -> None: ...

class StartBuildResponse(_message.Message):
    __slots__ = ("tables", "warnings", "waiting_for", "ready", "rehearsal")
    TABLES_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    WAITING_FOR_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    REHEARSAL_FIELD_NUMBER: _ClassVar[int]
    tables: str
    warnings: _containers.RepeatedScalarFieldContainer[str]
    waiting_for: str
    ready: bool
    rehearsal: bool
    def __init__(self, tables: _Optional[str] = ..., warnings: _Optional[_Iterable[str]] = ..., waiting_for: _Optional[str] = ..., ready: bool = ..., rehearsal: bool = ...) -> None: ...

class CheckStartRequest(_message.Message):
    __slots__ = ("declaration",)
    DECLARATION_FIELD_NUMBER: _ClassVar[int]
    declaration: BuildDeclaration
    def __init__(self, declaration: _Optional[_Union[BuildDeclaration, _Mapping]] = ...) -> None: ...

class CheckStartResponse(_message.Message):
    __slots__ = ("findings",)
    FINDINGS_FIELD_NUMBER: _ClassVar[int]
    findings: _containers.RepeatedCompositeFieldContainer[_handlers_pb2.BuildFinding]
    def __init__(self, findings: _Optional[_Iterable[_Union[_handlers_pb2.BuildFinding, _Mapping]]] = ...) -> None: ...
