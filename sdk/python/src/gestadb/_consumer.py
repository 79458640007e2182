"""The consumer's side of Subscriptions.Consume. It performs no I/O."""

import logging
import threading
import time
from collections.abc import Callable

from gestadb._errors import Park, RetryAfter, describe, truncate, utf8
from gestadb._pb import consumers_pb2
from gestadb._results import Delivery
from gestadb._retry import MAX_OUTAGE_BACKOFF, OUTAGE_RESET_INTERVAL, backoff

log = logging.getLogger("gestadb")

METHOD = "/gesta.v1.Subscriptions/Consume"
FINAL_ACK_TIMEOUT = 2.0  # how long the server has to process the last verdicts
MAX_REASON_BYTES = 200


class Consumer:
    """One connection of a consumer. `send` queues an encoded request, or None to close the stream."""

    def __init__(self, name: str, concurrency: int, send: Callable[[bytes | None], None]) -> None:
        self._name = name
        self._send = send
        self._lock = threading.Lock()
        self._running: set[str] = set()
        self._leaving = False
        self._deadline: float | None = None
        send(consumers_pb2.ConsumeRequest(name=utf8("name", name), max=concurrency).SerializeToString())

    def receive(self, data: bytes) -> tuple[dict[str, Delivery], list[str]]:
        """Return the deliveries to handle, by attempt, and the attempts that the server has taken back."""
        response = consumers_pb2.ConsumeResponse.FromString(data)
        with self._lock:
            deliveries = {} if self._leaving else {d.attempt: Delivery(d, self._name) for d in response.deliveries}
            self._running.update(deliveries)
        return deliveries, list(response.late)

    def settle(self, attempt: str, delivery: Delivery, result: object) -> None:
        """Send the verdict on a delivery, given what its callback returned or raised."""
        error = result if isinstance(result, BaseException) else None
        try:
            verdict = _verdict(error)
        except Exception as e:  # for example, a delay that is not a number
            error, verdict = e, _verdict(e)
        verdict.attempt = attempt
        self._send(consumers_pb2.ConsumeRequest(verdicts=[verdict]).SerializeToString())
        self.abandon(attempt)
        if error is not None and not isinstance(error, Park | RetryAfter):  # last, because a log filter may raise
            log.error("subscription callback failed; %r will be redelivered", delivery, exc_info=error)

    def abandon(self, attempt: str) -> None:
        """End an attempt. Without a verdict, its event is redelivered and no failure is counted."""
        with self._lock:
            self._running.discard(attempt)

    def poll(self, stopping: bool) -> bool:
        """Advance a graceful shutdown, and report whether the driver must cancel the call."""
        with self._lock:
            self._leaving = self._leaving or stopping
            if self._leaving and not self._running and self._deadline is None:
                self._deadline = time.monotonic() + FINAL_ACK_TIMEOUT
                self._send(None)
            return self._deadline is not None and time.monotonic() >= self._deadline


class Restarts:
    """The retry policy of `consume`, for the errors that end `subscribe`."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._message = ""
        self._failures = 0
        self._failed_at = 0.0

    def failed(self, error: BaseException) -> float:
        """Log an error unless it repeats the previous one, and return the time until the next attempt."""
        message, now = describe(error), time.monotonic()
        if message != self._message or now - self._failed_at > OUTAGE_RESET_INTERVAL:
            self._message, self._failures = message, 0
            log.error("consumer %s failed; retrying: %s", self._name, message)
        self._failures += 1
        self._failed_at = now
        return backoff(self._failures, MAX_OUTAGE_BACKOFF)


def _verdict(error: BaseException | None) -> consumers_pb2.Verdict:
    if error is None:
        return consumers_pb2.Verdict()
    if isinstance(error, Park):
        return consumers_pb2.Verdict(park=True, reason=truncate(error.reason, MAX_REASON_BYTES))
    if not isinstance(error, RetryAfter):
        return consumers_pb2.Verdict(retry=True, reason=truncate(describe(error), MAX_REASON_BYTES))
    verdict = consumers_pb2.Verdict(retry=True, reason=truncate(error.reason, MAX_REASON_BYTES))
    verdict.after.FromNanoseconds(round(min(max(error.delay, 0), 1e9) * 1e9))
    return verdict
