from gestadb._pb import erasures_pb2 as _erasures_pb2
from gestadb._pb import event_pb2 as _event_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class EraseOwnerRequest(_message.Message):
    __slots__ = ("ownership", "owner", "now", "dry_run", "id")
    OWNERSHIP_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    NOW_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    ownership: str
    owner: str
    now: bool
    dry_run: bool
    id: str
    def __init__(self, ownership: _Optional[str] = ..., owner: _Optional[str] = ..., now: bool = ..., dry_run: bool = ..., id: _Optional[str] = ...) -> None: ...

class EraseOwnerResponse(_message.Message):
    __slots__ = ("erasure",)
    ERASURE_FIELD_NUMBER: _ClassVar[int]
    erasure: OwnerErasure
    def __init__(self, erasure: _Optional[_Union[OwnerErasure, _Mapping]] = ...) -> None: ...

class GetOwnerErasureRequest(_message.Message):
    __slots__ = ("ownership", "owner")
    OWNERSHIP_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    ownership: str
    owner: str
    def __init__(self, ownership: _Optional[str] = ..., owner: _Optional[str] = ...) -> None: ...

class GetOwnerErasureResponse(_message.Message):
    __slots__ = ("erasure",)
    ERASURE_FIELD_NUMBER: _ClassVar[int]
    erasure: OwnerErasure
    def __init__(self, erasure: _Optional[_Union[OwnerErasure, _Mapping]] = ...) -> None: ...

class OwnerErasure(_message.Message):
    __slots__ = ("ownership", "owner", "state", "must_repeat", "requested", "topics", "holders", "warnings", "caller", "warning_codes")
    OWNERSHIP_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    MUST_REPEAT_FIELD_NUMBER: _ClassVar[int]
    REQUESTED_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    HOLDERS_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    CALLER_FIELD_NUMBER: _ClassVar[int]
    WARNING_CODES_FIELD_NUMBER: _ClassVar[int]
    ownership: str
    owner: str
    state: str
    must_repeat: bool
    requested: _timestamp_pb2.Timestamp
    topics: _containers.RepeatedCompositeFieldContainer[OwnerErasureTopic]
    holders: _containers.RepeatedCompositeFieldContainer[_erasures_pb2.ErasureHolder]
    warnings: _containers.RepeatedScalarFieldContainer[str]
    caller: _event_pb2.Caller
    warning_codes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, ownership: _Optional[str] = ..., owner: _Optional[str] = ..., state: _Optional[str] = ..., must_repeat: bool = ..., requested: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., topics: _Optional[_Iterable[_Union[OwnerErasureTopic, _Mapping]]] = ..., holders: _Optional[_Iterable[_Union[_erasures_pb2.ErasureHolder, _Mapping]]] = ..., warnings: _Optional[_Iterable[str]] = ..., caller: _Optional[_Union[_event_pb2.Caller, _Mapping]] = ..., warning_codes: _Optional[_Iterable[str]] = ...) -> None: ...

class OwnerErasureTopic(_message.Message):
    __slots__ = ("topic", "streams", "events", "shared_streams", "revealing_keys", "position")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    STREAMS_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    SHARED_STREAMS_FIELD_NUMBER: _ClassVar[int]
    REVEALING_KEYS_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    topic: str
    streams: int
    events: int
    shared_streams: int
    revealing_keys: int
    position: str
    def __init__(self, topic: _Optional[str] = ..., streams: _Optional[int] = ..., events: _Optional[int] = ..., shared_streams: _Optional[int] = ..., revealing_keys: _Optional[int] = ..., position: _Optional[str] = ...) -> None: ...
