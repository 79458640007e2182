from google.protobuf import duration_pb2 as _duration_pb2
from gestadb._pb import log_pb2 as _log_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Payload(_message.Message):
    __slots__ = ("content_type", "type", "data")
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    content_type: str
    type: str
    data: bytes
    def __init__(self, content_type: _Optional[str] = ..., type: _Optional[str] = ..., data: _Optional[bytes] = ...) -> None: ...

class EntityState(_message.Message):
    __slots__ = ("type", "version", "content_type", "data", "revision")
    TYPE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    type: str
    version: int
    content_type: str
    data: bytes
    revision: int
    def __init__(self, type: _Optional[str] = ..., version: _Optional[int] = ..., content_type: _Optional[str] = ..., data: _Optional[bytes] = ..., revision: _Optional[int] = ...) -> None: ...

class ExecuteRequest(_message.Message):
    __slots__ = ("kind", "key", "command", "payload", "id", "expected_revision", "return_state", "metadata", "as_json", "strict", "state_version")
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
    ID_FIELD_NUMBER: _ClassVar[int]
    EXPECTED_REVISION_FIELD_NUMBER: _ClassVar[int]
    RETURN_STATE_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    AS_JSON_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    STATE_VERSION_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    command: str
    payload: Payload
    id: str
    expected_revision: int
    return_state: bool
    metadata: _containers.ScalarMap[str, str]
    as_json: bool
    strict: bool
    state_version: int
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., command: _Optional[str] = ..., payload: _Optional[_Union[Payload, _Mapping]] = ..., id: _Optional[str] = ..., expected_revision: _Optional[int] = ..., return_state: bool = ..., metadata: _Optional[_Mapping[str, str]] = ..., as_json: bool = ..., strict: bool = ..., state_version: _Optional[int] = ...) -> None: ...

class ExecuteResponse(_message.Message):
    __slots__ = ("reply", "revision", "position", "state", "repeated", "events", "overtaken")
    REPLY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    OVERTAKEN_FIELD_NUMBER: _ClassVar[int]
    reply: Payload
    revision: int
    position: str
    state: EntityState
    repeated: bool
    events: int
    overtaken: bool
    def __init__(self, reply: _Optional[_Union[Payload, _Mapping]] = ..., revision: _Optional[int] = ..., position: _Optional[str] = ..., state: _Optional[_Union[EntityState, _Mapping]] = ..., repeated: bool = ..., events: _Optional[int] = ..., overtaken: bool = ...) -> None: ...

class TransactRequest(_message.Message):
    __slots__ = ("id", "commands", "as_json")
    ID_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    AS_JSON_FIELD_NUMBER: _ClassVar[int]
    id: str
    commands: _containers.RepeatedCompositeFieldContainer[TransactionCommand]
    as_json: bool
    def __init__(self, id: _Optional[str] = ..., commands: _Optional[_Iterable[_Union[TransactionCommand, _Mapping]]] = ..., as_json: bool = ...) -> None: ...

class TransactionCommand(_message.Message):
    __slots__ = ("kind", "key", "command", "payload", "expected_revision", "metadata", "strict", "state_version")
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
    EXPECTED_REVISION_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    STATE_VERSION_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    command: str
    payload: Payload
    expected_revision: int
    metadata: _containers.ScalarMap[str, str]
    strict: bool
    state_version: int
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., command: _Optional[str] = ..., payload: _Optional[_Union[Payload, _Mapping]] = ..., expected_revision: _Optional[int] = ..., metadata: _Optional[_Mapping[str, str]] = ..., strict: bool = ..., state_version: _Optional[int] = ...) -> None: ...

class TransactResponse(_message.Message):
    __slots__ = ("results", "position", "repeated")
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[CommandResult]
    position: str
    repeated: bool
    def __init__(self, results: _Optional[_Iterable[_Union[CommandResult, _Mapping]]] = ..., position: _Optional[str] = ..., repeated: bool = ...) -> None: ...

class CommandResult(_message.Message):
    __slots__ = ("reply", "revision", "events")
    REPLY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    reply: Payload
    revision: int
    events: int
    def __init__(self, reply: _Optional[_Union[Payload, _Mapping]] = ..., revision: _Optional[int] = ..., events: _Optional[int] = ...) -> None: ...

class ExecuteStreamRequest(_message.Message):
    __slots__ = ("calls",)
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[ExecuteCall]
    def __init__(self, calls: _Optional[_Iterable[_Union[ExecuteCall, _Mapping]]] = ...) -> None: ...

class ExecuteCall(_message.Message):
    __slots__ = ("call_id", "request", "timeout", "transaction", "cancel")
    CALL_ID_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    call_id: int
    request: ExecuteRequest
    timeout: _duration_pb2.Duration
    transaction: TransactRequest
    cancel: bool
    def __init__(self, call_id: _Optional[int] = ..., request: _Optional[_Union[ExecuteRequest, _Mapping]] = ..., timeout: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., transaction: _Optional[_Union[TransactRequest, _Mapping]] = ..., cancel: bool = ...) -> None: ...

class ExecuteStreamResponse(_message.Message):
    __slots__ = ("replies",)
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    replies: _containers.RepeatedCompositeFieldContainer[ExecuteReply]
    def __init__(self, replies: _Optional[_Iterable[_Union[ExecuteReply, _Mapping]]] = ...) -> None: ...

class ExecuteReply(_message.Message):
    __slots__ = ("call_id", "response", "error", "transaction")
    CALL_ID_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    call_id: int
    response: ExecuteResponse
    error: _log_pb2.Error
    transaction: TransactResponse
    def __init__(self, call_id: _Optional[int] = ..., response: _Optional[_Union[ExecuteResponse, _Mapping]] = ..., error: _Optional[_Union[_log_pb2.Error, _Mapping]] = ..., transaction: _Optional[_Union[TransactResponse, _Mapping]] = ...) -> None: ...

class StateRequest(_message.Message):
    __slots__ = ("kind", "key", "revision", "at", "as_json", "from_events", "state_version")
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    AS_JSON_FIELD_NUMBER: _ClassVar[int]
    FROM_EVENTS_FIELD_NUMBER: _ClassVar[int]
    STATE_VERSION_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    revision: int
    at: str
    as_json: bool
    from_events: bool
    state_version: int
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., revision: _Optional[int] = ..., at: _Optional[str] = ..., as_json: bool = ..., from_events: bool = ..., state_version: _Optional[int] = ...) -> None: ...

class StateResponse(_message.Message):
    __slots__ = ("state", "revision", "position", "warnings", "warning_codes")
    STATE_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    WARNING_CODES_FIELD_NUMBER: _ClassVar[int]
    state: EntityState
    revision: int
    position: str
    warnings: _containers.RepeatedScalarFieldContainer[str]
    warning_codes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, state: _Optional[_Union[EntityState, _Mapping]] = ..., revision: _Optional[int] = ..., position: _Optional[str] = ..., warnings: _Optional[_Iterable[str]] = ..., warning_codes: _Optional[_Iterable[str]] = ...) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ("kind", "key", "id", "expected_revision", "metadata")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    EXPECTED_REVISION_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    id: str
    expected_revision: int
    metadata: _containers.ScalarMap[str, str]
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., id: _Optional[str] = ..., expected_revision: _Optional[int] = ..., metadata: _Optional[_Mapping[str, str]] = ...) -> None: ...

class DeleteResponse(_message.Message):
    __slots__ = ("revision", "position", "repeated")
    REVISION_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    REPEATED_FIELD_NUMBER: _ClassVar[int]
    revision: int
    position: str
    repeated: bool
    def __init__(self, revision: _Optional[int] = ..., position: _Optional[str] = ..., repeated: bool = ...) -> None: ...
