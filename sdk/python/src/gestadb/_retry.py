"""Retry policies. They perform no I/O: after a failure, they return the time to wait or raise the final error."""

import logging
import random
import time
from collections.abc import Callable, Hashable, Sequence
from typing import Generic, Literal, TypeVar

from gestadb._cluster import CLUSTER_HEADER, Attempt, Cluster, Node, closed_error
from gestadb._errors import AttemptFailed, GestaError

T = TypeVar("T")

log = logging.getLogger("gestadb")

MIN_BACKOFF = 0.01
MAX_BACKOFF = 0.5
MIN_RECONNECT_DELAY = 0.05  # limits the rate if a server accepts a stream and then ends it
MAX_OUTAGE_BACKOFF = 2.0
OUTAGE_RESET_INTERVAL = 10.0  # a stream that lasted this long was established, even if it received nothing
MIN_ATTEMPT_TIME = 0.005
MAX_REQUEST = 32 << 20
MAX_TIMEOUT = 365 * 86400.0  # gRPC overflows on much larger values

RETRYABLE = frozenset({"busy", "no_leader", "unavailable", "unknown_outcome"})


def backoff(rounds: int, maximum: float) -> float:
    return min(MIN_BACKOFF * (1 << min(rounds - 1, 16)), maximum) * random.uniform(0.5, 1)


def _definitive(error: GestaError) -> bool:
    """Report whether an error proves that no attempt of a write was or will be stored."""
    return error.code in ("invalid", "gone") or (error.code == "conflict" and bool(error.details.get("lasting")))


class Policy:
    """What all calls have in common: the choice of a node, token renewal, and the cluster header."""

    __slots__ = ("began", "cluster", "failures", "metadata", "node", "rejections")

    began: float
    node: Node
    metadata: tuple[tuple[str, str], ...]

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.failures = 0
        self.rejections = 0  # consecutive unauthenticated errors

    def begin(self) -> Attempt:
        self.began, self.node, self.metadata = time.monotonic(), self.cluster.choose(), ()
        attempt = self.cluster.connect(self.node)
        self.metadata = attempt.metadata
        return attempt

    def renew_token(self, failure: AttemptFailed) -> bool:
        """Ask for a new token after a rejection, and report whether to retry with it at once."""
        tokens = self.cluster.tokens
        if failure.error.code != "unauthenticated" or not failure.sent or not tokens or not tokens.renewable:
            return False
        tokens.expire()
        self.rejections += 1
        return self.rejections == 1 and self.metadata[-1:] != (("authorization", "Bearer " + tokens.current()),)

    def switched_cluster(self, error: GestaError) -> bool:
        """Report whether the client has given up on its cluster, and explain that in the error."""
        if error.details.get("reason") != CLUSTER_HEADER or not self.cluster.switch_cluster():
            return False
        error.message += (
            "; the previous cluster has been unreachable for too long, so the client has switched to this one"
        )
        return True

    def may_succeed_elsewhere(self, failure: AttemptFailed) -> bool:
        """Report whether to repeat a refused call on another node, which may be newer or have another proxy."""
        specific = failure.refused and failure.error.code in ("unsupported", "unavailable")
        return specific and self.failures + 1 < self.cluster.size()

    def next_node(self, max_backoff: float) -> float:
        """Move to the next node, and return the time to wait, which is 0 until all nodes have failed."""
        self.cluster.failed(self.node)
        self.failures += 1
        rounds, rest = divmod(self.failures, self.cluster.size())
        return 0 if rest else backoff(rounds, max_backoff)


class Call(Policy, Generic[T]):
    """A call with one response. Its request is encoded once, so that every attempt has the same IDs.

    A "read" has no effect, an "idempotent" write can be repeated, and any other "write" cannot. `stream` is the method
    on which the call may be batched with others.
    """

    __slots__ = (
        "_ids",
        "_kind",
        "_last",
        "_parse",
        "_previous",
        "_timeout",
        "_unknown",
        "admitted",
        "deadline",
        "entities",
        "fallback",
        "method",
        "request",
        "stream",
        "weight",
        "window",
    )

    def __init__(
        self,
        cluster: Cluster,
        timeout: float,
        kind: Literal["read", "idempotent", "write"],
        method: str,
        request: bytes,
        parse: Callable[[bytes], T],
        ids: Sequence[str] = (),
        stream: str | None = None,
    ) -> None:
        if len(request) > MAX_REQUEST:
            message = f"request of {len(request)} bytes exceeds the client's limit of {MAX_REQUEST}; split it"
            raise GestaError("too_large", message, {"limit": str(MAX_REQUEST)})
        Policy.__init__(self, cluster)  # faster than super()
        self.method = method
        self.request = request
        self._kind = kind
        self._parse = parse
        self._ids = ids
        self.stream = stream
        self.fallback: Callable[[], bytes | None] | None = None  # returns the request for an older node
        self._timeout = timeout if timeout < MAX_TIMEOUT else MAX_TIMEOUT
        self.deadline = time.monotonic() + self._timeout
        self._last: GestaError | None = None  # the last attempt that is known to have failed
        self._unknown: GestaError | None = None  # an attempt that may have been stored
        self._previous: GestaError | None = None  # the last attempt
        self.window = ""  # see _windows
        self.entities: Sequence[Hashable] = ()
        self.weight = 0
        self.admitted = False

    def _margin(self) -> float:
        """Return the time that an attempt needs. A later one would time out, and make a known outcome unknown."""
        return min(self._timeout / 8, 0.25)

    def is_late_retry(self) -> bool:
        """Report whether an attempt has failed, and too little time remains to send another."""
        return self._previous is not None and self.remaining() < max(self._margin() / 2, MIN_ATTEMPT_TIME)

    def check_time_for_retry(self) -> None:
        """Raise the final error if the deadline is too close, as after a late wakeup or a slow token function."""
        if self._previous and self.is_late_retry():
            raise self._final(self._last or self._previous)

    def prepare_resend(self) -> None:
        """Record that a stream has returned the call unexecuted. Raise the final error if the deadline is too close."""
        message = f"{self.node.addr} did not accept the call in time; nothing was written"
        self._previous = self._previous or GestaError("unavailable", message)
        self.check_time_for_retry()

    def admission_timeout(self) -> float:
        return max(self.remaining() - self._margin(), 0)

    def check_admitted(self) -> None:
        """Raise an error unless the call has entered its window in time for an attempt."""
        if not self.admitted or self.remaining() < self._margin() / 2:
            message = f"timed out behind this client's other commands for {self.window}; nothing was written"
            raise self._final(GestaError("unavailable", f"{message}; check that a handler is attached and responds"))

    def remaining(self) -> float:
        return max(self.deadline - time.monotonic(), 0)

    def succeeded(self, response: bytes) -> T:
        self.cluster.succeeded()
        return self._parse(response)

    def failed(self, failure: AttemptFailed) -> float:
        error = self._previous = failure.error
        if self.renew_token(failure):
            return 0
        if self.fallback and error.code == "unsupported" and "field" in error.details:
            request = self.fallback()
            if request is not None:
                self.request = request
                return 0
        if self._kind != "read" and failure.sent and not failure.answered and not failure.refused:
            error = GestaError("unknown_outcome", f"no response; the write may have been committed: {error.message}")
        if error.code == "unknown_outcome":
            self._unknown = error
            self._previous = error  # a proxy's own code, such as invalid, must not settle the call
        if self.cluster.closed:
            raise self._final(closed_error())
        if self.may_succeed_elsewhere(failure):
            return self.next_node(MAX_BACKOFF)
        retryable = error.code in RETRYABLE and not failure.refused
        if not retryable or self.switched_cluster(error) or (self._unknown and self._kind == "write"):
            raise self._final(error)
        delay = self.next_node(MAX_BACKOFF)
        timed_out = not failure.answered and not self.remaining()  # says less than the error before it
        if error is not self._unknown and not timed_out:
            self._last = error
        waited = min(time.monotonic() - self.began, 1) if failure.answered else 0  # the server may wait as long again
        if self.remaining() - delay <= max(self._margin(), waited):
            raise self._final(self._last or error)
        return delay

    def _final(self, error: GestaError) -> GestaError:
        if self._unknown and not _definitive(error):
            error = self._unknown
            if self._last:
                error.message += f"; another attempt failed with {self._last}"
        if self.failures > 1 and error.code in RETRYABLE:
            error.message += f" (gave up after {self.failures} attempts)"
        error.ids = tuple(self._ids)
        return error


class Reconnect(Policy):
    """A streaming call that reconnects without limit. It logs the first failure of each outage as a warning."""

    __slots__ = ("_accepted", "_handler", "_logged", "_name")

    def __init__(self, cluster: Cluster, name: str, handler: bool = False) -> None:
        super().__init__(cluster)
        self._handler = handler  # a handler has no position, so it may move to another cluster
        self._name = name
        self._accepted = False
        self._logged = False

    def responded(self) -> None:
        self.cluster.succeeded()
        self._accepted, self.rejections = True, 0
        self.failures, self._logged = 0, False

    def failed(self, failure: AttemptFailed) -> float:
        error = failure.error
        if failure.sent and time.monotonic() - self.began > OUTAGE_RESET_INTERVAL:
            self.responded()
        if self.renew_token(failure):
            return 0
        if error.code == "unauthenticated" and self._accepted and self.rejections:
            log.warning("%s: the token was rejected; waiting for a new one: %s", self._name, error)
            return float(min(1 << min(self.rejections - 1, 6), 60))
        interrupted = error.code == "internal" and self._accepted and (self._handler or not failure.answered)
        interrupted |= failure.http_status == 413 and self._accepted  # a proxy limits the total size of a stream
        if (self.switched_cluster(error) and not self._handler) or not (error.code in RETRYABLE or interrupted):
            raise error
        outage = "lost its connection; reconnecting" if self._accepted else "is waiting for a server"
        self.log(f"{outage}: {error}")
        delay = self.next_node(MAX_OUTAGE_BACKOFF)
        if delay and error.code == "busy" and not self._handler:  # commands must not wait for the readers' turns
            delay = max(delay, self.cluster.reserve_busy_retry())
        return max(delay, MIN_RECONNECT_DELAY)

    def ended(self) -> float:
        """Return the time to wait after the server has ended the call, as it does when it drains."""
        if self.cluster.tokens:
            self.cluster.tokens.expire()  # the token may be about to expire
        log.info("%s was asked to reconnect", self._name)
        return max(self.next_node(MAX_OUTAGE_BACKOFF), MIN_RECONNECT_DELAY)

    def log(self, message: str) -> None:
        log.log(logging.DEBUG if self._logged else logging.WARNING, "%s %s", self._name, message)
        self._logged = True
