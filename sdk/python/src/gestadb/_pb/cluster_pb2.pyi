from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ClusterStatusRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ClusterStatusResponse(_message.Message):
    __slots__ = ("cluster_id", "node_id", "feature", "nodes", "tolerates", "expected", "groups")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    FEATURE_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    TOLERATES_FIELD_NUMBER: _ClassVar[int]
    EXPECTED_FIELD_NUMBER: _ClassVar[int]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    node_id: str
    feature: int
    nodes: _containers.RepeatedCompositeFieldContainer[ClusterNode]
    tolerates: int
    expected: _containers.RepeatedCompositeFieldContainer[ExpectedNode]
    groups: _containers.RepeatedCompositeFieldContainer[ClusterGroup]
    def __init__(self, cluster_id: _Optional[str] = ..., node_id: _Optional[str] = ..., feature: _Optional[int] = ..., nodes: _Optional[_Iterable[_Union[ClusterNode, _Mapping]]] = ..., tolerates: _Optional[int] = ..., expected: _Optional[_Iterable[_Union[ExpectedNode, _Mapping]]] = ..., groups: _Optional[_Iterable[_Union[ClusterGroup, _Mapping]]] = ...) -> None: ...

class GetNodeRequest(_message.Message):
    __slots__ = ("node_id",)
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    def __init__(self, node_id: _Optional[str] = ...) -> None: ...

class GetNodeResponse(_message.Message):
    __slots__ = ("node",)
    NODE_FIELD_NUMBER: _ClassVar[int]
    node: ClusterNode
    def __init__(self, node: _Optional[_Union[ClusterNode, _Mapping]] = ...) -> None: ...

class ExpectedNode(_message.Message):
    __slots__ = ("node_id", "peer_address", "added")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    ADDED_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    peer_address: str
    added: _timestamp_pb2.Timestamp
    def __init__(self, node_id: _Optional[str] = ..., peer_address: _Optional[str] = ..., added: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class ClusterGroup(_message.Message):
    __slots__ = ("shard", "leader", "voters", "learners", "tolerates", "settled")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    VOTERS_FIELD_NUMBER: _ClassVar[int]
    LEARNERS_FIELD_NUMBER: _ClassVar[int]
    TOLERATES_FIELD_NUMBER: _ClassVar[int]
    SETTLED_FIELD_NUMBER: _ClassVar[int]
    shard: int
    leader: str
    voters: _containers.RepeatedScalarFieldContainer[str]
    learners: _containers.RepeatedScalarFieldContainer[str]
    tolerates: int
    settled: bool
    def __init__(self, shard: _Optional[int] = ..., leader: _Optional[str] = ..., voters: _Optional[_Iterable[str]] = ..., learners: _Optional[_Iterable[str]] = ..., tolerates: _Optional[int] = ..., settled: bool = ...) -> None: ...

class ClusterNode(_message.Message):
    __slots__ = ("node_id", "zone", "version", "grpc_address", "http_address", "peer_address", "state", "reasons", "joined", "started", "heard", "connected", "round_trip", "clock_offset", "disk_free_bytes", "disk_floor_bytes", "memory_bytes", "appends_per_second", "processors", "replicas", "feature", "append_latency", "disk_total_bytes")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    ZONE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    GRPC_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    HTTP_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    REASONS_FIELD_NUMBER: _ClassVar[int]
    JOINED_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    HEARD_FIELD_NUMBER: _ClassVar[int]
    CONNECTED_FIELD_NUMBER: _ClassVar[int]
    ROUND_TRIP_FIELD_NUMBER: _ClassVar[int]
    CLOCK_OFFSET_FIELD_NUMBER: _ClassVar[int]
    DISK_FREE_BYTES_FIELD_NUMBER: _ClassVar[int]
    DISK_FLOOR_BYTES_FIELD_NUMBER: _ClassVar[int]
    MEMORY_BYTES_FIELD_NUMBER: _ClassVar[int]
    APPENDS_PER_SECOND_FIELD_NUMBER: _ClassVar[int]
    PROCESSORS_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    FEATURE_FIELD_NUMBER: _ClassVar[int]
    APPEND_LATENCY_FIELD_NUMBER: _ClassVar[int]
    DISK_TOTAL_BYTES_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    zone: str
    version: str
    grpc_address: str
    http_address: str
    peer_address: str
    state: str
    reasons: _containers.RepeatedScalarFieldContainer[str]
    joined: _timestamp_pb2.Timestamp
    started: _timestamp_pb2.Timestamp
    heard: _timestamp_pb2.Timestamp
    connected: bool
    round_trip: _duration_pb2.Duration
    clock_offset: _duration_pb2.Duration
    disk_free_bytes: int
    disk_floor_bytes: int
    memory_bytes: int
    appends_per_second: float
    processors: float
    replicas: _containers.RepeatedCompositeFieldContainer[ClusterReplica]
    feature: int
    append_latency: _duration_pb2.Duration
    disk_total_bytes: int
    def __init__(self, node_id: _Optional[str] = ..., zone: _Optional[str] = ..., version: _Optional[str] = ..., grpc_address: _Optional[str] = ..., http_address: _Optional[str] = ..., peer_address: _Optional[str] = ..., state: _Optional[str] = ..., reasons: _Optional[_Iterable[str]] = ..., joined: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., started: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., heard: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., connected: bool = ..., round_trip: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., clock_offset: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., disk_free_bytes: _Optional[int] = ..., disk_floor_bytes: _Optional[int] = ..., memory_bytes: _Optional[int] = ..., appends_per_second: _Optional[float] = ..., processors: _Optional[float] = ..., replicas: _Optional[_Iterable[_Union[ClusterReplica, _Mapping]]] = ..., feature: _Optional[int] = ..., append_latency: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., disk_total_bytes: _Optional[int] = ...) -> None: ...

class ClusterReplica(_message.Message):
    __slots__ = ("shard", "role", "term", "applied_index", "lag_entries", "stopped", "leader")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    LAG_ENTRIES_FIELD_NUMBER: _ClassVar[int]
    STOPPED_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    shard: int
    role: str
    term: int
    applied_index: int
    lag_entries: int
    stopped: str
    leader: str
    def __init__(self, shard: _Optional[int] = ..., role: _Optional[str] = ..., term: _Optional[int] = ..., applied_index: _Optional[int] = ..., lag_entries: _Optional[int] = ..., stopped: _Optional[str] = ..., leader: _Optional[str] = ...) -> None: ...

class ClusterAddRequest(_message.Message):
    __slots__ = ("node_id", "peer_address")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    peer_address: str
    def __init__(self, node_id: _Optional[str] = ..., peer_address: _Optional[str] = ...) -> None: ...

class ClusterAddResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ClusterRemoveRequest(_message.Message):
    __slots__ = ("node_id", "accept_data_loss")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    ACCEPT_DATA_LOSS_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    accept_data_loss: bool
    def __init__(self, node_id: _Optional[str] = ..., accept_data_loss: bool = ...) -> None: ...

class ClusterRemoveResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ListNodeDependentsRequest(_message.Message):
    __slots__ = ("node_id",)
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    def __init__(self, node_id: _Optional[str] = ...) -> None: ...

class ListNodeDependentsResponse(_message.Message):
    __slots__ = ("dependents",)
    DEPENDENTS_FIELD_NUMBER: _ClassVar[int]
    dependents: _containers.RepeatedCompositeFieldContainer[NodeDependent]
    def __init__(self, dependents: _Optional[_Iterable[_Union[NodeDependent, _Mapping]]] = ...) -> None: ...

class NodeDependent(_message.Message):
    __slots__ = ("kind", "name", "effect", "remedy")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    EFFECT_FIELD_NUMBER: _ClassVar[int]
    REMEDY_FIELD_NUMBER: _ClassVar[int]
    kind: str
    name: str
    effect: str
    remedy: str
    def __init__(self, kind: _Optional[str] = ..., name: _Optional[str] = ..., effect: _Optional[str] = ..., remedy: _Optional[str] = ...) -> None: ...

class ClusterDrainRequest(_message.Message):
    __slots__ = ("node_id", "draining")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    DRAINING_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    draining: bool
    def __init__(self, node_id: _Optional[str] = ..., draining: bool = ...) -> None: ...

class ClusterDrainResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ClusterTransferRequest(_message.Message):
    __slots__ = ("shard", "node_id")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    shard: int
    node_id: str
    def __init__(self, shard: _Optional[int] = ..., node_id: _Optional[str] = ...) -> None: ...

class ClusterTransferResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Shard(_message.Message):
    __slots__ = ("shard", "factor", "leader", "preferred_leader", "node_ids", "created")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    FACTOR_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    PREFERRED_LEADER_FIELD_NUMBER: _ClassVar[int]
    NODE_IDS_FIELD_NUMBER: _ClassVar[int]
    CREATED_FIELD_NUMBER: _ClassVar[int]
    shard: int
    factor: int
    leader: str
    preferred_leader: str
    node_ids: _containers.RepeatedScalarFieldContainer[str]
    created: _timestamp_pb2.Timestamp
    def __init__(self, shard: _Optional[int] = ..., factor: _Optional[int] = ..., leader: _Optional[str] = ..., preferred_leader: _Optional[str] = ..., node_ids: _Optional[_Iterable[str]] = ..., created: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class ListShardsRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ListShardsResponse(_message.Message):
    __slots__ = ("shards",)
    SHARDS_FIELD_NUMBER: _ClassVar[int]
    shards: _containers.RepeatedCompositeFieldContainer[Shard]
    def __init__(self, shards: _Optional[_Iterable[_Union[Shard, _Mapping]]] = ...) -> None: ...

class AddShardRequest(_message.Message):
    __slots__ = ("factor",)
    FACTOR_FIELD_NUMBER: _ClassVar[int]
    factor: int
    def __init__(self, factor: _Optional[int] = ...) -> None: ...

class AddShardResponse(_message.Message):
    __slots__ = ("shard",)
    SHARD_FIELD_NUMBER: _ClassVar[int]
    shard: Shard
    def __init__(self, shard: _Optional[_Union[Shard, _Mapping]] = ...) -> None: ...

class MoveShardRequest(_message.Message):
    __slots__ = ("shard", "from_node_id", "to_node_id")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    FROM_NODE_ID_FIELD_NUMBER: _ClassVar[int]
    TO_NODE_ID_FIELD_NUMBER: _ClassVar[int]
    shard: int
    from_node_id: str
    to_node_id: str
    def __init__(self, shard: _Optional[int] = ..., from_node_id: _Optional[str] = ..., to_node_id: _Optional[str] = ...) -> None: ...

class MoveShardResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class CancelShardMoveRequest(_message.Message):
    __slots__ = ("shard",)
    SHARD_FIELD_NUMBER: _ClassVar[int]
    shard: int
    def __init__(self, shard: _Optional[int] = ...) -> None: ...

class CancelShardMoveResponse(_message.Message):
    __slots__ = ("from_node_id", "to_node_id")
    FROM_NODE_ID_FIELD_NUMBER: _ClassVar[int]
    TO_NODE_ID_FIELD_NUMBER: _ClassVar[int]
    from_node_id: str
    to_node_id: str
    def __init__(self, from_node_id: _Optional[str] = ..., to_node_id: _Optional[str] = ...) -> None: ...

class ReplicateShardRequest(_message.Message):
    __slots__ = ("shard", "factor")
    SHARD_FIELD_NUMBER: _ClassVar[int]
    FACTOR_FIELD_NUMBER: _ClassVar[int]
    shard: int
    factor: int
    def __init__(self, shard: _Optional[int] = ..., factor: _Optional[int] = ...) -> None: ...

class ReplicateShardResponse(_message.Message):
    __slots__ = ("shard",)
    SHARD_FIELD_NUMBER: _ClassVar[int]
    shard: Shard
    def __init__(self, shard: _Optional[_Union[Shard, _Mapping]] = ...) -> None: ...
