"""Chooses the queries that are batched. It performs no I/O.

A batched query that turns out to be slow or large must run again in an RPC of its own. A statement is therefore batched
only if its last result was quick and small.
"""

import time
from typing import Any

from gestadb._batching import LOOKUPS, lookup_timeout
from gestadb._cluster import Cluster, closed_error
from gestadb._errors import AttemptFailed
from gestadb._query import METHOD, Query, QueryResult
from gestadb._retry import Call

MAX_QUERY_INTERVAL = 1.0  # opening a stream would slow down rarer queries, or the only one of an event loop
MAX_STATEMENTS = 4096
MAX_RESULT_BYTES = 32 << 10  # a larger result would delay the others on its stream


class QueryCall(Call[QueryResult[Any]]):
    """A query. `short` holds the hashes of the statements that its client batches, and needs no lock."""

    __slots__ = ("_short", "_statement")

    def __init__(self, cluster: Cluster, timeout: float, query: Query, short: set[int]) -> None:
        super().__init__(cluster, timeout, "read", METHOD, query.request(), query.parse)
        self._short = short
        self._statement = hash(query.sql)
        now = time.monotonic()
        if self._statement in short and now < cluster.batch_queries_until:
            self.stream = LOOKUPS
        cluster.batch_queries_until = now + MAX_QUERY_INTERVAL

    def prepare_resend(self) -> None:
        if self.cluster.closed:
            raise closed_error()
        self.stream = None
        self._short.discard(self._statement)

    def failed(self, failure: AttemptFailed) -> float:
        self.stream = None
        return super().failed(failure)

    def succeeded(self, response: bytes) -> QueryResult[Any]:
        quick = time.monotonic() - self.began < lookup_timeout(self) / 2
        if not quick or len(response) > MAX_RESULT_BYTES:
            self._short.discard(self._statement)
        elif self._statement not in self._short:
            if len(self._short) >= MAX_STATEMENTS:
                self._short.clear()
            self._short.add(self._statement)
        return super().succeeded(response)
