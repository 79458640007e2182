from gestadb._pb import event_pb2 as _event_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class StreamState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    STREAM_STATE_UNSPECIFIED: _ClassVar[StreamState]
    STREAM_STATE_ANY: _ClassVar[StreamState]
    STREAM_STATE_NONE: _ClassVar[StreamState]
    STREAM_STATE_EXISTS: _ClassVar[StreamState]

class ReadOrder(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    READ_ORDER_UNSPECIFIED: _ClassVar[ReadOrder]
    READ_ORDER_RECORDED: _ClassVar[ReadOrder]
STREAM_STATE_UNSPECIFIED: StreamState
STREAM_STATE_ANY: StreamState
STREAM_STATE_NONE: StreamState
STREAM_STATE_EXISTS: StreamState
READ_ORDER_UNSPECIFIED: ReadOrder
READ_ORDER_RECORDED: ReadOrder

class AppendRequest(_message.Message):
    __slots__ = ("streams", "command_id", "no_create", "new_life", "guards", "conditions")
    STREAMS_FIELD_NUMBER: _ClassVar[int]
    COMMAND_ID_FIELD_NUMBER: _ClassVar[int]
    NO_CREATE_FIELD_NUMBER: _ClassVar[int]
    NEW_LIFE_FIELD_NUMBER: _ClassVar[int]
    GUARDS_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    streams: _containers.RepeatedCompositeFieldContainer[StreamAppend]
    command_id: str
    no_create: bool
    new_life: bool
    guards: _containers.RepeatedCompositeFieldContainer[Guard]
    conditions: _containers.RepeatedCompositeFieldContainer[AppendCondition]
    def __init__(self, streams: _Optional[_Iterable[_Union[StreamAppend, _Mapping]]] = ..., command_id: _Optional[str] = ..., no_create: bool = ..., new_life: bool = ..., guards: _Optional[_Iterable[_Union[Guard, _Mapping]]] = ..., conditions: _Optional[_Iterable[_Union[AppendCondition, _Mapping]]] = ...) -> None: ...

class AppendCondition(_message.Message):
    __slots__ = ("topic", "fail_if_events_match", "after", "checked_to")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    FAIL_IF_EVENTS_MATCH_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    CHECKED_TO_FIELD_NUMBER: _ClassVar[int]
    topic: str
    fail_if_events_match: EventQuery
    after: str
    checked_to: str
    def __init__(self, topic: _Optional[str] = ..., fail_if_events_match: _Optional[_Union[EventQuery, _Mapping]] = ..., after: _Optional[str] = ..., checked_to: _Optional[str] = ...) -> None: ...

class EventQuery(_message.Message):
    __slots__ = ("items",)
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[QueryItem]
    def __init__(self, items: _Optional[_Iterable[_Union[QueryItem, _Mapping]]] = ...) -> None: ...

class QueryItem(_message.Message):
    __slots__ = ("types", "tags")
    TYPES_FIELD_NUMBER: _ClassVar[int]
    TAGS_FIELD_NUMBER: _ClassVar[int]
    types: _containers.RepeatedScalarFieldContainer[str]
    tags: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, types: _Optional[_Iterable[str]] = ..., tags: _Optional[_Iterable[str]] = ...) -> None: ...

class Guard(_message.Message):
    __slots__ = ("topic", "key", "expectation")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    EXPECTATION_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    expectation: Expectation
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., expectation: _Optional[_Union[Expectation, _Mapping]] = ...) -> None: ...

class StreamAppend(_message.Message):
    __slots__ = ("topic", "key", "expectation", "events", "first_revision", "states")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    EXPECTATION_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    FIRST_REVISION_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    expectation: Expectation
    events: _containers.RepeatedCompositeFieldContainer[_event_pb2.Event]
    first_revision: int
    states: _containers.RepeatedCompositeFieldContainer[_event_pb2.CarriedState]
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., expectation: _Optional[_Union[Expectation, _Mapping]] = ..., events: _Optional[_Iterable[_Union[_event_pb2.Event, _Mapping]]] = ..., first_revision: _Optional[int] = ..., states: _Optional[_Iterable[_Union[_event_pb2.CarriedState, _Mapping]]] = ...) -> None: ...

class Expectation(_message.Message):
    __slots__ = ("revision", "state")
    REVISION_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    revision: int
    state: StreamState
    def __init__(self, revision: _Optional[int] = ..., state: _Optional[_Union[StreamState, str]] = ...) -> None: ...

class AppendResponse(_message.Message):
    __slots__ = ("streams", "position", "repeated", "created_topics", "overtaken")
    STREAMS_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    CREATED_TOPICS_FIELD_NUMBER: _ClassVar[int]
    OVERTAKEN_FIELD_NUMBER: _ClassVar[int]
    streams: _containers.RepeatedCompositeFieldContainer[StreamOutcome]
    position: str
    repeated: bool
    created_topics: _containers.RepeatedScalarFieldContainer[str]
    overtaken: bool
    def __init__(self, streams: _Optional[_Iterable[_Union[StreamOutcome, _Mapping]]] = ..., position: _Optional[str] = ..., repeated: bool = ..., created_topics: _Optional[_Iterable[str]] = ..., overtaken: bool = ...) -> None: ...

class StreamOutcome(_message.Message):
    __slots__ = ("first_revision", "last_revision", "first_offset", "last_offset")
    FIRST_REVISION_FIELD_NUMBER: _ClassVar[int]
    LAST_REVISION_FIELD_NUMBER: _ClassVar[int]
    FIRST_OFFSET_FIELD_NUMBER: _ClassVar[int]
    LAST_OFFSET_FIELD_NUMBER: _ClassVar[int]
    first_revision: int
    last_revision: int
    first_offset: int
    last_offset: int
    def __init__(self, first_revision: _Optional[int] = ..., last_revision: _Optional[int] = ..., first_offset: _Optional[int] = ..., last_offset: _Optional[int] = ...) -> None: ...

class AppendStreamRequest(_message.Message):
    __slots__ = ("calls",)
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[AppendCall]
    def __init__(self, calls: _Optional[_Iterable[_Union[AppendCall, _Mapping]]] = ...) -> None: ...

class AppendCall(_message.Message):
    __slots__ = ("call_id", "request", "timeout")
    CALL_ID_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    call_id: int
    request: AppendRequest
    timeout: _duration_pb2.Duration
    def __init__(self, call_id: _Optional[int] = ..., request: _Optional[_Union[AppendRequest, _Mapping]] = ..., timeout: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class AppendStreamResponse(_message.Message):
    __slots__ = ("replies",)
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    replies: _containers.RepeatedCompositeFieldContainer[AppendReply]
    def __init__(self, replies: _Optional[_Iterable[_Union[AppendReply, _Mapping]]] = ...) -> None: ...

class AppendReply(_message.Message):
    __slots__ = ("call_id", "response", "error")
    CALL_ID_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    call_id: int
    response: AppendResponse
    error: Error
    def __init__(self, call_id: _Optional[int] = ..., response: _Optional[_Union[AppendResponse, _Mapping]] = ..., error: _Optional[_Union[Error, _Mapping]] = ...) -> None: ...

class Error(_message.Message):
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

class ReadRequest(_message.Message):
    __slots__ = ("stream", "topic", "shard", "backwards", "limit", "follow", "filter", "stale", "order", "with_states", "json", "latest", "commit_ends")
    STREAM_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    SHARD_FIELD_NUMBER: _ClassVar[int]
    FROM_FIELD_NUMBER: _ClassVar[int]
    BACKWARDS_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    FOLLOW_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    STALE_FIELD_NUMBER: _ClassVar[int]
    ORDER_FIELD_NUMBER: _ClassVar[int]
    WITH_STATES_FIELD_NUMBER: _ClassVar[int]
    JSON_FIELD_NUMBER: _ClassVar[int]
    LATEST_FIELD_NUMBER: _ClassVar[int]
    COMMIT_ENDS_FIELD_NUMBER: _ClassVar[int]
    stream: StreamRef
    topic: str
    shard: int
    backwards: bool
    limit: int
    follow: bool
    filter: Filter
    stale: bool
    order: ReadOrder
    with_states: bool
    json: bool
    latest: bool
    commit_ends: bool
    def __init__(self, stream: _Optional[_Union[StreamRef, _Mapping]] = ..., topic: _Optional[str] = ..., shard: _Optional[int] = ..., backwards: bool = ..., limit: _Optional[int] = ..., follow: bool = ..., filter: _Optional[_Union[Filter, _Mapping]] = ..., stale: bool = ..., order: _Optional[_Union[ReadOrder, str]] = ..., with_states: bool = ..., json: bool = ..., latest: bool = ..., commit_ends: bool = ..., **kwargs) -> None: ...

class StreamRef(_message.Message):
    __slots__ = ("topic", "key")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ...) -> None: ...

class Filter(_message.Message):
    __slots__ = ("types", "key_prefix", "tags", "where", "query")
    TYPES_FIELD_NUMBER: _ClassVar[int]
    KEY_PREFIX_FIELD_NUMBER: _ClassVar[int]
    TAGS_FIELD_NUMBER: _ClassVar[int]
    WHERE_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    types: _containers.RepeatedScalarFieldContainer[str]
    key_prefix: str
    tags: _containers.RepeatedScalarFieldContainer[str]
    where: str
    query: EventQuery
    def __init__(self, types: _Optional[_Iterable[str]] = ..., key_prefix: _Optional[str] = ..., tags: _Optional[_Iterable[str]] = ..., where: _Optional[str] = ..., query: _Optional[_Union[EventQuery, _Mapping]] = ...) -> None: ...

class ReadResponse(_message.Message):
    __slots__ = ("events", "position", "live", "resolved_offset", "shard", "history", "unmigrated", "first_unmigrated", "head")
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    LIVE_FIELD_NUMBER: _ClassVar[int]
    RESOLVED_OFFSET_FIELD_NUMBER: _ClassVar[int]
    SHARD_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    UNMIGRATED_FIELD_NUMBER: _ClassVar[int]
    FIRST_UNMIGRATED_FIELD_NUMBER: _ClassVar[int]
    HEAD_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[_event_pb2.RecordedEvent]
    position: str
    live: bool
    resolved_offset: int
    shard: int
    history: int
    unmigrated: int
    first_unmigrated: str
    head: str
    def __init__(self, events: _Optional[_Iterable[_Union[_event_pb2.RecordedEvent, _Mapping]]] = ..., position: _Optional[str] = ..., live: bool = ..., resolved_offset: _Optional[int] = ..., shard: _Optional[int] = ..., history: _Optional[int] = ..., unmigrated: _Optional[int] = ..., first_unmigrated: _Optional[str] = ..., head: _Optional[str] = ...) -> None: ...

class HeadRequest(_message.Message):
    __slots__ = ("stream",)
    STREAM_FIELD_NUMBER: _ClassVar[int]
    stream: StreamRef
    def __init__(self, stream: _Optional[_Union[StreamRef, _Mapping]] = ...) -> None: ...

class HeadResponse(_message.Message):
    __slots__ = ("revision", "offset", "recorded_time", "position")
    REVISION_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    RECORDED_TIME_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    revision: int
    offset: int
    recorded_time: _timestamp_pb2.Timestamp
    position: str
    def __init__(self, revision: _Optional[int] = ..., offset: _Optional[int] = ..., recorded_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., position: _Optional[str] = ...) -> None: ...
