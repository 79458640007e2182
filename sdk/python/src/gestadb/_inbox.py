"""A queue on which the application's threads can wait without missing a signal or a deadline.

Python handles signals only while the main thread runs. A signal does not wake that thread if it arrives just before a
wait, or in another thread, so the standard queues can delay it indefinitely. In Python 3.11, `queue.SimpleQueue` also
blocks indefinitely if its deadline passes while the thread is not blocked, for example in a signal handler.
"""

import contextlib
import queue
import threading
import time
from collections import deque
from typing import Generic, TypeVar

from gestadb._client import POLL_INTERVAL

T = TypeVar("T")


class Inbox(Generic[T]):
    """An unbounded queue for any number of senders and one receiver."""

    __slots__ = ("_arrival", "_items")

    def __init__(self) -> None:
        self._items: deque[T] = deque()
        self._arrival = threading.Lock()  # a sender releases it to wake the receiver
        self._arrival.acquire()

    def put(self, item: T) -> None:
        self._items.append(item)
        with contextlib.suppress(RuntimeError):  # a wake-up is already pending
            self._arrival.release()

    def get(self, deadline: float) -> T:
        """Return the oldest item. Raise `queue.Empty` if none arrives by the deadline, a `time.monotonic` value."""
        while not self._items:
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                raise queue.Empty
            self._arrival.acquire(timeout=min(remaining, POLL_INTERVAL))
        return self._items.popleft()
