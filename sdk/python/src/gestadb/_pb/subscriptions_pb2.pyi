from gestadb._pb import consumers_pb2 as _consumers_pb2
from gestadb._pb import log_pb2 as _log_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ListSubscriptionsRequest(_message.Message):
    __slots__ = ("name", "lane")
    NAME_FIELD_NUMBER: _ClassVar[int]
    LANE_FIELD_NUMBER: _ClassVar[int]
    name: str
    lane: int
    def __init__(self, name: _Optional[str] = ..., lane: _Optional[int] = ...) -> None: ...

class ListSubscriptionsResponse(_message.Message):
    __slots__ = ("lanes",)
    LANES_FIELD_NUMBER: _ClassVar[int]
    lanes: _containers.RepeatedCompositeFieldContainer[SubscriptionLane]
    def __init__(self, lanes: _Optional[_Iterable[_Union[SubscriptionLane, _Mapping]]] = ...) -> None: ...

class SubscriptionLane(_message.Message):
    __slots__ = ("subscription", "shard", "lane", "state", "reason", "position", "offset", "head", "lag", "waiting_since", "delivered", "failures", "skipped", "unanswered", "last_error", "held", "rate", "unanswered_types", "last_unanswered", "policy_held", "newest_handled", "lag_unknown")
    SUBSCRIPTION_FIELD_NUMBER: _ClassVar[int]
    SHARD_FIELD_NUMBER: _ClassVar[int]
    LANE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    HEAD_FIELD_NUMBER: _ClassVar[int]
    LAG_FIELD_NUMBER: _ClassVar[int]
    WAITING_SINCE_FIELD_NUMBER: _ClassVar[int]
    DELIVERED_FIELD_NUMBER: _ClassVar[int]
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    SKIPPED_FIELD_NUMBER: _ClassVar[int]
    UNANSWERED_FIELD_NUMBER: _ClassVar[int]
    LAST_ERROR_FIELD_NUMBER: _ClassVar[int]
    HELD_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    UNANSWERED_TYPES_FIELD_NUMBER: _ClassVar[int]
    LAST_UNANSWERED_FIELD_NUMBER: _ClassVar[int]
    POLICY_HELD_FIELD_NUMBER: _ClassVar[int]
    NEWEST_HANDLED_FIELD_NUMBER: _ClassVar[int]
    LAG_UNKNOWN_FIELD_NUMBER: _ClassVar[int]
    subscription: str
    shard: int
    lane: int
    state: str
    reason: str
    position: str
    offset: int
    head: int
    lag: int
    waiting_since: _timestamp_pb2.Timestamp
    delivered: int
    failures: int
    skipped: int
    unanswered: int
    last_error: str
    held: _containers.RepeatedCompositeFieldContainer[HeldStream]
    rate: float
    unanswered_types: _containers.RepeatedScalarFieldContainer[str]
    last_unanswered: str
    policy_held: bool
    newest_handled: int
    lag_unknown: bool
    def __init__(self, subscription: _Optional[str] = ..., shard: _Optional[int] = ..., lane: _Optional[int] = ..., state: _Optional[str] = ..., reason: _Optional[str] = ..., position: _Optional[str] = ..., offset: _Optional[int] = ..., head: _Optional[int] = ..., lag: _Optional[int] = ..., waiting_since: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., delivered: _Optional[int] = ..., failures: _Optional[int] = ..., skipped: _Optional[int] = ..., unanswered: _Optional[int] = ..., last_error: _Optional[str] = ..., held: _Optional[_Iterable[_Union[HeldStream, _Mapping]]] = ..., rate: _Optional[float] = ..., unanswered_types: _Optional[_Iterable[str]] = ..., last_unanswered: _Optional[str] = ..., policy_held: bool = ..., newest_handled: _Optional[int] = ..., lag_unknown: bool = ...) -> None: ...

class HeldStream(_message.Message):
    __slots__ = ("topic", "key", "revision", "alone", "parked", "tries", "since", "next", "reason")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    ALONE_FIELD_NUMBER: _ClassVar[int]
    PARKED_FIELD_NUMBER: _ClassVar[int]
    TRIES_FIELD_NUMBER: _ClassVar[int]
    SINCE_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    topic: str
    key: str
    revision: int
    alone: bool
    parked: bool
    tries: int
    since: _timestamp_pb2.Timestamp
    next: _timestamp_pb2.Timestamp
    reason: str
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., revision: _Optional[int] = ..., alone: bool = ..., parked: bool = ..., tries: _Optional[int] = ..., since: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., next: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., reason: _Optional[str] = ...) -> None: ...

class PauseSubscriptionRequest(_message.Message):
    __slots__ = ("name", "paused", "lane", "with_policy", "from_fork")
    NAME_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    LANE_FIELD_NUMBER: _ClassVar[int]
    WITH_POLICY_FIELD_NUMBER: _ClassVar[int]
    FROM_FORK_FIELD_NUMBER: _ClassVar[int]
    name: str
    paused: bool
    lane: int
    with_policy: bool
    from_fork: bool
    def __init__(self, name: _Optional[str] = ..., paused: bool = ..., lane: _Optional[int] = ..., with_policy: bool = ..., from_fork: bool = ...) -> None: ...

class PauseSubscriptionResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class RestartSubscriptionRequest(_message.Message):
    __slots__ = ("name", "shard", "dry_run", "emptied", "lane")
    NAME_FIELD_NUMBER: _ClassVar[int]
    SHARD_FIELD_NUMBER: _ClassVar[int]
    FROM_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    EMPTIED_FIELD_NUMBER: _ClassVar[int]
    LANE_FIELD_NUMBER: _ClassVar[int]
    name: str
    shard: int
    dry_run: bool
    emptied: bool
    lane: int
    def __init__(self, name: _Optional[str] = ..., shard: _Optional[int] = ..., dry_run: bool = ..., emptied: bool = ..., lane: _Optional[int] = ..., **kwargs) -> None: ...

class RestartSubscriptionResponse(_message.Message):
    __slots__ = ("events",)
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    events: int
    def __init__(self, events: _Optional[int] = ...) -> None: ...

class RebuildSubscriptionRequest(_message.Message):
    __slots__ = ("name", "dry_run", "cancel", "accept_loss")
    NAME_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    ACCEPT_LOSS_FIELD_NUMBER: _ClassVar[int]
    name: str
    dry_run: bool
    cancel: bool
    accept_loss: bool
    def __init__(self, name: _Optional[str] = ..., dry_run: bool = ..., cancel: bool = ..., accept_loss: bool = ...) -> None: ...

class RebuildSubscriptionResponse(_message.Message):
    __slots__ = ("rebuild", "events", "notes")
    REBUILD_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    NOTES_FIELD_NUMBER: _ClassVar[int]
    rebuild: str
    events: int
    notes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, rebuild: _Optional[str] = ..., events: _Optional[int] = ..., notes: _Optional[_Iterable[str]] = ...) -> None: ...

class ReplaySubscriptionRequest(_message.Message):
    __slots__ = ("name", "topic", "key", "revision")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    name: str
    topic: str
    key: str
    revision: int
    def __init__(self, name: _Optional[str] = ..., topic: _Optional[str] = ..., key: _Optional[str] = ..., revision: _Optional[int] = ...) -> None: ...

class ReplaySubscriptionResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class SkipEventRequest(_message.Message):
    __slots__ = ("name", "topic", "key", "revision", "lane", "park")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    LANE_FIELD_NUMBER: _ClassVar[int]
    PARK_FIELD_NUMBER: _ClassVar[int]
    name: str
    topic: str
    key: str
    revision: int
    lane: int
    park: bool
    def __init__(self, name: _Optional[str] = ..., topic: _Optional[str] = ..., key: _Optional[str] = ..., revision: _Optional[int] = ..., lane: _Optional[int] = ..., park: bool = ...) -> None: ...

class SkipEventResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class WaitForSubscriptionRequest(_message.Message):
    __slots__ = ("name", "position", "streams")
    NAME_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    STREAMS_FIELD_NUMBER: _ClassVar[int]
    name: str
    position: str
    streams: _containers.RepeatedCompositeFieldContainer[_log_pb2.StreamRef]
    def __init__(self, name: _Optional[str] = ..., position: _Optional[str] = ..., streams: _Optional[_Iterable[_Union[_log_pb2.StreamRef, _Mapping]]] = ...) -> None: ...

class WaitForSubscriptionResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class VerifySubscriptionRequest(_message.Message):
    __slots__ = ("name", "tables", "run", "cancel")
    NAME_FIELD_NUMBER: _ClassVar[int]
    TABLES_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    name: str
    tables: _containers.RepeatedScalarFieldContainer[str]
    run: str
    cancel: bool
    def __init__(self, name: _Optional[str] = ..., tables: _Optional[_Iterable[str]] = ..., run: _Optional[str] = ..., cancel: bool = ...) -> None: ...

class VerifySubscriptionResponse(_message.Message):
    __slots__ = ("run", "state", "tables")
    RUN_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TABLES_FIELD_NUMBER: _ClassVar[int]
    run: str
    state: str
    tables: _containers.RepeatedCompositeFieldContainer[TableVerification]
    def __init__(self, run: _Optional[str] = ..., state: _Optional[str] = ..., tables: _Optional[_Iterable[_Union[TableVerification, _Mapping]]] = ...) -> None: ...

class TableVerification(_message.Message):
    __slots__ = ("source", "table", "state", "reason", "source_rows", "target_rows", "missing", "extra", "different", "unverified", "partial", "rows")
    SOURCE_FIELD_NUMBER: _ClassVar[int]
    TABLE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    SOURCE_ROWS_FIELD_NUMBER: _ClassVar[int]
    TARGET_ROWS_FIELD_NUMBER: _ClassVar[int]
    MISSING_FIELD_NUMBER: _ClassVar[int]
    EXTRA_FIELD_NUMBER: _ClassVar[int]
    DIFFERENT_FIELD_NUMBER: _ClassVar[int]
    UNVERIFIED_FIELD_NUMBER: _ClassVar[int]
    PARTIAL_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    source: str
    table: str
    state: str
    reason: str
    source_rows: int
    target_rows: int
    missing: int
    extra: int
    different: int
    unverified: int
    partial: bool
    rows: _containers.RepeatedCompositeFieldContainer[RowDifference]
    def __init__(self, source: _Optional[str] = ..., table: _Optional[str] = ..., state: _Optional[str] = ..., reason: _Optional[str] = ..., source_rows: _Optional[int] = ..., target_rows: _Optional[int] = ..., missing: _Optional[int] = ..., extra: _Optional[int] = ..., different: _Optional[int] = ..., unverified: _Optional[int] = ..., partial: bool = ..., rows: _Optional[_Iterable[_Union[RowDifference, _Mapping]]] = ...) -> None: ...

class RowDifference(_message.Message):
    __slots__ = ("kind", "key", "columns")
    KIND_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    COLUMNS_FIELD_NUMBER: _ClassVar[int]
    kind: str
    key: str
    columns: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, kind: _Optional[str] = ..., key: _Optional[str] = ..., columns: _Optional[_Iterable[str]] = ...) -> None: ...
