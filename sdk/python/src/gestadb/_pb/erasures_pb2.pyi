from gestadb._pb import event_pb2 as _event_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class DeleteStreamRequest(_message.Message):
    __slots__ = ("topic", "key", "dry_run", "id")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    dry_run: bool
    id: str
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., dry_run: bool = ..., id: _Optional[str] = ...) -> None: ...

class DeleteStreamResponse(_message.Message):
    __slots__ = ("erasure",)
    ERASURE_FIELD_NUMBER: _ClassVar[int]
    erasure: Erasure
    def __init__(self, erasure: _Optional[_Union[Erasure, _Mapping]] = ...) -> None: ...

class EraseRequest(_message.Message):
    __slots__ = ("topic", "keys", "event_ids", "now", "dry_run", "id")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    EVENT_IDS_FIELD_NUMBER: _ClassVar[int]
    NOW_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    topic: str
    keys: _containers.RepeatedScalarFieldContainer[str]
    event_ids: _containers.RepeatedScalarFieldContainer[str]
    now: bool
    dry_run: bool
    id: str
    def __init__(self, topic: _Optional[str] = ..., keys: _Optional[_Iterable[str]] = ..., event_ids: _Optional[_Iterable[str]] = ..., now: bool = ..., dry_run: bool = ..., id: _Optional[str] = ...) -> None: ...

class EraseResponse(_message.Message):
    __slots__ = ("erasures",)
    ERASURES_FIELD_NUMBER: _ClassVar[int]
    erasures: _containers.RepeatedCompositeFieldContainer[Erasure]
    def __init__(self, erasures: _Optional[_Iterable[_Union[Erasure, _Mapping]]] = ...) -> None: ...

class Erasure(_message.Message):
    __slots__ = ("topic", "key", "event_id", "state", "events", "since", "requested", "due", "holders", "revision", "before", "undelivered_actions", "warning", "caller", "warnings", "warning_codes")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    EVENT_ID_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    SINCE_FIELD_NUMBER: _ClassVar[int]
    REQUESTED_FIELD_NUMBER: _ClassVar[int]
    DUE_FIELD_NUMBER: _ClassVar[int]
    HOLDERS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    BEFORE_FIELD_NUMBER: _ClassVar[int]
    UNDELIVERED_ACTIONS_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    CALLER_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    WARNING_CODES_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    event_id: str
    state: str
    events: int
    since: _timestamp_pb2.Timestamp
    requested: _timestamp_pb2.Timestamp
    due: _timestamp_pb2.Timestamp
    holders: _containers.RepeatedCompositeFieldContainer[ErasureHolder]
    revision: int
    before: bool
    undelivered_actions: int
    warning: str
    caller: _event_pb2.Caller
    warnings: _containers.RepeatedScalarFieldContainer[str]
    warning_codes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., event_id: _Optional[str] = ..., state: _Optional[str] = ..., events: _Optional[int] = ..., since: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., requested: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., due: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., holders: _Optional[_Iterable[_Union[ErasureHolder, _Mapping]]] = ..., revision: _Optional[int] = ..., before: bool = ..., undelivered_actions: _Optional[int] = ..., warning: _Optional[str] = ..., caller: _Optional[_Union[_event_pb2.Caller, _Mapping]] = ..., warnings: _Optional[_Iterable[str]] = ..., warning_codes: _Optional[_Iterable[str]] = ...) -> None: ...

class ErasureHolder(_message.Message):
    __slots__ = ("kind", "name", "reason")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    reason: str
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., reason: _Optional[str] = ...) -> None: ...

class ErasuresDeleteTopicRequest(_message.Message):
    __slots__ = ("topic", "dry_run")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    topic: str
    dry_run: bool
    def __init__(self, topic: _Optional[str] = ..., dry_run: bool = ...) -> None: ...

class ErasuresDeleteTopicResponse(_message.Message):
    __slots__ = ("events", "used_by", "done", "undelivered_actions", "undelivered_actions_incomplete")
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    USED_BY_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    UNDELIVERED_ACTIONS_FIELD_NUMBER: _ClassVar[int]
    UNDELIVERED_ACTIONS_INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    events: int
    used_by: _containers.RepeatedScalarFieldContainer[str]
    done: bool
    undelivered_actions: int
    undelivered_actions_incomplete: bool
    def __init__(self, events: _Optional[int] = ..., used_by: _Optional[_Iterable[str]] = ..., done: bool = ..., undelivered_actions: _Optional[int] = ..., undelivered_actions_incomplete: bool = ...) -> None: ...

class ListErasuresRequest(_message.Message):
    __slots__ = ("topic", "keys", "after", "limit")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    topic: str
    keys: _containers.RepeatedScalarFieldContainer[str]
    after: str
    limit: int
    def __init__(self, topic: _Optional[str] = ..., keys: _Optional[_Iterable[str]] = ..., after: _Optional[str] = ..., limit: _Optional[int] = ...) -> None: ...

class ListErasuresResponse(_message.Message):
    __slots__ = ("erasures", "next")
    ERASURES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    erasures: _containers.RepeatedCompositeFieldContainer[Erasure]
    next: str
    def __init__(self, erasures: _Optional[_Iterable[_Union[Erasure, _Mapping]]] = ..., next: _Optional[str] = ...) -> None: ...
