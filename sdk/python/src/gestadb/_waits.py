"""Waits for a subscription and for an entity's state. They perform no I/O."""

import time
from collections.abc import Callable, Iterable
from typing import Any, TypeAlias, TypeVar

from gestadb._cluster import Cluster
from gestadb._entity import has_not_run
from gestadb._errors import AttemptFailed, GestaError, invalid, utf8
from gestadb._pb import log_pb2, subscriptions_pb2
from gestadb._read import Read
from gestadb._results import AppendResult, CommitResult, Outcome, StateResult, Written
from gestadb._retry import Call
from gestadb._transactions import TransactionResult

W = TypeVar("W", bound=Written)

Write: TypeAlias = AppendResult | CommitResult | Outcome[Any] | TransactionResult


def written_to(result: W, streams: Iterable[tuple[str, str]]) -> W:
    """Record the topics and keys of a write in its result."""
    object.__setattr__(result, "_streams", tuple(streams))
    return result


class SubscriptionWait(Call[None]):
    """A server that cannot limit the wait to some streams, or to so many, is asked to wait for all of them."""

    def __init__(self, cluster: Cluster, timeout: float, name: str, write: Write | str | None) -> None:
        if not isinstance(write, Written | str | None):
            raise invalid("write", f"write must be the result of a write or a position, not {type(write).__name__}")
        position = write.position if isinstance(write, Written) else write
        request = subscriptions_pb2.WaitForSubscriptionRequest(
            name=utf8("name", name), position=utf8("write", position)
        )
        self._for_all = request.SerializeToString()
        for topic, key in dict.fromkeys(getattr(write, "_streams", ())):
            request.streams.add(topic=topic, key=key)
        method = "/gesta.v1.Subscriptions/WaitForSubscription"
        super().__init__(cluster, timeout, "read", method, request.SerializeToString(), lambda _: None)

    def failed(self, failure: AttemptFailed) -> float:
        if failure.error.code in ("unsupported", "too_large") and self.request != self._for_all:
            self.request = self._for_all
            return 0
        return super().failed(failure)


class StateWait:
    """Alternates between fetching an entity's state and following its stream until the next event."""

    def __init__(
        self,
        cluster: Cluster,
        timeout: float,
        stream: log_pb2.StreamRef,
        predicate: Callable[[Any], object],
        fetch: Callable[[float], Call[StateResult[Any]]],
    ) -> None:
        if not callable(predicate):
            raise invalid("predicate", f"predicate must be a function of the state, not {type(predicate).__name__}")
        self.revision = 0  # the last one seen
        self._cluster, self._stream, self._predicate, self._fetch = cluster, stream, predicate, fetch
        self._timeout, self._deadline = timeout, time.monotonic() + timeout

    def fetch(self) -> Call[StateResult[Any]]:
        """Return the call for the current state, or raise the error of a timeout."""
        remaining = self._deadline - time.monotonic()
        if remaining <= 0:
            entity = f"{self._stream.topic}/{self._stream.key}"
            last = f"it is at revision {self.revision}" if self.revision else "it has no events"
            message = f"the state of {entity} did not satisfy the predicate within {self._timeout:g} s; {last}"
            raise GestaError("unavailable", message, {"reason": "timeout"})
        return self._fetch(remaining)

    def accepts(self, found: StateResult[Any]) -> bool:
        self.revision = found.revision
        verdict = self._predicate(found.state)
        if has_not_run(verdict):
            raise invalid("predicate", "predicate must be a synchronous function that returns a bool")
        return bool(verdict)

    def next_event(self) -> Read:
        """Return a read that ends after the next event, or at the deadline."""
        request = log_pb2.ReadRequest(stream=self._stream, follow=True)
        setattr(request, "from", str(self.revision + 1))
        return _NextEvent(self._cluster, request, self._deadline)


class _NextEvent(Read):
    def __init__(self, cluster: Cluster, request: log_pb2.ReadRequest, until: float) -> None:
        super().__init__(cluster, request, 1, 0)
        self._until = until

    def overdue(self) -> bool:
        if time.monotonic() >= self._until:
            self.close()
        return super().overdue()

    def failed(self, failure: AttemptFailed) -> float:
        if failure.error.code == "trimmed":  # events were written and deleted while the read was disconnected
            self.close()
        return super().failed(failure)
