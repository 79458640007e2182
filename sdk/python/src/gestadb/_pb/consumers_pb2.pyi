from gestadb._pb import entities_pb2 as _entities_pb2
from gestadb._pb import event_pb2 as _event_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Delivery(_message.Message):
    __slots__ = ("attempt", "event", "failures", "restart", "repeated", "late", "state")
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    EVENT_FIELD_NUMBER: _ClassVar[int]
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    RESTART_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    LATE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    attempt: str
    event: _event_pb2.RecordedEvent
    failures: int
    restart: int
    repeated: bool
    late: bool
    state: _entities_pb2.EntityState
    def __init__(self, attempt: _Optional[str] = ..., event: _Optional[_Union[_event_pb2.RecordedEvent, _Mapping]] = ..., failures: _Optional[int] = ..., restart: _Optional[int] = ..., repeated: bool = ..., late: bool = ..., state: _Optional[_Union[_entities_pb2.EntityState, _Mapping]] = ...) -> None: ...

class Verdict(_message.Message):
    __slots__ = ("attempt", "retry", "after", "park", "reason")
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    RETRY_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    PARK_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    attempt: str
    retry: bool
    after: _duration_pb2.Duration
    park: bool
    reason: str
    def __init__(self, attempt: _Optional[str] = ..., retry: bool = ..., after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., park: bool = ..., reason: _Optional[str] = ...) -> None: ...

class ConsumeRequest(_message.Message):
    __slots__ = ("name", "max", "verdicts")
    NAME_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    VERDICTS_FIELD_NUMBER: _ClassVar[int]
    name: str
    max: int
    verdicts: _containers.RepeatedCompositeFieldContainer[Verdict]
    def __init__(self, name: _Optional[str] = ..., max: _Optional[int] = ..., verdicts: _Optional[_Iterable[_Union[Verdict, _Mapping]]] = ...) -> None: ...

class ConsumeResponse(_message.Message):
    __slots__ = ("deliveries", "late")
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    LATE_FIELD_NUMBER: _ClassVar[int]
    deliveries: _containers.RepeatedCompositeFieldContainer[Delivery]
    late: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, deliveries: _Optional[_Iterable[_Union[Delivery, _Mapping]]] = ..., late: _Optional[_Iterable[str]] = ...) -> None: ...

class PullRequest(_message.Message):
    __slots__ = ("name", "max", "wait")
    NAME_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    WAIT_FIELD_NUMBER: _ClassVar[int]
    name: str
    max: int
    wait: _duration_pb2.Duration
    def __init__(self, name: _Optional[str] = ..., max: _Optional[int] = ..., wait: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class PullResponse(_message.Message):
    __slots__ = ("deliveries",)
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    deliveries: _containers.RepeatedCompositeFieldContainer[Delivery]
    def __init__(self, deliveries: _Optional[_Iterable[_Union[Delivery, _Mapping]]] = ...) -> None: ...

class SettleRequest(_message.Message):
    __slots__ = ("name", "verdicts")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERDICTS_FIELD_NUMBER: _ClassVar[int]
    name: str
    verdicts: _containers.RepeatedCompositeFieldContainer[Verdict]
    def __init__(self, name: _Optional[str] = ..., verdicts: _Optional[_Iterable[_Union[Verdict, _Mapping]]] = ...) -> None: ...

class SettleResponse(_message.Message):
    __slots__ = ("late",)
    LATE_FIELD_NUMBER: _ClassVar[int]
    late: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, late: _Optional[_Iterable[str]] = ...) -> None: ...

class ExtendRequest(_message.Message):
    __slots__ = ("name", "attempts")
    NAME_FIELD_NUMBER: _ClassVar[int]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    name: str
    attempts: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, name: _Optional[str] = ..., attempts: _Optional[_Iterable[str]] = ...) -> None: ...

class ExtendResponse(_message.Message):
    __slots__ = ("late",)
    LATE_FIELD_NUMBER: _ClassVar[int]
    late: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, late: _Optional[_Iterable[str]] = ...) -> None: ...
