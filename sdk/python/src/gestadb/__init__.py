"""Python client for Gesta, an event-sourcing database.

`Entity` defines an entity kind with two pure functions, and `gestadb.testing` tests it. `start` and `start_async` run
an application, and return its client. `Client` and `AsyncClient` are for programs that have no kinds or views.
"""

from gestadb._actions import Action, ActionFailure, Cancel, Send, Timer
from gestadb._async import AsyncClient, AsyncReader
from gestadb._conditions import AppendCondition, EventQuery, QueryItem
from gestadb._constraints import ConstraintStatus
from gestadb._credentials import TLS
from gestadb._entity import Context, Decision, Entity, Envelope
from gestadb._erasures import Erasure, ErasureHolder
from gestadb._errors import ErrorCode, GestaError, Park, Rejected, RetryAfter
from gestadb._owners import OwnerErasure, OwnerErasureTopic
from gestadb._query import Column, QueryResult, Table, TableColumn
from gestadb._resources import Effect
from gestadb._results import (
    AppendResult,
    Batch,
    Caller,
    CommitResult,
    Cursor,
    Delivery,
    Head,
    Outcome,
    RecordedEvent,
    Snapshot,
    StateResult,
    StreamResult,
)
from gestadb._started import StartedClient, start
from gestadb._started_async import AsyncStartedClient, start_async
from gestadb._sync import Client, Reader
from gestadb._transactions import Command, CommandResult, TransactionResult
from gestadb._writes import Append, Event, Expect, Guard

__all__ = [
    "TLS",
    "Action",
    "ActionFailure",
    "Append",
    "AppendCondition",
    "AppendResult",
    "AsyncClient",
    "AsyncReader",
    "AsyncStartedClient",
    "Batch",
    "Caller",
    "Cancel",
    "Client",
    "Column",
    "Command",
    "CommandResult",
    "CommitResult",
    "ConstraintStatus",
    "Context",
    "Cursor",
    "Decision",
    "Delivery",
    "Effect",
    "Entity",
    "Envelope",
    "Erasure",
    "ErasureHolder",
    "ErrorCode",
    "Event",
    "EventQuery",
    "Expect",
    "GestaError",
    "Guard",
    "Head",
    "Outcome",
    "OwnerErasure",
    "OwnerErasureTopic",
    "Park",
    "QueryItem",
    "QueryResult",
    "Reader",
    "RecordedEvent",
    "Rejected",
    "RetryAfter",
    "Send",
    "Snapshot",
    "StartedClient",
    "StateResult",
    "StreamResult",
    "Table",
    "TableColumn",
    "Timer",
    "TransactionResult",
    "start",
    "start_async",
]
