"""The state of a resumable read. It performs no I/O."""

import operator
import time
from collections.abc import Iterator
from typing import cast

from gestadb._cluster import Cluster, closed_error
from gestadb._errors import AttemptFailed, GestaError
from gestadb._pb import log_pb2
from gestadb._results import Batch, RecordedEvent
from gestadb._retry import MAX_BACKOFF, MAX_OUTAGE_BACKOFF, RETRYABLE, Reconnect, backoff

METHOD = "/gesta.v1.Log/Read"


def topic_missing(error: GestaError) -> bool:
    return error.code == "not_found" and "topic" in error.details


class Read:
    """A read resumes from the position of its last frame, and fetches a frame only when `pending` is exhausted."""

    def __init__(self, cluster: Cluster, request: log_pb2.ReadRequest, limit: int | None, timeout: float) -> None:
        self.policy = Reconnect(cluster, "reader")
        self.pending: Iterator[RecordedEvent] = iter(())
        self.closed = False
        self._request = request
        self._remaining = limit
        self._timeout = timeout
        self._deadline: float | None = None  # set while a read without follow waits for a stream's first frame
        self._last: GestaError | None = None
        self._position = ""
        # The heads before and after the pending events: None before the first frame, and "" if the server sent none.
        self._previous_head: str | None = None
        self._head: str | None = None
        self._live = False
        self._ended = False
        self._topic_waits = 0

    @property
    def done(self) -> bool:
        return self.closed or self._ended or self._remaining == 0

    @property
    def head(self) -> str | None:
        """Return the newest head that covers no event which the caller has yet to receive."""
        if self._head == "" or (self._head is None and self._ended):
            message = "the server reported no head for this read; upgrade it, or read a topic with one partition"
            raise GestaError("unsupported", message)
        if operator.length_hint(self.pending) and not self._request.backwards:
            return self._previous_head or None
        return self._head

    def request(self) -> bytes:
        """Return the request for the rest of the read."""
        if self._position:
            setattr(self._request, "from", "pos:" + self._position)
        self._request.limit = self._remaining or 0
        self._live = False
        if not self._request.follow and self._deadline is None:
            self._deadline = time.monotonic() + self._timeout
        return self._request.SerializeToString()

    def overdue(self) -> bool:
        """Report whether the driver must cancel the call."""
        deadline = self._deadline
        return self.closed or self.policy.cluster.closed or (deadline is not None and time.monotonic() >= deadline)

    def received(self, data: bytes) -> None:
        frame = log_pb2.ReadResponse.FromString(data)
        self.policy.responded()
        events = cast("Iterator[RecordedEvent]", iter(frame.events[:]))  # a list's iterator reports its length
        remaining = None if self._remaining is None else max(self._remaining - len(frame.events), 0)
        # No call may follow, because a signal's exception would leave the position ahead of the pending events.
        self._deadline = self._last = None
        self._position = frame.position or self._position
        self._live = self._live or frame.live
        if self._head is None or not self._request.backwards:
            self._previous_head, self._head = self._head, frame.head or self._head or ""
        self.pending = events
        self._remaining = remaining

    def ended(self) -> None:
        self._ended = True

    def close(self) -> None:
        self.closed = True

    def resume(self) -> None:
        """Start a new timeout, because the caller has entered a new loop."""
        self._deadline = None

    def batch(self) -> Batch:
        """Hand out the pending events."""
        events: list[RecordedEvent] = []
        batch = Batch(events, self._position, self._live)
        events += self.pending  # last, so that a signal's exception in a call cannot lose them
        return batch

    def failed(self, failure: AttemptFailed) -> float:
        """Return the time to wait before reconnecting, or raise the error that ends the read."""
        error, policy = failure.error, self.policy
        if self.closed:
            return 0
        if policy.cluster.closed:
            raise closed_error()
        if self._request.follow:
            return self._await_topic() if self._topic_missing(error) else policy.failed(failure)
        if self.overdue():
            policy.cluster.failed(policy.node)
            raise self._last or GestaError("unavailable", f"{policy.node.addr} did not respond in {self._timeout:g} s")
        if policy.renew_token(failure):
            return 0
        retryable = policy.may_succeed_elsewhere(failure) if failure.refused else error.code in RETRYABLE
        if not retryable or policy.switched_cluster(error):
            raise error
        self._last = error
        return policy.next_node(MAX_BACKOFF)

    def _topic_missing(self, error: GestaError) -> bool:
        resumed = getattr(self._request, "from").startswith(("pos:", "id:")) or self._position
        return topic_missing(error) and not resumed

    def _await_topic(self) -> float:
        if getattr(self._request, "from") == "end":  # every event of the new topic is newer than the read
            setattr(self._request, "from", "start")
        self.policy.log("is waiting for its topic to be created")
        self._topic_waits += 1
        return backoff(self._topic_waits, MAX_OUTAGE_BACKOFF)
