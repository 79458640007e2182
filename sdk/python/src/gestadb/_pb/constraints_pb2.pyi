from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ListConstraintsRequest(_message.Message):
    __slots__ = ("name",)
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class ListConstraintsResponse(_message.Message):
    __slots__ = ("constraints",)
    CONSTRAINTS_FIELD_NUMBER: _ClassVar[int]
    constraints: _containers.RepeatedCompositeFieldContainer[ConstraintStatus]
    def __init__(self, constraints: _Optional[_Iterable[_Union[ConstraintStatus, _Mapping]]] = ...) -> None: ...

class ConstraintStatus(_message.Message):
    __slots__ = ("name", "topic", "state", "reason", "checked_entities", "failed_entities", "failed_keys", "duplicates", "warnings")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    CHECKED_ENTITIES_FIELD_NUMBER: _ClassVar[int]
    FAILED_ENTITIES_FIELD_NUMBER: _ClassVar[int]
    FAILED_KEYS_FIELD_NUMBER: _ClassVar[int]
    DUPLICATES_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    name: str
    topic: str
    state: str
    reason: str
    checked_entities: int
    failed_entities: int
    failed_keys: _containers.RepeatedScalarFieldContainer[str]
    duplicates: _containers.RepeatedCompositeFieldContainer[DuplicateGroup]
    warnings: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, name: _Optional[str] = ..., topic: _Optional[str] = ..., state: _Optional[str] = ..., reason: _Optional[str] = ..., checked_entities: _Optional[int] = ..., failed_entities: _Optional[int] = ..., failed_keys: _Optional[_Iterable[str]] = ..., duplicates: _Optional[_Iterable[_Union[DuplicateGroup, _Mapping]]] = ..., warnings: _Optional[_Iterable[str]] = ...) -> None: ...

class DuplicateGroup(_message.Message):
    __slots__ = ("keys",)
    KEYS_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, keys: _Optional[_Iterable[str]] = ...) -> None: ...
