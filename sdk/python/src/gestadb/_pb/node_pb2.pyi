from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class StatusRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class StatusResponse(_message.Message):
    __slots__ = ("node_id", "cluster_id", "version", "uptime", "ready", "reasons", "disk_free_bytes", "disk_floor_bytes", "topics", "shards", "cluster_name", "cors_any_origin")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    UPTIME_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    REASONS_FIELD_NUMBER: _ClassVar[int]
    DISK_FREE_BYTES_FIELD_NUMBER: _ClassVar[int]
    DISK_FLOOR_BYTES_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    SHARDS_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_NAME_FIELD_NUMBER: _ClassVar[int]
    CORS_ANY_ORIGIN_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    cluster_id: str
    version: str
    uptime: _duration_pb2.Duration
    ready: bool
    reasons: _containers.RepeatedScalarFieldContainer[str]
    disk_free_bytes: int
    disk_floor_bytes: int
    topics: int
    shards: _containers.RepeatedCompositeFieldContainer[ShardStatus]
    cluster_name: str
    cors_any_origin: bool
    def __init__(self, node_id: _Optional[str] = ..., cluster_id: _Optional[str] = ..., version: _Optional[str] = ..., uptime: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., ready: bool = ..., reasons: _Optional[_Iterable[str]] = ..., disk_free_bytes: _Optional[int] = ..., disk_floor_bytes: _Optional[int] = ..., topics: _Optional[int] = ..., shards: _Optional[_Iterable[_Union[ShardStatus, _Mapping]]] = ..., cluster_name: _Optional[str] = ..., cors_any_origin: bool = ...) -> None: ...

class ShardStatus(_message.Message):
    __slots__ = ("shard", "history", "role", "leader", "term", "last_index", "commit_index", "applied_index", "last_offset", "segments", "unsealed_segments", "log_bytes", "index_bytes", "log_disk_bytes", "preallocated_bytes")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    LAST_INDEX_FIELD_NUMBER: _ClassVar[int]
    COMMIT_INDEX_FIELD_NUMBER: _ClassVar[int]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    LAST_OFFSET_FIELD_NUMBER: _ClassVar[int]
    SEGMENTS_FIELD_NUMBER: _ClassVar[int]
    UNSEALED_SEGMENTS_FIELD_NUMBER: _ClassVar[int]
    LOG_BYTES_FIELD_NUMBER: _ClassVar[int]
    INDEX_BYTES_FIELD_NUMBER: _ClassVar[int]
    LOG_DISK_BYTES_FIELD_NUMBER: _ClassVar[int]
    PREALLOCATED_BYTES_FIELD_NUMBER: _ClassVar[int]
    shard: int
    history: int
    role: str
    leader: str
    term: int
    last_index: int
    commit_index: int
    applied_index: int
    last_offset: int
    segments: int
    unsealed_segments: int
    log_bytes: int
    index_bytes: int
    log_disk_bytes: int
    preallocated_bytes: int
    def __init__(self, shard: _Optional[int] = ..., history: _Optional[int] = ..., role: _Optional[str] = ..., leader: _Optional[str] = ..., term: _Optional[int] = ..., last_index: _Optional[int] = ..., commit_index: _Optional[int] = ..., applied_index: _Optional[int] = ..., last_offset: _Optional[int] = ..., segments: _Optional[int] = ..., unsealed_segments: _Optional[int] = ..., log_bytes: _Optional[int] = ..., index_bytes: _Optional[int] = ..., log_disk_bytes: _Optional[int] = ..., preallocated_bytes: _Optional[int] = ...) -> None: ...
